//! The `__transaction_state` partition, which also tells the coordinators about its leadership.

use super::{Address, Behaviour, Content, Outbox, Topology};
use crate::actors::Step;
use crate::actors::coordinator::TransactionLog;
use crate::extended::{self, Action::Varied, LoadError, Variation, tail};
use crate::protocol::message::Message;
use crate::protocol::types::{BrokerId, CoordinatorEpoch};
use crate::system::{Action, Part};
use crate::trace::FactList;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(in crate::actor_model) struct LogActor {
    pub log: Part<TransactionLog>,
    /// One bit for each unreplicated record whose append has timed out.
    pub timed_out: u8,
}

impl LogActor {
    fn parts(&mut self) -> (&mut TransactionLog, &mut u8) {
        (&mut self.log, &mut self.timed_out)
    }
}

impl Behaviour for LogActor {
    fn timers(&self, topology: &Topology, timers: &mut Vec<Action>) {
        let log = &self.log;
        if !log.appended.is_empty() {
            timers.push(Action::CommitRecord);
        }
        // After an election, a coordinator that is up to date rejects these, which disables them.
        if log.epoch > CoordinatorEpoch(0) {
            timers.extend([Action::LearnElected(log.leader), Action::Load(log.leader)]);
            timers.extend(
                (0..topology.model.world.scenario.brokers).map(|b| Action::Resign(BrokerId(b))),
            );
        }
    }

    fn on_timer(&mut self, _: &Topology, timer: Action, outbox: &mut Outbox) -> Step {
        let (broker, content) = match timer {
            Action::CommitRecord => return tail::commit_record(self.parts(), &mut outbox.protocol),
            Action::LearnElected(b) => (b, Content::Elected(self.log.epoch)),
            Action::Load(b) => (b, Content::LogRecords(Box::new(tail::as_loaded(&self.log)))),
            Action::Resign(b) => (b, Content::Deposed(self.log.leader, self.log.epoch)),
            _ => return Step::NotEnabled,
        };
        outbox.send(Address::Coordinator(broker), content)
    }

    fn on_fault(&mut self, _: &Topology, fault: extended::Action, outbox: &mut Outbox) -> Step {
        let content = match fault {
            Varied(Action::Load(_), Variation::Pauses(_)) => {
                Content::SlowLogRecords(Box::new(tail::as_loaded(&self.log)))
            }
            Varied(Action::Load(_), Variation::LoadFails(error)) => {
                Content::LoadFailed(error, None)
            }
            Varied(Action::Load(_), Variation::LoadFailsAfter(identity)) => {
                Content::LoadFailed(LoadError::CorruptMessage, Some(identity))
            }
            _ => return Step::NotEnabled,
        };
        outbox.send(Address::Coordinator(self.log.leader), content)
    }

    fn on_message(&mut self, topology: &Topology, message: &Content, outbox: &mut Outbox) -> Step {
        let out = &mut outbox.protocol;
        match message {
            Content::Delivery(Action::Deliver {
                message: Message::AppendTxnRecord(record),
                ..
            }) => self.log.append(record, false, out),
            Content::Delivery(Action::FailAppend(record)) => self.log.append(record, true, out),
            Content::Elect(broker) => tail::elect(self.parts(), *broker, 0),
            Content::ElectWithTail(broker, records) => tail::elect(self.parts(), *broker, *records),
            Content::VariedDelivery(
                Action::Deliver {
                    message: Message::AppendTxnRecord(record),
                    ..
                },
                Variation::AppendFails(error),
            ) => {
                topology.model.fail_append(self.parts(), *record, *error);
                outbox.send(
                    Address::Coordinator(record.broker),
                    Content::AppendFailed(*record, *error),
                );
            }
            _ => return Step::NotEnabled,
        }
        Step::Handled
    }

    fn describe(&self, facts: &mut FactList) {
        facts.log(&self.log);
    }
}
