//! OffsetForLeaderEpoch, by which consumers detect log truncation after a leader change (KIP-320).

use fencepost::types::{Offset, TopicPartition};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_for_leader_epoch_request::OffsetForLeaderPartition;
use kafka_protocol::messages::offset_for_leader_epoch_response::{
    EpochEndOffset, OffsetForLeaderTopicResult,
};
use kafka_protocol::messages::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;
use crate::state::fetches::leader_epochs::epoch_end_offset;
use crate::state::replicas::Replicas;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let request: OffsetForLeaderEpochRequest = cx.decode()?;
    let topics = request.topics.into_iter().map(|topic| {
        let verdict = cx.access.require_cluster_or(Resource::Topic(&topic.topic));
        let partitions = topic.partitions.iter().map(|it| {
            let result = EpochEndOffset::default()
                .with_partition(it.partition)
                .with_leader_epoch(-1)
                .with_end_offset(-1);
            let at = TopicPartition::new(&topic.topic, it.partition);
            match verdict.and_then(|()| end_offset(replicas, &at, it)) {
                Ok(Some(end)) => result
                    .with_leader_epoch(it.leader_epoch)
                    .with_end_offset(end.get()),
                Ok(None) => result,
                Err(error) => result.with_error_code(error.code()),
            }
        });
        OffsetForLeaderTopicResult::default()
            .with_partitions(partitions.collect())
            .with_topic(topic.topic)
    });
    let topics = topics.collect();
    cx.respond(&OffsetForLeaderEpochResponse::default().with_topics(topics))
}

fn end_offset(
    replicas: &Replicas,
    at: &TopicPartition,
    requested: &OffsetForLeaderPartition,
) -> Result<Option<Offset>, ResponseError> {
    replicas
        .get(at)
        .ok_or(ResponseError::UnknownTopicOrPartition)?;
    replicas
        .topics
        .check_leader_epoch(at, requested.current_leader_epoch)?;
    Ok(epoch_end_offset(replicas, at, requested.leader_epoch))
}
