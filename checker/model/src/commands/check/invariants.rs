//! The invariants of all runs, in the summary.

use super::invariant_verdict::InvariantReport;
use super::report::{Report, RunReport};
use crate::grouping::grouped;
use crate::model::Model;
use crate::wrap;
use itertools::Itertools;

/// Each invariant once, with its result in every run that has it.
fn by_invariant(report: &Report) -> Vec<Vec<(&RunReport, &InvariantReport)>> {
    let all = report
        .runs
        .iter()
        .flat_map(|run| run.invariants.iter().map(move |own| (run, own)));
    let groups =
        grouped(all.map(|(run, own)| ((own.property, &own.name, &own.condition), (run, own))));
    groups.into_iter().map(|(_, group)| group).collect()
}

/// Whether no run has skipped anything, and each invariant holds, or is violated, in at least one run. One about TV2 need not be
/// exercised under TV1.
pub(super) fn is_all_checked(report: &Report) -> bool {
    let is_decided =
        |group: &Vec<(_, &InvariantReport)>| group.iter().any(|(_, it)| it.is_decided());
    report.skipped().is_empty() && by_invariant(report).iter().all(is_decided)
}

/// A paragraph for each invariant, and one for what those that hold rest on.
pub(super) fn summary(report: &Report) -> String {
    let mut out = String::new();
    for group in by_invariant(report) {
        let (_, first) = group[0];
        let (name, id, condition) = (&first.name, first.property, &first.condition);
        out += &wrap::lines(&format!("\nInvariant {name} ({id}): {condition}\n"));
        for (run, own) in group {
            let label = format!("  {} {}: ", run.scenario, run.rules);
            out += &wrap::after(&label, &format!("{}.", own.result()));
        }
    }
    let has_one_that_holds = |run: &&RunReport| run.invariants.iter().any(InvariantReport::holds);
    let runs = report.runs.iter().filter(has_one_that_holds);
    let assumptions = runs.flat_map(|run| run.target.model().assumptions());
    for (number, assumption) in assumptions.unique().enumerate() {
        if number == 0 {
            out += "\nAssumed where an invariant holds:\n";
        }
        out += &wrap::after("  - ", assumption);
    }
    out
}
