//! Responses to single requests, as a client sees them.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use fencepost::batch::scan;
use fencepost::client::Api;
use fencepost::error_code::ErrorCode;
use fencepost::types::TransactionVersion;
use fencepost_storage::{Disk, Options, SimDisk, Storage};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{
    ApiVersionsRequest, CreateTopicsRequest, DescribeConfigsRequest, FetchRequest,
    FindCoordinatorRequest, GroupId, MetadataRequest, OffsetCommitRequest,
    OffsetForLeaderEpochRequest, TopicName, UpdateFeaturesRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::connection::{Connection, Error};
use super::{Server, ServerConfig, TestBroker};
use crate::node::{Node, NodeConfig, Unwatched};
use crate::state::topics::OFFSETS_TOPIC;

pub(super) fn topic(name: &'static str) -> TopicName {
    TopicName(StrBytes::from_static_str(name))
}

/// A broker that recovers from the disk, with one partition for each coordinator.
pub(super) fn on(disk: &SimDisk) -> Result<Server, Error> {
    with(disk, |_| {})
}

/// The same with other settings.
pub(super) fn with(disk: &SimDisk, set: impl FnOnce(&mut NodeConfig)) -> Result<Server, Error> {
    over(Arc::new(disk.clone()), set)
}

pub(super) fn over(
    disk: Arc<dyn Disk>,
    set: impl FnOnce(&mut NodeConfig),
) -> Result<Server, Error> {
    let (storage, recovered) =
        Storage::open(disk, Options::default()).map_err(std::io::Error::other)?;
    let ends = (storage.journal, storage.reader);
    let any = SocketAddr::from(([127, 0, 0, 1], 0));
    let disk = Some((storage.writer, storage.background));
    Server::start(ServerConfig::new(any), disk, |address, clock| {
        let advertised = (address.ip().to_string(), address.port());
        let mut config = NodeConfig::new(advertised, TransactionVersion::V1);
        config.coordinator.offsets_partitions = 1;
        config.coordinator.transaction_log_partitions = 1;
        set(&mut config);
        let node = Node::open(config, clock, Box::new(Unwatched), ends, recovered);
        Ok(node.map_err(std::io::Error::other)?)
    })
}

/// The bytes that a fetch returns from each of three partitions, which hold one batch each.
fn fetched(
    connection: &mut Connection,
    (min_bytes, max_bytes): (i32, i32),
) -> Result<Vec<usize>, Error> {
    let partitions = (0..3).map(|it| {
        FetchPartition::default()
            .with_partition(it)
            .with_partition_max_bytes(1 << 20)
    });
    let topic = FetchTopic::default()
        .with_topic(topic("t"))
        .with_partitions(partitions.collect());
    let request = FetchRequest::default()
        .with_max_wait_ms(20_000)
        .with_min_bytes(min_bytes)
        .with_max_bytes(max_bytes)
        .with_topics(vec![topic]);
    let response = connection.call(12, &request)?;
    let partitions = response.responses.into_iter().flat_map(|it| it.partitions);
    let bytes = partitions.map(|it| it.records.map_or(0, |records| records.len()));
    Ok(bytes.collect())
}

#[test]
fn only_the_first_batch_of_a_fetch_may_be_larger_than_its_limit() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 3)?;
    let mut producer = broker.producer("id")?;
    producer.begin()?;
    for partition in 0..3 {
        producer.send("t", partition, "value")?;
    }
    let mut connection = Connection::open(broker.address())?;
    let began = Instant::now();
    let all = fetched(&mut connection, (1, 1 << 20))?;
    assert!(all.iter().all(|bytes| *bytes > 1), "{all:?}");
    let batch = i32::try_from(all[0]).unwrap_or(0);
    for (max_bytes, expected) in [
        (1, [all[0], 0, 0]),
        (batch, [all[0], 0, 0]),
        (batch * 2, [all[0], all[1], 0]),
    ] {
        // The fetch does not wait for more than fits.
        let found = fetched(&mut connection, (1 << 20, max_bytes))?;
        assert_eq!(found, expected, "{max_bytes}");
    }
    assert!(began.elapsed() < Duration::from_secs(20));
    Ok(())
}

