//! Changes to topics. Each is applied to the catalogue and appended to the journal in one step.

use fencepost::types::{Offset, TopicPartition};
use fencepost_storage::{Config, Metadata};
use kafka_protocol::ResponseError;
use tracing::info;
use uuid::Uuid;

use super::config::NodeConfig;
use super::ids::IdGenerator;
use super::replicas::Replicas;
use super::store::{LogChange, Store};
use super::topics::{MAX_TOPIC_NAME, Topic, Topics};
use crate::protocol::rejection::{ApiError, response_error};

/// The most partitions in one topic.
const MAX_TOPIC_PARTITIONS: i32 = 10_000;

/// The parts of the node that a change to a topic touches.
pub(crate) struct TopicAdmin<'a> {
    pub(crate) config: &'a NodeConfig,
    pub(crate) topics: &'a mut Topics,
    store: &'a mut Store,
    ids: &'a mut IdGenerator,
}

impl<'a> TopicAdmin<'a> {
    pub(crate) fn new(
        config: &'a NodeConfig,
        replicas: &'a mut Replicas,
        store: &'a mut Store,
        ids: &'a mut IdGenerator,
    ) -> Self {
        Self {
            config,
            topics: &mut replicas.topics,
            store,
            ids,
        }
    }

    /// Checks that a new topic may have this name.
    pub(crate) fn check_name(&self, name: &str) -> Result<(), ApiError> {
        let is_legal = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
        if matches!(name, "" | "." | "..")
            || name.len() > MAX_TOPIC_NAME
            || !name.chars().all(is_legal)
        {
            let message = format!(
                "Topic name '{name}' is invalid: use up to {MAX_TOPIC_NAME} ASCII letters, digits, '.', '_' and '-'."
            );
            return Err(ApiError::new(ResponseError::InvalidTopicException, message));
        }
        if self.topics.topic(name).is_some() {
            return Err(ApiError::new(
                ResponseError::TopicAlreadyExists,
                format!("Topic '{name}' already exists."),
            ));
        }
        Ok(())
    }

    /// Checks that a topic with `current` partitions, 0 if it is new, may grow to `count`.
    pub(crate) fn check_count(&self, current: i32, count: i32) -> Result<(), ApiError> {
        if !(1..=MAX_TOPIC_PARTITIONS).contains(&count) {
            let message = format!("A topic must have from 1 to {MAX_TOPIC_PARTITIONS} partitions.");
            return Err(ApiError::new(ResponseError::InvalidPartitions, message));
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
        self.topics.user_topic(name).ok_or_else(|| {
            ApiError::new(
                ResponseError::UnknownTopicOrPartition,
                "The topic does not exist.",
            )
        })
    }

    pub(crate) fn create(
        &mut self,
        name: &str,
        partitions: i32,
        config: Config,
    ) -> Result<Uuid, ApiError> {
        self.check_name(name)?;
        self.check_count(0, partitions)?;
        let id = self.ids.uuid();
        self.store.record(Metadata::TopicCreated {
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

    /// Raises the partition count of a topic to `partitions`.
    pub(crate) fn grow(
        &mut self,
        name: &str,
        partitions: i32,
        validate_only: bool,
    ) -> Result<(), ApiError> {
        let topic = self.user_topic(name)?;
        let (id, current) = (topic.id, topic.partition_count());
        self.check_count(current, partitions)?;
        if !validate_only {
            self.store
                .record(Metadata::PartitionsAdded { id, partitions });
            self.topics.add_empty_partitions(name, partitions - current);
        }
        Ok(())
    }

    /// Replaces the configs of an existing topic with validated ones.
    pub(crate) fn configure(&mut self, name: &str, config: Config) {
        if let Some(topic) = self.topics.topic(name) {
            self.store.record(Metadata::TopicConfigured {
                id: topic.id,
                config: config.clone(),
            });
            self.topics.configure(name, config);
        }
    }

    pub(crate) fn delete(&mut self, name: &str) -> Result<Uuid, ApiError> {
        let topic = self.user_topic(name)?;
        let id = topic.id;
        for partition in 0..topic.partition_count() {
            self.store
                .notify(LogChange::Moved(TopicPartition::new(name, partition)));
        }
        self.topics.remove(name);
        self.store.record(Metadata::TopicDeleted { id });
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
            self.store.record(Metadata::LogStart { at: id, offset });
            self.store.notify(LogChange::Moved(at.clone()));
        }
        Ok(offset)
    }
}
