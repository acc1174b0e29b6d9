//! The parts of a state that show its violations.

use crate::model::{AnyModel, Model};
use crate::output::violation_title;
use crate::traces::{Replay, Trace};
use fencepost_spec::properties::Id;
use fencepost_spec::view::Object;

pub(super) struct Mark {
    pub property: Id,
    pub object: Object,
    pub text: String,
    /// Whether the page explains another violation.
    pub is_aside: bool,
}

/// At least one mark for each property that is violated after step number `at`. Those that the page explains come first.
pub(super) fn marks(model: &AnyModel, trace: &Trace, replay: &Replay, at: usize) -> Vec<Mark> {
    let (run, subject) = (&replay.execution, replay.violation(trace));
    let mut violated = model.violations(&replay.states[at]);
    if at == run.steps.len() {
        violated |= model.final_violations(&replay.states[at]);
    }
    // Every state of a cycle violates its property.
    if replay.as_expected && trace.loop_start().is_some_and(|start| at >= start) {
        violated |= subject.map_or(0, Id::bit);
    }
    let mut marks = Vec::new();
    for property in Id::in_mask(violated) {
        let history = run.history(&replay.states[..=at], property);
        let harm = model.harm(property, &history);
        let mut parts = harm.map_or(Vec::new(), |harm| harm.marks);
        // A scenario's own invariant is about the whole state.
        if parts.is_empty() {
            parts.push((Object::State, violation_title(&run.invariants, property)));
        }
        let is_aside = subject.is_some_and(|id| id != property);
        marks.extend(parts.into_iter().map(|(object, text)| Mark {
            property,
            object,
            text,
            is_aside,
        }));
    }
    marks.sort_by_key(|mark| mark.is_aside);
    marks
}
