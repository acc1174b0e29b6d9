//! The external transaction manager of KIP-939, which decides the first transaction that is prepared.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::protocol::types::TransactionResult;
use crate::system::{Action, Manager};
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct ManagerActor(pub Manager);

impl Behaviour for ManagerActor {
    fn timers(&self, _: &Topology, timers: &mut Vec<Action>) {
        if self.0.prepared.is_some() && self.0.decision.is_none() {
            timers.extend(
                [TransactionResult::Abort, TransactionResult::Commit].map(Action::ManagerDecides),
            );
        }
    }

    fn on_timer(&mut self, topology: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        let Action::ManagerDecides(result) = timer else {
            return Step::NotEnabled;
        };
        self.0.decision = Some(result);
        let is_producer = |it: &Address| matches!(it, Address::Producer(_));
        outbox.broadcast(topology, is_producer, &Content::Decision(self.0))
    }

    fn on_message(&mut self, _: &Topology, message: &Content, _: &mut Outbox) -> Step {
        let Content::Prepared(identity) = *message else {
            return Step::NotEnabled;
        };
        self.0.prepared = self.0.prepared.or(identity);
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.some("manager", "prepared", self.0.prepared);
        facts.some("manager", "decision", self.0.decision);
    }
}
