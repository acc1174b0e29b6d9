//! Settings take effect, as observed by clients and in the data directory.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost::batch::NewRecord;
use fencepost::types::{IsolationLevel, Timestamp};
use kafka_protocol::ResponseError::{self, *};
use kafka_protocol::messages::ApiVersionsRequest;

use super::connection::{Connection, Error};
use crate::test_support::Client;
use crate::test_support::requests::*;
use crate::{Broker, Settings};

const TIMEOUT: Duration = Duration::from_secs(60);

/// A broker on this directory with these settings, and a connection to it.
fn start(directory: &Path, pairs: &[&str]) -> Result<(Broker, Connection), Error> {
    let mut settings = Settings::default();
    settings.data_dir = Some(directory.to_owned());
    for pair in ["listeners=127.0.0.1:0"].iter().chain(pairs) {
        assert_eq!(settings.set_pair(pair, "a test"), Ok(()));
    }
    let broker = Broker::start(&settings).map_err(std::io::Error::other)?;
    let connection = Connection::open(broker.address())?;
    Ok((broker, connection))
}

fn create(connection: &mut Connection, topic: &str, config: (&str, &str)) {
    connection.succeed(7, &create_configured_topic(topic, 1, &[config]));
}

/// Writes a record from 1970, and returns its log append time.
#[track_caller]
fn write(connection: &mut Connection, topic: &str, error: Option<ResponseError>) -> i64 {
    let value = Some(vec![b'v'; 100].into());
    let record = NewRecord::new(Timestamp::from_millis(7), Some("k".into()), value);
    let request = produce(topic, 0, &new_batch(0, vec![record]).write().unwrap());
    connection.expect(9, &request, error).responses[0].partition_responses[0].log_append_time_ms
}

fn log_start_offset(connection: &mut Connection, topic: &str) -> i64 {
    connection.succeed(5, &list_offsets(topic, -2)).topics[0].partitions[0].offset
}

fn described(connection: &mut Connection, resource: ConfigResource<'_>, key: &str) -> String {
    let config = &connection
        .succeed(4, &describe_config(resource, key))
        .results[0]
        .configs[0];
    config.value.as_deref().unwrap().to_owned()
}

#[test]
fn topic_configs_default_to_the_broker_settings() -> Result<(), Error> {
    let data = tempfile::tempdir()?;
    let settings = [
        "message.max.bytes=100",
        "log.message.timestamp.type=LogAppendTime",
    ];
    let (broker, mut connection) = start(data.path(), &settings)?;
    connection.create_topic("small", 1);
    create(&mut connection, "large", ("max.message.bytes", "500"));
    let resource = |name| (TOPIC_CONFIG, name);
    for (name, expected) in [("small", "100"), ("large", "500")] {
        let bytes = described(&mut connection, resource(name), "max.message.bytes");
        assert_eq!(bytes, expected, "{name}");
    }
    write(&mut connection, "small", Some(MessageTooLarge));
    let time = write(&mut connection, "large", None);
    assert!(time > 7, "the broker's clock: {time}");
    drop(broker);
    // The defaults are not stored with the topic.
    let (_broker, mut connection) = start(data.path(), &[])?;
    assert_eq!(write(&mut connection, "small", None), -1);
    Ok(())
}

/// The segment count of each partition of the non-internal topics, in descending order.
fn segments(directory: &Path) -> Result<Vec<usize>, Error> {
    let mut counts = Vec::new();
    let mut folders = vec![directory.to_owned()];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(folder)?.collect::<Result<Vec<_>, _>>()?;
        let paths: Vec<_> = entries.iter().map(|it| it.path()).collect();
        let logs = paths
            .iter()
            .filter(|it| it.extension().is_some_and(|it| it == "log"));
        counts.push(logs.count());
        folders.extend(paths.into_iter().filter(|it| it.is_dir()));
    }
    counts.sort_by(|one, other| other.cmp(one));
    Ok(counts)
}

#[test]
fn segment_roll_and_retention_follow_the_broker_settings() -> Result<(), Error> {
    let data = tempfile::tempdir()?;
    let (broker, mut connection) = start(data.path(), &["log.segment.bytes=1"])?;
    create(&mut connection, "kept", ("retention.ms", "-1"));
    connection.create_topic("old", 1);
    for name in ["kept", "old"] {
        for _ in 0..3 {
            write(&mut connection, name, None);
        }
    }
    // Shutdown moves everything into segments.
    drop(broker);
    assert_eq!(segments(data.path())?[..2], [3, 3]);
    let settings = [
        "log.retention.hours=1",
        "log.retention.check.interval.ms=1",
        "clock.offset.ms=7200000",
    ];
    let (_broker, mut connection) = start(data.path(), &settings)?;
    let began = Instant::now();
    while log_start_offset(&mut connection, "old") < 3 {
        assert!(began.elapsed() < TIMEOUT, "the log is never cut");
        sleep(Duration::from_millis(10));
    }
    assert_eq!(log_start_offset(&mut connection, "kept"), 0);
    Ok(())
}

