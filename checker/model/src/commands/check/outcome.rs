//! The runs of `fencepost check` as the cases of an outcome.

use super::report::{Report, RunReport, Violation};
use super::text;
use crate::exit::Failure;
use crate::traces::{Blame, Cause};
use crate::warnings;
use fencepost_junit::{Case, Outcome, Verdict};
use std::collections::BTreeMap;

pub(super) fn of(report: &Report) -> Result<Outcome, Failure> {
    let mut all = Vec::new();
    for run in &report.runs {
        all.extend(cases(run)?);
    }
    // A warning can depend on several runs, so the first case carries them all.
    if let Some(first) = all.first_mut() {
        let warnings = warnings::text(&report.warnings) + &warnings::text(&report.ignored_flags);
        *first = first.clone().with_details(&warnings);
    }
    Ok(Outcome::of_search("fencepost check", all))
}

/// A case for the run, and a skipped one for what it has not checked.
pub(super) fn cases(run: &RunReport) -> Result<Vec<Case>, Failure> {
    let kind = if run.target.fair { " liveness" } else { "" };
    let name = format!("{} {}{kind}", run.scenario, run.rules);
    let unexpected = run.violations.iter().filter(|it| !it.known);
    let problems = [findings(run), run.problems()].concat().join("; ");
    let violated = run.violations.iter().map(|it| it.property);
    let (verdict, reason) = match run.ok {
        true if run.violations.is_empty() => (Verdict::Held, String::new()),
        true => (Verdict::Known, run.target.labels(violated)),
        false if !run.unexpected.is_empty() => (Verdict::Violated, problems),
        false if run.stats.incomplete.is_some() => (Verdict::Inconclusive, problems),
        false => (Verdict::Differs, problems),
    };
    let mut case = Case::new(&name, verdict, &reason).with_seconds(run.stats.seconds);
    for idle in run.idle.iter().flatten() {
        case = case.with_details(&format!("Warning: {}.\n", idle.description));
    }
    for violation in unexpected {
        case = case.with_details(&text::counterexample(violation, true)?);
    }
    let mut cases = vec![case];
    cases.extend(run.invariants.iter().filter_map(|it| it.case(&name)));
    if !run.skipped.is_empty() {
        let name = format!("{name} not checked");
        cases.push(Case::new(name, Verdict::Skipped, &run.skipped.join("; ")));
    }
    Ok(cases)
}

/// The unexpected violations, grouped by what accounts for them.
fn findings(run: &RunReport) -> Vec<String> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for violation in run.violations.iter().filter(|it| !it.known) {
        let group = groups.entry(account(run, violation)).or_default();
        group.push(violation.property);
    }
    let finding = |(account, ids): (String, Vec<_>)| {
        format!("Violated: {}, {account}", run.target.labels(ids))
    };
    groups.into_iter().map(finding).collect()
}

fn account(run: &RunReport, violation: &Violation) -> String {
    if let Some(defect) = violation.defect {
        return format!("by the known defect {defect}");
    }
    let (trace, property) = (&violation.found.trace, violation.found.property);
    let Some(changes) = run.target.modification() else {
        let reason = if property.is_invariant() {
            "which the scenario states"
        } else if violation.is_waived() {
            "as expected in this scenario: Kafka does not promise it with these faults and scripts"
        } else {
            "which no known defect explains"
        };
        return reason.to_owned();
    };
    match Cause::of(trace, property).map_or(Blame::Unchanged, |it| it.blame) {
        Blame::Unchanged => format!("also without {changes}"),
        _ if violation.kills_mutant() && run.target.changed_rules().is_empty() => {
            "as expected of this mutant".to_owned()
        }
        Blame::Change(needed) => format!("because of {needed}"),
        Blame::Either(needed, _) => format!("by {needed} or a known cause"),
    }
}
