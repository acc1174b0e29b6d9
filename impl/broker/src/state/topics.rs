//! The topic catalogue, and the partitions of user topics.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::coordinator::partition_for;
use fencepost::group;
use fencepost::partition::{Event, Partition, PartitionConfig};
use fencepost::types::{self, LeaderEpoch, Offset, RequestId, Timestamp, TopicPartition};
use fencepost_cluster::{CONTROLLER, ShardId};
use fencepost_storage::{Config, PartitionId};
use kafka_protocol::ResponseError;
use uuid::Uuid;

use super::checks::{Checks, ValidatedProduce};
use super::former_placements::FormerPlacements;
use super::losses::Losses;
use super::recreation::{DeletedTopics, Recreation};
use super::reserved_names::ReservedNames;
use crate::metadata_log::registry::Placements;
use crate::protocol::compression::CompressionConfig;
use crate::protocol::limits::config_bytes;
use crate::settings::topic::record_rules;

/// The internal topic of committed offsets and group metadata.
pub(crate) const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// The internal topic of transaction states.
pub(crate) const TRANSACTIONS_TOPIC: &str = "__transaction_state";
/// The longest topic name in bytes, as in Kafka.
pub(crate) const MAX_TOPIC_NAME: usize = 249;

pub(crate) fn is_internal(topic: &str) -> bool {
    matches!(topic, OFFSETS_TOPIC | TRANSACTIONS_TOPIC)
}

pub(crate) fn is_valid_name(name: &str) -> bool {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    !matches!(name, "" | "." | "..") && name.len() <= MAX_TOPIC_NAME && name.chars().all(is_legal)
}

/// Kafka's metric names do not distinguish `.` from `_`, so it rejects topic names that differ only in those.
fn collision_key(name: &str) -> String {
    name.replace('.', "_")
}

/// A user topic or an internal topic.
#[derive(Debug)]
pub(crate) struct Topic {
    pub(crate) id: Uuid,
    /// The configs that are set on the topic itself.
    pub(crate) config: Config,
    /// Read from `config`.
    pub(crate) recreation: Recreation,
    /// Empty for an internal topic, whose replicas belong to its coordinator. Those of other shards are empty followers.
    pub(crate) partitions: Vec<Partition>,
    /// The start offset of the current leader epoch in each partition.
    epoch_starts: Vec<Offset>,
    /// The start offset of each earlier leader epoch that has records, by partition.
    earlier_epochs: BTreeMap<i32, Vec<(LeaderEpoch, Offset)>>,
}

impl Topic {
    pub(crate) fn partition_count(&self) -> i32 {
        i32::try_from(self.epoch_starts.len()).unwrap_or(i32::MAX)
    }
}

/// All topics, by name and by ID.
#[derive(Debug)]
pub(crate) struct Topics {
    /// The leader epoch of this shard, from which [`Recreation`] derives that of a partition. Only a restart or an election changes it.
    pub(crate) leader_epoch: LeaderEpoch,
    /// False on a follower.
    pub(crate) is_leader: bool,
    /// This node's shard.
    pub(crate) shard: ShardId,
    /// A copy from the metadata log, which must be renewed before partitions are added.
    pub(crate) placements: Placements,
    pub(crate) former_placements: FormerPlacements,
    /// Empty except on the controller's leader.
    pub(crate) reserved_names: ReservedNames,
    /// Only the leader of the controller has these.
    pub(crate) deleted_topics: DeletedTopics,
    /// The affected partitions accept no records.
    pub(crate) losses: Losses,
    /// Each topic's record validation rules, shared with the network threads.
    pub(crate) checks: Checks,
    partition_config: PartitionConfig,
    /// Broker-wide defaults of topic configs.
    defaults: Config,
    by_name: BTreeMap<String, Topic>,
    names: BTreeMap<Uuid, String>,
    /// Each name, preceded by its [`collision_key`]. A data directory may hold several topics with one key.
    collision_keys: BTreeSet<(String, String)>,
    user_partitions: usize,
    config_bytes: usize,
    /// The group coordinators' view. It is updated in place, so that they can compare versions cheaply.
    group_view: group::Topics,
    is_group_view_stale: bool,
    deleted: BTreeMap<types::TopicName, Option<[u8; 16]>>,
    /// The writes that awaited verification when their topic was deleted.
    orphaned_writes: Vec<RequestId>,
}

