//! Changes to topics. Each is applied to the catalogue and appended to the journal in one step.

use fencepost::types::{Offset, Timestamp, TopicPartition};
use fencepost_cluster::ShardId;
use fencepost_storage::{Config, Metadata};
use kafka_protocol::ResponseError;
use tracing::{info, warn};
use uuid::Uuid;

use super::config::NodeConfig;
use super::ids::IdGenerator;
use super::metadata_writer::MetadataWriter;
use super::replicas::Replicas;
use super::store::{LogChange, Store};
use super::topics::{MAX_TOPIC_NAME, Topic, Topics, is_internal, is_valid_name};
use crate::metadata_log::image::Image;
use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::ShardRecord;
use crate::metadata_log::{METADATA_TOPIC, Note, Notes, config_entry};
use crate::protocol::limits::{check_metadata_size, config_bytes};
use crate::protocol::rejection::{ApiError, response_error};
use crate::settings::cluster::check_min_isr;
use crate::settings::describe::MIN_ISR;
use crate::settings::dynamic::Scope;
use crate::settings::topic;
use fencepost_codec::ErrorCode;

/// The most partitions in one topic.
const MAX_TOPIC_PARTITIONS: i32 = 10_000;

/// The prefix of the topic configs that the broker keeps for itself. Clients can neither see nor change them.
const PRIVATE_PREFIX: &str = "fencepost.";
/// The private config of an internal topic whose configs an operator has chosen, so that no start migrates them.
pub(crate) const ALTERED: &str = "fencepost.altered";

/// The most rejected topic creations that one request logs.
const MAX_LOGGED_REJECTIONS: usize = 10;

pub(crate) fn check_legal_name(name: &str) -> Result<(), ApiError> {
    if !is_valid_name(name) {
        let message = format!(
            "Topic name '{name}' is invalid: use up to {MAX_TOPIC_NAME} ASCII letters, digits, '.', '_' and '-'."
        );
        return Err(ApiError::new(ResponseError::InvalidTopicException, message));
    }
    Ok(())
}

pub(crate) fn unknown_topic() -> ApiError {
    ApiError::new(
        ResponseError::UnknownTopicOrPartition,
        "The topic does not exist.",
    )
}

/// The parts of the node that a change to a topic touches.
pub(crate) struct TopicAdmin<'a> {
    pub(crate) config: &'a NodeConfig,
    pub(crate) topics: &'a mut Topics,
    log: MetadataWriter<'a>,
    ids: &'a mut IdGenerator,
    logged_rejections: usize,
}

impl<'a> TopicAdmin<'a> {
    pub(crate) fn new(
        config: &'a NodeConfig,
        replicas: &'a mut Replicas,
        store: &'a mut Store,
        ids: &'a mut IdGenerator,
        image: &'a mut Image,
        now: Timestamp,
    ) -> Self {
        Self {
            config,
            log: MetadataWriter {
                image,
                store,
                leader_epoch: replicas.topics.leader_epoch,
                now,
            },
            topics: &mut replicas.topics,
            ids,
            logged_rejections: 0,
        }
    }

    /// Checks that a new topic may have this name.
    pub(crate) fn check_name(&self, name: &str) -> Result<(), ApiError> {
        check_legal_name(name)?;
        if name == METADATA_TOPIC {
            return Err(ApiError::new(
                ResponseError::InvalidRequest,
                "This name is reserved for the metadata log.",
            ));
        }
        if self.topics.topic(name).is_some() {
            return Err(ApiError::new(
                ResponseError::TopicAlreadyExists,
                format!("Topic '{name}' already exists."),
            ));
        }
        if self.topics.reserved_names.contains(name) {
            // Clients would take TOPIC_ALREADY_EXISTS for a success. They retry this error after an automatic creation.
            let message = format!(
                "A shard may still have a deleted topic '{name}'. Try again when every shard is reachable."
            );
            return Err(ApiError::new(ResponseError::LeaderNotAvailable, message));
        }
        if let Some(existing) = self.topics.colliding(name) {
            let message = format!(
                "Topic '{name}' collides with '{existing}': names must differ in more than '.' and '_'."
            );
            return Err(ApiError::new(ResponseError::InvalidTopicException, message));
        }
        Ok(())
    }

