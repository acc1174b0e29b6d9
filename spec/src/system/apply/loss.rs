//! Faults that affect a single message.

use super::{State, World, spending, take_message};
use crate::actors::{Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::Fault;
use crate::protocol::message::{AppendTxnRecord, MarkerAnswer, Message, WriteTxnMarkers};
use crate::protocol::types::{BrokerId, PartitionIndex};

impl World {
    /// An append to the transaction-state log fails.
    pub(super) fn fail_append(
        &self,
        state: &mut State,
        record: &AppendTxnRecord,
        out: &mut Out,
    ) -> Step {
        spending(state, Fault::FailedAppend, |state| {
            if !take_message(state, &Message::AppendTxnRecord(*record)) {
                return Step::NotEnabled;
            }
            state.log.append(record, true, out);
            Step::Handled
        })
    }

    /// A marker is lost with its connection.
    pub(super) fn lose_marker(&self, state: &mut State, marker: &WriteTxnMarkers) -> Step {
        let ctx = self.context(state.version);
        let is_allowed = if state.budgets.loses_only_unsent_markers() {
            self.may_be_unsent(state, marker)
        } else {
            state.budgets.spend(Fault::LoseMarker)
        };
        if !is_allowed || !take_message(state, &Message::WriteTxnMarkers(*marker)) {
            return Step::NotEnabled;
        }
        state.coordinators[usize::from(marker.broker.0)].marker_lost(&ctx, marker);
        Step::Handled
    }

    /// A coordinator finds no leader for a partition that needs a marker.
    pub(super) fn find_no_leader(
        &self,
        state: &mut State,
        marker: &WriteTxnMarkers,
        out: &mut Out,
    ) -> Step {
        let ctx = self.context(state.version);
        spending(state, Fault::Leaderless, |state| {
            if !take_message(state, &Message::WriteTxnMarkers(*marker)) {
                return Step::NotEnabled;
            }
            state.coordinators[usize::from(marker.broker.0)].no_leader(&ctx, marker, out)
        })
    }

    /// An acknowledgement is counted and the completion test is missed.
    pub(super) fn skip_test(
        &self,
        state: &mut State,
        response: &MarkerAnswer,
        out: &mut Out,
    ) -> Step {
        let ctx = self.context(state.version);
        spending(state, Fault::SkippedTest, |state| {
            if !take_message(state, &Message::WriteTxnMarkersAnswer(*response)) {
                return Step::NotEnabled;
            }
            state.coordinators[usize::from(response.broker.0)]
                .marker_answered(&ctx, response, false, out)
        })
    }

    /// Handles a request from an arbitrary client outside the scenario.
    pub(super) fn arbitrary_request(
        &self,
        state: &mut State,
        message: &Message,
        broker: Option<BrokerId>,
        out: &mut Out,
    ) -> Step {
        spending(state, Fault::Stranger, |state| {
            let ctx = self.context(state.version);
            match message {
                // No coordinator may ever have the epoch in a forged marker, so routing must not wait for one.
                Message::WriteTxnMarkers(marker) => {
                    self.deliver_to_partition(&ctx, state, marker.partition, message, out)
                }
                _ => self.deliver(&ctx, state, message, broker, out),
            }
        })
    }

    /// A marker is written and its response is lost.
    pub(super) fn lose_marker_response(
        &self,
        state: &mut State,
        marker: &WriteTxnMarkers,
        out: &mut Out,
    ) -> Step {
        let ctx = self.context(state.version);
        let message = Message::WriteTxnMarkers(*marker);
        let offsets = self.is_offsets(marker.partition);
        if offsets
            || !take_message(state, &message)
            || !state.budgets.spend(Fault::LoseMarkerAnswer)
        {
            return Step::NotEnabled;
        }
        let step = self.deliver_marker(&ctx, state, marker, out);
        state.partitions[usize::from(marker.partition.0)].discard_marker_response(marker, out);
        state.coordinators[usize::from(marker.broker.0)].marker_lost(&ctx, marker);
        step
    }

    /// A verification request times out at the partition leader after the coordinator has responded.
    pub(super) fn fail_verification(
        &self,
        state: &mut State,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        let Some((partition, lost)) = self.verification_timeout(message) else {
            return Step::NotEnabled;
        };
        if !take_message(state, message) || !state.budgets.spend(Fault::FailedVerification) {
            return Step::NotEnabled;
        }
        self.deliver_to_partition(&self.context(state.version), state, partition, &lost, out)
    }

    /// The partition that awaits `response`, and what its leader sees instead when the request times out.
    pub(crate) fn verification_timeout(
        &self,
        response: &Message,
    ) -> Option<(PartitionIndex, Message)> {
        let Message::VerifyAnswer {
            partition,
            identity,
            sequence,
            coordinator_epoch,
            ..
        } = *response
        else {
            return None;
        };
        let lost = Message::VerifyAnswer {
            partition,
            identity,
            sequence,
            // Kafka's NETWORK_EXCEPTION, mapped to the error that Produce or TxnOffsetCommit returns.
            error: if self.is_offsets(partition) {
                ErrorCode::CoordinatorLoadInProgress
            } else {
                ErrorCode::NotEnoughReplicas
            },
            coordinator_epoch,
        };
        Some((partition, lost))
    }
}
