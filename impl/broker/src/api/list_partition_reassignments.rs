//! ListPartitionReassignments (KIP-455). With one broker, no reassignment is ever in progress.

use kafka_protocol::messages::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use kafka_protocol::messages::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    let request: ListPartitionReassignmentsRequest = cx.decode()?;
    let response = ListPartitionReassignmentsResponse::default().with_error_message(None);
    let Err(error) = cx.access.require(Resource::Cluster) else {
        return cx.respond(&response);
    };
    // As in Kafka, an error echoes the requested partitions.
    let topics = request.topics.into_iter().flatten().map(|topic| {
        let partitions = topic
            .partition_indexes
            .iter()
            .map(|it| OngoingPartitionReassignment::default().with_partition_index(*it));
        OngoingTopicReassignment::default()
            .with_name(topic.name)
            .with_partitions(partitions.collect())
    });
    cx.respond(
        &response
            .with_error_code(error.code())
            .with_topics(topics.collect()),
    )
}
