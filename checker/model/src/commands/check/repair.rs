//! Handles known violations of Kafka's rules that a rule change fixes, or that an edited scenario no longer reaches.

use super::report::RunReport;
use crate::args::{Check, RulesArg};
use crate::grouping::grouped;
use crate::warnings::S7_RULE;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::KEYS;
use itertools::Itertools;

/// Adjusts the report of a run with changed rules: a known violation need not occur, and counts as repaired if the property
/// holds. A scenario's own declared violations apply to its own rules.
pub(super) fn apply(args: &Check, mut report: RunReport) -> RunReport {
    let Some(entry) = report.target.scenario.entry() else {
        return report;
    };
    let description = entry.has_line("breaks");
    // The known violations that `like` inherits need not occur with other actors or faults.
    let keeps_model = |key: &str| ["scenario", "says", "like", "rules", "rule"].contains(&key);
    let is_edited = KEYS
        .iter()
        .any(|(key, _)| !keeps_model(key) && entry.has_line(key));
    // Nor need those that a file declares for 4.4.0 occur on trunk, and then no rule change has repaired them.
    let is_optional = if description {
        args.rules == RulesArg::Trunk || args.rules.variant().is_some() && entry.is_on_fencepost()
    } else {
        // A limit of our broker need not violate everything that its cause violates on Kafka.
        is_edited || entry.is_on_fencepost() && entry.settings().is_empty()
    };
    if is_optional && !report.missing.is_empty() {
        report.missing.clear();
        report.ok = report.unexpected.is_empty() && report.stats.incomplete.is_none();
    }
    let changed = !args.inputs.changes.is_empty()
        || (!entry.settings().is_empty() || entry.is_on_trunk()) && !description;
    if !changed || report.stats.incomplete.is_some() {
        return report;
    }
    report.repaired = std::mem::take(&mut report.missing);
    // A property that allows more has not been repaired.
    let exemption = format!("{S7_RULE}=off");
    if report.target.changed_rules().contains(&exemption) {
        report.repaired.retain(|id| *id != "S7");
    }
    report.ok = report.unexpected.is_empty();
    report
}

/// Lists the properties that the changed rules repair, one line per run.
pub(super) fn summary(runs: &[RunReport]) -> String {
    let repaired = runs.iter().filter(|run| !run.repaired.is_empty());
    // A run is checked twice: for safety and for liveness.
    let rows = grouped(repaired.map(|run| ((&run.scenario, run.rules), run)));
    if rows.is_empty() {
        return String::new();
    }
    let mut text = "\nKnown violations that the change repairs:\n".to_owned();
    for ((scenario, rules), runs) in rows {
        let ids = runs.iter().flat_map(|run| &run.repaired).unique();
        let labels = runs[0].target.labels(ids.sorted_by_key(|id| Id::parse(id)));
        text += &format!("  {scenario:<18} {rules:<8} {labels}\n");
    }
    text
}
