//! The timers and steps of a partition leader. That of the offsets partition takes them through the
//! [group coordinator](crate::actors::group).

use super::deviations::repair;
use super::{Parked, ParkedRequest, Partition, marker_response};
use crate::actors::{Address, Context, Input, Out, Outbox, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::{Message, WriteTxnMarkers};
use crate::protocol::variation::MarkerError;
use crate::protocol::variation::Variation::*;

#[inline]
pub(crate) fn timers(
    partition: &Partition,
    is_offsets: bool,
    budgets: &Budgets,
    mut arm: impl FnMut(Action),
) {
    let index = partition.index;
    if partition.recovering {
        return arm(Recover(index));
    }
    if partition.high_watermark < partition.log_end {
        arm(Replicate(index));
    }
    if partition.applied < partition.log_end {
        arm(ApplyRecord(index));
    }
    if budgets.has(Fault::Eviction) {
        for producer in &partition.producers {
            arm(Evict(index, producer.producer_id));
        }
    }
    if partition.follower.is_some() {
        arm(FollowerFetch(index));
        if budgets.has(Fault::Promotion) {
            arm(Promote(index));
        }
    }
    if budgets.has(Fault::FailOver) && !is_offsets {
        arm(FailOver(index));
    }
    if budgets.has(Fault::Restart) {
        arm(Restart(index));
    }
    if is_offsets {
        return;
    }
    if budgets.has(Fault::Snapshot) {
        arm(TakeSnapshot(index));
    }
    if budgets.has(Fault::Compaction) {
        arm(Compact(index));
    }
    if budgets.has(Fault::TopicDeletion) {
        arm(DeleteTopic(index));
    }
    if budgets.has(Fault::OperatorMarker) {
        arm(OperatorMarker(index));
    }
}

pub(crate) struct PartitionActor<'a> {
    pub ctx: Context<'a>,
    /// Whether a marker leaves the leader's view of the coordinator unchanged: `routing: stale`.
    pub has_stale_routing: bool,
    pub partition: &'a mut Partition,
}

impl PartitionActor<'_> {
    #[inline]
    pub(crate) fn step(&mut self, input: &Input, outbox: &mut Outbox) -> Step {
        let ctx = self.ctx;
        let partition = &mut *self.partition;
        let out = &mut outbox.out;
        match *input {
            // Requests and responses.
            Input::Action(Deliver { ref message, .. }) => {
                self.learn_coordinator(message);
                self.receive(message, out)
            }
            // No coordinator may ever have the epoch in a forged marker, so routing must not wait for one.
            Input::ArbitraryRequest(ArbitraryRequest { ref message, .. }) => {
                self.receive(message, out)
            }

            // Replication and storage.
            Input::Action(Replicate(_)) => partition.replicate(out),
            Input::Action(ApplyRecord(_)) => partition.apply(),
            Input::Action(FollowerFetch(_)) => partition.follower_fetch(),
            Input::Action(TakeSnapshot(_)) => partition.write_snapshot(ctx.rules),
            Input::Action(Evict(_, producer_id)) => partition.evict(producer_id),
            Input::Action(Compact(_)) => partition.run_cleaner(&ctx.rules.storage),

            // Leadership.
            Input::Action(FailOver(_)) => partition.fail_over(out),
            Input::Action(Restart(_)) => partition.restart(out),
            Input::Action(Promote(_)) => partition.promote_follower(out),
            Input::Action(Recover(_)) => partition.recover_state(ctx.rules),

            // Operators.
            Input::Action(DeleteTopic(_)) if !partition.deleted => {
                partition.delete(out);
                Step::Handled
            }
            Input::Action(OperatorMarker(_)) => partition.write_operator_marker(&ctx),

            // Faults of single messages.
            Input::Action(FailVerification(response)) => {
                self.receive(&timed_out(response, ErrorCode::NotEnoughReplicas), out)
            }
            Input::Action(LoseMarkerResponse(marker)) => self.lose_marker_response(marker, outbox),
            Input::Action(Varied(MarkerFails(marker, error))) => {
                self.reject_marker(marker, error, outbox)
            }

            _ => Step::NotEnabled,
        }
    }

    /// Notes the coordinator epoch that a message reveals.
    pub(in crate::actors) fn learn_coordinator(&mut self, message: &Message) {
        let known = &mut self.partition.known_coordinator;
        if let Message::VerifyResponse {
            coordinator_epoch, ..
        } = message
        {
            *known = (*known).max(*coordinator_epoch);
        }
        if let Message::WriteTxnMarkers(marker) = message
            && !self.has_stale_routing
        {
            *known = (*known).max(marker.coordinator_epoch);
        }
    }

    pub(in crate::actors) fn receive(&mut self, message: &Message, out: &mut Out) -> Step {
        match *message {
            Message::Produce(ref request) => self.partition.handle_produce(&self.ctx, request, out),
            Message::WriteTxnMarkers(ref request) => self
                .partition
                .handle_write_txn_markers(&self.ctx, request, out),
            Message::VerifyResponse {
                identity,
                sequence,
                error,
                ..
            } => match self.partition.unpark(identity, sequence) {
                Some(write) => self.resume_produce(&write, error, out),
                // A new leader has not asked for this verification.
                None => Step::Handled,
            },
            _ => Step::NotEnabled,
        }
    }

    /// Continues a Produce whose verification has ended with `error`.
    pub(in crate::actors) fn resume_produce(
        &mut self,
        write: &Parked,
        error: ErrorCode,
        out: &mut Out,
    ) -> Step {
        let ParkedRequest::Produce(request) = &write.request else {
            return Step::NotEnabled;
        };
        self.partition
            .produce_verified(&self.ctx, write, request, error, out)
    }

    /// The marker is written, and the connection closes before its response.
    fn lose_marker_response(&mut self, marker: WriteTxnMarkers, outbox: &mut Outbox) -> Step {
        let message = Message::WriteTxnMarkers(marker);
        self.learn_coordinator(&message);
        let step = self.receive(&message, &mut outbox.out);
        self.partition
            .discard_marker_response(&marker, &mut outbox.out);
        outbox.signal(
            Address::Coordinator(marker.broker),
            Input::Disconnected(marker),
        );
        step
    }

    /// `unexpected-error`. SOURCE: the error table of `TransactionMarkerRequestCompletionHandler.onComplete`.
    fn reject_marker(
        &self,
        marker: WriteTxnMarkers,
        error: MarkerError,
        outbox: &mut Outbox,
    ) -> Step {
        let retriable = ErrorCode::KafkaStorageError;
        let error = match error {
            _ if repair::retries_every_marker(self.ctx.rules) => retriable,
            MarkerError::KafkaStorageError => retriable,
            MarkerError::InvalidProducerEpoch => ErrorCode::InvalidProducerEpoch,
            MarkerError::UnknownTopicId if repair::retries_unknown_topic_id(self.ctx.rules) => {
                retriable
            }
            MarkerError::UnknownTopicId => {
                return outbox.signal(
                    Address::Coordinator(marker.broker),
                    Input::MarkerFailed(marker),
                );
            }
        };
        outbox.out.send(marker_response(&marker, error));
        Step::Handled
    }
}

/// What a leader sees instead of a verification response when its request times out. Kafka's NETWORK_EXCEPTION becomes `error`.
pub(in crate::actors) fn timed_out(mut response: Message, error: ErrorCode) -> Message {
    if let Message::VerifyResponse { error: sent, .. } = &mut response {
        *sent = error;
    }
    response
}
