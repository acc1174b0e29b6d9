//! The timers and steps of the transaction log, which also tells the coordinators about its leadership.

use super::deviations::repair;
use super::{TransactionLog, tail};
use crate::actors::{Actor, Address, Input, Out, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::fault::Budgets;
use crate::protocol::message::{AppendTxnRecord, Message};
use crate::protocol::variation::Variation::*;
use crate::protocol::variation::{AppendError, LoadError};
use crate::rules::ProtocolRules;

impl Actor for TransactionLog {
    type Context<'a> = ProtocolRules;
    type Host<'a> = ();

    fn timers(&self, _: &ProtocolRules, _: &Budgets, mut arm: impl FnMut(Action)) {
        if !self.appended.is_empty() {
            arm(CommitRecord);
        }
    }

    fn step(&mut self, rules: &ProtocolRules, (): (), input: &Input, out: &mut Out) -> Step {
        let (broker, signal) = match *input {
            Input::Action(Deliver {
                message: Message::AppendTxnRecord(ref record),
                ..
            }) => {
                self.append(record, false, out);
                return Step::Handled;
            }
            Input::Action(FailAppend(ref record)) => {
                self.append(record, true, out);
                return Step::Handled;
            }
            Input::Action(CommitRecord) => {
                return tail::commit_record(self, out);
            }
            Input::Elect(leader) => return tail::elect(self, leader, 0),
            Input::ElectWithTail(leader, records) => {
                return tail::elect(self, leader, records);
            }
            Input::CacheLost(epoch) => {
                self.leader_has_no_cache |= epoch == self.epoch;
                return Step::Handled;
            }

            // These continue at a coordinator.
            Input::Action(LearnElected(broker)) if !self.leader_has_no_cache => {
                (broker, Input::Elected(self.epoch))
            }
            Input::Action(Resign(broker)) => (broker, Input::Deposed(self.leader, self.epoch)),
            Input::Action(Load(broker)) => {
                (broker, Input::LogRecords(tail::as_loaded(self).into()))
            }
            Input::Action(Varied(PauseLoad(broker))) => {
                (broker, Input::SlowLogRecords(tail::as_loaded(self).into()))
            }
            Input::Action(Varied(LoadFails(broker, error))) => {
                (broker, Input::LoadFailed(error, None))
            }
            Input::Action(Varied(LoadFailsAfter(broker, last_read))) => (
                broker,
                Input::LoadFailed(LoadError::CorruptMessage, Some(last_read)),
            ),
            Input::Action(Varied(AppendFails(record, error))) => {
                self.fail_append(rules, record, error);
                (record.broker, Input::AppendFailed(record, error))
            }

            _ => return Step::NotEnabled,
        };
        out.signal(Address::Coordinator(broker), signal)
    }
}

impl TransactionLog {
    /// A record whose append times out stays in the log, and may still be replicated.
    fn fail_append(&mut self, rules: &ProtocolRules, record: AppendTxnRecord, error: AppendError) {
        if error != AppendError::RequestTimedOut {
            return;
        }
        if !repair::awaits_timed_out_append(rules) {
            self.timed_out.insert(self.appended.len());
        }
        self.appended.push(record);
    }
}
