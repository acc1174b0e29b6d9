//! TxnOffsetCommit (KIP-98, KIP-447).

use fencepost::group::{Event, TxnOffsetCommit};
use fencepost::types::{ProducerIdAndEpoch, TopicPartition, TransactionalId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use kafka_protocol::messages::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};

use super::context::{Handled, RequestContext};
use super::convert::{by_topic, claim, member_identity, offset_to_commit};
use super::verdicts::Verdicts;
use crate::security::authorization::acl::Resource;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let (request, version): (TxnOffsetCommitRequest, _) = (cx.decode()?, cx.version());
    let (mut topics, mut offsets) = (Vec::new(), Vec::new());
    for topic in request.topics {
        offsets.extend(topic.partitions.iter().map(|it| {
            offset_to_commit(
                TopicPartition::new(&topic.name, it.partition_index),
                it.committed_offset,
                it.committed_leader_epoch,
                it.committed_metadata.as_deref(),
            )
        }));
        topics.push((
            topic.name,
            topic
                .partitions
                .iter()
                .map(|it| it.partition_index)
                .collect(),
        ));
    }
    let verdict = cx
        .access
        .require(Resource::TransactionalId(&request.transactional_id))
        .and_then(|()| cx.access.require(Resource::Group(&request.group_id)));
    let verdicts = Verdicts::new(&cx.access, verdict, &topics);
    let offsets = verdicts.authorized(offsets);
    let count = offsets.len();
    let producer = claim(request.producer_id.0, request.producer_epoch);
    match (
        verdicts.any(),
        producer.producer_id,
        producer.producer_epoch,
    ) {
        (Err(error), ..) => cx.reject(error),
        (_, None, _) => cx.reject(ResponseError::InvalidProducerIdMapping),
        (_, _, None) => cx.reject(ResponseError::InvalidProducerEpoch),
        (Ok(()), Some(producer_id), Some(producer_epoch)) => {
            cx.submit_to_group(&request.group_id, |id, group| {
                Event::TxnOffsetCommit(TxnOffsetCommit {
                    request: id,
                    version,
                    transactional_id: TransactionalId::new(&request.transactional_id),
                    producer: ProducerIdAndEpoch {
                        producer_id,
                        producer_epoch,
                    },
                    group,
                    member: member_identity(
                        request.generation_id,
                        &request.member_id,
                        request.group_instance_id.as_deref(),
                    ),
                    offsets,
                })
            })
        }
    }
    cx.respond_to_one(move |outcome| {
        TxnOffsetCommitResponse::default().with_topics(by_topic(
            topics,
            verdicts.merge(outcome.partition_codes(count)),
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
    })
}
