//! The order of the responses to a producer's batches for one partition, which share a connection.
//!
//! SOURCE: Kafka's `SocketServer` handles one request of a connection at a time, and responds in that order.

use super::exemptions::spent;
use super::{System, World};
use crate::actors::partition::{ProduceGuard, response_to};
use crate::actors::producer::InFlight;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::fault::Fault;
use crate::protocol::message::Message;
use itertools::Itertools;

impl System {
    /// Whether this response would arrive before one that precedes it on its connection.
    #[inline]
    pub(super) fn overtakes_response(&self, state: &impl World, response: &Message) -> bool {
        matches!(response, Message::ProduceResponse { .. })
            && !self.rules.allow.reordered_responses
            && (self.overtakes_sequence_error(state, response)
                || self.overtakes_earlier_batch(state, response))
    }

    /// Whether the response to a batch would pass that to an earlier batch. A retry may use another connection, and so may a batch for
    /// a new leader.
    fn overtakes_earlier_batch(&self, state: &impl World, response: &Message) -> bool {
        let Message::ProduceResponse { correlation, .. } = response else {
            return false;
        };
        let Some(producer) = state.find_producer(correlation.producer) else {
            return false;
        };
        let is_sent_once = |batch: &InFlight| batch.copies == 1 && !batch.answered;
        let Some(at) = producer.batch_of(response).filter(|at| *at > 0) else {
            return false;
        };
        let own = &producer.in_flight[at];
        let changes_leader = [Fault::FailOver, Fault::Restart, Fault::Promotion];
        if !is_sent_once(own) || changes_leader.iter().any(|it| spent(self, state, *it)) {
            return false;
        }
        state.network().any(|other| {
            let is_to_producer = matches!(other, Message::ProduceResponse { correlation, .. }
                if correlation.producer == producer.index);
            let earlier = producer.batch_of(other).filter(|it| *it < at);
            let earlier = earlier.map(|it| &producer.in_flight[it]);
            is_to_producer
                && earlier.is_some_and(|it| it.partition == own.partition && is_sent_once(it))
                // The leader has then handled the earlier batch second, because its verification took longer.
                && !self.overtakes_sequence_error(state, other)
        })
    }

    /// Whether the acknowledgement of a batch would pass an OUT_OF_ORDER_SEQUENCE_NUMBER that was sent before that batch was appended.
    /// Such an error reaches the client while the batch is unacknowledged, so the client retries.
    fn overtakes_sequence_error(&self, state: &impl World, response: &Message) -> bool {
        let Message::ProduceResponse {
            correlation,
            partition,
            error: ErrorCode::None,
            ..
        } = *response
        else {
            return false;
        };
        let Some(producer) = state.find_producer(correlation.producer) else {
            return false;
        };
        let Some(at) = producer.batch_of(response) else {
            return false;
        };
        (at + 1..producer.in_flight.len()).any(|later| {
            let request =
                producer.produce_request(&self.client_context(state, producer.index), later);
            let error = ErrorCode::OutOfOrderSequenceNumber;
            if request.partition != partition
                || !state.network().contains(&response_to(&request, error))
            {
                return false;
            }
            // An error that the leader would return again may also have been sent after the acknowledgement.
            let guards = [ProduceGuard::NotWritten, ProduceGuard::NextSequence];
            let ctx = self.context(state.version());
            state
                .partition(partition)
                .append_rejection(&guards, &ctx, (&request, true))
                != Some(error)
        })
    }
}
