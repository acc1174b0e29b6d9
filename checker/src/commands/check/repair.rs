//! A changed rule that repairs what Kafka's rules break.

use super::report::RunReport;
use crate::args::Check;
use fencepost_spec::properties::Id;
use std::fmt::Write;

/// The report of a run whose rules were changed: what is known to break need not break with others, and is repaired where it
/// holds. A scenario that says what it breaks itself says so of its own rules.
pub fn judged(args: &Check, mut report: RunReport) -> RunReport {
    let Some(entry) = report.target.scenario.protocol() else {
        return report;
    };
    let mut lines = entry.word().split(';').map(str::trim_start);
    let says = !entry.is_built_in() && lines.any(|line| line.starts_with("breaks"));
    let changed = !args.own.changes.is_empty() || !entry.settings().is_empty() && !says;
    if !changed || report.mutant.is_some() || report.stats.incomplete.is_some() {
        return report;
    }
    report.repaired = std::mem::take(&mut report.missing);
    report.ok = report.unexpected.is_empty();
    report
}

/// What the changed rules repair, a line for each run.
pub fn told(text: &mut String, runs: &[RunReport]) {
    let mut rows: Vec<((&str, &str), Vec<&str>)> = Vec::new();
    for run in runs.iter().filter(|run| !run.repaired.is_empty()) {
        let name = (run.scenario, run.rules);
        match rows.iter_mut().find(|(known, _)| *known == name) {
            // It is judged on states and on fair cycles.
            Some((_, ids)) => ids.extend(&run.repaired),
            None => rows.push((name, run.repaired.clone())),
        }
    }
    if !rows.is_empty() {
        text.push_str("\nKnown violations that the change repairs:\n");
    }
    for ((scenario, rules), ids) in rows {
        let _ = writeln!(text, "  {scenario:<18} {rules:<8} {}", once(ids).join(" "));
    }
}

/// The properties that the runs have repaired.
pub fn ids(runs: &[RunReport]) -> Vec<&'static str> {
    once(runs.iter().flat_map(|run| run.repaired.clone()).collect())
}

/// Each once, in the order of the properties.
fn once(mut ids: Vec<&str>) -> Vec<&str> {
    ids.sort_by_key(|id| Id::parse(id));
    ids.dedup();
    ids
}
