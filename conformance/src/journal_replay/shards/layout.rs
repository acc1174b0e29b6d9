//! Puts the coordinators and partitions on the shards where the model has them.

use fencepost::coordinator::partition_for;
use fencepost::types::TopicPartition;
use fencepost_broker::node::NodeConfig;
use fencepost_broker::protocol::producer::topic_name;
use fencepost_lockstep::map::{self, GROUP};
use fencepost_spec::types::{PartitionIndex, TransactionalId};
use fencepost_spec_models::shards::{Shards, State};
use kafka_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use kafka_protocol::messages::{BrokerId, CreateTopicsRequest, DeleteTopicsRequest};

use super::network::{SHARDS, number};
use crate::journal_replay::broker::DATA_TOPIC;
use crate::journal_replay::client::name;
use crate::journal_replay::settings::{LogLayout, fewest_partitions, node_config};

/// The model's shard with the transaction coordinator.
pub(super) const COORDINATOR: usize = 0;
/// The model's shard with the group coordinator.
pub(super) const GROUP_COORDINATOR: usize = 1;

pub(super) fn config(model: &Shards, logs: LogLayout, seed: u64) -> NodeConfig {
    let version = map::cluster_version(model.system.rules.transaction_version);
    let mut config = node_config(version, logs, seed);
    config.coordinator.transaction_log_partitions =
        partition_count(&name(TransactionalId(0)), COORDINATOR);
    config.coordinator.offsets_partitions = partition_count(GROUP, GROUP_COORDINATOR);
    config
}

fn partition_count(key: &str, shard: usize) -> i32 {
    fewest_partitions(key, number(shard), SHARDS.into())
}

/// The model's offsets partition follows its data partitions.
pub(super) fn partition(model: &Shards, index: PartitionIndex) -> TopicPartition {
    match index.0 < model.scenario.actors.partitions {
        true => TopicPartition::new(DATA_TOPIC, index.0.into()),
        false => TopicPartition::new(
            "__consumer_offsets",
            partition_for(GROUP, partition_count(GROUP, GROUP_COORDINATOR)),
        ),
    }
}

pub(super) fn create_topic(model: &Shards, state: &State) -> CreateTopicsRequest {
    let assignments = (0..).zip(model.assignment(state)).map(|(index, shard)| {
        CreatableReplicaAssignment::default()
            .with_partition_index(index)
            .with_broker_ids(vec![BrokerId(number(shard) as i32)])
    });
    let topic = CreatableTopic::default()
        .with_name(topic_name(DATA_TOPIC))
        .with_num_partitions(-1)
        .with_replication_factor(-1)
        .with_assignments(assignments.collect());
    CreateTopicsRequest::default().with_topics(vec![topic])
}

pub(super) fn delete_topic() -> DeleteTopicsRequest {
    DeleteTopicsRequest::default().with_topic_names(vec![topic_name(DATA_TOPIC)])
}
