//! Checks a replayed lasso: a fair run on which a liveness property is never satisfied again. The check is independent
//! of the search that found it.

use crate::properties::Id;
use crate::properties::fair::{FAIR_CLASSES, fair_class, is_settled};
use crate::system::{Action, State, System};
use thiserror::Error;

/// Why a replayed trace is not a lasso for a property.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum NoLasso {
    /// There is no such step to go back to.
    #[error("the cycle begins after step {0}, which does not exist")]
    NoSuchStep(usize),
    /// The last state is not the one in which the cycle begins.
    #[error("the last state is not the one after step {0}")]
    NotClosed(usize),
    /// The property is satisfied in the cycle.
    #[error("{} is satisfied after step {step}", id.name())]
    Satisfied {
        /// The property.
        id: Id,
        /// The step.
        step: usize,
    },
    /// The cycle is not fair.
    #[error("the cycle is not fair: it starves the step in which {0}")]
    NotFair(&'static str),
}

impl System {
    /// Checks that repeating the steps after step `from` forever is fair and violates `id`. If `from` is the last step,
    /// the run stutters in its last state.
    ///
    /// # Errors
    /// [`NoLasso`] with the reason.
    pub fn check_lasso(
        &self,
        states: &[State],
        actions: &[Action],
        id: Id,
        from: usize,
    ) -> Result<(), NoLasso> {
        let cycle = states.get(from..).ok_or(NoLasso::NoSuchStep(from))?;
        let first = cycle.first().ok_or(NoLasso::NoSuchStep(from))?;
        if Some(first) != states.last() {
            return Err(NoLasso::NotClosed(from));
        }
        if let Some(at) = cycle.iter().position(|state| is_settled(self, state, id)) {
            return Err(NoLasso::Satisfied {
                id,
                step: from + at,
            });
        }
        let steps = cycle.windows(2).zip(&actions[from..]);
        let changing = steps.filter(|(pair, _)| pair[0] != pair[1]);
        let taken = Vec::from_iter(changing.filter_map(|(_, action)| fair_class(action)));
        let enabled = Vec::from_iter(cycle.iter().map(|state| {
            let successors = self.enabled(state);
            let changing = successors.iter().filter(|(_, next)| next != state);
            Vec::from_iter(changing.filter_map(|(action, _)| fair_class(action)))
        }));
        for (class, fair) in FAIR_CLASSES.iter().enumerate() {
            let again = if fair.strong {
                enabled.iter().any(|classes| classes.contains(&class))
            } else {
                enabled.iter().all(|classes| classes.contains(&class))
            };
            if again && !taken.contains(&class) {
                return Err(NoLasso::NotFair(fair.name));
            }
        }
        Ok(())
    }
}
