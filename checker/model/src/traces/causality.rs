//! Which earlier steps determine what a step does. The model is asked, so this needs no knowledge of the protocol.

use super::execution::{Execution, notable_changes};
use crate::model::Model;
use std::collections::VecDeque;

/// Fills in each step's `depends_on` and `decides`.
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
        run.steps[at].depends_on = depends_on;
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

/// For each step, the length of the shortest chain of dependencies and messages from it to one of `effects`.
pub(super) fn distances(
    run: &Execution,
    effects: impl Iterator<Item = usize>,
) -> Vec<Option<usize>> {
    let mut distances = vec![None; run.steps.len()];
    let mut queue = VecDeque::from_iter(effects.map(|at| (at, 0)));
    while let Some((at, distance)) = queue.pop_front() {
        if distances[at].is_none() {
            distances[at] = Some(distance);
            let causes = run.steps[at].depends_on.iter().copied();
            queue.extend(
                causes
                    .chain(run.sending_step(at))
                    .map(|it| (it, distance + 1)),
            );
        }
    }
    distances
}
