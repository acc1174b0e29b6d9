//! DescribeCluster (KIP-700).

use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_cluster_response::DescribeClusterBroker;
use kafka_protocol::messages::{DescribeClusterRequest, DescribeClusterResponse};

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;
use crate::state::config::NodeConfig;
use crate::state::controller::Controller;

/// Endpoint types (KIP-919).
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub(super) fn handle(
    cx: RequestContext<'_>,
    config: &NodeConfig,
    controller: &Controller,
) -> Handled {
    let request: DescribeClusterRequest = cx.decode()?;
    let mut response = DescribeClusterResponse::default();
    if request.endpoint_type != BROKERS {
        let error = match request.endpoint_type {
            CONTROLLERS => ResponseError::MismatchedEndpointType,
            _ => ResponseError::UnsupportedEndpointType,
        };
        return cx.respond(&response.with_error_code(error.code()));
    }
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = cx.access.authorized_operations(Resource::Cluster);
    }
    let mut brokers = cx.brokers(config);
    // KIP-1073.
    if request.include_fenced_brokers {
        brokers.extend(cx.offline_brokers(config));
    }
    let brokers = brokers.into_iter().map(|(id, host, port)| {
        DescribeClusterBroker::default()
            .with_broker_id(id)
            .with_host(host)
            .with_port(port)
            .with_is_fenced(!config.topology.is_online(id))
    });
    cx.respond(
        &response
            .with_cluster_id(controller.cluster_id().into())
            .with_controller_id(config.topology.controller_id())
            .with_brokers(brokers.collect()),
    )
}
