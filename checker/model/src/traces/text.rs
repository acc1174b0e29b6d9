//! A run as numbered steps, for the terminal.

use super::cause::Cause;
use super::divergence::Difference;
use super::execution::{Execution, Step};
use super::file::Trace;
use super::key_steps::key_steps;
use super::producer_ids::{COLUMNS, history};
use crate::wrap;
use fencepost_spec::properties::Id;
use std::fmt::Display;

/// The legend for the names in a run.
pub const NAMES: &str = "P is a producer, p0 a partition, and 1/0 is producer ID 1 at epoch 0.\n";

/// The column in which the text of a step begins.
const MARGIN: &str = "       ";

/// Every step. A lasso's cycle begins after step `loop_start`.
pub fn all_steps(run: &Execution, loop_start: Option<usize>) -> String {
    listing(run, loop_start, |_| Vec::new())
}

/// Every step, with every change to the state.
pub fn full(run: &Execution, loop_start: Option<usize>) -> String {
    listing(run, loop_start, |at| run.effects(at))
}

fn listing(
    run: &Execution,
    loop_start: Option<usize>,
    details: impl Fn(usize) -> Vec<String>,
) -> String {
    let mut text = setting(run);
    for (at, step) in run.steps.iter().enumerate() {
        if loop_start == Some(at) {
            text += "  Then these steps repeat forever:\n";
        }
        text += &numbered(at, step);
        for detail in details(at) {
            text += &wrap::after(&format!("{MARGIN}  - "), &detail);
        }
    }
    text + &producer_ids(run)
}

/// A table of the transaction log's entries, if one of them has several producer IDs.
fn producer_ids(run: &Execution) -> String {
    let history = history(run);
    if history.is_empty() {
        return String::new();
    }
    let line = |step: &dyn Display, [id, state, current, previous, next]: [&str; 5]| {
        format!("  {step:>4}  {id:5}  {state:14}  {current:8}  {previous:14}  {next}\n")
    };
    let mut text = "  Producer IDs in the transaction log:\n".to_owned() + &line(&"Step", COLUMNS);
    for (step, cells) in &history {
        text += &line(step, cells.each_ref().map(String::as_str));
    }
    text
}

/// The key steps.
pub fn brief(run: &Execution, property: Option<Id>) -> String {
    let shown = key_steps(run, property).into_iter();
    setting(run) + &String::from_iter(shown.map(|at| numbered(at, &run.steps[at])))
}

fn setting(run: &Execution) -> String {
    run.setting.as_ref().map_or_else(String::new, |setting| {
        wrap::after("  Setting: ", setting) + "\n"
    })
}

/// The paragraphs that name a cause and explain it.
pub fn cause(cause: &Cause) -> String {
    let mut text = wrap::after("  Cause: ", &format!("{cause}."));
    if let Some(mechanism) = cause.mechanism {
        text += &wrap::after("  Why: ", mechanism);
    }
    text.extend(cause.notes().iter().map(|note| wrap::after("  ", note)));
    text
}

/// The table of a divergence, which follows its last step. Empty for any other trace.
pub fn differences(trace: &Trace) -> String {
    if trace.differences.is_empty() {
        return String::new();
    }
    format!("\n{}\n", Difference::table(&trace.differences))
}

/// The closing paragraph of a counterexample.
pub fn harm(run: &Execution, property: Id) -> String {
    let Some(harm) = run.harm(property) else {
        return String::new();
    };
    let mut text = wrap::after("  Harm: ", &harm.text);
    if let Some(consequence) = &harm.consequence {
        text += &wrap::after("  Then: ", consequence);
    }
    text
}

/// How a counterexample continues, if that is part of the violation.
pub fn ending(trace: &Trace, terminal: bool) -> Option<String> {
    match trace.loop_start() {
        Some(from) => Some(cycle(from, trace.lines.len())),
        None => terminal.then(|| "Nothing more can happen.".to_owned()),
    }
}

/// Describes the cycle that begins after step `from` of a run.
pub fn cycle(from: usize, steps: usize) -> String {
    match from < steps {
        true => format!("Steps {} to {steps} repeat forever.", from + 1),
        false => "The run can stay in this state forever.".to_owned(),
    }
}

/// The step with this index.
pub fn numbered(at: usize, step: &Step) -> String {
    let mut text = String::new();
    for row in step.rows() {
        let fault = if step.is_fault && text.is_empty() {
            " [fault]"
        } else {
            ""
        };
        text += &wrap::lines(&format!("{MARGIN}{row}{fault}\n"));
    }
    text.replace_range(..MARGIN.len(), &format!("{:>5}. ", at + 1));
    for remark in step.remarks() {
        text += &wrap::after(&format!("{MARGIN}^ "), &remark);
    }
    text
}
