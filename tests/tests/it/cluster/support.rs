//! Requests that several tests send.

use std::io::{self, Write};
use std::net::TcpStream;

use fencepost_conformance::suite::wire::{Connection, Frame};
use fencepost_tests::cluster::{Attempt, Cluster, eventually};
use kafka_protocol::messages::DescribeConfigsRequest;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request};

pub(crate) use fencepost_tests::cluster::expect;
pub(crate) use fencepost_tests::cluster::transactions::{TOPIC, begin, commit, committed, log};

/// The resource type of a topic, for configs and ACLs.
pub(crate) const TOPIC_RESOURCE: i8 = 2;
/// For tests whose requests do not survive an unplanned election, which a stall of a busy machine could otherwise cause.
pub(crate) const SLOW_ELECTIONS: &str = "cluster.election.timeout.ms=1500";

pub(crate) fn followers(cluster: &Cluster, leader: i32) -> Vec<i32> {
    cluster
        .nodes()
        .into_iter()
        .filter(|it| *it != leader)
        .collect()
}

pub(crate) fn transfer_leader(cluster: &Cluster, to: i32) {
    let status = eventually(|| cluster.admin(&["transfer-leader", &to.to_string()]));
    assert_eq!(status["leader"], to);
}

/// For APIs that the conformance suite does not use.
pub(crate) fn call<R: Request>(
    connection: &mut Connection,
    version: i16,
    request: &R,
) -> Attempt<R::Response> {
    let frame = Frame {
        api_key: R::KEY,
        api_version: version,
        request_header: R::header_version(version),
        response_header: R::Response::header_version(version),
    };
    let mut body = Vec::new();
    request.encode(&mut body, version)?;
    Ok(R::Response::decode(
        &mut connection.call_raw(frame, &body)?,
        version,
    )?)
}

pub(crate) fn topic_config(
    connection: &mut Connection,
    topic: &'static str,
    key: &'static str,
) -> Attempt<String> {
    let resource = DescribeConfigsResource::default()
        .with_resource_type(TOPIC_RESOURCE)
        .with_resource_name(topic.into())
        .with_configuration_keys(Some(vec![key.into()]));
    let response = call(
        connection,
        4,
        &DescribeConfigsRequest::default().with_resources(vec![resource]),
    )?;
    let value = response.results[0]
        .configs
        .first()
        .and_then(|it| it.value.as_ref());
    Ok(value.ok_or("no value")?.to_string())
}

/// The whole HTTP response of the node's metrics listener.
pub(crate) fn http_get(cluster: &Cluster, node: i32, path: &str) -> Attempt<String> {
    let mut stream = TcpStream::connect(cluster.addresses(node).metrics)?;
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
    )?;
    Ok(io::read_to_string(stream)?)
}

pub(crate) fn metric(cluster: &Cluster, node: i32, name: &str) -> Attempt<f64> {
    let (page, name) = (
        http_get(cluster, node, "/metrics")?,
        format!("fencepost_cluster_{name} "),
    );
    Ok(page
        .lines()
        .find_map(|it| it.strip_prefix(&name))
        .ok_or(page.as_str())?
        .parse()?)
}
