//! CreateTopics.

use std::collections::HashSet;

use fencepost_cluster::ShardId;
use fencepost_storage::Config;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::create_topics_response::{
    CreatableTopicConfigs, CreatableTopicResult,
};
use kafka_protocol::messages::{CreateTopicsRequest, CreateTopicsResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::{Operation, Resource};
use crate::settings::describe::{Describer, Source};
use crate::state::topic_admin::TopicAdmin;
use crate::state::topology::Topology;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let (mut request, version): (CreateTopicsRequest, _) = (cx.decode()?, cx.version());
    for topic in &mut request.topics {
        if admin.config.any_replication_factor && topic.replication_factor > 0 {
            topic.replication_factor = -1;
        }
    }
    let describer = admin.config.describer();
    let duplicates: HashSet<_> = request
        .topics
        .iter()
        .map(|it| &it.name)
        .duplicates()
        .collect();
    // Kafka lists duplicates last.
    let topics = request
        .topics
        .iter()
        .unique_by(|it| &it.name)
        .sorted_by_cached_key(|it| duplicates.contains(&it.name));
    let results = topics.map(|topic| {
        let created = match duplicates.contains(&topic.name) {
            true => Err(ApiError::new(
                ResponseError::InvalidRequest,
                "Duplicate topic name.",
            )),
            false => create(
                &cx.access,
                &mut admin,
                &describer,
                topic,
                request.validate_only,
            ),
        };
        if let Err(error) = &created
            && error.error != ResponseError::TopicAuthorizationFailed
        {
            admin.log_rejection(&topic.name, error);
        }
        let (code, message) = error_fields(&created);
        let details = created.ok().filter(|_| version >= 5).unwrap_or_default();
        details
            .with_name(topic.name.clone())
            .with_error_code(code)
            .with_error_message(message)
    });
    let results = results.collect();
    cx.respond(&CreateTopicsResponse::default().with_topics(results))
}

/// As in Kafka, the name is checked first: clients treat TOPIC_ALREADY_EXISTS as success.
fn create(
    access: &Access,
    admin: &mut TopicAdmin<'_>,
    describer: &Describer<'_>,
    topic: &CreatableTopic,
    validate_only: bool,
) -> Result<CreatableTopicResult, ApiError> {
    access.require_cluster_or(Resource::Topic(&topic.name))?;
    admin.check_name(&topic.name)?;
    let mut requested = requested_config(topic)?;
    let config = admin.check_config(&topic.name, requested.clone())?;
    let partitions = partition_count(
        topic,
        admin.config.default_partitions,
        &admin.config.topology,
    )?;
    admin.check_count(0, partitions)?;
    let configs = describer.topic(&config).into_iter().map(|entry| {
        // Unlike DescribeConfigs, Kafka here also credits a synonym in another unit, such as `log.retention.hours`.
        let source = match entry.source() {
            Source::Default
                if admin
                    .config
                    .topic_defaults
                    .contains_key(entry.name.as_str()) =>
            {
                Source::StaticBroker
            }
            source => source,
        };
        // It also echoes the requested values without normalizing them.
        let echoed = requested.remove(entry.name.as_str()).map(Into::into);
        CreatableTopicConfigs::default()
            .with_name(entry.name.clone())
            .with_value(echoed.or_else(|| entry.value.clone()))
            .with_config_source(source as i8)
    });
    let result = CreatableTopicResult::default()
        .with_num_partitions(partitions)
        .with_replication_factor(admin.config.topology.replication_factor())
        .with_configs(Some(configs.collect()));
    // KIP-525.
    let result = match access.allows_to(Operation::DescribeConfigs, Resource::Topic(&topic.name)) {
        true => result,
        false => CreatableTopicResult::default()
            .with_topic_config_error_code(ResponseError::TopicAuthorizationFailed.code()),
    };
    Ok(result.with_topic_id(match validate_only {
        true => admin.unused_id(),
        false => admin.create_on(
            &topic.name,
            partitions,
            config,
            assigned_shards(topic, &admin.config.topology),
        )?,
    }))
}

fn requested_config(topic: &CreatableTopic) -> Result<Config, ApiError> {
    let configs = topic.configs.iter().map(|it| match &it.value {
        Some(value) => Ok((it.name.to_string(), value.to_string())),
        None => Err(ApiError::new(
            ResponseError::InvalidConfig,
            format!("The value of {} is null.", it.name),
        )),
    });
    configs.collect()
}

/// `None` without a valid replica assignment.
fn assigned_shards(topic: &CreatableTopic, topology: &Topology) -> Option<Vec<ShardId>> {
    topic.assignments.first()?;
    let shard_of = topology.assigned_shard();
    let assignments = topic
        .assignments
        .iter()
        .sorted_by_key(|it| it.partition_index);
    assignments.map(|it| shard_of(&it.broker_ids)).collect()
}

fn partition_count(
    topic: &CreatableTopic,
    default: i32,
    topology: &Topology,
) -> Result<i32, ApiError> {
    let requested = (topic.num_partitions, topic.replication_factor);
    if topic.assignments.is_empty() {
        let (factor, voters) = (topic.replication_factor, topology.replication_factor());
        let is_possible = factor == -1 || (1..=voters).contains(&factor);
        return match topic.num_partitions {
            -1 if is_possible => Ok(default),
            count if is_possible => Ok(count),
            // An invalid count takes precedence over a lack of brokers.
            count @ (..-1 | 0) if factor > voters => Ok(count),
            _ => Err(ApiError::new(
                ResponseError::InvalidReplicationFactor,
                match voters {
                    _ if !topology.others.is_empty() => format!(
                        "The replication factor must be at most {voters}, the number of voters in the smallest shard, not {factor}."
                    ),
                    1 => format!(
                        "The replication factor must be 1, not {factor}: the cluster has one broker."
                    ),
                    _ => format!(
                        "The replication factor must be from 1 to {voters}, the number of voters, not {factor}."
                    ),
                },
            )),
        };
    }
    if requested != (-1, -1) {
        let message =
            "With a replica assignment, the partition count and the replication factor must be -1.";
        return Err(ApiError::new(ResponseError::InvalidRequest, message));
    }
    let count = i32::try_from(topic.assignments.len()).unwrap_or(i32::MAX);
    let indexes = topic.assignments.iter().map(|it| it.partition_index);
    if !indexes.sorted().eq(0..count) || assigned_shards(topic, topology).is_none() {
        let message = format!(
            "Partitions must be numbered consecutively from 0 and assigned to {}.",
            topology.assignable()
        );
        return Err(ApiError::new(
            ResponseError::InvalidReplicaAssignment,
            message,
        ));
    }
    Ok(count)
}
