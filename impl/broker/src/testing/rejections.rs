//! Rejected requests, with the error codes observed from Apache Kafka 4.4.0.

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    ApiVersionsRequest, CreateTopicsRequest, DeleteRecordsRequest, GroupId,
    IncrementalAlterConfigsRequest, ListOffsetsRequest, MetadataRequest, OffsetCommitRequest,
    OffsetDeleteRequest, ProduceRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::TestBroker;
use super::connection::{Connection, Error};
use super::responses::topic;
use crate::state::topics::OFFSETS_TOPIC;

/// A connection to a broker with the topics `plain` and `compacted`.
fn open(broker: &TestBroker) -> Result<Connection, Error> {
    let mut connection = Connection::open(broker.address())?;
    let topics = [("plain", "delete"), ("compacted", "compact")].map(|(name, policy)| {
        let policy = CreatableTopicConfig::default()
            .with_name(StrBytes::from_static_str("cleanup.policy"))
            .with_value(Some(StrBytes::from_static_str(policy)));
        CreatableTopic::default()
            .with_name(topic(name))
            .with_num_partitions(1)
            .with_replication_factor(1)
            .with_configs(vec![policy])
    });
    let request = CreateTopicsRequest::default().with_topics(topics.into());
    let created = connection.call(7, &request)?;
    assert!(created.topics.iter().all(|it| it.error_code == 0));
    Ok(connection)
}

#[test]
fn delete_records_is_rejected_for_a_compacted_topic() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = open(&broker)?;
    let cases = [
        ("plain", 0),
        ("compacted", 44),
        (OFFSETS_TOPIC, 17),
        ("none", 3),
    ];
    for (name, expected) in cases {
        let requested = DeleteRecordsTopic::default()
            .with_name(topic(name))
            .with_partitions(vec![DeleteRecordsPartition::default()]);
        let request = DeleteRecordsRequest::default().with_topics(vec![requested]);
        let response = connection.call(2, &request)?;
        assert_eq!(
            response.topics[0].partitions[0].error_code, expected,
            "{name}"
        );
    }
    Ok(())
}

#[test]
fn metadata_distinguishes_an_invalid_topic_from_an_unknown_one() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = open(&broker)?;
    for (name, expected) in [("no/name", 17), ("none", 3)] {
        let requested = MetadataRequestTopic::default().with_name(Some(topic(name)));
        let request = MetadataRequest::default()
            .with_allow_auto_topic_creation(false)
            .with_topics(Some(vec![requested]));
        assert_eq!(
            connection.call(12, &request)?.topics[0].error_code,
            expected
        );
    }
    let requested = CreatableTopic::default().with_name(topic("no/name"));
    let request = CreateTopicsRequest::default().with_topics(vec![requested]);
    let response = connection.call(7, &request)?;
    let why = response.topics[0].error_message.as_ref();
    assert!(why.is_some_and(|it| it.contains("'no/name'")), "{why:?}");
    Ok(())
}

#[test]
fn list_offsets_with_an_unknown_special_timestamp_returns_unsupported_version() -> Result<(), Error>
{
    let broker = TestBroker::start()?;
    let requested = ListOffsetsPartition::default().with_timestamp(-9);
    let requested = ListOffsetsTopic::default()
        .with_name(topic("plain"))
        .with_partitions(vec![requested]);
    let request = ListOffsetsRequest::default().with_topics(vec![requested]);
    let response = open(&broker)?.call(7, &request)?;
    assert_eq!(response.topics[0].partitions[0].error_code, 35);
    Ok(())
}

#[test]
fn offset_delete_returns_unknown_topic_or_partition() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = open(&broker)?;
    let group = GroupId(StrBytes::from_static_str("group"));
    let offset = OffsetCommitRequestTopic::default()
        .with_name(topic("plain"))
        .with_partitions(vec![OffsetCommitRequestPartition::default()]);
    let request = OffsetCommitRequest::default()
        .with_group_id(group.clone())
        .with_topics(vec![offset]);
    connection.call(8, &request)?;
    for (name, expected) in [("none", 3), ("plain", 0)] {
        let requested = OffsetDeleteRequestTopic::default()
            .with_name(topic(name))
            .with_partitions(vec![OffsetDeleteRequestPartition::default()]);
        let request = OffsetDeleteRequest::default()
            .with_group_id(group.clone())
            .with_topics(vec![requested]);
        let response = connection.call(0, &request)?;
        assert_eq!(
            response.topics[0].partitions[0].error_code, expected,
            "{name}"
        );
    }
    Ok(())
}

#[test]
fn incremental_alter_configs_rejects_a_null_value() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let change = AlterableConfig::default()
        .with_name(StrBytes::from_static_str("retention.ms"))
        .with_value(None);
    let requested = AlterConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(StrBytes::from_static_str("plain"))
        .with_configs(vec![change]);
    let request = IncrementalAlterConfigsRequest::default().with_resources(vec![requested]);
    assert_eq!(
        open(&broker)?.call(1, &request)?.responses[0].error_code,
        42
    );
    Ok(())
}

#[test]
fn a_truncated_batch_returns_invalid_record() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![NewRecord::new(
            Timestamp::from_millis(0),
            None,
            Some(Bytes::from_static(b"value")),
        )],
    };
    let whole = batch.write()?.bytes().clone();
    let mut connection = open(&broker)?;
    for (length, expected) in [(whole.len(), 0), (whole.len() - 1, 87), (20, 87)] {
        let data = PartitionProduceData::default().with_records(Some(whole.slice(..length)));
        let data = TopicProduceData::default()
            .with_name(topic("plain"))
            .with_partition_data(vec![data]);
        let request = ProduceRequest::default()
            .with_acks(-1)
            .with_topic_data(vec![data]);
        let response = connection.call(9, &request)?;
        let line = &response.responses[0].partition_responses[0];
        assert_eq!(line.error_code, expected, "{length} bytes");
    }
    Ok(())
}

#[test]
fn api_versions_rejects_an_invalid_client_software_name() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = Connection::open(broker.address())?;
    for (name, code) in [("my-client.rs", 0), ("", 42), ("a b!", 42), ("-a", 42)] {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(StrBytes::from_static_str(name))
            .with_client_software_version(StrBytes::from_static_str("1.0"));
        assert_eq!(connection.call(3, &request)?.error_code, code, "{name:?}");
    }
    Ok(())
}
