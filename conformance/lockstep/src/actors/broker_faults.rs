//! A coordinator's inputs under `late-callback` and `unexpected-error`.

use super::broker::{LOG_PARTITION, is_fence};
use super::{Broker, Difference, Outbox, StepFrame};
use crate::map;
use bytes::Bytes;
use fencepost::coordinator::{AppendOutcome, AppendTicket, Effect, Input, Leadership, LogRecord};
use fencepost::error_code::ErrorCode;
use fencepost_spec::message::{AppendTxnRecordResponse, Message};
use fencepost_spec::system::Callback;
use fencepost_spec::types::TransactionalId;

/// An input that a coordinator receives only after one of those faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum FaultInput {
    /// The append of this ID fails.
    AppendFails(TransactionalId, ErrorCode),
    /// A load reads a corrupt record.
    CorruptLoad,
    /// A load reads the log, but does not finish yet.
    UnfinishedLoad,
    /// A prepare record is written, but the driver does not begin the completion yet.
    DelayedCompletion(AppendTxnRecordResponse),
    /// A delayed callback runs, perhaps in a later coordinator epoch.
    Callback(Callback),
}

impl Broker {
    pub(crate) fn receive(
        &mut self,
        frame: &StepFrame<'_>,
        input: FaultInput,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        match input {
            FaultInput::AppendFails(id, error) => self.fail_append(id, error, frame.blocking, out),
            FaultInput::CorruptLoad => self.load_corrupt_record(out),
            FaultInput::UnfinishedLoad => {
                let records = self.records(&frame.before.log)?;
                self.read_records(records, out)
            }
            FaultInput::DelayedCompletion(response) => {
                let mut delayed = Outbox::default();
                self.append_finished(&response, frame.blocking, &mut delayed)?;
                let messages = std::mem::take(&mut delayed.messages).into_iter();
                (out.messages, delayed.messages) =
                    messages.partition(Message::is_response_to_producer);
                self.delayed.insert(response.transactional_id, delayed);
                Ok(())
            }
            FaultInput::Callback(Callback::QueueMarkers(id, epoch)) => {
                // The driver discards its markers with their epoch. The probes deliver the responses that they would get.
                if epoch == self.epoch {
                    *out = self.delayed.remove(&id).unwrap_or_default();
                }
                Ok(())
            }
            FaultInput::Callback(Callback::Remove(response)) => {
                if response.coordinator_epoch == self.epoch && self.ownership().is_some() {
                    return self.append_finished(&response, frame.blocking, out);
                }
                let ticket = AppendTicket::Tombstones {
                    partition: LOG_PARTITION,
                    coordinator_epoch: map::coordinator_epoch(response.coordinator_epoch),
                    transactional_ids: vec![map::transactional_id(response.transactional_id)],
                };
                self.finish(ticket, AppendOutcome::Written, frame.blocking, out)
            }
            FaultInput::Callback(Callback::Install(epoch)) => self.finish_load(epoch, out),
        }
    }

    fn fail_append(
        &mut self,
        id: TransactionalId,
        error: ErrorCode,
        blocking: bool,
        out: &mut Outbox,
    ) -> Result<(), Difference> {
        let missing = || Difference::Missing(format!("append for transactional ID {}", id.0));
        let ticket = self.appending.remove(&id).ok_or_else(missing)?;
        let is_resent = blocking && is_fence(&ticket);
        self.finish(ticket, AppendOutcome::Failed(error), blocking, out)?;
        if is_resent {
            // The model's client has already retried, so it does not receive even a fatal error.
            out.messages
                .retain(|message| !message.is_response_to_producer());
        }
        self.retry(out)
    }

    /// The coordinator must report the failure and serve nothing. The driver then starts the load again.
    fn load_corrupt_record(&mut self, out: &mut Outbox) -> Result<(), Difference> {
        let corrupt = Leadership::Replayed {
            partition: LOG_PARTITION,
            coordinator_epoch: self.impl_epoch(),
            records: vec![LogRecord {
                key: Bytes::new(),
                value: None,
            }],
        };
        let effects = self.core.step(Input::Leadership(corrupt), self.now());
        if !matches!(effects[..], [Effect::LoadFailed { .. }]) {
            return Err(Difference::effect("a corrupt record", effects));
        }
        self.finish_load(self.epoch, out)?;
        self.elected(self.epoch, out)
    }
}
