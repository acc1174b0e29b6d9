//! `unexpected-error`: an append, a marker or a load fails with an error that no other fault produces.
//!
//! SOURCE: the error tables of `TransactionStateManager.appendTransactionToLog`, `TransactionMarkerChannelManager.tryAppendToLog`
//! and `TransactionMarkerRequestCompletionHandler.onComplete`, and the `catch` of `TransactionStateManager.loadTransactionMetadata`.

use super::broker::Broker;
use super::deviations::repair;
use super::{Then, TransactionLog, TransactionMetadata};
use crate::actors::{Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{AppendTxnRecord, AppendTxnRecordResponse, WriteTxnMarkers};
use crate::protocol::types::Identity;
use crate::protocol::variation::{AppendError, LoadError};

impl Broker<'_> {
    /// Runs the callback of a failed append.
    pub(super) fn append_failed(
        &mut self,
        record: &AppendTxnRecord,
        error: AppendError,
        out: &mut Out,
    ) -> Step {
        let response = AppendTxnRecordResponse {
            broker: record.broker,
            coordinator_epoch: record.coordinator_epoch,
            transactional_id: record.transactional_id,
            value: record.value,
            error: ErrorCode::None,
        };
        let Some((pending, then)) = self.coordinator.awaiting(&self.ctx, &response) else {
            return Step::NotEnabled;
        };
        let is_retried = repair::retries_failed_append(self.ctx.rules, error, then);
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
    pub(super) fn marker_failed(&mut self, marker: &WriteTxnMarkers) -> Step {
        if self.coordinator.leads_at(marker.coordinator_epoch) {
            self.throw();
        }
        Step::Handled
    }

    /// Ends a load without the log's records, except the one that issued `last_read`.
    pub(super) fn load_failed(
        &mut self,
        error: LoadError,
        last_read: Option<Identity>,
        out: &mut Out,
    ) -> Step {
        match error {
            // The coordinator serves nothing until a later load succeeds.
            _ if repair::retries_failed_load(self.ctx.rules) => {}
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
                return self.coordinator.load_log(&self.ctx, &read, out);
            }
        }
        Step::Handled
    }

    /// Stops serving until the next election.
    pub(super) fn lose_cache(&mut self, out: &mut Out) {
        self.coordinator.on_resignation(&self.ctx, out);
        *self.stale_at = Some(self.coordinator.epoch);
    }
}
