//! Which earlier steps determine what a step does. The model is asked, so this needs no knowledge of the protocol.

use super::execution::{Execution, notable_changes};
use crate::model::Model;

/// Fills in each step's `depends_on`, `is_overtaken` and `decides`.
///
/// A step's action is tried in each earlier state, back to the last one in which it is not enabled. It depends on every step
/// across which its outcome differs.
pub(super) fn trace_dependencies<M: Model>(
    model: &M,
    actions: &[M::Action],
    states: &[M::State],
    run: &mut Execution,
) {
    let enabled = Vec::from_iter(states.iter().map(|state| {
        let mut enabled = Vec::new();
        model.actions(state, &mut enabled);
        enabled
    }));
    for (at, action) in actions.iter().enumerate() {
        let outcome = |from: usize| {
            let state = enabled[from].contains(action).then_some(&states[from])?;
            let next = model.next_state(state, *action)?;
            Some((
                model.result(state, action),
                model.violations(&next) & !model.violations(state),
                notable_changes(&run.states[from], &M::facts(&next)),
            ))
        };
        let (mut after, mut depends_on) = (outcome(at), Vec::new());
        for earlier in (0..at).rev() {
            let before = outcome(earlier);
            if before != after {
                depends_on.push(earlier);
            }
            if before.is_none() {
                break;
            }
            after = before;
        }
        // A request may be disabled for a while, so every state since it was sent is tried.
        let (actual, sent) = (outcome(at), run.sending_step(at).unwrap_or(at));
        let is_overtaken = (sent + 1..at)
            .filter_map(outcome)
            .any(|it| Some(it) != actual);
        run.steps[at].depends_on = depends_on;
        run.steps[at].is_overtaken = is_overtaken;
        // A liveness property is not violated by any one step.
        let violates_invariant =
            model.violations(&states[at + 1]) & !model.violations(&states[at]) != 0;
        if violates_invariant && let Some(cause) = deciding_step(run, at) {
            run.steps[cause].decides = Some(at);
        }
    }
}

/// The latest step, other than the sender of its message, that determines what step `at` does. If only its message does, and
/// that reports a rejection, the step that determines the rejection.
fn deciding_step(run: &Execution, at: usize) -> Option<usize> {
    let sender = run.sending_step(at);
    let mut steps = run.steps[at].depends_on.iter().copied();
    steps.find(|it| Some(*it) != sender).or_else(|| {
        let rejecting = sender.filter(|it| run.steps[*it].rejection().is_some())?;
        deciding_step(run, rejecting)
    })
}
