//! DescribeProducers (KIP-664).

use fencepost::partition::Partition;
use fencepost::types::{CoordinatorEpoch, Offset, Sequence};
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_producers_response::{
    PartitionResponse, ProducerState, TopicResponse,
};
use kafka_protocol::messages::{DescribeProducersRequest, DescribeProducersResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::{by_topic, topic_partitions};
use super::verdicts::Verdicts;
use crate::state::replicas::Replicas;
use crate::state::topics::is_valid_name;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let request: DescribeProducersRequest = cx.decode()?;
    let topics = request
        .topics
        .into_iter()
        .map(|it| (it.name, it.partition_indexes))
        .collect();
    limit_repeats(topic_partitions(&topics))?;
    let found = topic_partitions(&topics)
        .zip(Verdicts::new(&cx.access, Ok(()), &topics).iter())
        .map(|(at, verdict)| match is_valid_name(at.topic.as_str()) {
            true => verdict.and(replicas.topics.check_leader(&at)).and(
                replicas
                    .get(&at)
                    .ok_or(ResponseError::UnknownTopicOrPartition),
            ),
            false => Err(ResponseError::InvalidTopicException),
        })
        .collect_vec();
    let topics = by_topic(topics, found, describe, |name, partitions| {
        TopicResponse::default()
            .with_name(name)
            .with_partitions(partitions)
    });
    cx.respond(&DescribeProducersResponse::default().with_topics(topics))
}

fn describe(index: i32, replica: Result<&Partition, ResponseError>) -> PartitionResponse {
    let response = PartitionResponse::default().with_partition_index(index);
    let replica = match replica {
        Ok(replica) => replica,
        Err(error) => return response.with_error_code(error.code()),
    };
    let producers = replica.producers().iter().map(|(id, state)| {
        ProducerState::default()
            .with_producer_id(id.get().into())
            .with_producer_epoch(i32::from(state.epoch.get()))
            .with_last_sequence(Sequence::to_wire(state.last_sequence()))
            .with_last_timestamp(state.last_timestamp.as_millis())
            .with_coordinator_epoch(CoordinatorEpoch::to_wire(state.coordinator_epoch))
            .with_current_txn_start_offset(Offset::to_wire(state.current_txn_first_offset))
    });
    response.with_active_producers(producers.collect())
}
