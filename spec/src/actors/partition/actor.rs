//! The timers and steps of a partition leader. That of the offsets partition takes them through the
//! [group coordinator](crate::actors::group).

use super::deviations::repair;
use super::{Parked, ParkedRequest, Partition, marker_response, response_to};
use crate::actors::arrival::Arrival;
use crate::actors::{Actor, Address, Context, Input, Out, Step};
use crate::protocol::action::Action::{self, *};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::{Budgets, Fault};
use crate::protocol::message::{Message, WriteTxnMarkers};
use crate::protocol::variation::MarkerError;
use crate::protocol::variation::Variation::*;

/// What a step of a partition leader reads.
#[derive(Clone, Copy)]
pub(crate) struct LeaderContext<'a> {
    pub broker: Context<'a>,
    /// Whether it leads the offsets partition.
    pub is_offsets: bool,
    /// Whether a marker leaves the leader's view of the coordinator unchanged: `routing: stale`.
    pub has_stale_routing: bool,
    /// The group's members are this many producers.
    pub members: u8,
}

impl Actor for Partition {
    type Context<'a> = LeaderContext<'a>;
    type Host<'a> = ();

    fn timers(&self, leader: &LeaderContext<'_>, budgets: &Budgets, mut arm: impl FnMut(Action)) {
        let index = self.index;
        if self.recovering {
            return arm(Recover(index));
        }
        if self.high_watermark < self.log_end {
            arm(Replicate(index));
        }
        if self.applied < self.log_end {
            arm(ApplyRecord(index));
        }
        if budgets.has(Fault::Eviction) {
            for producer in &self.producers {
                arm(Evict(index, producer.producer_id));
            }
        }
        if self.follower.is_some() {
            arm(FollowerFetch(index));
            if budgets.has(Fault::Promotion) {
                arm(Promote(index));
            }
        }
        if budgets.has(Fault::FailOver) && !leader.is_offsets {
            arm(FailOver(index));
        }
        if budgets.has(Fault::Restart) {
            arm(Restart(index));
        }
        if leader.is_offsets {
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

    fn step(&mut self, leader: &LeaderContext<'_>, (): (), input: &Input, out: &mut Out) -> Step {
        let ctx = &leader.broker;
        match *input {
            // Requests and responses.
            Input::Action(Deliver { ref message, .. }) => {
                self.learn_coordinator(leader, message);
                self.receive(ctx, message, out)
            }
            // No coordinator may ever have the epoch in a forged marker, so routing must not wait for one.
            Input::ArbitraryRequest(ArbitraryRequest { ref message, .. }) => {
                self.receive(ctx, message, out)
            }
            Input::Fetch {
                consumer,
                fetch,
                step,
            } => self.handle_fetch(&ctx.rules.fetch, (consumer, fetch), step, out),

            // Replication and storage.
            Input::Action(Replicate(_)) => self.replicate(out),
            Input::Action(ApplyRecord(_)) => self.apply(),
            Input::Action(FollowerFetch(_)) => self.follower_fetch(),
            Input::Action(TakeSnapshot(_)) => self.write_snapshot(ctx.rules),
            Input::Action(Evict(_, producer_id)) => self.evict(producer_id),
            Input::Action(Compact(_)) => self.run_cleaner(ctx.rules),

            // Leadership.
            Input::Action(FailOver(_)) => self.fail_over(out),
            Input::Action(Restart(_)) => self.restart(out),
            Input::Action(Promote(_)) => self.promote_follower(out),
            Input::Action(Recover(_)) => self.recover_state(ctx.rules),

            // Operators.
            Input::Action(DeleteTopic(_)) if !self.deleted => {
                self.delete(out);
                Step::Handled
            }
            Input::Action(OperatorMarker(_)) => self.write_operator_marker(ctx),

            // Faults of single messages.
            Input::Action(FailVerification(response)) => {
                self.receive(ctx, &timed_out(response, ErrorCode::NotEnoughReplicas), out)
            }
            Input::Action(LoseMarkerResponse(marker)) => {
                self.lose_marker_response(leader, marker, out)
            }
            Input::Action(Varied(MarkerFails(marker, error))) => {
                reject_marker(ctx, marker, error, out)
            }
            Input::Action(Varied(RejectRequest {
                message: Message::Produce(ref request),
                ..
            })) => {
                out.send(response_to(request, ErrorCode::NotEnoughReplicas));
                Step::Handled
            }

            _ => Step::NotEnabled,
        }
    }
}

impl Partition {
    /// Notes the coordinator epoch that a message reveals.
    pub(in crate::actors) fn learn_coordinator(
        &mut self,
        leader: &LeaderContext<'_>,
        message: &Message,
    ) {
        let known = &mut self.known_coordinator;
        if let Message::VerifyResponse {
            coordinator_epoch, ..
        } = message
        {
            *known = (*known).max(*coordinator_epoch);
        }
        if let Message::WriteTxnMarkers(marker) = message
            && !leader.has_stale_routing
        {
            *known = (*known).max(marker.coordinator_epoch);
        }
    }

    /// Handles a request, or the response to a verification.
    pub fn receive(&mut self, ctx: &Context<'_>, message: &Message, out: &mut Out) -> Step {
        Arrival::handle(self.arrival(message), ctx, out, |out| {
            self.dispatch(ctx, message, out)
        })
    }

    pub(in crate::actors) fn dispatch(
        &mut self,
        ctx: &Context<'_>,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        match *message {
            Message::Produce(ref request) => self.handle_produce(ctx, request, out),
            Message::WriteTxnMarkers(ref request) => {
                self.handle_write_txn_markers(ctx, request, out)
            }
            Message::VerifyResponse {
                identity,
                sequence,
                error,
                ..
            } => match self.unpark(identity, sequence) {
                Some(write) => self.resume_produce(ctx, &write, error, out),
                // A new leader has not asked for this verification.
                None => Step::Handled,
            },
            _ => Step::NotEnabled,
        }
    }

    /// Continues a Produce whose verification has ended with `error`.
    pub(in crate::actors) fn resume_produce(
        &mut self,
        ctx: &Context<'_>,
        write: &Parked,
        error: ErrorCode,
        out: &mut Out,
    ) -> Step {
        let ParkedRequest::Produce(request) = &write.request else {
            return Step::NotEnabled;
        };
        self.produce_verified(ctx, write, request, error, out)
    }

    /// The marker is written, and the connection closes before its response.
    fn lose_marker_response(
        &mut self,
        leader: &LeaderContext<'_>,
        marker: WriteTxnMarkers,
        out: &mut Out,
    ) -> Step {
        let message = Message::WriteTxnMarkers(marker);
        self.learn_coordinator(leader, &message);
        let step = self.receive(&leader.broker, &message, out);
        self.discard_marker_response(&marker, out);
        out.signal(
            Address::Coordinator(marker.broker),
            Input::Disconnected(marker),
        );
        step
    }
}

/// `unexpected-error`. SOURCE: the error table of `TransactionMarkerRequestCompletionHandler.onComplete`.
fn reject_marker(
    ctx: &Context<'_>,
    marker: WriteTxnMarkers,
    error: MarkerError,
    out: &mut Out,
) -> Step {
    let retriable = ErrorCode::KafkaStorageError;
    let error = match error {
        _ if repair::retries_every_marker(ctx.rules) => retriable,
        MarkerError::KafkaStorageError => retriable,
        MarkerError::InvalidProducerEpoch => ErrorCode::InvalidProducerEpoch,
        MarkerError::UnknownTopicId if repair::retries_unknown_topic_id(ctx.rules) => retriable,
        MarkerError::UnknownTopicId => {
            return out.signal(
                Address::Coordinator(marker.broker),
                Input::MarkerFailed(marker),
            );
        }
    };
    out.send(marker_response(&marker, error));
    Step::Handled
}

/// What a leader sees instead of a verification response when its request times out. Kafka's NETWORK_EXCEPTION becomes `error`.
pub(in crate::actors) fn timed_out(mut response: Message, error: ErrorCode) -> Message {
    if let Message::VerifyResponse { error: sent, .. } = &mut response {
        *sent = error;
    }
    response
}
