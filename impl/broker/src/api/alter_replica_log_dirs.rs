//! AlterReplicaLogDirs (KIP-113). A broker has one log directory, so a replica is either there already or cannot move.

use std::collections::BTreeMap;

use fencepost::types::TopicPartition;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use kafka_protocol::messages::{AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse};

use super::context::{Handled, RequestContext};
use super::describe_log_dirs::log_directory;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Replicas;
use crate::state::store::Store;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas, store: &Store) -> Handled {
    let request: AlterReplicaLogDirsRequest = cx.decode()?;
    let denied = cx.access.require(Resource::Cluster).err();
    let directory = log_directory(store);
    // As in Kafka, a partition's last entry counts.
    let mut errors = BTreeMap::<_, BTreeMap<_, _>>::new();
    for target in &request.dirs {
        let unknown = (*target.path != directory).then_some(ResponseError::LogDirNotFound);
        for topic in &target.topics {
            for &index in &topic.partitions {
                let error = denied.or(unknown).or_else(|| {
                    let replica = replicas.get(&TopicPartition::new(&topic.name, index));
                    replica
                        .is_none()
                        .then_some(ResponseError::UnknownTopicOrPartition)
                });
                errors.entry(&topic.name).or_default().insert(index, error);
            }
        }
    }
    let results = errors.into_iter().map(|(name, partitions)| {
        let partitions = partitions.into_iter().map(|(index, error)| {
            AlterReplicaLogDirPartitionResult::default()
                .with_partition_index(index)
                .with_error_code(error.map_or(0, |it| it.code()))
        });
        AlterReplicaLogDirTopicResult::default()
            .with_topic_name(name.clone())
            .with_partitions(partitions.collect())
    });
    cx.respond(&AlterReplicaLogDirsResponse::default().with_results(results.collect()))
}
