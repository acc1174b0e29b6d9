//! Warnings about a scenario's text, which every command that reads one reports.

use crate::model::Target;
use crate::progress;
use std::collections::BTreeSet;

/// The contradictions in these scenarios, each once, as sentences without a full stop.
pub fn of_scenarios(targets: impl IntoIterator<Item = Target>) -> Vec<String> {
    let mut warnings = Vec::new();
    for entry in targets.into_iter().filter_map(|it| it.scenario.protocol()) {
        let contradictions = entry.contradictions().into_iter();
        warnings.extend(contradictions.map(|it| format!("in {}, {it}", entry.name)));
    }
    let mut seen = BTreeSet::new();
    warnings.retain(|it| seen.insert(it.clone()));
    warnings
}

/// One line for each.
pub fn text(warnings: &[String]) -> String {
    let lines = warnings.iter().map(|it| format!("Warning: {it}.\n"));
    lines.collect()
}

/// Prints them on stderr, for a command whose report has no place for them.
pub fn print(targets: impl IntoIterator<Item = Target>) {
    text(&of_scenarios(targets))
        .lines()
        .for_each(progress::note);
}
