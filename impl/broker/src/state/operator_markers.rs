//! Gathers the facts for [`decide`] about a marker that a client has sent. The transaction's coordinator may be on another shard.

use fencepost::coordinator::TransactionStatus;
use fencepost::error_code::ErrorCode;
use fencepost::operator_marker::{Decision, Evidence, decide};
use fencepost::partition::{ProducerState, Role, WriteTxnMarker};
use fencepost::types::{ProducerId, TopicPartition};
use fencepost_cluster::shard_of_producer;
use kafka_protocol::ResponseError;
use tracing::warn;

use super::pending::{Outcome, Waiter};
use super::queue::Work;
use super::router::Router;
use super::shard_message::{ShardMessage, StatusQuery};
use super::topics::TRANSACTIONS_TOPIC;
use super::{State, verification};
use crate::protocol::rejection::response_error;

/// A client's marker that has not reached its partition yet.
#[derive(Debug)]
pub(crate) struct OperatorMarker {
    pub(crate) at: TopicPartition,
    pub(crate) marker: WriteTxnMarker,
    pub(crate) evidence: Option<Evidence>,
}

pub(super) fn step(router: &mut Router<'_>, operation: Box<OperatorMarker>) {
    let state = &mut *router.state;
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
        Decision::Write => state
            .queue
            .push_first(Work::marker(operation.at, operation.marker)),
        Decision::AskCoordinator(producer) => ask(router, operation, producer),
        Decision::Reject(reason) => {
            warn!(partition = %at, producer_id = marker.producer_id.get(), "rejected an operator's marker: {reason}");
            let rejected = Outcome::Rejected(ResponseError::InvalidTxnState);
            router.complete(marker.request.0, rejected);
        }
    }
}

fn ask(router: &mut Router<'_>, operation: Box<OperatorMarker>, producer: ProducerState) {
    let state = &mut *router.state;
    let (at, producer_id) = (operation.at.clone(), operation.marker.producer_id);
    let token = state
        .pending
        .register(Waiter::OperatorMarker(operation, producer));
    let shard = shard_of_producer(producer_id.get());
    // Without verification, a client can write under a producer ID of a shard that does not exist.
    let exists = state.metadata.registry().shards().contains_key(&shard);
    if shard == state.config.topology.shard() || !exists {
        let status = status(state, producer_id, &at);
        return router.complete(token, outcome(status));
    }
    let partition = state.replicas.topics.partition_id(&at);
    let Some((to, partition)) = state.config.topology.serving(shard).zip(partition) else {
        return router.complete(token, outcome(Err(verification::UNAVAILABLE)));
    };
    let query = StatusQuery {
        producer_id,
        partition,
    };
    let (message, now) = (ShardMessage::Status(token, query), state.timers.clock());
    state.outbox.request(to, token, message, now.elapsed);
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
    router: &mut Router<'_>,
    mut operation: Box<OperatorMarker>,
    asked_about: ProducerState,
    response: Outcome,
) {
    let Outcome::Status(status) = response else {
        return router.complete(operation.marker.request.0, response);
    };
    operation.evidence = Some(Evidence {
        asked_about,
        status,
    });
    router.state.queue.push(Work::OperatorMarker(operation));
}