impl Topics {
    pub(crate) fn new(partition_config: PartitionConfig, defaults: Config) -> Self {
        Self {
            leader_epoch: LeaderEpoch::new(0),
            is_leader: true,
            shard: CONTROLLER,
            placements: Placements::default(),
            former_placements: FormerPlacements::default(),
            reserved_names: ReservedNames::default(),
            deleted_topics: DeletedTopics::default(),
            losses: Losses::default(),
            checks: Checks::default(),
            partition_config,
            defaults,
            by_name: BTreeMap::new(),
            names: BTreeMap::new(),
            collision_keys: BTreeSet::new(),
            user_partitions: 0,
            config_bytes: 0,
            group_view: group::Topics::default(),
            is_group_view_stale: false,
            deleted: BTreeMap::new(),
            orphaned_writes: Vec::new(),
        }
    }

    /// Adds a topic without partitions, replacing any topic of that name.
    pub(crate) fn insert(&mut self, id: Uuid, name: &str, config: Config) {
        self.take(name);
        let topic = Topic {
            id,
            config: Config::new(),
            recreation: Recreation::default(),
            partitions: Vec::new(),
            epoch_starts: Vec::new(),
            earlier_epochs: BTreeMap::new(),
        };
        self.names.insert(id, name.to_owned());
        self.collision_keys
            .insert((collision_key(name), name.to_owned()));
        self.by_name.insert(name.to_owned(), topic);
        self.configure(name, config);
    }

    /// Appends replicas to a user topic and makes those of this shard leaders, unless the node follows.
    pub(crate) fn add_partitions(
        &mut self,
        name: &str,
        replicas: impl IntoIterator<Item = Partition>,
    ) {
        let Some(topic) = self.by_name.get_mut(name) else {
            return;
        };
        let leader_epoch = topic.recreation.leader_epoch(self.shard, self.leader_epoch);
        for mut replica in replicas {
            if self.is_leader
                && self.placements.shard(topic.id, topic.partition_count()) == self.shard
            {
                // Becoming leader has no effects and does not depend on the time.
                replica.handle(
                    Event::BecomeLeader { leader_epoch },
                    Timestamp::from_millis(0),
                );
            }
            topic.epoch_starts.push(replica.log().end_offset());
            topic.partitions.push(replica);
            self.user_partitions += 1;
        }
        self.update_group_view(name);
    }

    pub(crate) fn add_empty_partitions(&mut self, name: &str, count: i32) {
        let config = self.partition_config;
        self.add_partitions(name, (0..count).map(|_| Partition::new(config)));
    }

