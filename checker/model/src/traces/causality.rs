//! Whether the delay of a message has changed its effect. The model is asked, so this needs no knowledge of the protocol.

use super::execution::{Execution, notable_changes};
use crate::model::Model;

/// Sets each step's `is_overtaken`, by trying its action in the earlier states.
pub(super) fn mark_overtaken<M: Model>(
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
        // A request may be disabled for a while, so every state since it was sent is tried.
        let (actual, sent) = (outcome(at), run.sending_step(at).unwrap_or(at));
        let is_overtaken = (sent + 1..at)
            .filter_map(outcome)
            .any(|it| Some(it) != actual);
        run.steps[at].is_overtaken = is_overtaken;
    }
}
