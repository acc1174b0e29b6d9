//! `unexpected-error`: an append or marker fails with a code that no other fault produces.
//!
//! SOURCE: the error tables of `TransactionStateManager.appendTransactionToLog`, `TransactionMarkerChannelManager.tryAppendToLog`
//! and `TransactionMarkerRequestCompletionHandler.onComplete`.

use super::ExtendedWorld;
use super::action::{AppendError, MarkerError};
use super::state::State;
use crate::coordinator::Then;
use crate::error_code::ErrorCode;
use crate::message::{AppendTxnRecordAnswer, Message};
use crate::partition::marker_response;
use crate::step::{Out, Step};
use crate::types::BrokerId;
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
            if self.rules.errors_are_retried {
                return Step::Handled;
            }
            state.timed_out |= 1 << (state.world.log.appended.len() - 1);
        }
        let error = match error {
            _ if self.rules.errors_are_retried => ErrorCode::CoordinatorNotAvailable,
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
            MarkerError::UnknownTopicId => {
                if state
                    .coordinator(marker.broker)
                    .leads_at(marker.coordinator_epoch)
                {
                    self.throw_in_marker_sender(state, marker.broker, out);
                }
            }
        }
        Step::Handled
    }

    /// `InterBrokerSendThread` turns any exception into a `FatalExitError`, so the broker exits and is restarted.
    fn throw_in_marker_sender(&self, state: &mut State, broker: BrokerId, out: &mut Out) {
        let ctx = self.world.context(state.world.version);
        state.ghost_has_thrown = true;
        state.coordinator(broker).resign(&ctx, out);
        state.coordinator(broker).crash();
        if state.world.log.leader == broker {
            state.world.log.elect(broker);
        }
        self.end_thread(state, broker, out);
    }
}
