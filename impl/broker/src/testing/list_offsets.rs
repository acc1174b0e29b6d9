//! ListOffsets: earliest, latest and by timestamp.

use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{Offset, Timestamp};
use fencepost_storage::SimDisk;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{ListOffsetsRequest, MetadataRequest, ProduceRequest};

use super::connection::{Connection, Error, check};
use super::responses::{on, topic};

/// Writes a non-transactional batch for each list of timestamps.
fn write_at(connection: &mut Connection, batches: &[&[i64]]) -> Result<(), Error> {
    for times in batches {
        let record = |time: &i64| {
            let value = Bytes::from(vec![0; 500]);
            NewRecord::new(Timestamp::from_millis(*time), None, Some(value))
        };
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records: times.iter().map(record).collect(),
        };
        let data =
            PartitionProduceData::default().with_records(Some(batch.write()?.bytes().clone()));
        let written = TopicProduceData::default()
            .with_name(topic("t"))
            .with_partition_data(vec![data]);
        let request = ProduceRequest::default()
            .with_acks(-1)
            .with_topic_data(vec![written]);
        let response = connection.call(9, &request)?;
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    }
    Ok(())
}

/// The timestamp, offset and leader epoch that ListOffsets returns.
pub(super) fn offset_at(connection: &mut Connection, time: i64) -> Result<(i64, i64, i32), Error> {
    let requested = ListOffsetsPartition::default().with_timestamp(time);
    let requested = ListOffsetsTopic::default()
        .with_name(topic("t"))
        .with_partitions(vec![requested]);
    let request = ListOffsetsRequest::default().with_topics(vec![requested]);
    let response = connection.call(7, &request)?;
    let line = &response.topics[0].partitions[0];
    check(line.error_code)?;
    Ok((line.timestamp, line.offset, line.leader_epoch))
}

#[test]
fn list_offsets_finds_a_timestamp_without_scanning_the_log() -> Result<(), Error> {
    let disk = SimDisk::new(1);
    let broker = on(&disk)?;
    let mut connection = Connection::open(broker.address())?;
    let names = vec![MetadataRequestTopic::default().with_name(Some(topic("t")))];
    connection.call(12, &MetadataRequest::default().with_topics(Some(names)))?;
    let times: Vec<[i64; 2]> = (0..100).map(|it| [it * 100, it * 100 + 50]).collect();
    let batches: Vec<&[i64]> = times.iter().map(|it| &it[..]).collect();
    write_at(&mut connection, &batches)?;
    drop(broker);

    // Everything is in segments now. Data far before the timestamp is not read.
    let broker = on(&disk)?;
    let mut connection = Connection::open(broker.address())?;
    write_at(&mut connection, &[&[20_000]])?;
    let files = disk.files();
    let log = files
        .iter()
        .find(|(path, bytes)| path.ends_with(".log") && *bytes > 50_000);
    disk.corrupt(&log.expect("a segment").0, 100);
    assert_eq!(offset_at(&mut connection, 9_001)?, (9_050, 181, 0));
    // The maximum timestamp, and a record in memory from the next leader epoch.
    assert_eq!(offset_at(&mut connection, -3)?, (20_000, 200, 1));
    assert_eq!(offset_at(&mut connection, 9_951)?, (20_000, 200, 1));
    assert_eq!(offset_at(&mut connection, 20_001)?, (-1, -1, -1));
    Ok(())
}
