//! Replays a trace of the replicas model or of a group's model, up to the step at which Fencepost deliberately differs.

use crate::{Deviation, Divergence, ReplayError};
use stateright::Model;

/// Each choice is the index of an enabled action of `kafka`. `fixed` has the same model with each of Fencepost's rules, and `follow`
/// compares production along a path.
pub(crate) fn replay_path<M: Model<State: PartialEq, Action: PartialEq>>(
    kafka: &M,
    fixed: &[(M, Deviation)],
    choices: &[usize],
    follow: impl FnOnce(&[M::Action]) -> Option<Divergence>,
) -> Result<usize, ReplayError> {
    let mut state = kafka.init_states().remove(0);
    let mut path = Vec::new();
    let mut outcome = Ok(choices.len());
    for choice in choices {
        let step = kafka.next_steps(&state).swap_remove(*choice);
        let differs = |(fixed, _): &&(M, Deviation)| !fixed.next_steps(&state).contains(&step);
        if let Some((_, deviation)) = fixed.iter().find(differs) {
            outcome = Err(ReplayError::Excluded {
                step: path.len() + 1,
                what: deviation.rule,
                reason: deviation.reason,
            });
            break;
        }
        path.push(step.0);
        state = step.1;
    }
    follow(&path).map_or(outcome, |divergence| {
        Err(ReplayError::Differs(Box::new(divergence)))
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The actions that a divergence lists.
    pub(crate) fn path_of<M: Model<Action: ToString>>(
        model: &M,
        divergence: &Divergence,
    ) -> Vec<M::Action> {
        let mut state = model.init_states().remove(0);
        let take = |line| {
            let mut steps = model.next_steps(&state).into_iter();
            let (action, next) = steps
                .find(|(action, _)| action.to_string() == line)
                .expect(line);
            state = next;
            action
        };
        divergence.trace.lines().map(take).collect()
    }
}
