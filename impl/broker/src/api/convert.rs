//! Conversions between wire fields and the types of the state machines.

use fencepost::coordinator::Claim;
use fencepost::group::{MemberIdentity, OffsetToCommit};
use fencepost::types::{
    GenerationId, GroupInstanceId, IsolationLevel, LeaderEpoch, MemberId, Offset, ProducerEpoch,
    ProducerId, TopicPartition, TransactionResult,
};
use kafka_protocol::messages::TopicName;
use kafka_protocol::protocol::StrBytes;

use crate::protocol::rejection::{ApiError, RequestError};
use crate::state::pending::Outcome;

/// The partitions of a request by topic, in request order.
pub(super) type TopicIndexes = Vec<(TopicName, Vec<i32>)>;

pub(super) fn text(value: &str) -> StrBytes {
    StrBytes::from_string(value.to_owned())
}

pub(super) fn claim(producer_id: i64, producer_epoch: i16) -> Claim {
    Claim {
        producer_id: ProducerId::from_wire(producer_id),
        producer_epoch: ProducerEpoch::from_wire(producer_epoch),
    }
}

pub(super) fn isolation_level(level: i8) -> Result<IsolationLevel, RequestError> {
    match level {
        0 => Ok(IsolationLevel::ReadUncommitted),
        1 => Ok(IsolationLevel::ReadCommitted),
        _ => Err(RequestError::Malformed(format!(
            "unknown isolation level {level}"
        ))),
    }
}

pub(super) fn transaction_result(committed: bool) -> TransactionResult {
    match committed {
        true => TransactionResult::Commit,
        false => TransactionResult::Abort,
    }
}

pub(super) fn member_identity(
    generation: i32,
    member_id: &str,
    instance_id: Option<&str>,
) -> MemberIdentity {
    MemberIdentity {
        generation: GenerationId::from_wire(generation),
        member_id: MemberId::new(member_id),
        instance_id: instance_id.map(GroupInstanceId::new),
    }
}

pub(super) fn offset_to_commit(
    partition: TopicPartition,
    offset: i64,
    leader_epoch: i32,
    metadata: Option<&str>,
) -> OffsetToCommit {
    OffsetToCommit {
        partition,
        offset: Offset::committed(offset),
        leader_epoch: LeaderEpoch::from_wire(leader_epoch),
        metadata: metadata.unwrap_or_default().to_owned(),
    }
}

pub(super) fn topic_partitions(topics: &TopicIndexes) -> impl Iterator<Item = TopicPartition> {
    topics.iter().flat_map(|(topic, indexes)| {
        indexes
            .iter()
            .map(|index| TopicPartition::new(topic, *index))
    })
}

/// Pairs each partition with the next of `results`, and builds the response entries of each topic.
pub(super) fn by_topic<R, P, T>(
    topics: TopicIndexes,
    results: impl IntoIterator<Item = R>,
    partition: impl Fn(i32, R) -> P,
    topic: impl Fn(TopicName, Vec<P>) -> T,
) -> Vec<T> {
    let mut results = results.into_iter();
    let topics = topics.into_iter().map(|(name, indexes)| {
        let partitions = indexes
            .into_iter()
            .zip(&mut results)
            .map(|(index, result)| partition(index, result));
        topic(name, partitions.collect())
    });
    topics.collect()
}

/// As [`by_topic`], with the error codes of one operation that covers all the partitions.
pub(super) fn codes_by_topic<P, T>(
    topics: TopicIndexes,
    outcome: &Outcome,
    partition: impl Fn(i32, i16) -> P,
    topic: impl Fn(TopicName, Vec<P>) -> T,
) -> Vec<T> {
    let count = topics.iter().map(|(_, indexes)| indexes.len()).sum();
    by_topic(topics, outcome.partition_codes(count), partition, topic)
}

/// The `error_code` and `error_message` fields for a result.
pub(super) fn error_fields<T>(result: &Result<T, ApiError>) -> (i16, Option<StrBytes>) {
    match result {
        Ok(_) => (0, None),
        Err(it) => (it.error.code(), Some(text(&it.message))),
    }
}