#[test]
fn describe_configs_returns_the_finalized_transaction_version() -> Result<(), Error> {
    const LEVEL: &str = "transaction.version";
    let data = tempfile::tempdir()?;
    let own = (BROKER_CONFIG, "1");
    let (broker, mut connection) = start(data.path(), &["transaction.version=1"])?;
    assert_eq!(described(&mut connection, own, LEVEL), "1");
    drop(broker);
    let (_broker, mut connection) = start(data.path(), &["transaction.version=2"])?;
    assert_eq!(described(&mut connection, own, LEVEL), "1");
    connection.succeed(1, &update_feature(LEVEL, 2));
    assert_eq!(described(&mut connection, own, LEVEL), "2");
    Ok(())
}

#[test]
fn protective_settings_are_enforced() -> Result<(), Error> {
    let data = tempfile::tempdir()?;
    let settings = [
        "max.connections.per.ip=1",
        "max.partitions=1",
        "delete.topic.enable=false",
    ];
    let (broker, mut connection) = start(data.path(), &settings)?;
    connection.create_topic("a", 1);
    connection.expect(7, &create_topic("b", 1), Some(PolicyViolation));
    connection.expect(4, &delete_topic("a"), Some(TopicDeletionDisabled));
    let mut second = Connection::open(broker.address())?;
    assert!(second.call(0, &ApiVersionsRequest::default()).is_err());
    Ok(())
}

#[test]
fn each_listener_has_its_own_connection_limits() -> Result<(), Error> {
    let (data, began) = (tempfile::tempdir()?, Instant::now());
    let settings = [
        "listener.security.protocol.map=FULL:PLAINTEXT,SLOW:PLAINTEXT",
        "listeners=FULL://127.0.0.1:0,SLOW://127.0.0.1:0",
        "listener.name.full.max.connections=1",
        "listener.name.slow.max.connection.creation.rate=1",
    ];
    let (broker, mut first) = start(data.path(), &settings)?;
    let request = ApiVersionsRequest::default();
    first.call(0, &request)?;
    let call = |name| Connection::open(broker.listener(name).unwrap())?.call(0, &request);
    assert!(call("FULL").is_err());
    call("SLOW")?;
    call("SLOW")?;
    assert!(began.elapsed() >= Duration::from_secs(1));
    Ok(())
}

#[test]
fn a_name_collides_until_its_topic_is_deleted() -> Result<(), Error> {
    let data = tempfile::tempdir()?;
    start(data.path(), &[])?.1.create_topic("a.b", 1);
    let (_broker, mut connection) = start(data.path(), &[])?;
    connection.expect(7, &create_topic("a_b", 1), Some(InvalidTopicException));
    connection.succeed(4, &delete_topic("a.b"));
    connection.create_topic("a_b", 1);
    Ok(())
}

#[test]
fn configs_of_an_internal_topic_survive_a_restart() -> Result<(), Error> {
    const OFFSETS: &str = "__consumer_offsets";
    let data = tempfile::tempdir()?;
    let (broker, mut connection) = start(data.path(), &["offsets.topic.segment.bytes=5000"])?;
    let set = |key, value| set_config((TOPIC_CONFIG, OFFSETS), key, value);
    connection.succeed(1, &set("segment.ms", "7"));
    connection.expect(1, &set("cleanup.policy", "delete"), Some(InvalidConfig));
    drop(broker);
    let (_broker, mut connection) = start(data.path(), &[])?;
    for (name, value) in [
        ("segment.ms", "7"),
        ("segment.bytes", "5000"),
        ("cleanup.policy", "compact"),
    ] {
        assert_eq!(
            described(&mut connection, (TOPIC_CONFIG, OFFSETS), name),
            value
        );
    }
    Ok(())
}

/// Without `max.compaction.lag.ms` the records would stay in the active segment, which is never compacted.
#[test]
fn the_maximum_compaction_lag_forces_compaction() -> Result<(), Error> {
    let data = tempfile::tempdir()?;
    let settings = [
        "log.cleanup.policy=compact",
        "log.cleaner.backoff.ms=1",
        "log.message.timestamp.type=LogAppendTime",
    ];
    let (broker, mut connection) = start(data.path(), &settings)?;
    create(&mut connection, "t", ("max.compaction.lag.ms", "1"));
    for _ in 0..5 {
        write(&mut connection, "t", None);
        sleep(Duration::from_millis(5));
    }
    let began = Instant::now();
    while super::reader::read(broker.address(), ("t", 0), IsolationLevel::ReadUncommitted)?.len()
        > 2
    {
        assert!(began.elapsed() < TIMEOUT, "the log is never compacted");
        sleep(Duration::from_millis(50));
    }
    Ok(())
}
