//! `unexpected-error`: an append, a marker or a load fails with an error that no other fault produces.
//!
//! SOURCE: the error tables of `TransactionStateManager.appendTransactionToLog`, `TransactionMarkerChannelManager.tryAppendToLog`
//! and `TransactionMarkerRequestCompletionHandler.onComplete`, and the `catch` of `TransactionStateManager.loadTransactionMetadata`.

use super::deviations::repair;
use super::{Coordinator, Then, TransactionLog, TransactionMetadata};
use crate::actors::{Address, Context, Input, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{AppendTxnRecord, AppendTxnRecordResponse, WriteTxnMarkers};
use crate::protocol::types::Identity;
use crate::protocol::variation::{AppendError, LoadError};

impl Coordinator {
    /// Runs the callback of a failed append.
    pub(super) fn on_append_error(
        &mut self,
        ctx: &Context<'_>,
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
        let Some((pending, then)) = self.awaiting(ctx, &response) else {
            return Step::NotEnabled;
        };
        let is_retried = repair::retries_failed_append(ctx.rules, error, then);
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
        self.append_failed(ctx, record.transactional_id, &pending, then, error, out);
        Step::Handled
    }

    /// Handles a marker's error that the handler does not list. `NetworkClient` logs the exception, and nothing sends the marker again.
    pub(super) fn marker_failed(&mut self, marker: &WriteTxnMarkers) -> Step {
        if self.leads_at(marker.coordinator_epoch) {
            self.throw();
        }
        Step::Handled
    }

    /// Ends a load without the log's records, except the one that issued `last_read`.
    pub(super) fn load_failed(
        &mut self,
        ctx: &Context<'_>,
        error: LoadError,
        last_read: Option<Identity>,
        out: &mut Out,
    ) -> Step {
        match error {
            // The coordinator serves nothing until a later load succeeds.
            _ if repair::retries_failed_load(ctx.rules) => {}
            LoadError::KafkaStorageError => self.lose_cache(ctx, out),
            LoadError::CorruptMessage => {
                let mut read = TransactionLog::new(self.slots.len());
                read.epoch = self.epoch;
                if let Some(identity) = last_read {
                    read.committed[0] = Some(TransactionMetadata {
                        producer_epoch: identity.producer_epoch,
                        ..TransactionMetadata::created(identity.producer_id, false)
                    });
                }
                return self.load_log(ctx, &read, out);
            }
        }
        Step::Handled
    }

    /// Stops serving until the next election.
    pub(super) fn lose_cache(&mut self, ctx: &Context<'_>, out: &mut Out) {
        self.on_resignation(ctx, out);
        out.signal(Address::Log, Input::CacheLost(self.epoch));
    }
}
