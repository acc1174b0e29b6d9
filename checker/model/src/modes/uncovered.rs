//! Coverage gaps of one run or of all runs: actions never taken, and decision-table cells never hit.

use crate::cells::Named;
use crate::tables;
use fencepost_runs::instrumented::Observations;
use fencepost_spec::scenario::Scenario;
use fencepost_spec::trace::verb_of_fault;
use fencepost_spec::trace::vocabulary::VERBS;
use serde::Serialize;
use std::collections::BTreeSet;

/// The coverage gaps of all runs combined.
#[derive(Debug, Serialize)]
pub(crate) struct Uncovered {
    /// Verbs of the vocabulary.
    pub actions: Vec<String>,
    /// Cells that `fencepost table` prints.
    pub cells: Vec<Named>,
}

impl Uncovered {
    /// The gaps in this coverage.
    pub(crate) fn of(seen: &Observations) -> Self {
        let printed = tables::printed();
        let cells = printed.iter().filter(|cell| !seen.cells.contains(cell));
        let untaken = (0..VERBS.len()).filter(|verb| !seen.taken.contains(verb));
        Self {
            actions: untaken.map(verb_name).collect(),
            cells: cells.map(Named::from).collect(),
        }
    }
}

/// The possible actions that a run never took: those tried in some state but enabled in none, and faults with an unused budget.
pub(super) fn never(scenario: &Scenario, seen: &Observations) -> Vec<String> {
    let faults = scenario
        .budgets
        .faults()
        .filter_map(|(fault, _)| verb_of_fault(fault));
    let possible: BTreeSet<_> = seen.tried.iter().copied().chain(faults).collect();
    // The `prepare` action is tried even if no producer uses two-phase commit.
    let two_phase = scenario.workloads.iter().any(|w| w.two_phase);
    let may = |verb: &usize| two_phase || VERBS[*verb].word != "prepare";
    let untaken = possible.into_iter().filter(|it| !seen.taken.contains(it));
    untaken.filter(may).map(verb_name).collect()
}

pub(crate) fn verb_name(number: usize) -> String {
    VERBS[number].name()
}
