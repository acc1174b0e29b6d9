//! Sends a transaction's batches and handles their responses.

use thiserror::Error;

use super::errors::{Api, Class, classify};
use super::input::Effect;
use super::request::{BatchId, Cause, ProduceBatch};
use super::state::State;
use super::transaction_manager::TransactionManager;
use crate::error_code::ErrorCode;
use crate::types::TopicPartition;

/// A batch cannot be replaced by these parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
#[error("the batch is not in flight, or the parts do not hold its records")]
pub struct NotSplit;

impl TransactionManager {
    /// Sends all ready batches to partitions that are in the transaction.
    pub(super) fn produce_next(&mut self, effects: &mut Vec<Effect>) {
        let Some(producer) = self.producer.filter(|_| self.state != State::FatalError) else {
            return;
        };
        for (partition, batches) in &mut self.batches {
            if !self.partitions_in_transaction.contains(partition) {
                continue;
            }
            while let Some(batch) = batches.next_to_send(producer) {
                let Some(number) = batch.number else {
                    break;
                };
                effects.push(Effect::Produce(ProduceBatch {
                    partition: partition.clone(),
                    batch: batch.id,
                    producer: number.producer,
                    base_sequence: number.base_sequence,
                    version: self.version,
                }));
            }
        }
    }

    /// After an abortable error, unsent batches fail and sent ones are retried until their outcome is known. After a fatal error,
    /// all fail.
    pub(super) fn drop_unsent(&mut self, effects: &mut Vec<Effect>) {
        let (cause, all) = match self.state {
            State::AbortingTransaction => (Cause::Aborted, false),
            State::AbortableError => (self.last_error.unwrap_or(Cause::Aborted), false),
            State::FatalError => (self.last_error.unwrap_or(Cause::Aborted), true),
            State::Uninitialized
            | State::Initializing
            | State::Ready
            | State::InTransaction
            | State::CommittingTransaction => return,
        };
        for (partition, batches) in &mut self.batches {
            let dropped = if all {
                batches.take_all()
            } else {
                batches.take_unsent()
            };
            effects.extend(dropped.into_iter().map(|batch| Effect::BatchFinished {
                partition: partition.clone(),
                batch: batch.id,
                outcome: Err(cause),
            }));
        }
    }

    pub(super) fn on_batch_response(
        &mut self,
        partition: &TopicPartition,
        batch: BatchId,
        code: ErrorCode,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        let can_bump = self.can_bump();
        let Some(batches) = self
            .batches
            .get_mut(partition)
            .filter(|batches| batches.is_in_flight(batch))
        else {
            return effects;
        };
        let cause = Cause::Answered {
            api: Api::Produce,
            code,
        };
        match classify(Api::Produce, code) {
            Class::Success => {
                batches.acknowledge(batch);
                effects.push(finished(partition, batch, Ok(())));
            }
            Class::Retry | Class::FindAndRetry => batches.retry(batch),
            // Retry once the earlier batch is acknowledged.
            Class::OutOfOrder if batches.waits_for_earlier(batch) => batches.retry(batch),
            Class::OutOfOrder | Class::Abortable => {
                self.batch_failed(partition, batch, cause, &mut effects);
            }
            Class::AbortableWithBump if can_bump => {
                self.batch_failed(partition, batch, cause, &mut effects);
            }
            Class::AbortableWithBump | Class::Fatal => {
                batches.give_up(batch);
                effects.push(finished(partition, batch, Err(cause)));
                self.fatal(cause);
            }
        }
        effects
    }

    /// Resends an in-flight batch as these smaller ones, given in order with their record counts. After MESSAGE_TOO_LARGE, call
    /// this instead of reporting [`super::Input::BatchAnswered`], which fails the batch.
    ///
    /// # Errors
    /// The batch is not in flight, there are fewer than two parts, or their counts do not add up. Nothing changes.
    pub fn split_batch(
        &mut self,
        partition: &TopicPartition,
        batch: BatchId,
        parts: &[(BatchId, i32)],
    ) -> Result<Vec<Effect>, NotSplit> {
        let batches = self.batches.get_mut(partition).ok_or(NotSplit)?;
        if !batches.is_in_flight(batch) || !batches.split(batch, parts) {
            return Err(NotSplit);
        }
        Ok(self.go_on(Vec::new()))
    }

    /// An expired batch may be in the log or may still arrive, so its sequence cannot be reused. The producer needs an epoch bump,
    /// and fails fatally if none is possible.
    pub(super) fn batch_expired(
        &mut self,
        partition: &TopicPartition,
        batch: BatchId,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        let known = self.batches.get(partition).and_then(|batches| {
            batches
                .queue()
                .iter()
                .find(|queued| queued.id == batch)
                .copied()
        });
        let Some(known) = known else {
            return effects;
        };
        if known.number.is_some() && !self.can_bump() {
            if let Some(batches) = self.batches.get_mut(partition) {
                batches.give_up(batch);
            }
            effects.push(finished(partition, batch, Err(Cause::BatchExpired)));
            self.fatal(Cause::BatchExpired);
        } else {
            self.batch_failed(partition, batch, Cause::BatchExpired, &mut effects);
        }
        effects
    }

    /// A failed batch forces an abort, even if the application ignores the failure (KAFKA-9279).
    fn batch_failed(
        &mut self,
        partition: &TopicPartition,
        batch: BatchId,
        cause: Cause,
        effects: &mut Vec<Effect>,
    ) {
        if let Some(batches) = self.batches.get_mut(partition) {
            batches.give_up(batch);
        }
        effects.push(finished(partition, batch, Err(cause)));
        self.require_bump();
        self.abortable(cause);
    }
}

fn finished(partition: &TopicPartition, batch: BatchId, outcome: Result<(), Cause>) -> Effect {
    Effect::BatchFinished {
        partition: partition.clone(),
        batch,
        outcome,
    }
}