/// Both wait for more than one batch; the second one for the transaction's end as well.
#[test]
fn a_long_poll_completes_as_soon_as_min_bytes_is_reached() -> Result<(), Error> {
    const MORE_THAN_ONE_BATCH: i32 = 100;
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut producer = broker.producer("id")?;
    producer.begin()?;
    let began = Instant::now();
    let readers = [0, 1].map(|isolation_level| {
        let partition = FetchPartition::default().with_partition_max_bytes(1 << 20);
        let topic = FetchTopic::default()
            .with_topic(topic("t"))
            .with_partitions(vec![partition]);
        let request = FetchRequest::default()
            .with_isolation_level(isolation_level)
            .with_max_wait_ms(20_000)
            .with_min_bytes(MORE_THAN_ONE_BATCH)
            .with_max_bytes(1 << 20)
            .with_topics(vec![topic]);
        let address = broker.address();
        thread::spawn(move || {
            let response = Connection::open(address)?.call(12, &request)?;
            let records = response.responses[0].partitions[0].records.clone();
            Ok::<_, Error>(scan(records.unwrap_or_default()).batches.len())
        })
    });
    thread::sleep(Duration::from_millis(100));
    producer.send("t", 0, "first")?;
    thread::sleep(Duration::from_millis(100));
    producer.send("t", 0, "second")?;
    let [uncommitted, committed] = readers;
    let read = |reader: thread::JoinHandle<_>| reader.join().expect("it does not panic");
    assert_eq!(read(uncommitted)?, 2);
    assert!(!committed.is_finished());
    producer.commit()?;
    assert!(read(committed)? >= 2);
    assert!(began.elapsed() < Duration::from_secs(20));
    Ok(())
}

/// librdkafka compresses only where it sees Produce 0.
#[test]
fn api_versions_advertises_produce_v0() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let request = ApiVersionsRequest::default();
    let response = Connection::open(broker.address())?.call(0, &request)?;
    let produce = response.api_keys.iter().find(|it| it.api_key == 0);
    assert_eq!(produce.map(|it| it.min_version), Some(0));
    Ok(())
}

#[test]
fn metadata_finds_internal_topics_by_id() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = Connection::open(broker.address())?;
    let all = connection.call(12, &MetadataRequest::default().with_topics(None))?;
    assert_eq!(all.topics.len(), 2);
    let by_id = |id| {
        MetadataRequestTopic::default()
            .with_name(None)
            .with_topic_id(id)
    };
    let requested = all.topics.iter().map(|it| by_id(it.topic_id)).collect();
    let again = connection.call(12, &MetadataRequest::default().with_topics(Some(requested)))?;
    assert_eq!(again.topics, all.topics);
    Ok(())
}

/// A consumer that sees an end offset below its position assumes that the log was truncated.
#[test]
fn a_restart_does_not_lower_the_end_offset_of_consumer_offsets() -> Result<(), Error> {
    let disk = SimDisk::new(1);
    let broker = on(&disk)?;
    let mut connection = Connection::open(broker.address())?;
    let names = vec![MetadataRequestTopic::default().with_name(Some(topic("t")))];
    connection.call(12, &MetadataRequest::default().with_topics(Some(names)))?;
    let offset = OffsetCommitRequestPartition::default().with_committed_offset(7);
    let offsets = OffsetCommitRequestTopic::default()
        .with_name(topic("t"))
        .with_partitions(vec![offset]);
    let commit = OffsetCommitRequest::default()
        .with_group_id(GroupId(StrBytes::from_static_str("g")))
        .with_topics(vec![offsets]);
    let committed = connection.call(8, &commit)?;
    assert_eq!(committed.topics[0].partitions[0].error_code, 0);
    drop(broker);

    let broker = on(&disk)?;
    let of_first = OffsetForLeaderPartition::default().with_leader_epoch(0);
    let requested = OffsetForLeaderTopic::default()
        .with_topic(topic(OFFSETS_TOPIC))
        .with_partitions(vec![of_first]);
    let request = OffsetForLeaderEpochRequest::default().with_topics(vec![requested]);
    let response = Connection::open(broker.address())?.call(4, &request)?;
    assert_eq!(response.topics[0].partitions[0].end_offset, 1);
    Ok(())
}

/// A running Java client accepts features only with a higher epoch than it knows.
#[test]
fn the_features_epoch_increases_on_update_and_on_restart() -> Result<(), Error> {
    fn finalized_features(connection: &mut Connection) -> Result<(i64, i16), Error> {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(StrBytes::from_static_str("test"))
            .with_client_software_version(StrBytes::from_static_str("0"));
        let response = connection.call(3, &request)?;
        let level = response.finalized_features[0].max_version_level;
        Ok((response.finalized_features_epoch, level))
    }
    let disk = SimDisk::new(1);
    let broker = on(&disk)?;
    let mut connection = Connection::open(broker.address())?;
    let first = finalized_features(&mut connection)?;
    let update = FeatureUpdateKey::default()
        .with_feature(StrBytes::from_static_str("transaction.version"))
        .with_max_version_level(2);
    let request = UpdateFeaturesRequest::default().with_feature_updates(vec![update]);
    connection.call(1, &request)?;
    let changed = finalized_features(&mut connection)?;
    assert_eq!((first.1, changed.1), (1, 2));
    assert!(first.0 < changed.0);
    drop(broker);
    let broker = on(&disk)?;
    let again = finalized_features(&mut Connection::open(broker.address())?)?;
    assert_eq!(again.1, 2);
    assert!(changed.0 < again.0);
    Ok(())
}

