//! ElectLeaders (KIP-183). Every partition already has its preferred leader.

use fencepost::types::TopicPartition;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::elect_leaders_response::{PartitionResult, ReplicaElectionResult};
use kafka_protocol::messages::{ElectLeadersRequest, ElectLeadersResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Replicas;

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let request: ElectLeadersRequest = cx.decode()?;
    let denied = cx.access.require(Resource::Cluster).err();
    let is_valid = matches!(request.election_type, PREFERRED | UNCLEAN);
    // A request for all partitions lists every topic, without the partitions that need no election.
    let topics = request.topic_partitions.unwrap_or_else(|| {
        let all = replicas.topics.iter().filter(|_| denied.is_none());
        all.map(|(name, _)| TopicPartitions::default().with_topic(text(name).into()))
            .collect()
    });
    let results = topics.into_iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|index| {
            let (error, message) = match replicas.get(&TopicPartition::new(&topic.topic, *index)) {
                _ if !is_valid => (ResponseError::InvalidRequest, "Unknown election type."),
                Some(_) => (
                    ResponseError::ElectionNotNeeded,
                    "The partition has its preferred leader.",
                ),
                None => (
                    ResponseError::UnknownTopicOrPartition,
                    "The partition does not exist.",
                ),
            };
            let (error, message) =
                denied.map_or((error, message), |it| (it, "Cluster authorization failed."));
            PartitionResult::default()
                .with_partition_id(*index)
                .with_error_code(error.code())
                .with_error_message(Some(message.into()))
        });
        ReplicaElectionResult::default()
            .with_partition_result(partitions.collect())
            .with_topic(topic.topic)
    });
    let code = if let Some(error) = denied.filter(|_| cx.version() > 0) {
        error.code()
    } else if is_valid {
        0
    } else {
        ResponseError::InvalidRequest.code()
    };
    cx.respond(
        &ElectLeadersResponse::default()
            .with_error_code(code)
            .with_replica_election_results(results.collect()),
    )
}
