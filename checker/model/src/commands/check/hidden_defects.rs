//! A search keeps one counterexample for each property, so one defect can hide another. This finds the others in a user's scenario.

use super::report::{Report, RunReport};
use crate::args::Check;
use crate::defects::Summary;
use crate::exit::Failure;
use crate::output::property_names;
use crate::search::search;
use crate::traces::known_defect;
use crate::{idle, run, wrap};
use fencepost_spec::properties::Id;
use std::collections::{BTreeMap, BTreeSet};

/// Each further defect costs another search, so larger runs get none.
const MAX_STATES: u64 = 300_000;

/// The violations of known defects that the report does not show.
pub(super) fn text(args: &Check, report: &Report) -> Result<String, Failure> {
    let mut hidden: BTreeMap<_, (&Summary, BTreeSet<Id>)> = BTreeMap::new();
    for run in &report.runs {
        let displaced = run.comparison.displaced.iter();
        let mut found = Vec::from_iter(displaced.map(|(defect, id)| (defect.summary(), *id)));
        if may_hide_defects(run) {
            found.extend(behind_reported(args, run)?);
        }
        for (defect, property) in found {
            let shown = report
                .violations()
                .filter(|it| it.found.property == property);
            let mut shown = shown.filter_map(|it| it.defect);
            if !shown.any(|it| it.number == defect.number) {
                let (_, properties) = hidden.entry(defect.rank()).or_insert((defect, [].into()));
                properties.insert(property);
            }
        }
    }
    if hidden.is_empty() {
        return Ok(String::new());
    }
    let mut text = "\nBehind those counterexamples, the scenario also has:\n".to_owned();
    for (defect, properties) in hidden.values() {
        let properties = property_names(properties.iter().map(|id| id.name()));
        text += &wrap::after("  ", &format!("{defect}, which violates {properties}"));
    }
    Ok(text)
}

fn may_hide_defects(run: &RunReport) -> bool {
    let is_users = idle::is_possible(&run.target);
    let is_exhaustive =
        run.stats.incomplete.is_none() && run.seed.is_none() && run.engine.is_none();
    is_users && is_exhaustive && !run.target.fair && run.stats.distinct <= MAX_STATES
}

/// Searches with every defect so far repaired until no further one appears, and then for each defect with all the others repaired.
fn behind_reported(args: &Check, run: &RunReport) -> Result<Vec<(&'static Summary, Id)>, Failure> {
    let mut found = Vec::new();
    let reported = run.violations.iter().filter_map(|it| it.defect);
    let mut defects = BTreeMap::from_iter(reported.map(|defect| (defect.number, defect)));
    let mut repaired = 0;
    while repaired < defects.len() {
        repaired = defects.len();
        found.extend(with_repaired(args, run, defects.values().copied())?);
        defects.extend(found.iter().map(|(defect, _)| (defect.number, *defect)));
    }
    if defects.len() > 1 {
        for number in defects.keys() {
            let others = defects.values().filter(|other| other.number != *number);
            found.extend(with_repaired(args, run, others.copied())?);
        }
    }
    Ok(found)
}

/// The known defect of each violation that survives these repairs.
fn with_repaired(
    args: &Check,
    run: &RunReport,
    defects: impl Iterator<Item = &'static Summary>,
) -> Result<Vec<(&'static Summary, Id)>, Failure> {
    let repairs = defects.filter_map(|defect| defect.first_result().signs.repairs.first());
    let target = repairs.fold(run.target.clone(), |target, repair| {
        target.with_lines(repair)
    });
    let threads = args.limits.thread_count();
    let options = run::options(&target.title(), &args.limits, threads, false);
    let mut found = Vec::new();
    for counterexample in search(&target, None, &options)?.counterexamples {
        let property = counterexample.property;
        if let Some(defect) = known_defect(&counterexample.trace, property) {
            found.push((defect.summary(), property));
        }
    }
    Ok(found)
}
