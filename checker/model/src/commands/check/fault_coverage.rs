//! Counts the fault combinations whose faults interacted.

use super::report::Report;
use fencepost_spec_models::scenarios::pairs::FaultCombination;
use fencepost_spec_models::scenarios::pairs::Faults;
use std::collections::BTreeMap;
use std::fmt::Write;

/// The number of fault combinations that interacted in some run.
pub(super) fn summary(report: &Report) -> String {
    let mut sets: BTreeMap<Faults, bool> = BTreeMap::new();
    for run in &report.runs {
        if let Some(combination) = run.target.scenario.entry().and_then(FaultCombination::of) {
            let met = run.met.as_ref().is_some_and(|met| met.states > 0);
            *sets.entry(combination.faults).or_default() |= met;
        }
    }
    let mut text = String::new();
    for size in 1..=3 {
        let of_size = sets.iter().filter(|(faults, _)| faults.count() == size);
        let (all, met) = (
            of_size.clone().count(),
            of_size.filter(|(_, met)| **met).count(),
        );
        let label = match size {
            1 => "single faults were injected",
            2 => "fault pairs interacted",
            _ => "fault triples interacted",
        };
        if all > 0 {
            // Writing to a string does not fail.
            let _ = writeln!(text, "  {met} of {all} {label}");
        }
    }
    text
}
