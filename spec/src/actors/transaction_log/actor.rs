//! The timers and steps of the transaction log, which also tells the coordinators about its leadership.

use super::TransactionLog;
use super::deviations::repair;
use super::tail::{self, TimedOut};
use crate::actors::{Address, Input, Outbox, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::message::{AppendTxnRecord, Message};
use crate::protocol::variation::Variation::*;
use crate::protocol::variation::{AppendError, LoadError};
use crate::rules::ProtocolRules;

#[inline]
pub(crate) fn timers(log: &TransactionLog, mut arm: impl FnMut(Action)) {
    if !log.appended.is_empty() {
        arm(CommitRecord);
    }
}

pub(crate) struct LogActor<'a> {
    pub rules: &'a ProtocolRules,
    pub log: &'a mut TransactionLog,
    pub timed_out: &'a mut TimedOut,
}

impl LogActor<'_> {
    #[inline]
    pub(crate) fn step(&mut self, input: &Input, outbox: &mut Outbox) -> Step {
        let log = &mut *self.log;
        let (broker, signal) = match *input {
            Input::Action(Deliver {
                message: Message::AppendTxnRecord(ref record),
                ..
            }) => {
                log.append(record, false, &mut outbox.out);
                return Step::Handled;
            }
            Input::Action(FailAppend(ref record)) => {
                log.append(record, true, &mut outbox.out);
                return Step::Handled;
            }
            Input::Action(CommitRecord) => {
                return tail::commit_record(log, self.timed_out, &mut outbox.out);
            }
            Input::Elect(leader) => return tail::elect(log, self.timed_out, leader, 0),
            Input::ElectWithTail(leader, records) => {
                return tail::elect(log, self.timed_out, leader, records);
            }

            // These continue at a coordinator.
            Input::Action(LearnElected(broker)) => (broker, Input::Elected(log.epoch)),
            Input::Action(Resign(broker)) => (broker, Input::Deposed(log.leader, log.epoch)),
            Input::Action(Load(broker)) => (broker, Input::LogRecords(tail::as_loaded(log).into())),
            Input::Action(Varied(PauseLoad(broker))) => {
                (broker, Input::SlowLogRecords(tail::as_loaded(log).into()))
            }
            Input::Action(Varied(LoadFails(broker, error))) => {
                (broker, Input::LoadFailed(error, None))
            }
            Input::Action(Varied(LoadFailsAfter(broker, last_read))) => (
                broker,
                Input::LoadFailed(LoadError::CorruptMessage, Some(last_read)),
            ),
            Input::Action(Varied(AppendFails(record, error))) => {
                self.fail_append(record, error);
                (record.broker, Input::AppendFailed(record, error))
            }

            _ => return Step::NotEnabled,
        };
        outbox.signal(Address::Coordinator(broker), signal)
    }

    /// A record whose append times out stays in the log, and may still be replicated.
    fn fail_append(&mut self, record: AppendTxnRecord, error: AppendError) {
        if error != AppendError::RequestTimedOut {
            return;
        }
        if !repair::awaits_timed_out_append(self.rules) {
            self.timed_out.insert(self.log.appended.len());
        }
        self.log.appended.push(record);
    }
}
