//! Behaviour that needs a connection, or the test broker's producer and consumer.

use std::io::ErrorKind;

use bytes::Bytes;
use fencepost::types::Timestamp;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;

use super::connection::{Connection, Error};
use super::{Api, ErrorCode, Producer, TestBroker};
use crate::test_support::requests::*;
use crate::test_support::{Client, ErrorCodes};

impl Client for Connection {
    fn exchange(&mut self, frame: Bytes) -> Option<Bytes> {
        Connection::exchange(self, &frame).ok()
    }
}

/// A broker with the topic `t`, a connection to it, and a producer with the transactional ID `id`.
fn start(partitions: i32) -> Result<(TestBroker, Connection, Producer), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", partitions)?;
    let connection = Connection::open(broker.address())?;
    let producer = broker.producer("id")?;
    Ok((broker, connection, producer))
}

/// Sends each partition of `t` the first batch of a transaction of the producer ID at its index.
fn produce_each(producer_ids: &[i64]) -> ProduceRequest {
    let partitions = (0..).zip(producer_ids).flat_map(|(partition, id)| {
        let mut batch = batch("v");
        // This broker has the system's clock, and rejects records from the future.
        batch.records[0].timestamp = Timestamp::from_millis(0);
        (batch.producer, batch.is_transactional) = (Some(batch_producer(*id, 0, 0)), true);
        let mut request = produce("t", partition, &batch.write().unwrap());
        request.topic_data.remove(0).partition_data
    });
    let mut request = produce_value("t", 0, "").with_transactional_id(Some(name("id")));
    request.topic_data[0].partition_data = partitions.collect();
    request
}

#[test]
fn produce_with_two_producer_ids_returns_invalid_producer_id_mapping() -> Result<(), Error> {
    let (broker, mut connection, producer) = start(2)?;
    let own = producer.identity().unwrap().producer_id.get();
    let response = connection.call(12, &produce_each(&[own, own + 1]))?;
    assert_eq!(response.errors(), [InvalidProducerIdMapping; 2]);
    assert_eq!(broker.read_uncommitted("t", 0)?, [""; 0]);
    connection.succeed(12, &produce_each(&[own, own]));
    Ok(())
}

/// KIP-890: a leader adds all partitions of a Produce request at once, and the responses for one marker are handled together.
#[test]
fn one_produce_adds_all_its_partitions_in_one_transaction_log_record() -> Result<(), Error> {
    let (broker, mut connection, producer) = start(9)?;
    let own = producer.identity().unwrap().producer_id.get();
    connection.succeed(12, &produce_each(&[own; 9]));
    connection.succeed(5, &abort("id", own.into()).with_committed(true));
    let ends = (0..50).map(|partition| {
        let mut latest = list_offsets("__transaction_state", -1);
        latest.topics[0].partitions[0].partition_index = partition;
        connection.succeed(7, &latest).topics[0].partitions[0].offset
    });
    // Empty, Ongoing, PrepareCommit, CompleteCommit.
    assert_eq!(ends.sum::<i64>(), 4);
    assert_eq!(broker.read_committed("t", 8)?, ["v"]);
    Ok(())
}

/// Closing the connection is the only way to signal the error to such a producer.
#[test]
fn a_failed_produce_with_acks_0_closes_the_connection() -> Result<(), Error> {
    let (_broker, mut connection, _) = start(1)?;
    let result = connection.call(12, &produce_value("absent", 0, "v").with_acks(0));
    assert_eq!(result.unwrap_err().kind(), ErrorKind::UnexpectedEof);
    Ok(())
}

/// kafka-python's `admin transactions abort` names no coordinator.
#[test]
fn a_marker_with_coordinator_epoch_minus_1_works_until_a_coordinator_writes_one()
-> Result<(), Error> {
    let (broker, mut connection, mut producer) = start(1)?;
    // Live transactions stand in for hanging ones.
    broker.control().trust_markers()?;
    for error in [None, Some(TransactionCoordinatorFenced)] {
        producer.begin()?;
        producer.send("t", 0, "hanging")?;
        let current = producer.identity().unwrap();
        let mut request = abort_marker(current.producer_id.get(), "t");
        request.markers[0].producer_epoch = current.producer_epoch.get();
        request.markers[0].coordinator_epoch = -1;
        connection.expect(1, &request, error);
        producer.commit()?;
        assert_eq!(broker.read_committed("t", 0)?.is_empty(), error.is_none());
    }
    Ok(())
}

#[test]
fn find_coordinator_returns_an_injected_coordinator_not_available() -> Result<(), Error> {
    let (broker, mut connection, _) = start(1)?;
    broker.refuse_next(Api::FindCoordinator, ErrorCode::CoordinatorNotAvailable)?;
    let request = FindCoordinatorRequest::default().with_key(name("id"));
    connection.expect(3, &request, Some(CoordinatorNotAvailable));
    connection.succeed(3, &request);
    Ok(())
}

/// librdkafka up to 2.16 reserves four bytes for the number of topics and uses one.
#[test]
fn trailing_bytes_after_a_request_are_ignored() -> Result<(), Error> {
    const METADATA_13: &[u8] = b"\0\x03\0\x0d\0\0\0\x07\0\x01c\0";
    let (_broker, mut connection, _) = start(1)?;
    let response = Connection::exchange(&mut connection, &[METADATA_13, &[0; 7]].concat())?;
    assert_eq!(response[..4], [0, 0, 0, 7], "the correlation ID");
    Ok(())
}
