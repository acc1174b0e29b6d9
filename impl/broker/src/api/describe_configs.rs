//! DescribeConfigs (KIP-133, KIP-226), for topics, groups and this broker.

use std::borrow::Cow;
use std::collections::HashSet;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use kafka_protocol::messages::{DescribeConfigsRequest, DescribeConfigsResponse};
use kafka_protocol::protocol::StrBytes;

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::error_fields;
use crate::metadata_log::image::Image;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::settings::describe::Entry;
use crate::settings::dynamic::{self, Scope};
use crate::settings::value::Type;
use crate::state::config::NodeConfig;
use crate::state::config_admin::ConfigResource;
use crate::state::topic_admin::{check_legal_name, unknown_topic};
use crate::state::topics::Topics;

pub(super) const TOPIC: i8 = 2;
pub(super) const BROKER: i8 = 4;
pub(super) const GROUP: i8 = 32;

pub(super) fn handle(
    cx: RequestContext<'_>,
    config: &NodeConfig,
    image: &Image,
    topics: &Topics,
) -> Handled {
    let request: DescribeConfigsRequest = cx.decode()?;
    limit_repeats(
        request
            .resources
            .iter()
            .map(|it| (it.resource_type, &it.resource_name)),
    )?;
    let node = config.topology.node;
    let describer = config.describer();
    let owned = |entries: Vec<Entry>| entries.into_iter().map(Cow::Owned).collect();
    let entries_of = |resource| match resource {
        ConfigResource::Topic(name) => {
            check_legal_name(name)?;
            Ok(describer.topic(&topics.topic(name).ok_or_else(unknown_topic)?.config))
        }
        ConfigResource::Dynamic(Scope::Cluster) => Ok(owned(describer.cluster())),
        ConfigResource::Dynamic(Scope::Broker(id)) if id == node => Ok(owned(describer.broker())),
        ConfigResource::Dynamic(Scope::Broker(_)) => Err(ApiError::new(
            ResponseError::InvalidRequest,
            format!("The broker ID must be {node} or empty."),
        )),
        ConfigResource::Dynamic(group @ Scope::Group(_)) => {
            Ok(owned(describer.group(&image.config(&group))))
        }
    };
    let results = request.resources.iter().map(|resource| {
        let entries = authorize(&cx.access, resource.resource_type, &resource.resource_name)
            .and_then(entries_of);
        let (code, message) = error_fields(&entries);
        // As in Kafka, an empty list of keys selects all.
        let keys: HashSet<_> = resource.configuration_keys.iter().flatten().collect();
        let configs = entries
            .iter()
            .flatten()
            .filter(|it| keys.is_empty() || keys.contains(&it.name));
        let configs = configs.map(|it| {
            result(it, &request).with_read_only(
                resource.resource_type == BROKER && dynamic::domain(&it.name).is_none(),
            )
        });
        DescribeConfigsResult::default()
            .with_resource_type(resource.resource_type)
            .with_resource_name(resource.resource_name.clone())
            .with_error_code(code)
            .with_error_message(Some(message.unwrap_or_default()))
            .with_configs(configs.collect())
    });
    let results = results.collect();
    cx.respond(&DescribeConfigsResponse::default().with_results(results))
}

/// Authorizes a resource of a config request, and then parses it.
pub(super) fn authorize<'a>(
    access: &Access,
    resource_type: i8,
    name: &'a str,
) -> Result<ConfigResource<'a>, ApiError> {
    access.require(match resource_type {
        TOPIC => Resource::Topic(name),
        GROUP => Resource::Group(name),
        _ => Resource::Cluster,
    })?;
    let invalid = |message: &str| Err(ApiError::new(ResponseError::InvalidRequest, message));
    let scope = match (resource_type, name) {
        (TOPIC, _) => return Ok(ConfigResource::Topic(name)),
        (BROKER, "") => Ok(Scope::Cluster),
        (BROKER, _) => name
            .parse()
            .map(Scope::Broker)
            .or_else(|_| invalid("The broker ID must be a number or empty.")),
        (GROUP, "") => invalid("The group name must not be empty."),
        (GROUP, _) => Ok(Scope::Group(name.to_owned())),
        _ => invalid("Only topics, groups and brokers have configs."),
    };
    scope.map(ConfigResource::Dynamic)
}

fn result(entry: &Entry, request: &DescribeConfigsRequest) -> DescribeConfigsResourceResult {
    let is_sensitive = entry.kind == Type::Password;
    let synonyms = entry
        .synonyms
        .iter()
        .filter(|_| request.include_synonyms)
        .map(|it| {
            DescribeConfigsSynonym::default()
                .with_name(it.name.clone())
                .with_value((!is_sensitive).then(|| it.value.clone()))
                .with_source(it.source as i8)
        });
    let documentation = entry
        .documentation
        .filter(|_| request.include_documentation);
    DescribeConfigsResourceResult::default()
        .with_name(entry.name.clone())
        .with_value(entry.value.clone().filter(|_| !is_sensitive))
        .with_is_sensitive(is_sensitive)
        .with_config_source(entry.source() as i8)
        .with_config_type(entry.kind as i8)
        .with_synonyms(synonyms.collect())
        .with_documentation(documentation.map(StrBytes::from_static_str))
}
