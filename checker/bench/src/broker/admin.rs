//! The requests that set a benchmark up.

use std::collections::BTreeMap;
use std::error::Error;
use std::time::Duration;

use fencepost_client::{Backoff, Connection, CoordinatorKey, ErrorCode, FindCoordinatorResponse};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::CreateTopicsRequest;
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::protocol::StrBytes;

use super::measured::Broker;
use fencepost_model::exit::Failure;

pub(super) const TIMEOUT: Duration = Duration::from_secs(120);
const BACKOFF: Duration = Duration::from_millis(50);

/// The result of an attempt that may be repeated.
pub(super) type Attempt<T> = Result<T, Box<dyn Error>>;

/// Tries the nodes in turn until `attempt` succeeds: a new cluster is still electing leaders and loading coordinators.
pub(super) fn retry<T>(
    broker: &Broker,
    what: &str,
    mut attempt: impl FnMut(Connection) -> Attempt<T>,
) -> Result<T, Failure> {
    let mut nodes = (0..broker.nodes()).cycle();
    let on_next_node = || {
        let endpoint = broker.endpoint(nodes.next().unwrap_or(0));
        attempt(Connection::connect(&endpoint, TIMEOUT)?)
    };
    Backoff::constant(BACKOFF, TIMEOUT)
        .retry(|_| true, on_next_node)
        .map_err(|error| Failure::Unreachable(format!("{}: {what}: {error}", broker.name())))
}

pub(super) fn check(code: ErrorCode) -> Attempt<()> {
    match code {
        ErrorCode::NONE => Ok(()),
        code => Err(code.name().into()),
    }
}

/// Whether a request has succeeded. An error that a retry cannot cure is a failure.
pub(super) fn check_or_retry(code: ErrorCode) -> Attempt<bool> {
    match ResponseError::try_from_code(code.0) {
        Some(error) if error.is_retriable() || error == ResponseError::ConcurrentTransactions => {
            Ok(false)
        }
        _ => check(code).map(|()| true),
    }
}

pub(super) fn text<T: From<StrBytes>>(text: &str) -> T {
    StrBytes::from_string(text.to_owned()).into()
}

pub(super) fn coordinator(
    connection: &mut Connection,
    transactional_id: &str,
) -> Attempt<FindCoordinatorResponse> {
    let found = connection.find_coordinator(CoordinatorKey::Transaction(transactional_id))?;
    check(found.error).map(|()| found)
}

/// A connection to each leader of a topic, with the partitions that it leads.
pub(super) fn connect_to_leaders(
    broker: &Broker,
    topic: &str,
) -> Attempt<Vec<(Connection, Vec<i32>)>> {
    let endpoint = broker.endpoint(0);
    let mut bootstrap = Connection::connect(&endpoint, TIMEOUT)?;
    let (error, partitions) = bootstrap.leaders(topic)?;
    check(error)?;
    let mut led = BTreeMap::<_, Vec<_>>::new();
    for it in partitions {
        check(it.error)?;
        led.entry(it.leader).or_default().push(it.partition);
    }
    let nodes = bootstrap.brokers()?;
    let connect = |(leader, partitions)| {
        let node = nodes
            .iter()
            .find(|it| it.id == leader)
            .ok_or("the leader is not in the metadata")?;
        Ok((
            Connection::connect(&endpoint.sibling(&node.host, node.port), TIMEOUT)?,
            partitions,
        ))
    };
    led.into_iter().map(connect).collect()
}

/// Creates a topic with a replica on every node of a shard, unless it exists.
pub(super) fn create_topic(broker: &Broker, name: &str, partitions: u16) -> Result<(), Failure> {
    let topic = CreatableTopic::default()
        .with_name(text(name))
        .with_num_partitions(partitions.into())
        .with_replication_factor(broker.layout().replicas as i16);
    let request = CreateTopicsRequest::default().with_topics(vec![topic]);
    retry(broker, "CreateTopics", |mut connection| {
        let codes = connection
            .call(5, &request)?
            .topics
            .into_iter()
            .map(|it| ErrorCode(it.error_code));
        codes
            .filter(|it| it.0 != ResponseError::TopicAlreadyExists.code())
            .try_for_each(check)
    })
}
