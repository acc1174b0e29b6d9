//! Metadata, CreateTopics and DeleteTopics.

use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    BrokerId, CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest, MetadataRequest,
};
use uuid::Uuid;

use super::{ErrorCode, WireError, only, text, topic_name};
use crate::Connection;

const TIMEOUT_MS: i32 = 10_000;

/// A broker, as Metadata lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broker {
    /// Broker ID.
    pub id: i32,
    /// Host that it advertises.
    pub host: String,
    /// Port that it advertises.
    pub port: u16,
}

/// A partition's leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionLeader {
    /// Partition, from 0.
    pub partition: i32,
    /// Error code, for example LEADER_NOT_AVAILABLE.
    pub error: ErrorCode,
    /// Broker ID, -1 for none.
    pub leader: i32,
    /// Leader epoch.
    pub leader_epoch: i32,
}

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicSpec {
    /// Name.
    pub name: String,
    /// The one replica of each partition in order; empty to let Kafka place one partition.
    pub replicas: Vec<i32>,
    /// Topic configuration, name and value.
    pub configs: Vec<(String, String)>,
}

impl TopicSpec {
    /// A topic with one partition, placed by Kafka.
    #[must_use]
    pub fn one_partition(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            replicas: Vec::new(),
            configs: Vec::new(),
        }
    }
}

impl Connection {
    /// All brokers of the cluster (Metadata v12).
    ///
    /// # Errors
    /// As [`Connection::call`]; [`WireError::Malformed`] on a port outside 0..=65535.
    pub fn brokers(&mut self) -> Result<Vec<Broker>, WireError> {
        let request = MetadataRequest::default().with_topics(Some(Vec::new()));
        let response = self.call_within(4..=12, &request)?;
        response
            .brokers
            .iter()
            .map(|broker| {
                Ok(Broker {
                    id: broker.node_id.0,
                    host: broker.host.to_string(),
                    port: u16::try_from(broker.port)
                        .map_err(|_| WireError::Malformed(format!("port {}", broker.port)))?,
                })
            })
            .collect()
    }

    /// The names of all topics, sorted (Metadata v12).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn list_topics(&mut self) -> Result<Vec<String>, WireError> {
        let request = MetadataRequest::default()
            .with_topics(None)
            .with_allow_auto_topic_creation(false);
        let response = self.call(12, &request)?;
        let names = response.topics.iter().filter_map(|it| it.name.as_ref());
        let mut names: Vec<String> = names.map(|it| it.as_str().to_owned()).collect();
        names.sort();
        Ok(names)
    }

    /// The names of all topics by their IDs (Metadata v12).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn topic_ids(&mut self) -> Result<Vec<(Uuid, String)>, WireError> {
        let request = MetadataRequest::default()
            .with_topics(None)
            .with_allow_auto_topic_creation(false);
        let topics = self.call(12, &request)?.topics.into_iter();
        let named = topics.filter_map(|it| Some((it.topic_id, it.name?.to_string())));
        Ok(named.collect())
    }

    /// Increases a topic's partition count to this total (CreatePartitions v3).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn grow_topic(&mut self, topic: &str, partitions: i32) -> Result<ErrorCode, WireError> {
        let grown = CreatePartitionsTopic::default()
            .with_name(topic_name(topic))
            .with_count(partitions)
            .with_assignments(None);
        let request = CreatePartitionsRequest::default()
            .with_topics(vec![grown])
            .with_timeout_ms(TIMEOUT_MS);
        let response = only(self.call(3, &request)?.results, "topics")?;
        Ok(ErrorCode(response.error_code))
    }

    /// Sends Metadata v12 for a topic, which creates it if the broker has auto-creation enabled.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn ask_for_topic(&mut self, topic: &str) -> Result<(), WireError> {
        let wanted = MetadataRequestTopic::default().with_name(Some(topic_name(topic)));
        let request = MetadataRequest::default()
            .with_topics(Some(vec![wanted]))
            .with_allow_auto_topic_creation(true);
        self.call_within(4..=12, &request).map(drop)
    }

    /// A topic's error code and partition leaders (Metadata v12, without auto-creation).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn leaders(&mut self, topic: &str) -> Result<(ErrorCode, Vec<PartitionLeader>), WireError> {
        let wanted = MetadataRequestTopic::default().with_name(Some(topic_name(topic)));
        let request = MetadataRequest::default()
            .with_topics(Some(vec![wanted]))
            .with_allow_auto_topic_creation(false);
        let response = only(self.call_within(4..=12, &request)?.topics, "topics")?;
        let leaders = response
            .partitions
            .iter()
            .map(|partition| PartitionLeader {
                partition: partition.partition_index,
                error: ErrorCode(partition.error_code),
                leader: partition.leader_id.0,
                leader_epoch: partition.leader_epoch,
            })
            .collect();
        Ok((ErrorCode(response.error_code), leaders))
    }

    /// CreateTopics v5.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn create_topic(&mut self, spec: &TopicSpec) -> Result<ErrorCode, WireError> {
        let placed = !spec.replicas.is_empty();
        let assignments = (0..).zip(&spec.replicas).map(|(partition, broker)| {
            CreatableReplicaAssignment::default()
                .with_partition_index(partition)
                .with_broker_ids(vec![BrokerId(*broker)])
        });
        let configs = spec.configs.iter().map(|(name, value)| {
            CreatableTopicConfig::default()
                .with_name(text(name))
                .with_value(Some(text(value)))
        });
        let topic = CreatableTopic::default()
            .with_name(topic_name(&spec.name))
            .with_num_partitions(if placed { -1 } else { 1 })
            .with_replication_factor(if placed { -1 } else { 1 })
            .with_assignments(assignments.collect())
            .with_configs(configs.collect());
        let request = CreateTopicsRequest::default()
            .with_topics(vec![topic])
            .with_timeout_ms(TIMEOUT_MS);
        let response = only(self.call(5, &request)?.topics, "topics")?;
        Ok(ErrorCode(response.error_code))
    }

    /// DeleteTopics v4.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn delete_topic(&mut self, topic: &str) -> Result<ErrorCode, WireError> {
        let request = DeleteTopicsRequest::default()
            .with_topic_names(vec![topic_name(topic)])
            .with_timeout_ms(TIMEOUT_MS);
        let response = only(self.call(4, &request)?.responses, "topics")?;
        Ok(ErrorCode(response.error_code))
    }
}
