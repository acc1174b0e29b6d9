//! TxnOffsetCommit (KIP-98, KIP-447, KIP-1319).

use std::collections::BTreeSet;

use fencepost::connection_fence::RequestKind;
use fencepost::group::{Event, TxnOffsetCommit};
use fencepost::partition::TransactionSupport;
use fencepost::types::{ProducerIdAndEpoch, TopicName, TopicPartition, TransactionalId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use kafka_protocol::messages::{self, TxnOffsetCommitRequest, TxnOffsetCommitResponse};
use uuid::Uuid;

use super::context::{Handled, RequestContext};
use super::convert::{TopicIndexes, by_topic, claim, member_identity, offset_to_commit};
use super::lost_position::before_lost_records;
use super::verdicts::Verdicts;
use crate::metadata_log::registry::Registry;
use crate::protocol::rejection::RequestError;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;
use crate::state::replicas::Replicas;
use crate::state::topics::Topics;

/// The first version that identifies topics by ID.
const TOPIC_ID_VERSION: i16 = 6;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    replicas: &Replicas,
    registry: &Registry,
) -> Handled {
    let (request, ids) = decode_with_names(&cx, &replicas.topics)?;
    let (mut topics, mut offsets) = (TopicIndexes::new(), Vec::new());
    for topic in request.topics {
        offsets.extend(topic.partitions.iter().map(|it| {
            let commit = offset_to_commit(
                TopicPartition::new(&topic.name, it.partition_index),
                it.committed_offset,
                it.committed_leader_epoch,
                it.committed_metadata.as_deref(),
            );
            before_lost_records(
                commit,
                &request.group_id,
                cx.lookup.software,
                replicas,
                registry,
            )
        }));
        let indexes = topic.partitions.iter().map(|it| it.partition_index);
        topics.push((topic.name, indexes.collect()));
    }
    let verdict = cx
        .access
        .require(Resource::TransactionalId(&request.transactional_id))
        .and_then(|()| cx.access.require(Resource::Group(&request.group_id)));
    let verdicts = Verdicts::of_topics(verdict, &topics, |name| match ids {
        Some(_) if name.is_empty() => Err(ResponseError::UnknownTopicId),
        _ => cx.access.require(Resource::Topic(name)),
    });
    let offsets = verdicts.authorized(offsets);
    let count = offsets.len();
    let (producer, version) = (
        claim(request.producer_id.0, request.producer_epoch),
        cx.version(),
    );
    let topic_ids = ids.as_ref().map(|ids| {
        let names = topics.iter().map(|(name, _)| TopicName::new(name));
        names.zip(ids.iter().map(|it| it.into_bytes())).collect()
    });
    match (
        verdicts.any(),
        producer.producer_id,
        producer.producer_epoch,
    ) {
        (Err(error), ..) => cx.reject(error),
        (_, None, _) => cx.reject(ResponseError::InvalidProducerIdMapping),
        (_, _, None) => cx.reject(ResponseError::InvalidProducerEpoch),
        (Ok(()), Some(producer_id), Some(producer_epoch)) => {
            let transactional_id = TransactionalId::new(&request.transactional_id);
            if verdict.is_ok()
                && !TransactionSupport::of_txn_offset_commit(version).supports_epoch_bump()
            {
                // Every offset counts, because a client's next request repeats those of its idle partitions.
                let commits = offsets.iter();
                let commits = commits.map(|it| (&it.partition, it.offset, &it.metadata));
                let content = (&request.group_id, BTreeSet::from_iter(commits));
                cx.admit_tv1(
                    &transactional_id,
                    producer,
                    RequestKind::TxnOffsetCommit,
                    content,
                )?;
            }
            cx.submit_to_group(&request.group_id, |id, group| {
                let commit = TxnOffsetCommit {
                    request: id,
                    version,
                    transactional_id,
                    producer: ProducerIdAndEpoch {
                        producer_id,
                        producer_epoch,
                    },
                    group,
                    member: member_identity(
                        request.generation_id_or_member_epoch,
                        &request.member_id,
                        request.group_instance_id.as_deref(),
                    ),
                    offsets,
                };
                match topic_ids {
                    Some(topic_ids) => Event::TxnOffsetCommitById { commit, topic_ids },
                    None => Event::TxnOffsetCommit(commit),
                }
            })
        }
    }
    cx.respond_to_one(move |outcome: Outcome| {
        let mut response = response(topics, verdicts.merge(outcome.partition_codes(count)));
        for (topic, id) in response.topics.iter_mut().zip(ids.into_iter().flatten()) {
            topic.topic_id = id;
        }
        response
    })
}

/// The request, and its topic IDs if it has them. The name of an unknown ID stays empty.
fn decode_with_names(
    cx: &RequestContext<'_>,
    catalogue: &Topics,
) -> Result<(TxnOffsetCommitRequest, Option<Vec<Uuid>>), RequestError> {
    let mut request: TxnOffsetCommitRequest = cx.decode()?;
    if cx.version() < TOPIC_ID_VERSION {
        return Ok((request, None));
    }
    for topic in &mut request.topics {
        let name = catalogue.resolve("", topic.topic_id).unwrap_or_default();
        topic.name = messages::TopicName(name.to_owned().into());
    }
    let ids = request.topics.iter().map(|topic| topic.topic_id).collect();
    Ok((request, Some(ids)))
}

fn response(topics: TopicIndexes, codes: impl Iterator<Item = i16>) -> TxnOffsetCommitResponse {
    TxnOffsetCommitResponse::default().with_topics(by_topic(
        topics,
        codes,
        |index, code| {
            TxnOffsetCommitResponsePartition::default()
                .with_partition_index(index)
                .with_error_code(code)
        },
        |name, partitions| {
            TxnOffsetCommitResponseTopic::default()
                .with_name(name)
                .with_partitions(partitions)
        },
    ))
}
