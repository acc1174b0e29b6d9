//! CreateTopics.

use std::collections::HashSet;

use fencepost_storage::Config;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::create_topics_response::{
    CreatableTopicConfigs, CreatableTopicResult,
};
use kafka_protocol::messages::{CreateTopicsRequest, CreateTopicsResponse};

use super::context::{Handled, RequestContext};
use super::convert::{error_fields, text};
use super::describe_configs::in_force;
use crate::protocol::rejection::ApiError;
use crate::state::controller::BROKER_ID;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topic_settings::{TOPIC_SETTINGS, check};

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let (request, version): (CreateTopicsRequest, _) = (cx.decode()?, cx.version());
    let duplicates: HashSet<_> = request
        .topics
        .iter()
        .map(|it| &it.name)
        .duplicates()
        .collect();
    let results = request.topics.iter().unique_by(|it| &it.name).map(|topic| {
        let created = match duplicates.contains(&topic.name) {
            true => Err(ApiError::new(
                ResponseError::InvalidRequest,
                "Duplicate topic name.",
            )),
            false => create(&mut admin, topic, request.validate_only),
        };
        let (code, message) = error_fields(&created);
        let details = created.ok().filter(|_| version >= 5).unwrap_or_default();
        details
            .with_name(topic.name.clone())
            .with_error_code(code)
            .with_error_message(message)
    });
    cx.respond(&CreateTopicsResponse::default().with_topics(results.collect()))
}

/// As in Kafka, the name is checked first: clients treat TOPIC_ALREADY_EXISTS as success.
fn create(
    admin: &mut TopicAdmin<'_>,
    topic: &CreatableTopic,
    validate_only: bool,
) -> Result<CreatableTopicResult, ApiError> {
    admin.check_name(&topic.name)?;
    let invalid = |message| ApiError::new(ResponseError::InvalidConfig, message);
    let mut config = Config::new();
    for it in &topic.configs {
        let value = it
            .value
            .as_ref()
            .ok_or_else(|| invalid(format!("{} has no value", it.name)))?;
        config.insert(it.name.to_string(), value.to_string());
    }
    check(&config).map_err(invalid)?;
    let count = partition_count(topic, admin.config.default_partitions).map_err(|error| {
        ApiError::new(
            error,
            "The cluster has one broker, so a partition has one replica.",
        )
    })?;
    admin.check_count(0, count)?;
    let configs = TOPIC_SETTINGS.iter().map(|it| {
        let (value, source) = in_force(&admin.config.topic_defaults, it, &config);
        CreatableTopicConfigs::default()
            .with_name(it.name.into())
            .with_value(Some(text(value)))
            .with_config_source(source)
    });
    let mut result = CreatableTopicResult::default()
        .with_num_partitions(count)
        .with_replication_factor(1)
        .with_configs(Some(configs.collect()));
    if !validate_only {
        result.topic_id = admin.create(&topic.name, count, config)?;
    }
    Ok(result)
}

fn partition_count(topic: &CreatableTopic, default: i32) -> Result<i32, ResponseError> {
    if topic.assignments.is_empty() {
        return match (topic.num_partitions, topic.replication_factor) {
            (-1, -1 | 1) => Ok(default),
            (count, -1 | 1) => Ok(count),
            (_, _) => Err(ResponseError::InvalidReplicationFactor),
        };
    }
    let is_local = (0..)
        .zip(&topic.assignments)
        .all(|(index, it)| it.partition_index == index && it.broker_ids == [BROKER_ID]);
    i32::try_from(topic.assignments.len())
        .ok()
        .filter(|_| is_local)
        .ok_or(ResponseError::InvalidReplicaAssignment)
}