    /// Records the partitions of an internal topic at the start of a leader epoch.
    pub(crate) fn start_epoch<'a>(
        &mut self,
        name: &str,
        replicas: impl IntoIterator<Item = &'a Partition>,
    ) {
        if let Some(topic) = self.by_name.get_mut(name) {
            topic.epoch_starts = replicas
                .into_iter()
                .map(|it| it.log().end_offset())
                .collect();
        }
        self.update_group_view(name);
    }

    pub(crate) fn configure(&mut self, name: &str, config: Config) {
        if let Some(topic) = self.by_name.get_mut(name) {
            let rules = record_rules(&config, &self.defaults);
            let compression = CompressionConfig::new(&config, &self.defaults);
            self.checks.set_rules(name, topic.id, rules, compression);
            self.config_bytes =
                self.config_bytes - config_bytes(&topic.config) + config_bytes(&config);
            topic.recreation = Recreation::of(&config);
            topic.config = config;
        }
    }

    pub(crate) fn defaults(&self) -> &Config {
        &self.defaults
    }

    /// Applies changed broker settings to every topic.
    pub(crate) fn reconfigure(&mut self, partition_config: PartitionConfig, defaults: Config) {
        (self.partition_config, self.defaults) = (partition_config, defaults);
        self.partitions_mut()
            .for_each(|it| it.set_config(partition_config));
        let topics: Vec<_> = self
            .iter()
            .map(|(name, it)| (name.to_owned(), it.config.clone()))
            .collect();
        for (name, config) in topics {
            self.configure(&name, config);
        }
    }

    /// Removes a topic. Its committed offsets go with it (KAFKA-16168).
    pub(crate) fn remove(&mut self, name: &str) {
        if let Some(topic) = self.take(name) {
            if self.placements.contains(topic.id) {
                self.former_placements.insert(name, self.shards_of(&topic));
            }
            let (name, id) = (types::TopicName::new(name), Some(topic.id.into_bytes()));
            self.deleted.insert(name, id);
            let writes = topic.partitions.iter().flat_map(Partition::parked);
            self.orphaned_writes
                .extend(writes.map(|(request, _)| request));
        }
    }

    pub(crate) fn take_orphaned_writes(&mut self) -> Vec<RequestId> {
        std::mem::take(&mut self.orphaned_writes)
    }

    fn take(&mut self, name: &str) -> Option<Topic> {
        let topic = self.by_name.remove(name)?;
        self.names.remove(&topic.id);
        self.collision_keys
            .remove(&(collision_key(name), name.to_owned()));
        self.checks.forget(name, topic.id);
        self.config_bytes -= config_bytes(&topic.config);
        self.user_partitions -= topic.partitions.len();
        self.update_group_view(name);
        Some(topic)
    }

    fn update_group_view(&mut self, name: &str) {
        let key = types::TopicName::new(name);
        match self.by_name.get(name) {
            Some(topic) => self.group_view.insert(
                key,
                group::Topic {
                    id: topic.id.into_bytes(),
                    partitions: topic.partition_count(),
                },
            ),
            None => self.group_view.remove(&key),
        }
        self.is_group_view_stale = true;
    }

    /// The events that bring a group coordinator up to date with the changes since the last call.
    pub(crate) fn take_group_events(&mut self) -> Vec<group::Event> {
        let changed = std::mem::take(&mut self.is_group_view_stale)
            .then(|| group::Event::TopicsChanged(self.group_view.clone()));
        let deleted = (!self.deleted.is_empty())
            .then(|| group::Event::TopicsDeleted(std::mem::take(&mut self.deleted).into()));
        changed.into_iter().chain(deleted).collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &Topic)> {
        self.by_name
            .iter()
            .map(|(name, topic)| (name.as_str(), topic))
    }

    pub(crate) fn topic(&self, name: &str) -> Option<&Topic> {
        self.by_name.get(name)
    }

    /// An existing topic whose name collides with `name`.
    pub(crate) fn colliding(&self, name: &str) -> Option<&str> {
        let first = (collision_key(name), String::new());
        let (key, existing) = self.collision_keys.range(&first..).next()?;
        (*key == first.0).then_some(existing)
    }

    pub(crate) fn user_topic(&self, name: &str) -> Option<&Topic> {
        self.topic(name).filter(|_| !is_internal(name))
    }

    /// The size of all topics' own configs.
    pub(crate) fn config_bytes(&self) -> usize {
        self.config_bytes
    }

    /// The number of partitions in all user topics.
    pub(crate) fn user_partitions(&self) -> usize {
        self.user_partitions
    }

    pub(crate) fn name(&self, id: Uuid) -> Option<&str> {
        self.names.get(&id).map(String::as_str)
    }

    /// The name of a topic that a request identifies by name or by ID (KIP-516). `None` for an unknown ID.
    pub(crate) fn resolve<'a>(&'a self, name: &'a str, id: Uuid) -> Option<&'a str> {
        if id.is_nil() {
            Some(name)
        } else {
            self.name(id)
        }
    }

    /// Whether the effective `cleanup.policy` of a topic includes `policy`.
    pub(crate) fn has_cleanup_policy(&self, topic: &Topic, policy: &str) -> bool {
        let value = [&topic.config, &self.defaults]
            .into_iter()
            .find_map(|it| it.get("cleanup.policy"));
        value.map_or("delete", String::as_str).contains(policy)
    }

    /// How storage identifies a partition.
    pub(crate) fn partition_id(&self, at: &TopicPartition) -> Option<PartitionId> {
        Some(PartitionId {
            topic: self.topic(at.topic.as_str())?.id,
            partition: at.partition,
        })
    }

    pub(crate) fn partition_name(&self, id: PartitionId) -> Option<TopicPartition> {
        Some(TopicPartition::new(self.name(id.topic)?, id.partition))
    }

    /// A partition of a user topic.
    pub(crate) fn get(&self, at: &TopicPartition) -> Option<&Partition> {
        self.topic(at.topic.as_str())?
            .partitions
            .get(usize::try_from(at.partition).ok()?)
    }

    pub(crate) fn get_mut(&mut self, at: &TopicPartition) -> Option<&mut Partition> {
        self.by_name
            .get_mut(at.topic.as_str())?
            .partitions
            .get_mut(usize::try_from(at.partition).ok()?)
    }

    /// The partitions of all user topics, each with its leader epoch.
    pub(crate) fn partitions_with_epochs(
        &mut self,
    ) -> impl Iterator<Item = (&mut Partition, LeaderEpoch)> {
        let (shard, shard_epoch) = (self.shard, self.leader_epoch);
        self.by_name.values_mut().flat_map(move |topic| {
            let epoch = topic.recreation.leader_epoch(shard, shard_epoch);
            topic
                .partitions
                .iter_mut()
                .map(move |partition| (partition, epoch))
        })
    }

    /// The partitions of all user topics.
    pub(crate) fn partitions_mut(&mut self) -> impl Iterator<Item = &mut Partition> {
        self.by_name.values_mut().flat_map(|it| &mut it.partitions)
    }

    /// The leader epoch of a partition of this shard, in an epoch of the shard.
    pub(crate) fn epoch_in(&self, at: &TopicPartition, shard_epoch: LeaderEpoch) -> LeaderEpoch {
        let topic = self.topic(at.topic.as_str());
        topic.map_or(shard_epoch, |topic| {
            topic.recreation.leader_epoch(self.shard, shard_epoch)
        })
    }

    /// The current leader epoch of a partition of this shard.
    pub(crate) fn epoch_of(&self, at: &TopicPartition) -> LeaderEpoch {
        self.epoch_in(at, self.leader_epoch)
    }

    /// The Raft term of the current leader epoch.
    pub(crate) fn term(&self) -> u64 {
        (self.leader_epoch.get() + 1) as u64
    }

    /// The term that a loss waits for.
    pub(crate) fn required_term(&self) -> Option<u64> {
        self.losses.min_term().filter(|min| *min > self.term())
    }

    pub(crate) fn epoch_start(&self, at: &TopicPartition) -> Option<Offset> {
        self.topic(at.topic.as_str())?
            .epoch_starts
            .get(usize::try_from(at.partition).ok()?)
            .copied()
    }

    pub(crate) fn set_earlier_epochs(
        &mut self,
        at: &TopicPartition,
        epochs: Vec<(LeaderEpoch, Offset)>,
    ) {
        if let Some(topic) = self.by_name.get_mut(at.topic.as_str()) {
            topic.earlier_epochs.insert(at.partition, epochs);
        }
    }

    /// The start offset of the first leader epoch after an earlier one, among the current epoch and those that have records.
    pub(crate) fn next_epoch_start(
        &self,
        at: &TopicPartition,
        epoch: LeaderEpoch,
    ) -> Option<Offset> {
        let topic = self.topic(at.topic.as_str())?;
        let mut earlier = topic
            .earlier_epochs
            .get(&at.partition)
            .into_iter()
            .flatten();
        let next = earlier.find(|(later, _)| *later > epoch);
        next.map(|(_, start)| *start).or(self.epoch_start(at))
    }

    /// The shard of each partition of a topic.
    pub(crate) fn shards_of(&self, topic: &Topic) -> Vec<ShardId> {
        (0..topic.partition_count())
            .map(|it| self.placements.shard(topic.id, it))
            .collect()
    }

    /// The shard of the coordinator of a transactional ID or a group, given its internal topic.
    pub(crate) fn coordinator_shard(&self, internal: &str, key: &str) -> ShardId {
        let topic = self
            .topic(internal)
            .filter(|it| it.partition_count() > 0 && self.placements.contains(it.id));
        topic.map_or(CONTROLLER, |it| {
            self.placements
                .shard(it.id, partition_for(key, it.partition_count()))
        })
    }

    /// The shard of a partition that exists, but not on this shard.
    pub(crate) fn other_shard(&self, at: &TopicPartition) -> Option<ShardId> {
        let topic = self.topic(at.topic.as_str())?;
        let shard = self.placements.shard(topic.id, at.partition);
        (shard != self.shard && (0..topic.partition_count()).contains(&at.partition))
            .then_some(shard)
    }

    pub(crate) fn check_leader(&self, at: &TopicPartition) -> Result<(), ResponseError> {
        (self.is_leader && self.other_shard(at).is_none())
            .then_some(())
            .ok_or(ResponseError::NotLeaderOrFollower)
    }

    /// KIP-320: a request with another leader epoch is based on older or newer metadata than the broker's.
    pub(crate) fn check_leader_epoch(
        &self,
        at: &TopicPartition,
        requested: i32,
    ) -> Result<(), ResponseError> {
        self.check_leader(at)?;
        let current = self.epoch_of(at);
        match LeaderEpoch::from_wire(requested) {
            Some(epoch) if epoch < current => Err(ResponseError::FencedLeaderEpoch),
            Some(epoch) if epoch > current => Err(ResponseError::UnknownLeaderEpoch),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether each topic of a Produce request is still the one whose rules validated its records, and its denials still apply.
    pub(crate) fn are_as_checked(&self, writes: &ValidatedProduce) -> bool {
        !self.checks.has_stale_denial(writes)
            && writes
                .request
                .topic_data
                .iter()
                .zip(&writes.topics)
                .all(|(data, checked)| {
                    let name = self.resolve(&data.name, data.topic_id);
                    name.and_then(|name| self.topic(name)).map(|it| it.id) == *checked
                })
    }
}
