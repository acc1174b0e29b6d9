//! ElectLeaders (KIP-183). Every partition already has its preferred leader.

use fencepost::types::TopicPartition;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_protocol::messages::{ElectLeadersRequest, ElectLeadersResponse};

use super::context::{Handled, RequestContext};
use crate::state::replicas::Replicas;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let request: ElectLeadersRequest = cx.decode()?;
    // A request for all partitions omits those that need no election.
    let results = request.topic_partitions.into_iter().flatten().map(|topic| {
        let partitions = topic.partitions.iter().map(|index| {
            let (error, message) = match replicas.get(&TopicPartition::new(&topic.topic, *index)) {
                Some(_) => (
                    ResponseError::ElectionNotNeeded,
                    "The partition has its preferred leader.",
                ),
                None => (
                    ResponseError::UnknownTopicOrPartition,
                    "The partition does not exist.",
                ),
            };
            PartitionResult::default()
                .with_partition_id(*index)
                .with_error_code(error.code())
                .with_error_message(Some(message.into()))
        });
        ReplicaElectionResult::default()
            .with_partition_result(partitions.collect())
            .with_topic(topic.topic)
    });
    cx.respond(&ElectLeadersResponse::default().with_replica_election_results(results.collect()))
}
