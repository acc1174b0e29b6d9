//! Gathers the facts for [`decide`] about a marker that a client has sent. The transaction's coordinator may be on another shard.

use fencepost::coordinator::TransactionStatus;
use fencepost::error_code::ErrorCode;
use fencepost::operator_marker::{Decision, Evidence, decide};
use fencepost::partition::{ProducerState, Role};
use fencepost::types::{ProducerId, TopicPartition};
use fencepost_cluster::shard_of_producer;
use kafka_protocol::ResponseError;
use tracing::warn;

use super::pending::{Outcome, Waiter};
use super::queue::{OperatorMarker, Work};
use super::shard_message::{ShardMessage, StatusQuery};
use super::topics::TRANSACTIONS_TOPIC;
use super::{State, verification};
use crate::protocol::rejection::response_error;

/// A pending request, by its token, and its outcome.
type Completion = (u64, Outcome);

pub(super) fn step(state: &mut State, operation: Box<OperatorMarker>) -> Option<Completion> {
    let (at, marker) = (&operation.at, &operation.marker);
    let replica = state.replicas.get(at);
    let decision = match replica.filter(|it| matches!(it.role(), Role::Leader(_))) {
        Some(_) if state.config.trusts_markers => Decision::Write,
        Some(leader) => {
            let producer = leader.producers().get(marker.producer_id);
            decide(marker, producer, operation.evidence.as_ref())
        }
        // The write fails, with the error that sends the client to the leader.
        None => Decision::Write,
    };
    match decision {
        Decision::Write => {
            let write = Work::marker(operation.at, operation.marker);
            state.queue.push_first(write);
            None
        }
        Decision::AskCoordinator(producer) => ask(state, operation, producer),
        Decision::Reject(reason) => {
            warn!(partition = %at, producer_id = marker.producer_id.get(), "rejected an operator's marker: {reason}");
            let rejected = Outcome::Rejected(ResponseError::InvalidTxnState);
            Some((marker.request.0, rejected))
        }
    }
}

fn ask(
    state: &mut State,
    operation: Box<OperatorMarker>,
    producer: ProducerState,
) -> Option<Completion> {
    let (at, producer_id) = (operation.at.clone(), operation.marker.producer_id);
    let token = state
        .pending
        .register(Waiter::OperatorMarker(operation, producer));
    let shard = shard_of_producer(producer_id.get());
    // Without verification, a client can write under a producer ID of a shard that does not exist.
    let exists = state.metadata.registry().shards().contains_key(&shard);
    if shard == state.config.topology.shard() || !exists {
        let status = status(state, producer_id, &at);
        return Some((token, outcome(status)));
    }
    let partition = state.replicas.topics.partition_id(&at);
    let Some((to, partition)) = state.config.topology.serving(shard).zip(partition) else {
        return Some((token, outcome(Err(verification::UNAVAILABLE))));
    };
    let query = StatusQuery {
        producer_id,
        partition,
    };
    let (message, now) = (ShardMessage::Status(token, query), state.timers.clock());
    state.outbox.request(to, token, message, now.elapsed);
    None
}

/// The response of this shard's coordinator.
pub(crate) fn status(
    state: &State,
    producer_id: ProducerId,
    at: &TopicPartition,
) -> Result<TransactionStatus, ErrorCode> {
    if state.is_recovering() {
        return Err(ErrorCode::CoordinatorLoadInProgress);
    }
    let is_own = |partition| {
        let log = TopicPartition::new(TRANSACTIONS_TOPIC, partition);
        state.replicas.topics.other_shard(&log).is_none()
    };
    state
        .coordinator
        .transaction_status(producer_id, at, is_own)
}

fn outcome(status: Result<TransactionStatus, ErrorCode>) -> Outcome {
    match status {
        Ok(status) => Outcome::Status(status),
        Err(error) => Outcome::Rejected(response_error(error)),
    }
}

/// Continues with the coordinator's response about `asked_about`.
pub(super) fn resume(
    state: &mut State,
    mut operation: Box<OperatorMarker>,
    asked_about: ProducerState,
    response: Outcome,
) -> Option<Completion> {
    let Outcome::Status(status) = response else {
        return Some((operation.marker.request.0, response));
    };
    operation.evidence = Some(Evidence {
        asked_about,
        status,
    });
    state.queue.push(Work::OperatorMarker(operation));
    None
}