    /// Checks that a topic with `current` partitions, 0 if it is new, may grow to `count`.
    pub(crate) fn check_count(&self, current: i32, count: i32) -> Result<(), ApiError> {
        if !(1..=MAX_TOPIC_PARTITIONS).contains(&count) {
            let message = format!(
                "A topic must have from 1 to {MAX_TOPIC_PARTITIONS} partitions, not {count}."
            );
            let error = match count > 0 {
                true => ResponseError::PolicyViolation,
                false => ResponseError::InvalidPartitions,
            };
            return Err(ApiError::new(error, message));
        }
        if count <= current {
            return Err(ApiError::new(
                ResponseError::InvalidPartitions,
                format!("Topic already has {current} partition(s)."),
            ));
        }
        let total = self.topics.user_partitions() + count.abs_diff(current) as usize;
        let limit = self.config.max_partitions;
        if total > limit {
            let message =
                format!("The broker would have {total} partitions, and max.partitions is {limit}.");
            return Err(ApiError::new(ResponseError::PolicyViolation, message));
        }
        Ok(())
    }

    pub(crate) fn user_topic(&self, name: &str) -> Result<&Topic, ApiError> {
        self.topics.user_topic(name).ok_or_else(unknown_topic)
    }

    /// Validates and normalizes the configs that a new or existing topic is to have.
    pub(crate) fn check_config(&self, name: &str, config: Config) -> Result<Config, ApiError> {
        let invalid = |message: &str| ApiError::new(ResponseError::InvalidConfig, message);
        let none = Config::new();
        let current = self.topics.topic(name).map_or(&none, |it| &it.config);
        let config =
            topic::validate(config, current, self.topics.defaults()).map_err(|it| invalid(&it))?;
        let min_isr = config
            .get(MIN_ISR)
            .filter(|it| Some(*it) != current.get(MIN_ISR));
        if let Some(required) = min_isr.and_then(|it| it.parse().ok())
            && self.config.topology.cluster.is_some()
        {
            self.config
                .topology
                .check_min_isr(required)
                .map_err(|it| invalid(&it))?;
        }
        if is_internal(name)
            && config
                .get("cleanup.policy")
                .is_none_or(|it| it != "compact")
        {
            return Err(invalid(
                "An internal topic must keep cleanup.policy=compact: retention would delete coordinator state.",
            ));
        }
        let total = self.topics.config_bytes();
        check_metadata_size(
            "topic configs",
            total,
            total - config_bytes(current) + config_bytes(&config),
        )?;
        Ok(config)
    }

    /// Frameworks often retry a rejected creation and then report only a timeout, so the operator needs the cause.
    pub(crate) fn log_rejection(&mut self, name: &str, rejection: &ApiError) {
        if rejection.error != ResponseError::TopicAlreadyExists
            && self.logged_rejections < MAX_LOGGED_REJECTIONS
        {
            self.logged_rejections += 1;
            let topic = &name[..name.floor_char_boundary(MAX_TOPIC_NAME)];
            let error = ErrorCode(rejection.error.code());
            warn!(topic, %error, reason = rejection.message, "topic creation rejected");
        }
    }

    /// Kafka returns a topic ID even if it only validates a creation.
    pub(crate) fn unused_id(&mut self) -> Uuid {
        self.ids.uuid()
    }

    pub(crate) fn create(
        &mut self,
        name: &str,
        partitions: i32,
        config: Config,
    ) -> Result<Uuid, ApiError> {
        self.create_on(name, partitions, config, None)
    }

