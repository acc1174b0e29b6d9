//! The external manager's timers and steps.

use super::Manager;
use crate::actors::{Actor, Input, Out, Step};
use crate::protocol::action::Action::{self, ManagerDecides};
use crate::protocol::fault::Budgets;
use crate::protocol::types::TransactionResult;

impl Actor for Manager {
    type Context<'a> = ();
    type Host<'a> = ();

    fn timers(&self, (): &(), _: &Budgets, mut arm: impl FnMut(Action)) {
        if self.is_undecided() {
            arm(ManagerDecides(TransactionResult::Abort));
            arm(ManagerDecides(TransactionResult::Commit));
        }
    }

    fn step(&mut self, (): &(), (): (), input: &Input, _: &mut Out) -> Step {
        match *input {
            Input::Prepared(identity, ghost) => {
                if self.prepared.is_none() {
                    self.prepared = identity;
                    self.ghost_prepared = Some(ghost);
                }
            }
            Input::Action(ManagerDecides(result)) if self.is_undecided() => {
                self.decision = Some(result)
            }
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }
}

impl Manager {
    fn is_undecided(&self) -> bool {
        self.prepared.is_some() && self.decision.is_none()
    }
}
