//! The fields of Produce responses.

use std::io::Write;

use bytes::Bytes;
use fencepost::batch::{BatchProducer, NewBatch, NewRecord};
use fencepost::error_code::ErrorCode;
use fencepost::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::produce_response::PartitionProduceResponse;
use kafka_protocol::messages::{
    CreateTopicsRequest, DeleteRecordsRequest, InitProducerIdRequest, ProduceRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::TestBroker;
use super::connection::{Connection, Error};
use super::responses::topic;

/// Byte positions in a batch. The checksum covers everything from the attributes on.
const ATTRIBUTES: usize = 21;
const RECORDS: usize = 61;
const CHECKSUM: usize = 17;

/// An idempotent producer that writes to a topic of its own.
struct Idempotent {
    connection: Connection,
    id: i64,
}

impl Idempotent {
    fn start(broker: &TestBroker, setting: (&'static str, &'static str)) -> Result<Self, Error> {
        let mut connection = Connection::open(broker.address())?;
        let setting = CreatableTopicConfig::default()
            .with_name(StrBytes::from_static_str(setting.0))
            .with_value(Some(StrBytes::from_static_str(setting.1)));
        let requested = CreatableTopic::default()
            .with_name(topic("t"))
            .with_num_partitions(1)
            .with_replication_factor(1)
            .with_configs(vec![setting]);
        connection.call(
            7,
            &CreateTopicsRequest::default().with_topics(vec![requested]),
        )?;
        let request = InitProducerIdRequest::default()
            .with_transactional_id(None)
            .with_transaction_timeout_ms(60_000);
        // The broker allocates producer IDs on first use, so the first request must be retried, as in Kafka.
        let first = connection.call(4, &request)?;
        assert_eq!(
            first.error_code,
            ErrorCode::CoordinatorLoadInProgress.code()
        );
        let given = connection.call(4, &request)?;
        assert_eq!(given.error_code, 0);
        let id = given.producer_id.0;
        Ok(Self { connection, id })
    }

    /// A batch of one record.
    fn batch(&self, sequence: i32) -> Result<Bytes, Error> {
        let value = Some(Bytes::from_static(b"value, value, value, value"));
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: Some(BatchProducer {
                producer_id: ProducerId::new(self.id),
                producer_epoch: ProducerEpoch::ZERO,
                base_sequence: Sequence::from_wire(sequence),
            }),
            is_transactional: false,
            is_control: false,
            records: vec![NewRecord::new(Timestamp::from_millis(7), None, value)],
        };
        Ok(batch.write()?.bytes().clone())
    }

    fn write(&mut self, records: Bytes) -> Result<PartitionProduceResponse, Error> {
        let data = PartitionProduceData::default().with_records(Some(records));
        let data = TopicProduceData::default()
            .with_name(topic("t"))
            .with_partition_data(vec![data]);
        let request = ProduceRequest::default()
            .with_acks(-1)
            .with_topic_data(vec![data]);
        let mut response = self.connection.call(9, &request)?;
        Ok(response.responses.remove(0).partition_responses.remove(0))
    }

    fn delete_below(&mut self, offset: i64) -> Result<(), Error> {
        let partition = DeleteRecordsPartition::default().with_offset(offset);
        let requested = DeleteRecordsTopic::default()
            .with_name(topic("t"))
            .with_partitions(vec![partition]);
        let request = DeleteRecordsRequest::default().with_topics(vec![requested]);
        self.connection.call(2, &request)?;
        Ok(())
    }
}

#[test]
fn produce_returns_the_log_start_offset_also_for_a_duplicate() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut producer = Idempotent::start(&broker, ("cleanup.policy", "delete"))?;
    for sequence in 0..3 {
        let line = producer.write(producer.batch(sequence)?)?;
        let actual = (line.error_code, line.base_offset, line.log_start_offset);
        assert_eq!(actual, (0, sequence.into(), 0));
        assert_eq!(line.log_append_time_ms, -1, "the producer's time stays");
    }
    producer.delete_below(2)?;
    for (sequence, base_offset) in [(3, 3), (3, 3), (1, 1)] {
        let line = producer.write(producer.batch(sequence)?)?;
        let actual = (line.error_code, line.base_offset, line.log_start_offset);
        assert_eq!(actual, (0, base_offset, 2));
    }
    Ok(())
}

#[test]
fn produce_returns_the_log_append_time() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let setting = ("message.timestamp.type", "LogAppendTime");
    let mut producer = Idempotent::start(&broker, setting)?;
    let first = producer.write(producer.batch(0)?)?;
    assert!(first.log_append_time_ms > 7, "{first:?}");
    let again = producer.write(producer.batch(0)?)?;
    assert_eq!(again.log_append_time_ms, first.log_append_time_ms);
    Ok(())
}

/// A worker thread decompresses such a batch.
#[test]
fn compressed_records_are_validated_before_the_append() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let mut producer = Idempotent::start(&broker, ("cleanup.policy", "delete"))?;
    let plain = producer.batch(0)?;
    let mut gzip = flate2::write::GzEncoder::new(plain[..RECORDS].to_vec(), Default::default());
    gzip.write_all(&plain[RECORDS..])?;
    let mut whole = gzip.finish()?;
    let length = whole.len() - 12;
    whole[8..12].copy_from_slice(&u32::try_from(length).unwrap_or(0).to_be_bytes());
    whole[ATTRIBUTES + 1] |= 1;
    let mut corrupt = whole.clone();
    let last = corrupt.len() - 1;
    corrupt[last] ^= 1;
    for (mut batch, expected) in [(corrupt, 87), (whole, 0)] {
        // The checksum is valid in both cases: only decompression detects the corruption.
        let checksum = crc32c::crc32c(&batch[ATTRIBUTES..]).to_be_bytes();
        batch[CHECKSUM..ATTRIBUTES].copy_from_slice(&checksum);
        assert_eq!(producer.write(batch.into())?.error_code, expected);
    }
    let value = "value, value, value, value";
    assert_eq!(broker.read_committed("t", 0)?, [value]);
    Ok(())
}
