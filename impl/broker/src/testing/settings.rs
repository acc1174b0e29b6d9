//! Settings take effect, as observed by clients and in the data directory.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{IsolationLevel, Offset, Timestamp};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{
    ApiVersionsRequest, CreateTopicsRequest, DeleteTopicsRequest, DescribeConfigsRequest,
    IncrementalAlterConfigsRequest, ListOffsetsRequest, ProduceRequest, UpdateFeaturesRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::connection::{Connection, Error};
use super::responses::topic;
use crate::{Broker, Settings};

/// Kinds of resources: a topic, a broker.
const TOPIC: i8 = 2;
const BROKER: i8 = 4;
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

/// Creates a topic of one partition, with one setting or without.
fn create(
    connection: &mut Connection,
    name: &'static str,
    setting: Option<(&'static str, &'static str)>,
) -> Result<(), Error> {
    assert_eq!(try_create(connection, name, setting)?, 0);
    Ok(())
}

/// As [`create`], but returns the error code.
fn try_create(
    connection: &mut Connection,
    name: &'static str,
    setting: Option<(&'static str, &'static str)>,
) -> Result<i16, Error> {
    let settings = setting.into_iter().map(|(name, value)| {
        CreatableTopicConfig::default()
            .with_name(StrBytes::from_static_str(name))
            .with_value(Some(StrBytes::from_static_str(value)))
    });
    let requested = CreatableTopic::default()
        .with_name(topic(name))
        .with_num_partitions(1)
        .with_replication_factor(1)
        .with_configs(settings.collect());
    let request = CreateTopicsRequest::default().with_topics(vec![requested]);
    Ok(connection.call(7, &request)?.topics[0].error_code)
}

/// Writes a record from 1970. Returns the error code and the log append time.
fn write(connection: &mut Connection, name: &'static str) -> Result<(i16, i64), Error> {
    let value = Some(Bytes::from_static(&[b'v'; 100]));
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![NewRecord::new(
            Timestamp::from_millis(7),
            Some("k".into()),
            value,
        )],
    };
    let data = PartitionProduceData::default().with_records(Some(batch.write()?.bytes().clone()));
    let data = TopicProduceData::default()
        .with_name(topic(name))
        .with_partition_data(vec![data]);
    let request = ProduceRequest::default()
        .with_acks(-1)
        .with_topic_data(vec![data]);
    let response = connection.call(9, &request)?;
    let line = &response.responses[0].partition_responses[0];
    Ok((line.error_code, line.log_append_time_ms))
}

/// The log start offset.
fn begins(connection: &mut Connection, name: &'static str) -> Result<i64, Error> {
    let partition = ListOffsetsPartition::default().with_timestamp(-2);
    let requested = ListOffsetsTopic::default()
        .with_name(topic(name))
        .with_partitions(vec![partition]);
    let request = ListOffsetsRequest::default().with_topics(vec![requested]);
    Ok(connection.call(5, &request)?.topics[0].partitions[0].offset)
}

