//! The external manager's timers and steps.

use super::{Manager, Prepared, deviations};
use crate::actors::{Actor, Input, Out, Step};
use crate::protocol::action::Action::{self, ManagerDecides};
use crate::protocol::fault::Budgets;
use crate::protocol::types::TransactionResult;
use crate::rules::groups::AssumeRules;

impl Actor for Manager {
    type Context<'a> = AssumeRules;
    type Host<'a> = ();

    fn timers(&self, _: &AssumeRules, _: &Budgets, mut arm: impl FnMut(Action)) {
        for (name, _) in self.prepared().filter(|(_, it)| it.decision.is_none()) {
            arm(ManagerDecides(name, TransactionResult::Abort));
            arm(ManagerDecides(name, TransactionResult::Commit));
        }
    }

    fn step(&mut self, assume: &AssumeRules, (): (), input: &Input, _: &mut Out) -> Step {
        match *input {
            Input::Prepared(..) if deviations::decides_only_once(assume, self) => {}
            Input::Prepared(name, identity) => {
                let decision = None;
                self.set(name, Prepared { identity, decision });
            }
            Input::Action(ManagerDecides(name, result)) => {
                let Some(mut prepared) = self.get(name).filter(|it| it.decision.is_none()) else {
                    return Step::NotEnabled;
                };
                prepared.decision = Some(result);
                self.set(name, prepared);
            }
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }
}
