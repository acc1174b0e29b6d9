//! DescribeTopicPartitions (KIP-966): the topics of Metadata, in pages. There are no eligible leader replicas.

use std::collections::BTreeSet;
use std::ops::Range;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition as Partition,
    DescribeTopicPartitionsResponseTopic as Topic,
};
use kafka_protocol::messages::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::security::authorization::acl::Resource;
use crate::state::topics::{self, Topics, is_internal, is_valid_name};
use crate::state::topology::Topology;

/// Kafka's default `max.request.partition.size.limit`.
const MAX_PARTITIONS: i32 = 2000;

pub(super) fn handle(cx: RequestContext<'_>, topics: &Topics, topology: &Topology) -> Handled {
    let request: DescribeTopicPartitionsRequest = cx.decode()?;
    let mut response = DescribeTopicPartitionsResponse::default();
    let requested: BTreeSet<_> = request.topics.iter().map(|it| it.name.as_str()).collect();
    let cursor = request.cursor.as_ref();
    let cursor = cursor.map(|it| (it.topic_name.as_str(), it.partition_index));
    if cursor.is_some_and(|(name, index)| {
        index < 0 || !requested.is_empty() && !requested.contains(name)
    }) {
        let names = request.topics.iter().map(|it| it.name.as_str());
        let rejected = names.map(|name| topic(name, ResponseError::InvalidRequest.code()));
        return cx.respond(&response.with_topics(rejected.collect()));
    }
    let (first_name, first_index) = cursor.unwrap_or_default();
    let (names, denied): (Vec<_>, Vec<_>) = if requested.is_empty() {
        let all = topics.iter().map(|(name, _)| name);
        let visible = all.filter(|it| *it >= first_name && cx.access.allows(Resource::Topic(it)));
        (visible.collect(), Vec::new())
    } else {
        let remaining = requested.range(first_name..).copied();
        remaining.partition(|it| cx.access.require(Resource::Topic(it)).is_ok())
    };
    let resume_at = |name, index| {
        let cursor = Cursor::default().with_topic_name(text(name).into());
        Some(cursor.with_partition_index(index))
    };
    let mut budget = request.response_partition_limit.clamp(1, MAX_PARTITIONS);
    for name in names {
        if budget == 0 {
            response.next_cursor = resume_at(name, 0);
            break;
        }
        let described = match topics.topic(name) {
            Some(found) => {
                let count = found.partition_count();
                let start = if name == first_name { first_index } else { 0 }.min(count);
                let end = count.min(start + budget);
                budget -= end - start;
                if end < count {
                    response.next_cursor = resume_at(name, end);
                }
                topic(name, 0)
                    .with_topic_id(found.id)
                    .with_is_internal(is_internal(name))
                    .with_partitions(partitions(topics, topology, found, start..end))
            }
            None if is_valid_name(name) => {
                topic(name, ResponseError::UnknownTopicOrPartition.code())
            }
            None => topic(name, ResponseError::InvalidTopicException.code()),
        };
        let operations = cx.access.authorized_operations(Resource::Topic(name));
        let described = described.with_topic_authorized_operations(operations);
        response.topics.push(described);
        if response.next_cursor.is_some() {
            break;
        }
    }
    let code = ResponseError::TopicAuthorizationFailed.code();
    let denied = denied.into_iter().map(|name| topic(name, code));
    response.topics.extend(denied);
    cx.respond(&response)
}

fn topic(name: &str, error_code: i16) -> Topic {
    Topic::default()
        .with_name(Some(text(name).into()))
        .with_error_code(error_code)
}

fn partitions(
    topics: &Topics,
    topology: &Topology,
    topic: &topics::Topic,
    indexes: Range<i32>,
) -> Vec<Partition> {
    let partitions = indexes.map(|index| {
        let shard = topics.placements.shard(topic.id, index);
        let it = topology.leadership(shard, topics.leader_epoch);
        Partition::default()
            .with_partition_index(index)
            .with_leader_id(it.leader)
            .with_leader_epoch(topic.recreation.epoch(shard, it.epoch))
            .with_replica_nodes(it.replicas)
            .with_isr_nodes(it.online)
            .with_offline_replicas(it.offline)
            .with_eligible_leader_replicas(Some(Vec::new()))
            .with_last_known_elr(Some(Vec::new()))
    });
    partitions.collect()
}
