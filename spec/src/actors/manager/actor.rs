//! The external manager's timers and steps.

use super::Manager;
use crate::actors::{Input, Step};
use crate::protocol::action::Action::{self, ManagerDecides};
use crate::protocol::types::TransactionResult;

pub(crate) fn timers(manager: &Manager, mut arm: impl FnMut(Action)) {
    if is_undecided(manager) {
        arm(ManagerDecides(TransactionResult::Abort));
        arm(ManagerDecides(TransactionResult::Commit));
    }
}

pub(crate) fn step(manager: &mut Manager, input: &Input) -> Step {
    match *input {
        Input::Prepared(identity) => manager.prepared = manager.prepared.or(identity),
        Input::Action(ManagerDecides(result)) if is_undecided(manager) => {
            manager.decision = Some(result)
        }
        _ => return Step::NotEnabled,
    }
    Step::Handled
}

fn is_undecided(manager: &Manager) -> bool {
    manager.prepared.is_some() && manager.decision.is_none()
}
