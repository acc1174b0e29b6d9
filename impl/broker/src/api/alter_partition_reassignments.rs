//! AlterPartitionReassignments (KIP-455). Every voter holds every partition of its shard, so an assignment within that shard
//! succeeds and changes nothing. A partition cannot move to another shard.

use std::collections::BTreeMap;

use fencepost::types::TopicPartition;
use fencepost_cluster::ShardId;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
};
use kafka_protocol::protocol::StrBytes;

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Replicas;
use crate::state::topology::Topology;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas, topology: &Topology) -> Handled {
    let shard_of = topology.assigned_shard();
    let request: AlterPartitionReassignmentsRequest = cx.decode()?;
    let denied = cx
        .access
        .require(Resource::Cluster)
        .err()
        .map(|it| it.code());
    // A request can list many partitions, which share these.
    let mut reasons = BTreeMap::new();
    let topics = request.topics.into_iter().map(|topic| {
        let name = fencepost::types::TopicName::new(&topic.name);
        let partitions = topic.partitions.iter().map(|it| {
            let at = TopicPartition {
                topic: name.clone(),
                partition: it.partition_index,
            };
            let shard = replicas.topics.other_shard(&at).unwrap_or(topology.shard());
            let code = match (replicas.get(&at), it.replicas.as_deref()) {
                (None, _) => ResponseError::UnknownTopicOrPartition.code(),
                // Null cancels a reassignment.
                (Some(_), None) => ResponseError::NoReassignmentInProgress.code(),
                (Some(_), Some(brokers)) if shard_of(brokers) == Some(shard) => 0,
                (Some(_), Some(_)) => ResponseError::InvalidReplicaAssignment.code(),
            };
            let code = denied.unwrap_or(code);
            let message = (code == ResponseError::InvalidReplicaAssignment.code()).then(|| {
                reasons
                    .entry(shard)
                    .or_insert_with(|| reason(topology, shard))
                    .clone()
            });
            ReassignablePartitionResponse::default()
                .with_partition_index(at.partition)
                .with_error_code(code)
                .with_error_message(message)
        });
        ReassignableTopicResponse::default()
            .with_partitions(partitions.collect())
            .with_name(topic.name)
    });
    cx.respond(
        &AlterPartitionReassignmentsResponse::default()
            .with_error_code(denied.unwrap_or(0))
            .with_allow_replication_factor_change(
                request.allow_replication_factor_change || denied.is_some(),
            )
            .with_error_message(None)
            .with_responses(topics.collect()),
    )
}

fn reason(topology: &Topology, shard: ShardId) -> StrBytes {
    let brokers = topology.replicas_of(shard).into_iter().map(|id| id.0);
    let brokers = brokers.sorted().join(", ");
    format!("A partition cannot leave its shard: assign distinct brokers among {brokers}.").into()
}
