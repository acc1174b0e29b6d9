//! OffsetCommit.

use fencepost::group::{Event, OffsetCommit, Status};
use fencepost::types::{GroupId, TopicPartition};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use kafka_protocol::messages::{OffsetCommitRequest, OffsetCommitResponse};

use super::context::{Handled, RequestContext};
use super::convert::{by_topic, member_identity, offset_to_commit};
use super::lost_position::before_lost_records;
use super::verdicts::Verdicts;
use crate::metadata_log::registry::Registry;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Replicas;

/// The first version with member epochs (KIP-848) and GROUP_ID_NOT_FOUND.
const MEMBER_EPOCH_VERSION: i16 = 9;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    replicas: &Replicas,
    registry: &Registry,
) -> Handled {
    let (request, version): (OffsetCommitRequest, _) = (cx.decode()?, cx.version());
    let (mut topics, mut offsets) = (Vec::new(), Vec::new());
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
        topics.push((
            topic.name,
            topic
                .partitions
                .iter()
                .map(|it| it.partition_index)
                .collect(),
        ));
    }
    let verdicts = Verdicts::new(
        &cx.access,
        cx.access.require(Resource::Group(&request.group_id)),
        &topics,
    );
    let offsets = verdicts.authorized(offsets);
    let exists: Vec<_> = offsets
        .iter()
        .map(|it| replicas.get(&it.partition).is_some())
        .collect();
    let member = member_identity(
        request.generation_id_or_member_epoch,
        &request.member_id,
        request.group_instance_id.as_deref(),
    );
    let group = GroupId::new(&request.group_id);
    let coordinator = replicas.groups.coordinator_of(&group);
    let consumer = coordinator
        .consumer_group(&group)
        .and_then(|it| it.member(&member.member_id));
    let has_epoch = consumer.is_some_and(|it| !it.speaks_classic());
    let is_unknown = coordinator.status() == Status::Serving && !coordinator.has_group(&group);
    if let Err(error) = verdicts.any() {
        cx.reject(error);
    } else if version < MEMBER_EPOCH_VERSION && has_epoch {
        cx.reject(ResponseError::UnsupportedVersion);
    } else if version >= MEMBER_EPOCH_VERSION && member.generation.is_some() && is_unknown {
        cx.reject(ResponseError::GroupIdNotFound);
    } else {
        let retention_ms = Some(request.retention_time_ms).filter(|it| *it >= 0);
        cx.submit_to_group(&request.group_id, |request, group| Event::OffsetCommit {
            commit: OffsetCommit {
                request,
                group,
                member,
                offsets,
            },
            retention_ms,
        });
    }
    let translate = move |(code, exists): (i16, bool)| {
        if !exists {
            ResponseError::UnknownTopicOrPartition.code()
        } else if has_epoch && code == ResponseError::IllegalGeneration.code() {
            ResponseError::StaleMemberEpoch.code()
        } else {
            code
        }
    };
    let partition = |index, code| {
        OffsetCommitResponsePartition::default()
            .with_partition_index(index)
            .with_error_code(code)
    };
    let topic = |name, partitions| {
        OffsetCommitResponseTopic::default()
            .with_name(name)
            .with_partitions(partitions)
    };
    cx.respond_to_one(move |outcome| {
        let codes = outcome
            .partition_codes(exists.len())
            .into_iter()
            .zip(exists);
        let codes = verdicts.merge(codes.map(translate));
        OffsetCommitResponse::default().with_topics(by_topic(topics, codes, partition, topic))
    })
}
