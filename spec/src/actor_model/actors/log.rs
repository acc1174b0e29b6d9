//! The `__transaction_state` partition, which also tells the coordinators about its leadership.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::coordinator::TransactionLog;
use crate::message::Message;
use crate::step::Step;
use crate::trace::FactList;
use crate::types::{BrokerId, CoordinatorEpoch};
use crate::world::{Action, Part};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct LogActor(pub Part<TransactionLog>);

impl Behaviour for LogActor {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let log = &self.0;
        if !log.appended.is_empty() {
            timers.push(Action::CommitRecord);
        }
        // After an election, a coordinator that is up to date rejects these, which disables them.
        if log.epoch > CoordinatorEpoch(0) {
            timers.extend([Action::LearnElected(log.leader), Action::Load(log.leader)]);
            timers
                .extend((0..topology.world.scenario.brokers).map(|b| Action::Resign(BrokerId(b))));
        }
    }

    fn on_timer(&mut self, _: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        let (broker, content) = match timer {
            Action::CommitRecord => return self.0.commit(&mut outbox.protocol),
            Action::LearnElected(b) => (b, Content::Elected(self.0.epoch)),
            Action::Load(b) => (b, Content::LogRecords(Box::new((*self.0).clone()))),
            Action::Resign(b) => (b, Content::Deposed(self.0.leader, self.0.epoch)),
            _ => return Step::NotEnabled,
        };
        outbox.send(Address::Coordinator(broker), content)
    }

    fn on_message(&mut self, _: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        let out = &mut outbox.protocol;
        match message {
            Content::Delivery(Action::Deliver {
                message: Message::AppendTxnRecord(record),
                ..
            }) => self.0.append(record, false, out),
            Content::Delivery(Action::FailAppend(record)) => self.0.append(record, true, out),
            Content::Elect(broker) => self.0.elect(*broker),
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.log(&self.0);
    }
}
