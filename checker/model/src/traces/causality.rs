//! Which earlier steps determine what a step does. The model is asked, so this needs no knowledge of the protocol.

use super::execution::{Execution, notable_changes};
use crate::model::Model;
use std::collections::{HashMap, VecDeque};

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

/// The direct causes of each step.
pub(super) struct CausalGraph(Vec<Vec<usize>>);

impl CausalGraph {
    /// A step's causes are the sender of its message, the steps that determine its outcome, and the last step to change its
    /// own actor or another that it changes.
    pub(super) fn of(run: &Execution) -> Self {
        let mut last_change = HashMap::new();
        let causes = run.steps.iter().enumerate().map(|(at, step)| {
            let mut causes = step.depends_on.clone();
            causes.extend(run.sending_step(at));
            causes.extend(last_change.get(&step.line.actor));
            for change in step.changes.iter().filter(|it| !it.is_message()) {
                causes.extend(last_change.insert(&change.actor, at).filter(|it| *it != at));
            }
            causes
        });
        Self(causes.collect())
    }

    /// For each step, the length of the shortest causal chain from it to one of `effects`, if there is one.
    pub(super) fn distances_to(&self, effects: impl Iterator<Item = usize>) -> Vec<Option<usize>> {
        distances(&self.0, effects)
    }

    /// The same for chains from one of `origins` to each step.
    pub(super) fn distances_from(
        &self,
        origins: impl Iterator<Item = usize>,
    ) -> Vec<Option<usize>> {
        let mut effects = vec![Vec::new(); self.0.len()];
        for (effect, causes) in self.0.iter().enumerate() {
            causes.iter().for_each(|it| effects[*it].push(effect));
        }
        distances(&effects, origins)
    }
}

fn distances(edges: &[Vec<usize>], starts: impl Iterator<Item = usize>) -> Vec<Option<usize>> {
    let mut distances = vec![None; edges.len()];
    let mut queue = VecDeque::from_iter(starts.map(|at| (at, 0)));
    while let Some((at, distance)) = queue.pop_front() {
        if distances[at].is_none() {
            distances[at] = Some(distance);
            queue.extend(edges[at].iter().map(|it| (*it, distance + 1)));
        }
    }
    distances
}
