//! ListConfigResources (KIP-1142). Version 0 lists only client metrics subscriptions (KIP-1000), of which there are none.

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::list_config_resources_response::ConfigResource;
use kafka_protocol::messages::{ListConfigResourcesRequest, ListConfigResourcesResponse};

use super::context::{Handled, RequestContext};
use super::describe_configs::{BROKER, GROUP, TOPIC};
use crate::metadata_log::image::Image;
use crate::security::authorization::acl::Resource;
use crate::settings::dynamic::Scope;
use crate::state::config::NodeConfig;
use crate::state::topics::Topics;

const BROKER_LOGGER: i8 = 8;
const CLIENT_METRICS: i8 = 16;
const TYPES: [i8; 5] = [TOPIC, BROKER, BROKER_LOGGER, CLIENT_METRICS, GROUP];

pub(super) fn handle(
    cx: RequestContext<'_>,
    config: &NodeConfig,
    image: &Image,
    topics: &Topics,
) -> Handled {
    let request: ListConfigResourcesRequest = cx.decode()?;
    let response = ListConfigResourcesResponse::default();
    if let Err(error) = cx.access.require(Resource::Cluster) {
        return cx.respond(&response.with_error_code(error.code()));
    }
    let types = match &request.resource_types[..] {
        _ if cx.version() == 0 => &[CLIENT_METRICS][..],
        [] => &TYPES,
        requested => requested,
    };
    if types.iter().any(|it| !TYPES.contains(it)) {
        return cx.respond(&response.with_error_code(ResponseError::UnsupportedVersion.code()));
    }
    let names = |resource_type| match resource_type {
        TOPIC => topics.iter().map(|(name, _)| name.to_owned()).collect(),
        BROKER => {
            let brokers = cx.brokers(config).into_iter();
            brokers.map(|(id, ..)| id.0.to_string()).collect()
        }
        GROUP => {
            let groups = image.configs().keys().filter_map(|scope| match scope {
                Scope::Group(name) => Some(name.clone()),
                Scope::Cluster | Scope::Broker(_) => None,
            });
            groups.collect()
        }
        _ => Vec::new(),
    };
    let resources = types.iter().unique().flat_map(|&resource_type| {
        names(resource_type).into_iter().map(move |name| {
            ConfigResource::default()
                .with_resource_type(resource_type)
                .with_resource_name(name.into())
        })
    });
    let resources = resources.collect();
    cx.respond(&response.with_config_resources(resources))
}