    /// `assigned` has the shard of each partition, if the client has chosen them.
    pub(crate) fn create_on(
        &mut self,
        name: &str,
        partitions: i32,
        mut config: Config,
        assigned: Option<Vec<ShardId>>,
    ) -> Result<Uuid, ApiError> {
        self.check_name(name)
            .and_then(|()| self.check_count(0, partitions))
            .inspect_err(|error| self.log_rejection(name, error))?;
        let id = self.ids.uuid();
        if let Some(deletion) = self.topics.deleted_topics.get(name) {
            deletion
                .successor(self.shard_epochs())
                .store_in(&mut config);
        }
        self.place(
            (id, name),
            Vec::new(),
            partitions,
            assigned,
            self.min_isr(&config),
        );
        self.log.store.record(Metadata::TopicCreated {
            id,
            name: name.to_owned(),
            partitions,
            config: config.clone(),
        });
        self.topics.insert(id, name, config);
        self.topics.add_empty_partitions(name, partitions);
        info!(topic = name, partitions, "topic created");
        Ok(id)
    }

    /// The last known leader epoch of each shard.
    fn shard_epochs(&self) -> Vec<i32> {
        let topology = &self.config.topology;
        let last_shard = topology
            .others
            .keys()
            .copied()
            .fold(topology.shard(), ShardId::max);
        let epoch = |shard| topology.epoch_of(shard, self.topics.leader_epoch).max(0);
        (0..=last_shard).map(epoch).collect()
    }

    /// Raises the partition count of a topic to `partitions`.
    pub(crate) fn grow(
        &mut self,
        name: &str,
        partitions: i32,
        assigned: Option<Vec<ShardId>>,
        validate_only: bool,
    ) -> Result<(), ApiError> {
        let topic = self.user_topic(name)?;
        let (id, current) = (topic.id, topic.partition_count());
        self.check_count(current, partitions)?;
        if !validate_only {
            self.place(
                (id, name),
                self.topics.shards_of(topic),
                partitions - current,
                assigned,
                self.min_isr(&topic.config),
            );
            self.log
                .store
                .record(Metadata::PartitionsAdded { id, partitions });
            self.topics.add_empty_partitions(name, partitions - current);
        }
        Ok(())
    }

    fn min_isr(&self, topic: &Config) -> usize {
        let mut layers = [topic]
            .into_iter()
            .chain(self.log.image.configs().get(&Scope::Cluster));
        layers
            .find_map(|it| it.get(MIN_ISR)?.parse().ok())
            .unwrap_or(self.config.min_insync_replicas)
    }

    fn place(
        &mut self,
        (id, name): (Uuid, &str),
        mut shards: Vec<ShardId>,
        added: i32,
        assigned: Option<Vec<ShardId>>,
        min_isr: usize,
    ) {
        // A shard that was added or recovered with too few voters would reject every write. A founding shard has none until it starts.
        let has_voters = |shard| match self.config.topology.replicas_of(shard).len() {
            0 => true,
            voters => check_min_isr(MIN_ISR, min_isr, voters).is_ok(),
        };
        let rank = |shard| {
            (
                has_voters(shard),
                !self.config.is_closed(shard),
                !self.config.topology.is_full(shard),
            )
        };
        let registry = self.log.image.registry();
        if registry.is_sharded() {
            let epoch = |shard| {
                self.config
                    .topology
                    .epoch_of(shard, self.topics.leader_epoch)
            };
            let former = Vec::from_iter(self.topics.former_placements.of(name));
            // A recreated partition stays where it was unless its leader epoch is at least as high elsewhere.
            let keep_epoch = |(index, chosen): (usize, ShardId)| {
                let predecessors = former
                    .iter()
                    .filter_map(|shards| shards.get(index).copied());
                let candidates = predecessors.filter(|shard| has_voters(*shard));
                candidates
                    .chain([chosen])
                    .max_by_key(|shard| epoch(*shard))
                    .unwrap_or(chosen)
            };
            let added = assigned.unwrap_or_else(|| {
                let chosen = registry.choose(&shards, added as usize, rank);
                (shards.len()..).zip(chosen).map(keep_epoch).collect()
            });
            shards.extend(added);
            self.record_placement(id, Some(shards));
        }
    }

    fn record_placement(&mut self, id: Uuid, shards: Option<Vec<ShardId>>) {
        self.log.append(
            "controller",
            [Record::Shard(ShardRecord::Placement(id, shards))],
        );
        self.topics.placements = self.log.image.registry().placements().clone();
    }

