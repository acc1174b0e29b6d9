//! Produce and OffsetCommit rules that the broker implements, outside the state machines.

use bytes::Bytes;
use fencepost::batch::{BatchProducer, NewBatch, NewRecord};
use fencepost::error_code::ErrorCode;
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, ApiVersionsRequest, CreateTopicsRequest, EndTxnRequest, GroupId,
    ListOffsetsRequest, OffsetCommitRequest, OffsetFetchRequest, ProduceRequest,
    ProducerId as WireProducerId, TransactionalId, WriteTxnMarkersRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::connection::{Connection, Error};
use super::responses::topic;
use super::{Producer, TestBroker};

/// A batch of one record, in a transaction of this producer.
fn batch(id: i64) -> Result<Bytes, Error> {
    let value = Some(Bytes::from_static(b"v"));
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: Some(BatchProducer {
            producer_id: ProducerId::new(id),
            producer_epoch: ProducerEpoch::ZERO,
            base_sequence: Some(Sequence::ZERO),
        }),
        is_transactional: true,
        is_control: false,
        records: vec![NewRecord::new(Timestamp::from_millis(0), None, value)],
    };
    Ok(batch.write()?.bytes().clone())
}

/// Writes a batch to each partition of `t`; their errors.
fn write(connection: &mut Connection, acks: i16, batches: Vec<Bytes>) -> Result<Vec<i16>, Error> {
    let data = (0..).zip(batches).map(|(index, records)| {
        PartitionProduceData::default()
            .with_index(index)
            .with_records(Some(records))
    });
    let data = TopicProduceData::default()
        .with_name(topic("t"))
        .with_partition_data(data.collect());
    let request = ProduceRequest::default()
        .with_transactional_id(Some(TransactionalId(StrBytes::from_static_str("id"))))
        .with_acks(acks)
        .with_topic_data(vec![data]);
    let response = connection.call(12, &request)?;
    let lines = response.responses[0].partition_responses.iter();
    Ok(lines.map(|it| it.error_code).collect())
}

#[test]
fn produce_with_two_producer_ids_returns_invalid_producer_id_mapping() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 2)?;
    let producer = broker.producer("id")?;
    let own = producer.identity().map_or(0, |it| it.producer_id.get());
    let mut connection = Connection::open(broker.address())?;
    let mapping = ErrorCode::InvalidProducerIdMapping.code();
    let of_two = vec![batch(own)?, batch(own + 1)?];
    assert_eq!(write(&mut connection, -1, of_two)?, [mapping, mapping]);
    assert_eq!(broker.read_uncommitted("t", 0)?, [""; 0]);
    let of_one = vec![batch(own)?, batch(own)?];
    assert_eq!(write(&mut connection, -1, of_one)?, [0, 0]);
    Ok(())
}

/// KIP-890: a leader adds all partitions of a Produce request at once, and the responses for one marker are handled
/// together.
#[test]
fn one_produce_adds_all_its_partitions_in_one_transaction_log_record() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 9)?;
    let producer = broker.producer("id")?;
    let own = producer.identity().map_or(0, |it| it.producer_id.get());
    let mut connection = Connection::open(broker.address())?;
    let batches = (0..9).map(|_| batch(own)).collect::<Result<_, _>>()?;
    assert_eq!(write(&mut connection, -1, batches)?, [0; 9]);
    let commit = EndTxnRequest::default()
        .with_transactional_id(TransactionalId(StrBytes::from_static_str("id")))
        .with_producer_id(WireProducerId(own))
        .with_committed(true);
    assert_eq!(connection.call(5, &commit)?.error_code, 0);
    let latest = |index| {
        ListOffsetsPartition::default()
            .with_partition_index(index)
            .with_timestamp(-1)
    };
    let log = ListOffsetsTopic::default()
        .with_name(topic("__transaction_state"))
        .with_partitions((0..50).map(latest).collect());
    let request = ListOffsetsRequest::default().with_topics(vec![log]);
    let response = connection.call(7, &request)?;
    let ends = response.topics[0].partitions.iter().map(|it| it.offset);
    // Empty, Ongoing, PrepareCommit, CompleteCommit.
    assert_eq!(ends.sum::<i64>(), 4);
    assert_eq!(broker.read_committed("t", 8)?, ["v"]);
    Ok(())
}

/// Produce v3 and later support only record format v2, and Kafka 4 stores no other.
#[test]
fn an_old_record_format_is_an_invalid_record() -> Result<(), Error> {
    const MAGIC: usize = 16;
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let mut old = batch(0)?.to_vec();
    old[MAGIC] = 1;
    let rejected = write(&mut connection, -1, vec![old.into()])?;
    assert_eq!(rejected, [ErrorCode::InvalidRecord.code()]);
    Ok(())
}

/// Closing the connection is the only way to signal the error to such a producer.
#[test]
fn a_failed_produce_with_acks_0_closes_the_connection() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = Connection::open(broker.address())?;
    let ended = write(&mut connection, 0, vec![batch(0)?]);
    let kind = match ended {
        Err(Error::Io(error)) => Some(error.kind()),
        _ => None,
    };
    assert_eq!(kind, Some(std::io::ErrorKind::UnexpectedEof));
    Ok(())
}

