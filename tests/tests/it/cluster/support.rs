//! Requests that several tests send.

use std::fmt::Debug;
use std::io::{self, Write};
use std::net::{SocketAddr, TcpStream};

use fencepost_broker::testing::{Producer, TransactionVersion};
use fencepost_conformance::suite::wire::{
    BatchView, Connection, ErrorCode, Frame, IsolationLevel, TopicPartition,
};
use fencepost_tests::cluster::{Attempt, Cluster, TIMEOUT, eventually};
use kafka_protocol::messages::DescribeConfigsRequest;
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::protocol::{Decodable, HeaderVersion, Request};

pub(crate) const TOPIC: &str = "events";
/// The resource type of a topic, for configs and ACLs.
pub(crate) const TOPIC_RESOURCE: i8 = 2;
/// For tests whose requests do not survive an unplanned election, which a stall of a busy machine could otherwise cause.
pub(crate) const SLOW_ELECTIONS: &str = "cluster.election.timeout.ms=1500";

/// `assert_eq!` for [`eventually`].
pub(crate) fn expect<T: PartialEq + Debug>(found: T, expected: T) -> Attempt {
    match found == expected {
        true => Ok(()),
        false => Err(format!("found {found:?}, expected {expected:?}").into()),
    }
}

pub(crate) fn followers(cluster: &Cluster, leader: i32) -> Vec<i32> {
    cluster
        .nodes()
        .into_iter()
        .filter(|it| *it != leader)
        .collect()
}

/// A producer with an open transaction that has written `value` to [`TOPIC`].
pub(crate) fn begin(leader: SocketAddr, value: &str) -> Attempt<Producer> {
    Connection::open(leader, TIMEOUT)?.ask_for_topic(TOPIC)?;
    let mut producer = Producer::connect(leader, TransactionVersion::V2, "writer")?;
    producer.begin()?;
    producer.send(TOPIC, 0, value)?;
    Ok(producer)
}

pub(crate) fn commit(cluster: &Cluster, value: &str) {
    eventually(|| begin(cluster.leader_address(), value))
        .commit()
        .unwrap();
}

/// The partition's log from `offset` on, including markers.
pub(crate) fn log(cluster: &Cluster, topic: &str, offset: i64) -> Vec<BatchView> {
    let mut batches: Vec<BatchView> = Vec::new();
    eventually(|| {
        let next = |batches: &[BatchView]| batches.last().map_or(offset, |it| it.last_offset + 1);
        let response = Connection::open(cluster.leader_address(), TIMEOUT)?.fetch(
            &TopicPartition::new(topic, 0),
            next(&batches),
            IsolationLevel::ReadUncommitted,
        )?;
        expect(response.error, ErrorCode::NONE)?;
        batches.extend(response.batches);
        expect(next(&batches), response.high_watermark)
    });
    batches
}

/// The committed values of [`TOPIC`], which has one producer at a time.
pub(crate) fn committed(cluster: &Cluster) -> Vec<String> {
    log(cluster, TOPIC, 0)
        .split_inclusive(|it| it.control.is_some())
        .filter(|it| {
            it.iter()
                .any(|batch| batch.control.is_some_and(|marker| marker.committed))
        })
        .flatten()
        .flat_map(|batch| &batch.records)
        .map(|it| String::from_utf8(it.value.as_ref().unwrap().to_vec()).unwrap())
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