#[test]
fn update_features_is_atomic() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let updates = [("transaction.version", 2), ("group.version", 2)].map(|(name, level)| {
        FeatureUpdateKey::default()
            .with_feature(StrBytes::from_static_str(name))
            .with_max_version_level(level)
    });
    let request = UpdateFeaturesRequest::default().with_feature_updates(updates.into());
    let response = Connection::open(broker.address())?.call(1, &request)?;
    assert_eq!((response.error_code, response.results.len()), (95, 0));
    Ok(())
}

#[test]
fn describe_configs_without_keys_returns_all_configs() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let settings = |keys| -> Result<usize, Error> {
        let of_topic = DescribeConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(StrBytes::from_static_str(OFFSETS_TOPIC))
            .with_configuration_keys(keys);
        let request = DescribeConfigsRequest::default().with_resources(vec![of_topic]);
        let response = Connection::open(broker.address())?.call(4, &request)?;
        Ok(response.results[0].configs.len())
    };
    assert_eq!(settings(Some(Vec::new()))?, settings(None)?);
    assert!(settings(None)? > 1);
    Ok(())
}

#[test]
fn create_topics_names_the_invalid_config() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let setting = CreatableTopicConfig::default()
        .with_name(StrBytes::from_static_str("max.compaction.lag.ms"))
        .with_value(Some(StrBytes::from_static_str("0")));
    let requested = CreatableTopic::default()
        .with_name(topic("t"))
        .with_num_partitions(1)
        .with_replication_factor(1)
        .with_configs(vec![setting]);
    let request = CreateTopicsRequest::default().with_topics(vec![requested]);
    let response = Connection::open(broker.address())?.call(7, &request)?;
    let why = response.topics[0].error_message.as_ref();
    assert_eq!(
        why.map(StrBytes::as_str),
        Some(
            "Invalid value 0 for configuration max.compaction.lag.ms: expected a number of at least 1"
        )
    );
    Ok(())
}

#[test]
fn find_coordinator_returns_an_injected_coordinator_not_available() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let code = ErrorCode::CoordinatorNotAvailable;
    broker.refuse_next(Api::FindCoordinator, code)?;
    let mut connection = Connection::open(broker.address())?;
    let request = FindCoordinatorRequest::default().with_key(StrBytes::from_static_str("id"));
    assert_eq!(connection.call(3, &request)?.error_code, code.code());
    assert_eq!(connection.call(3, &request)?.error_code, 0);
    Ok(())
}

/// librdkafka up to 2.16 reserves four bytes for the number of topics and uses one.
#[test]
fn trailing_bytes_after_a_request_are_ignored() -> Result<(), Error> {
    const METADATA_13: &[u8] = b"\0\x03\0\x0d\0\0\0\x07\0\x01c\0";
    let broker = TestBroker::start()?;
    let mut stream = TcpStream::connect(broker.address())?;
    let frame = [METADATA_13, &[0; 7]].concat();
    let length = u8::try_from(frame.len()).unwrap_or(0);
    stream.write_all(&[&[0, 0, 0, length], &frame[..]].concat())?;
    let mut response = [0; 8];
    stream.read_exact(&mut response)?;
    assert_eq!(response[4..], [0, 0, 0, 7], "the correlation id");
    Ok(())
}

/// Programs that create missing topics request three replicas, and treat TOPIC_ALREADY_EXISTS as success.
#[test]
fn topic_already_exists_takes_precedence_over_validation_errors() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("__own", 1)?;
    for name in ["__own", OFFSETS_TOPIC] {
        let requested = CreatableTopic::default()
            .with_name(topic(name))
            .with_num_partitions(-5)
            .with_replication_factor(3);
        let request = CreateTopicsRequest::default().with_topics(vec![requested]);
        let response = Connection::open(broker.address())?.call(4, &request)?;
        assert_eq!(response.topics[0].error_code, 36);
        let why = response.topics[0].error_message.as_ref();
        let expected = format!("Topic '{name}' already exists.");
        assert_eq!(why.map(StrBytes::as_str), Some(&expected[..]));
    }
    Ok(())
}