#[test]
fn offset_commit_stores_the_leader_epoch_and_needs_a_group_for_a_generation() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let group = || GroupId(StrBytes::from_static_str("g"));
    let mut commit = |version, generation| -> Result<i16, Error> {
        let offset = OffsetCommitRequestPartition::default()
            .with_committed_offset(7)
            .with_committed_leader_epoch(3);
        let offsets = OffsetCommitRequestTopic::default()
            .with_name(topic("t"))
            .with_partitions(vec![offset]);
        let request = OffsetCommitRequest::default()
            .with_group_id(group())
            .with_generation_id_or_member_epoch(generation)
            .with_topics(vec![offsets]);
        let response = connection.call(version, &request)?;
        Ok(response.topics[0].partitions[0].error_code)
    };
    assert_eq!(commit(8, 1)?, ErrorCode::IllegalGeneration.code());
    assert_eq!(commit(9, 1)?, 69, "GROUP_ID_NOT_FOUND");
    assert_eq!(commit(9, -1)?, 0);
    let topics = OffsetFetchRequestTopics::default()
        .with_name(topic("t"))
        .with_partition_indexes(vec![0]);
    let of_group = OffsetFetchRequestGroup::default()
        .with_group_id(group())
        .with_topics(Some(vec![topics]));
    let request = OffsetFetchRequest::default().with_groups(vec![of_group]);
    let response = connection.call(9, &request)?;
    let line = &response.groups[0].topics[0].partitions[0];
    assert_eq!((line.committed_offset, line.committed_leader_epoch), (7, 3));
    Ok(())
}

#[test]
fn add_partitions_to_txn_from_a_client_rejects_internal_topics() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let producer = broker.producer("id")?;
    let own = producer.identity().map_or(0, |it| it.producer_id.get());
    let requested = AddPartitionsToTxnTopic::default()
        .with_name(topic("__consumer_offsets"))
        .with_partitions(vec![0]);
    let request = AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(TransactionalId(StrBytes::from_static_str("id")))
        .with_v3_and_below_producer_id(WireProducerId(own))
        .with_v3_and_below_topics(vec![requested]);
    let response = Connection::open(broker.address())?.call(3, &request)?;
    let line = &response.results_by_topic_v3_and_below[0].results_by_partition[0];
    let denied = ErrorCode::TopicAuthorizationFailed.code();
    assert_eq!(line.partition_error_code, denied);
    Ok(())
}

/// KAFKA-17011: Java clients up to 3.8 cannot read a feature whose lowest level is 0.
#[test]
fn api_versions_omits_features_that_old_clients_cannot_parse() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = Connection::open(broker.address())?;
    for (version, supported) in [(3, 0), (4, 2)] {
        let request = ApiVersionsRequest::default()
            .with_client_software_name(StrBytes::from_static_str("test"))
            .with_client_software_version(StrBytes::from_static_str("0"));
        let response = connection.call(version, &request)?;
        assert_eq!(response.supported_features.len(), supported);
        assert_eq!(response.finalized_features.len(), 2);
    }
    Ok(())
}

/// kafka-python's `admin transactions abort` names no coordinator.
#[test]
fn write_txn_markers_with_coordinator_epoch_minus_1_works_until_a_coordinator_writes_one()
-> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut producer = broker.producer("id")?;
    let abort = |producer: &Producer| -> Result<i16, Error> {
        let identity = producer.identity().expect("it has one");
        let partitions = WritableTxnMarkerTopic::default()
            .with_name(topic("t"))
            .with_partition_indexes(vec![0]);
        let marker = WritableTxnMarker::default()
            .with_producer_id(WireProducerId(identity.producer_id.get()))
            .with_producer_epoch(identity.producer_epoch.get())
            .with_coordinator_epoch(-1)
            .with_topics(vec![partitions]);
        let request = WriteTxnMarkersRequest::default().with_markers(vec![marker]);
        let response = Connection::open(broker.address())?.call(1, &request)?;
        Ok(response.markers[0].topics[0].partitions[0].error_code)
    };
    producer.begin()?;
    producer.send("t", 0, "hanging")?;
    assert_eq!(abort(&producer)?, 0);
    producer.commit()?;
    assert_eq!(broker.read_committed("t", 0)?, [""; 0]);
    // The coordinator has written a marker by now.
    producer.begin()?;
    producer.send("t", 0, "open")?;
    let fenced = ErrorCode::TransactionCoordinatorFenced.code();
    assert_eq!(abort(&producer)?, fenced);
    Ok(())
}

#[test]
fn a_rejected_batch_lists_its_record_errors() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut connection = Connection::open(broker.address())?;
    let compacted = CreatableTopicConfig::default()
        .with_name(StrBytes::from_static_str("cleanup.policy"))
        .with_value(Some(StrBytes::from_static_str("compact")));
    let requested = CreatableTopic::default()
        .with_name(topic("t"))
        .with_num_partitions(1)
        .with_replication_factor(1)
        .with_configs(vec![compacted]);
    connection.call(
        7,
        &CreateTopicsRequest::default().with_topics(vec![requested]),
    )?;
    let record = |key: Option<&'static [u8]>| {
        let key = key.map(Bytes::from_static);
        NewRecord::new(Timestamp::from_millis(0), key, None)
    };
    let batch = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: None,
        is_transactional: false,
        is_control: false,
        records: vec![record(Some(b"a")), record(None), record(Some(b"b"))],
    };
    let data = PartitionProduceData::default().with_records(Some(batch.write()?.bytes().clone()));
    let data = TopicProduceData::default()
        .with_name(topic("t"))
        .with_partition_data(vec![data]);
    let request = ProduceRequest::default()
        .with_acks(-1)
        .with_topic_data(vec![data]);
    for (version, expected) in [(7, vec![]), (10, vec![1])] {
        let response = connection.call(version, &request)?;
        let line = &response.responses[0].partition_responses[0];
        assert_eq!(line.error_code, ErrorCode::InvalidRecord.code());
        let named = line.record_errors.iter().map(|it| it.batch_index);
        assert_eq!(named.collect::<Vec<i32>>(), expected);
    }
    Ok(())
}
