//! `unexpected-error`: an append, a marker or a load fails with an error that no other fault produces.
//!
//! SOURCE: the error tables of `TransactionStateManager.appendTransactionToLog`, `TransactionMarkerChannelManager.tryAppendToLog`
//! and `TransactionMarkerRequestCompletionHandler.onComplete`, and the `catch` of `TransactionStateManager.loadTransactionMetadata`.

use super::ExtendedWorld;
use super::action::{AppendError, LoadError, MarkerError};
use super::broker::Broker;
use super::state::State;
use crate::actors::coordinator::{Then, TransactionLog, TransactionMetadata};
use crate::actors::partition::marker_response;
use crate::actors::{Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{AppendTxnRecord, AppendTxnRecordAnswer, Message, WriteTxnMarkers};
use crate::protocol::types::Identity;

impl ExtendedWorld {
    /// The log's part of a failed append of its current coordinator. [`Broker::append_failed`] follows.
    pub(crate) fn fail_append(
        &self,
        (log, timed_out): (&mut TransactionLog, &mut u8),
        record: AppendTxnRecord,
        error: AppendError,
    ) {
        if error == AppendError::RequestTimedOut {
            *timed_out |= u8::from(!self.rules.retries_internal_errors()) << log.appended.len();
            log.appended.push(record);
        }
    }

    /// The first producer IDs and epochs of the fenced instances. The state keeps only the last record of the log, but these identify
    /// earlier ones. With several transactional IDs, their order is unknown.
    pub(super) fn fenced_identities(&self, state: &State) -> impl Iterator<Item = Identity> {
        let newest = state.world.ghost_newest[0].filter(|_| self.world.scenario.ids == 1);
        let fenced = state.world.producers.iter().filter(move |producer| {
            let script = self.world.workload(producer.index);
            newest.is_some_and(|newest| newest != producer.index)
                && script.transactional_id.is_some()
                && !script.two_phase
        });
        fenced.filter_map(|producer| producer.first_identity)
    }

    /// The response of a partition that rejects a marker. If no message can carry the error, [`Broker::marker_failed`] follows.
    pub(crate) fn marker_rejection(
        &self,
        marker: &WriteTxnMarkers,
        error: MarkerError,
    ) -> Option<Message> {
        // The released error codes lack KAFKA_STORAGE_ERROR, and the coordinator treats this one alike.
        let retriable = ErrorCode::NotLeaderOrFollower;
        let error = match error {
            _ if self.rules.errors_are_retried => retriable,
            MarkerError::KafkaStorageError => retriable,
            MarkerError::InvalidProducerEpoch => ErrorCode::InvalidProducerEpoch,
            MarkerError::UnknownTopicId if self.rules.retries_internal_errors() => retriable,
            MarkerError::UnknownTopicId => return None,
        };
        Some(marker_response(marker, error))
    }
}

impl Broker<'_> {
    /// Runs the callback of a failed append.
    pub(crate) fn append_failed(
        &mut self,
        record: &AppendTxnRecord,
        error: AppendError,
        out: &mut Out,
    ) -> Step {
        let response = AppendTxnRecordAnswer {
            broker: record.broker,
            coordinator_epoch: record.coordinator_epoch,
            transactional_id: record.transactional_id,
            value: record.value,
            error: ErrorCode::None,
        };
        let Some((pending, then)) = self.coordinator.awaiting(&self.ctx, &response) else {
            return Step::NotEnabled;
        };
        let is_retried = match error == AppendError::RequestTimedOut || then == Then::Complete {
            true => self.rules.retries_internal_errors(),
            false => self.rules.errors_are_retried,
        };
        let error = match (error, is_retried) {
            (AppendError::RequestTimedOut, true) => return Step::Handled,
            (AppendError::RequestTimedOut, false) | (_, true) => ErrorCode::CoordinatorNotAvailable,
            (AppendError::KafkaStorageError, false) => ErrorCode::NotCoordinator,
            (AppendError::MessageTooLarge, false) => ErrorCode::UnknownServerError,
        };
        // The callback of a completion lists only the coordinator's retriable errors.
        if then == Then::Complete && !error.is_retriable() {
            self.throw();
        }
        out.coordinator_epoch = record.coordinator_epoch;
        self.coordinator.append_failed(
            &self.ctx,
            record.transactional_id,
            &pending,
            then,
            error,
            out,
        );
        Step::Handled
    }

    /// Handles a marker's error that the handler does not list. `NetworkClient` logs the exception, and nothing sends the marker again.
    pub(crate) fn marker_failed(&mut self, marker: &WriteTxnMarkers) {
        if self.coordinator.leads_at(marker.coordinator_epoch) {
            self.throw();
        }
    }

    /// Ends a load without the log's records, except the one that issued `last_read`.
    pub(crate) fn load_failed(
        &mut self,
        error: LoadError,
        last_read: Option<Identity>,
        out: &mut Out,
    ) -> Step {
        match error {
            // The coordinator serves nothing until a later load succeeds.
            _ if self.rules.retries_internal_errors() => {}
            LoadError::KafkaStorageError => self.lose_cache(out),
            LoadError::CorruptMessage => {
                let mut read = TransactionLog::new(self.coordinator.slots.len());
                read.epoch = self.coordinator.epoch;
                if let Some(identity) = last_read {
                    read.committed[0] = Some(TransactionMetadata {
                        producer_epoch: identity.producer_epoch,
                        ..TransactionMetadata::created(identity.producer_id, false)
                    });
                }
                return self.coordinator.load(&self.ctx, &read, out);
            }
        }
        Step::Handled
    }

    /// Stops serving until the next election.
    pub(super) fn lose_cache(&mut self, out: &mut Out) {
        self.coordinator.resign(&self.ctx, out);
        *self.stale_at = Some(self.coordinator.epoch);
    }
}
