//! A run as numbered steps, for the terminal.

use super::execution::{Execution, Step, readable, result_text};
use super::file::Trace;
use super::key_steps::key_steps;
use super::producer_ids::ProducerIds;
use fencepost_spec::extended::Id;

/// The legend for the names in a run.
pub const NAMES: &str =
    "P is a producer, P0 its first transaction, p0 a partition; 1/0 is producer ID 1 at epoch 0.\n";

const KEY_STEPS: usize = 5;
const CHANGES_PER_KEY_STEP: usize = 2;

/// Every step with all its effects. A lasso's cycle begins after step `loop_start`.
pub fn full(run: &Execution, loop_start: Option<usize>) -> String {
    let mut text = String::new();
    for (at, step) in run.steps.iter().enumerate() {
        if loop_start == Some(at) {
            text += "  Then these steps repeat forever:\n";
        }
        text += &numbered(at, &step.sentence, step, step.effects());
    }
    text + &producer_ids(run)
}

/// A table of the transaction log's entries, if one of them has several producer IDs.
fn producer_ids(run: &Execution) -> String {
    let history = ProducerIds::history(run);
    if history.is_empty() {
        return String::new();
    }
    let line = |step: &str, cells: [&str; 7]| {
        let widths =
            ProducerIds::COLUMNS.map(|it| if it == "State" { "CompleteCommit" } else { it }.len());
        let cells = cells
            .iter()
            .zip(widths)
            .map(|(cell, width)| format!("  {cell:width$}"));
        format!("  {step:>4}{}\n", String::from_iter(cells).trim_end())
    };
    let rows = history
        .iter()
        .map(|(step, it)| line(&step.to_string(), it.cells()));
    format!(
        "  Producer IDs in the transaction log:\n{}{}",
        line("Step", ProducerIds::COLUMNS),
        String::from_iter(rows)
    )
}

/// The key steps with their major effects.
pub fn brief(run: &Execution, property: Option<Id>) -> String {
    let is_in_condition = |id: &Id| {
        run.steps.iter().any(|step| {
            step.satisfies
                .contains(&format!("{} is violated", id.name()))
        })
    };
    let property = property.or_else(|| run.violated.iter().copied().find(is_in_condition));
    let mut text = String::new();
    for at in key_steps(run, property, KEY_STEPS) {
        let step = &run.steps[at];
        let mut notes = Vec::from_iter(step.rejection().map(result_text));
        notes.extend(
            step.major_changes()
                .take(CHANGES_PER_KEY_STEP)
                .map(readable),
        );
        notes.extend(step.divergence.clone());
        notes.extend(step.causal_note());
        text += &numbered(at, &step.summary, step, notes);
    }
    if let Some((_, partition, offset)) = run.blamed.iter().find(|it| Some(it.0) == property) {
        text += &format!("  The affected record is at {partition} offset {offset}.\n");
    }
    text
}

/// How a counterexample continues, if that is part of the violation.
pub fn ending(trace: &Trace, terminal: bool) -> Option<String> {
    match trace.loop_start() {
        Some(from) => Some(cycle(from, trace.lines.len())),
        None => terminal.then(|| "No further step is enabled.".to_owned()),
    }
}

/// Describes the cycle that begins after step `from` of a run.
pub fn cycle(from: usize, steps: usize) -> String {
    match from < steps {
        true => format!("Steps {} to {steps} repeat forever.", from + 1),
        false => "A fair run can stay in the last state forever.".to_owned(),
    }
}

fn numbered(at: usize, sentence: &str, step: &Step, mut notes: Vec<String>) -> String {
    notes.extend(
        step.satisfies
            .iter()
            .map(|it| format!("from here on: {it}")),
    );
    let notes: String = notes.iter().map(|it| format!("         {it}\n")).collect();
    let fault = if step.is_fault { "  [fault]" } else { "" };
    format!("  {:>3}. {sentence}{fault}\n{notes}", at + 1)
}
