//! `unexpected-error`: an append, a marker or a load fails with an error that no other fault produces.
//!
//! SOURCE: the error tables of `TransactionStateManager.appendTransactionToLog`, `TransactionMarkerChannelManager.tryAppendToLog`
//! and `TransactionMarkerRequestCompletionHandler.onComplete`, and the `catch` of `TransactionStateManager.loadTransactionMetadata`.

use super::ExtendedWorld;
use super::action::{AppendError, LoadError, MarkerError};
use super::state::State;
use super::tail::has_tail;
use crate::coordinator::{Then, TransactionLog};
use crate::error_code::ErrorCode;
use crate::message::{AppendTxnRecordAnswer, Message};
use crate::partition::marker_response;
use crate::step::{Out, Step};
use crate::world::{Action as Base, take_message};

impl ExtendedWorld {
    /// Fails an append of the current coordinator, and runs its callback.
    pub(super) fn fail_append(
        &self,
        state: &mut State,
        base: &Base,
        error: AppendError,
        out: &mut Out,
    ) -> Step {
        let Base::Deliver {
            message: message @ Message::AppendTxnRecord(record),
            ..
        } = *base
        else {
            return Step::NotEnabled;
        };
        let ctx = self.world.context(state.world.version);
        let response = AppendTxnRecordAnswer {
            broker: record.broker,
            coordinator_epoch: record.coordinator_epoch,
            transactional_id: record.transactional_id,
            value: record.value,
            error: ErrorCode::None,
        };
        let awaiting = state
            .world
            .leader()
            .and_then(|leader| leader.awaiting(&ctx, &response));
        let Some((pending, then)) = awaiting else {
            return Step::NotEnabled;
        };
        take_message(&mut state.world, &message);
        if error == AppendError::RequestTimedOut {
            state.world.log.appended.push(record);
            if self.rules.retries_internal_errors() {
                return Step::Handled;
            }
            state.timed_out |= 1 << (state.world.log.appended.len() - 1);
        }
        let error = match error {
            _ if self.rules.errors_are_retried => ErrorCode::CoordinatorNotAvailable,
            _ if then == Then::Complete && self.rules.retries_internal_errors() => {
                ErrorCode::CoordinatorNotAvailable
            }
            AppendError::RequestTimedOut => ErrorCode::CoordinatorNotAvailable,
            AppendError::KafkaStorageError => ErrorCode::NotCoordinator,
            AppendError::MessageTooLarge => ErrorCode::UnknownServerError,
        };
        // The callback of a completion lists only the coordinator's three retriable errors.
        state.ghost_has_thrown |= then == Then::Complete && error == ErrorCode::UnknownServerError;
        out.coordinator_epoch = record.coordinator_epoch;
        let coordinator = state.coordinator(record.broker);
        coordinator.append_failed(&ctx, record.transactional_id, &pending, then, error, out);
        Step::Handled
    }

    /// Rejects a marker without writing it.
    pub(super) fn fail_marker(
        &self,
        state: &mut State,
        base: &Base,
        error: MarkerError,
        out: &mut Out,
    ) -> Step {
        let Base::Deliver {
            message: message @ Message::WriteTxnMarkers(marker),
            ..
        } = *base
        else {
            return Step::NotEnabled;
        };
        take_message(&mut state.world, &message);
        // The released error codes lack KAFKA_STORAGE_ERROR, and the coordinator treats this one alike.
        let retriable = marker_response(&marker, ErrorCode::NotLeaderOrFollower);
        match error {
            _ if self.rules.errors_are_retried => out.send(retriable),
            MarkerError::KafkaStorageError => out.send(retriable),
            MarkerError::InvalidProducerEpoch => {
                out.send(marker_response(&marker, ErrorCode::InvalidProducerEpoch))
            }
            MarkerError::UnknownTopicId if self.rules.retries_internal_errors() => {
                out.send(retriable)
            }
            // `NetworkClient` logs the exception, and nothing sends the marker again.
            MarkerError::UnknownTopicId => {
                state.ghost_has_thrown |= state
                    .coordinator(marker.broker)
                    .leads_at(marker.coordinator_epoch);
            }
        }
        Step::Handled
    }

    /// Ends a load without the log's records.
    pub(super) fn fail_load(
        &self,
        state: &mut State,
        base: &Base,
        error: LoadError,
        out: &mut Out,
    ) -> Step {
        let Base::Load(broker) = *base else {
            return Step::NotEnabled;
        };
        let is_possible = match error {
            LoadError::CorruptMessage => !self.must_wait_to_load(state, broker),
            LoadError::KafkaStorageError => {
                self.rules.load_waits_for_high_watermark && has_tail(&state.world.log)
            }
        };
        if !is_possible {
            return Step::NotEnabled;
        }
        // The coordinator serves nothing until a later load succeeds.
        if self.rules.retries_internal_errors() {
            return Step::Handled;
        }
        let ctx = self.world.context(state.world.version);
        if error == LoadError::KafkaStorageError {
            state.coordinator(broker).resign(&ctx, out);
            state.has_stale_cache = true;
            return Step::Handled;
        }
        let mut read = TransactionLog::new(state.world.log.committed.len());
        read.epoch = state.world.log.epoch;
        state.coordinator(broker).load(&ctx, &read, out)
    }
}