/// The value of a setting.
fn described(
    connection: &mut Connection,
    (kind, name): (i8, &'static str),
    key: &'static str,
) -> Result<String, Error> {
    let requested = DescribeConfigsResource::default()
        .with_resource_type(kind)
        .with_resource_name(StrBytes::from_static_str(name))
        .with_configuration_keys(Some(vec![StrBytes::from_static_str(key)]));
    let request = DescribeConfigsRequest::default().with_resources(vec![requested]);
    let response = connection.call(4, &request)?;
    let value = response.results[0].configs[0].value.as_ref();
    Ok(value.map_or_else(String::new, ToString::to_string))
}

#[test]
fn topic_configs_default_to_the_broker_settings() -> Result<(), Error> {
    const TOO_LARGE: i16 = 10;
    let data = tempfile::tempdir()?;
    let settings = [
        "message.max.bytes=100",
        "log.message.timestamp.type=LogAppendTime",
    ];
    let (broker, mut connection) = start(data.path(), &settings)?;
    create(&mut connection, "small", None)?;
    create(&mut connection, "large", Some(("max.message.bytes", "500")))?;
    let resource = |name| (TOPIC, name);
    for (name, expected) in [("small", "100"), ("large", "500")] {
        let bytes = described(&mut connection, resource(name), "max.message.bytes")?;
        assert_eq!(bytes, expected, "{name}");
    }
    assert_eq!(write(&mut connection, "small")?.0, TOO_LARGE);
    let (error, time) = write(&mut connection, "large")?;
    assert_eq!(error, 0);
    assert!(time > 7, "the broker's clock: {time}");
    drop(broker);
    // The defaults are not stored with the topic.
    let (_broker, mut connection) = start(data.path(), &[])?;
    assert_eq!(write(&mut connection, "small")?, (0, -1));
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
    create(&mut connection, "kept", Some(("retention.ms", "-1")))?;
    create(&mut connection, "old", None)?;
    for name in ["kept", "old"] {
        for _ in 0..3 {
            assert_eq!(write(&mut connection, name)?.0, 0);
        }
    }
    // Shutdown moves everything into segments.
    drop(broker);
    assert_eq!(segments(data.path())?[..2], [3, 3]);
    let settings = ["log.retention.hours=1", "log.retention.check.interval.ms=1"];
    let (_broker, mut connection) = start(data.path(), &settings)?;
    let began = Instant::now();
    while begins(&mut connection, "old")? < 3 {
        assert!(began.elapsed() < TIMEOUT, "the log is never cut");
        sleep(Duration::from_millis(10));
    }
    assert_eq!(begins(&mut connection, "kept")?, 0);
    Ok(())
}

#[test]
fn describe_configs_returns_the_finalized_transaction_version() -> Result<(), Error> {
    const LEVEL: &str = "transaction.version";
    let data = tempfile::tempdir()?;
    let own = (BROKER, "1");
    let (broker, mut connection) = start(data.path(), &["transaction.version=1"])?;
    assert_eq!(described(&mut connection, own, LEVEL)?, "1");
    drop(broker);
    let (_broker, mut connection) = start(data.path(), &["transaction.version=2"])?;
    assert_eq!(described(&mut connection, own, LEVEL)?, "1");
    let raise = FeatureUpdateKey::default()
        .with_feature(StrBytes::from_static_str(LEVEL))
        .with_max_version_level(2);
    let request = UpdateFeaturesRequest::default().with_feature_updates(vec![raise]);
    assert_eq!(connection.call(1, &request)?.error_code, 0);
    assert_eq!(described(&mut connection, own, LEVEL)?, "2");
    Ok(())
}

fn delete(connection: &mut Connection, name: &'static str) -> Result<i16, Error> {
    let request = DeleteTopicsRequest::default().with_topic_names(vec![topic(name)]);
    Ok(connection.call(4, &request)?.responses[0].error_code)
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
    create(&mut connection, "a", None)?;
    assert_eq!(
        try_create(&mut connection, "b", None)?,
        ResponseError::PolicyViolation.code()
    );
    assert_eq!(
        delete(&mut connection, "a")?,
        ResponseError::TopicDeletionDisabled.code()
    );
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
    create(&mut start(data.path(), &[])?.1, "a.b", None)?;
    let (_broker, mut connection) = start(data.path(), &[])?;
    assert_eq!(
        try_create(&mut connection, "a_b", None)?,
        ResponseError::InvalidTopicException.code()
    );
    assert_eq!(delete(&mut connection, "a.b")?, 0);
    create(&mut connection, "a_b", None)
}

#[test]
fn configs_of_an_internal_topic_survive_a_restart() -> Result<(), Error> {
    const OFFSETS: &str = "__consumer_offsets";
    let data = tempfile::tempdir()?;
    let (broker, mut connection) = start(data.path(), &["offsets.topic.segment.bytes=5000"])?;
    for (name, value, code) in [
        ("segment.ms", "7", 0),
        (
            "cleanup.policy",
            "delete",
            ResponseError::InvalidConfig.code(),
        ),
    ] {
        let change = AlterableConfig::default()
            .with_name(name.into())
            .with_value(Some(value.into()));
        let resource = AlterConfigsResource::default()
            .with_resource_type(TOPIC)
            .with_resource_name(OFFSETS.into())
            .with_configs(vec![change]);
        let request = IncrementalAlterConfigsRequest::default().with_resources(vec![resource]);
        assert_eq!(connection.call(1, &request)?.responses[0].error_code, code);
    }
    drop(broker);
    let (_broker, mut connection) = start(data.path(), &[])?;
    for (name, value) in [
        ("segment.ms", "7"),
        ("segment.bytes", "5000"),
        ("cleanup.policy", "compact"),
    ] {
        assert_eq!(described(&mut connection, (TOPIC, OFFSETS), name)?, value);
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
    create(&mut connection, "t", Some(("max.compaction.lag.ms", "1")))?;
    for _ in 0..5 {
        assert_eq!(write(&mut connection, "t")?.0, 0);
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