    /// Validates and replaces the configs of a topic. As in Kafka, an invalid config takes precedence over a missing topic.
    pub(crate) fn alter(
        &mut self,
        name: &str,
        config: Config,
        validate_only: bool,
    ) -> Result<(), ApiError> {
        check_legal_name(name)?;
        let mut config = self.check_config(name, config)?;
        let current = &self.topics.topic(name).ok_or_else(unknown_topic)?.config;
        let private = current
            .iter()
            .filter(|(key, _)| key.starts_with(PRIVATE_PREFIX));
        config.extend(private.map(|(key, value)| (key.clone(), value.clone())));
        if is_internal(name) {
            config.insert(ALTERED.to_owned(), true.to_string());
        }
        if !validate_only {
            self.configure(name, config);
        }
        Ok(())
    }

    /// Replaces the configs of an existing topic with validated ones.
    pub(crate) fn configure(&mut self, name: &str, config: Config) {
        if let Some(topic) = self.topics.topic(name) {
            self.log.store.record(Metadata::TopicConfigured {
                id: topic.id,
                config: config.clone(),
            });
            self.topics.configure(name, config);
        }
    }

    /// Checks that a topic exists and may be deleted.
    pub(crate) fn check_deletion(&self, name: &str) -> Result<(), ResponseError> {
        if !self.config.delete_topics {
            return Err(ResponseError::TopicDeletionDisabled);
        }
        self.user_topic(name).map(drop).map_err(|it| it.error)
    }

    /// Keeps the names of topics from reuse until every shard knows of their deletion. Call it before the deletion, because an
    /// election can keep the first entries of a step and lose the rest.
    pub(crate) fn reserve_names(&mut self, names: &[&str], notes: &mut Notes) {
        if names.is_empty() || !self.log.image.registry().is_sharded() {
            return;
        }
        let reserved = &mut self.topics.reserved_names;
        reserved.extend(names.iter().copied());
        notes.extend(reserved.to_note().map(|text| (Note::ReservedNames, text)));
        let defaults = self.config.dynamic.topic_defaults();
        self.log.store.record(config_entry(&defaults, notes));
    }

    /// Deletes a topic that has passed [`Self::check_deletion`]. A later topic of that name continues its leader epochs.
    pub(crate) fn delete(&mut self, name: &str) -> Result<Uuid, ApiError> {
        let topic = self.user_topic(name)?;
        let shards = self.topics.shards_of(topic);
        let deletion = topic.recreation.deletion(&shards, &self.shard_epochs());
        self.topics.deleted_topics.insert(name, deletion);
        self.remove(name)
    }

    /// Deletes a topic, whatever `delete.topic.enable` says.
    pub(crate) fn remove(&mut self, name: &str) -> Result<Uuid, ApiError> {
        let topic = self.user_topic(name)?;
        let id = topic.id;
        for partition in 0..topic.partition_count() {
            self.log
                .store
                .notify(LogChange::Moved(TopicPartition::new(name, partition)));
        }
        self.topics.remove(name);
        self.log.store.record(Metadata::TopicDeleted { id });
        if self.topics.placements.contains(id) {
            self.record_placement(id, None);
        }
        info!(topic = name, "topic deleted");
        Ok(id)
    }

    /// Advances the log start offset to `offset`, or to the high watermark for `None`. Returns the new log start offset.
    pub(crate) fn delete_records(
        &mut self,
        at: &TopicPartition,
        offset: Option<Offset>,
    ) -> Result<Offset, ResponseError> {
        let id = self.topics.partition_id(at);
        let (id, replica) = id
            .zip(self.topics.get_mut(at))
            .ok_or(ResponseError::UnknownTopicOrPartition)?;
        let before = replica.log().start_offset();
        let offset = replica
            .advance_log_start(offset.unwrap_or(replica.high_watermark()))
            .map_err(response_error)?;
        if offset > before {
            self.log.store.record(Metadata::LogStart { at: id, offset });
            self.log.store.notify(LogChange::Moved(at.clone()));
        }
        Ok(offset)
    }
}
