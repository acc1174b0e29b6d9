//! Every partition replica of the node, whichever state machine owns it.

use fencepost::coordinator::partition_for;
use fencepost::group::GroupCoordinator;
use fencepost::group::consumer::GroupOverrides;
use fencepost::partition::Partition;
use fencepost::types::{GroupId, Offset, TopicPartition};

use super::config::NodeConfig;
use super::ids::IdGenerator;
use super::topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, Topics};
use super::txn_log::TxnLog;

/// The partitions of user topics, of `__consumer_offsets` and of `__transaction_state`.
#[derive(Debug)]
pub(crate) struct Replicas {
    pub(crate) topics: Topics,
    pub(crate) groups: Groups,
    pub(crate) txn_log: TxnLog,
}

impl Replicas {
    /// The empty internal topics of a new cluster.
    pub(crate) fn new(config: &NodeConfig, ids: &mut IdGenerator) -> Self {
        let mut topics = Topics::new(config.partition, config.topic_defaults.clone());
        topics.shard = config.topology.shard();
        topics.insert(ids.uuid(), OFFSETS_TOPIC, config.offsets_topic.clone());
        topics.insert(
            ids.uuid(),
            TRANSACTIONS_TOPIC,
            config.transactions_topic.clone(),
        );
        let empty = |count: i32| (0..count).map(|_| Partition::new(config.partition));
        Self {
            topics,
            groups: Groups::new(config, empty(config.coordinator.offsets_partitions)),
            txn_log: TxnLog::new(empty(config.coordinator.transaction_log_partitions), 0),
        }
    }

    /// Gives a topic that has just been inserted its empty partitions.
    pub(crate) fn create_partitions(&mut self, config: &NodeConfig, name: &str, count: i32) {
        let empty = || (0..count).map(|_| Partition::new(config.partition));
        match name {
            OFFSETS_TOPIC => self.groups = Groups::new(config, empty()),
            TRANSACTIONS_TOPIC => {
                self.txn_log = TxnLog::new(empty(), self.txn_log.coordinator_epoch)
            }
            _ => return self.topics.add_empty_partitions(name, count),
        }
        self.topics.start_epoch(name, &empty().collect::<Vec<_>>());
    }

    /// Applies changed broker settings.
    pub(crate) fn reconfigure(&mut self, config: &NodeConfig) {
        let partition = config.effective_partition_config();
        self.topics
            .reconfigure(partition, config.effective_topic_defaults());
        for coordinator in &mut self.groups.0 {
            coordinator.set_partition_config(partition);
            coordinator.set_consumer_config(config.effective_consumer_config());
        }
    }

    pub(crate) fn get(&self, at: &TopicPartition) -> Option<&Partition> {
        let index = usize::try_from(at.partition).ok()?;
        match at.topic.as_str() {
            OFFSETS_TOPIC => self.groups.0.get(index).map(GroupCoordinator::partition),
            TRANSACTIONS_TOPIC => self.txn_log.partitions().get(index),
            _ => self.topics.get(at),
        }
    }

    /// Drops the batches below an offset from memory. Segments must have them.
    pub(crate) fn evict(&mut self, at: &TopicPartition, below: Offset) {
        match at.topic.as_str() {
            OFFSETS_TOPIC => self.groups.get_mut(at.partition).map(|it| it.forget(below)),
            TRANSACTIONS_TOPIC => self
                .txn_log
                .get_mut(at.partition)
                .map(|it| it.forget(below)),
            _ => self.topics.get_mut(at).map(|it| it.forget(below)),
        };
    }

    /// Drops aborted transactions, identified by their markers, of which compaction has left no record.
    pub(crate) fn forget_aborted(&mut self, at: &TopicPartition, markers: &[Offset]) {
        match at.topic.as_str() {
            OFFSETS_TOPIC => self
                .groups
                .get_mut(at.partition)
                .map(|it| it.forget_aborted(markers)),
            _ => self.topics.get_mut(at).map(|it| it.forget_aborted(markers)),
        };
    }
}

/// One group coordinator for each partition of `__consumer_offsets`.
#[derive(Debug)]
pub(crate) struct Groups(Vec<GroupCoordinator>);

impl Groups {
    pub(crate) fn new(config: &NodeConfig, replicas: impl IntoIterator<Item = Partition>) -> Self {
        Self(
            replicas
                .into_iter()
                .map(|it| config.group_coordinator(it))
                .collect(),
        )
    }

    pub(crate) fn partition_count(&self) -> i32 {
        i32::try_from(self.0.len()).unwrap_or(i32::MAX)
    }

    pub(crate) fn coordinator_of(&self, group: &GroupId) -> &GroupCoordinator {
        &self.0[partition_for(group.as_str(), self.partition_count()) as usize]
    }

    pub(crate) fn set_overrides(&mut self, group: GroupId, overrides: GroupOverrides) {
        let partition = partition_for(group.as_str(), self.partition_count());
        self.0[partition as usize].set_group_overrides(group, overrides);
    }

    pub(crate) fn get_mut(&mut self, partition: i32) -> Option<&mut GroupCoordinator> {
        self.0.get_mut(usize::try_from(partition).ok()?)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &GroupCoordinator> {
        self.0.iter()
    }
}
