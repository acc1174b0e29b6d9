//! The clients' records: a unique number and padding, under that number as the key.
//!
//! Each batch ends with a filler record that consumers ignore. All fillers share one key, so compaction has to rewrite
//! batches of every codec, but must not remove anything that the history checks.

use std::collections::BTreeMap;

use bytes::{BufMut, Bytes, BytesMut};
use fencepost::batch::{Compression, NewRecord, RecordBatch, Rewrite, scan};
use fencepost::client::read_committed;
use fencepost::partition::AbortedTxn;
use fencepost::types::{Offset, ProducerId, Timestamp};
use fencepost_broker::protocol::producer::topic_name;
use fencepost_storage::Random;
use fencepost_storage::compression::KafkaCodecs;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::{FetchRequest, FetchResponse, ProduceRequest};

use super::routing::Connections;
use super::{Connection, Target};
use crate::history::{Key, Polled, Value};
use crate::network::Cut;

/// The last version of Fetch that names topics.
const VERSION: i16 = 12;
const READ_COMMITTED: i8 = 1;
/// Filler records per batch.
pub(super) const FILLERS: usize = 1;
const CODECS: [Compression; 5] = [
    Compression::None,
    Compression::Gzip,
    Compression::Snappy,
    Compression::Lz4,
    Compression::Zstd,
];

/// A partition's key.
pub(crate) fn key(topic: &str, partition: i32) -> Key {
    format!("{topic}-{partition}")
}

/// Splits a key into its topic and partition number.
///
/// # Panics
/// If the key is malformed.
pub(crate) fn parts(key: &str) -> (&str, i32) {
    let parts = key.rsplit_once('-');
    let parts = parts.and_then(|(topic, number)| Some((topic, number.parse().ok()?)));
    let Some(parts) = parts else {
        panic!("{key} is not a partition");
    };
    parts
}

/// Builds a batch's records from pairs of a value and a padding length in bytes.
pub(super) fn written(records: &[(Value, usize)], now: Timestamp) -> Vec<NewRecord> {
    let record = |(value, padding): &(Value, usize)| {
        let mut bytes = BytesMut::with_capacity(8 + padding);
        bytes.put_u64(*value);
        // Incompressible, so that compressed batches also span disk sectors.
        let mut random = Random::new(*value);
        (0..padding / 8).for_each(|_| bytes.put_u64(random.number()));
        let bytes = bytes.freeze();
        NewRecord::new(now, Some(bytes.slice(..8)), Some(bytes))
    };
    let filler = NewRecord::new(now, Some("filler".into()), Some(Bytes::new()));
    records
        .iter()
        .map(record)
        .chain(vec![filler; FILLERS])
        .collect()
}

/// Compresses the request's batches with the codec that `choice` selects.
pub(super) fn compress(request: &mut ProduceRequest, choice: u64) {
    let partitions = request
        .topic_data
        .iter_mut()
        .flat_map(|it| &mut it.partition_data);
    for records in partitions.filter_map(|it| it.records.as_mut()) {
        let batch = RecordBatch::parse(records.clone()).expect("the client wrote this batch");
        *records = convert(&batch, CODECS[choice as usize % CODECS.len()])
            .bytes()
            .clone();
    }
}

/// # Panics
/// If the batch cannot be decoded.
pub(crate) fn convert(batch: &RecordBatch, codec: Compression) -> RecordBatch {
    let converted = Rewrite::of(batch)
        .codec(codec)
        .write(&KafkaCodecs::for_request());
    converted.unwrap_or_else(|error| panic!("a client cannot decode a batch: {error}"))
}

/// The result of a fetch.
#[derive(Debug, Default)]
pub(super) struct Fetched {
    pub(super) records: Polled,
    /// Whether every partition has been read up to its high watermark.
    pub(super) is_at_the_end: bool,
    pub(super) has_failed: bool,
}

/// Fetches committed records from these positions and advances them.
pub(super) async fn fetch(
    connections: &mut Connections,
    positions: &mut BTreeMap<Key, i64>,
    max_wait_ms: i32,
) -> Result<Fetched, Cut> {
    if !connections.context.topology().is_sharded() {
        return fetch_from(connections.to(&Target::Any).await, positions, max_wait_ms).await;
    }
    let mut all = Fetched {
        is_at_the_end: true,
        ..Fetched::default()
    };
    let max_wait_ms = max_wait_ms / positions.len().max(1) as i32;
    for (key, position) in positions {
        let (topic, partition) = parts(key);
        let target = Target::Partition(topic.to_owned(), partition);
        let mut own = BTreeMap::from([(key.clone(), *position)]);
        if let Ok(fetched) = fetch_from(connections.to(&target).await, &mut own, max_wait_ms).await
        {
            *position = own[key];
            all.records.extend(fetched.records);
            all.is_at_the_end &= fetched.is_at_the_end;
            all.has_failed |= fetched.has_failed;
        } else {
            connections.close(&target);
            all.has_failed = true;
        }
    }
    Ok(all)
}

async fn fetch_from(
    connection: &Connection,
    positions: &mut BTreeMap<Key, i64>,
    max_wait_ms: i32,
) -> Result<Fetched, Cut> {
    let topics = positions.iter().map(|(key, offset)| {
        let (topic, partition) = parts(key);
        let partition = FetchPartition::default()
            .with_partition(partition)
            .with_fetch_offset(*offset)
            .with_partition_max_bytes(3000);
        FetchTopic::default()
            .with_topic(topic_name(topic))
            .with_partitions(vec![partition])
    });
    let request = FetchRequest::default()
        .with_max_wait_ms(max_wait_ms)
        .with_min_bytes(1)
        .with_max_bytes(10_000)
        .with_isolation_level(READ_COMMITTED)
        .with_topics(topics.collect())
        .with_cluster_id(None)
        .with_session_epoch(-1);
    let response: FetchResponse = connection.call(VERSION, &request).await?;
    // Committed records need no leader: any replica's are valid.
    let mut partitions = response.responses.iter().flat_map(|it| &it.partitions);
    if let Some(failed) = partitions.find(|it| it.error_code != 0) {
        connection.expect_leader(failed.error_code).await?;
    }
    let mut fetched = Fetched {
        is_at_the_end: true,
        has_failed: response.error_code != 0,
        ..Fetched::default()
    };
    for topic in response.responses {
        for data in topic.partitions {
            let key = key(topic.topic.as_str(), data.partition_index);
            let Some(position) = positions.get_mut(&key) else {
                continue;
            };
            if data.error_code != 0 {
                fetched.has_failed = true;
                continue;
            }
            let end = data.high_watermark;
            let records = values(position, data);
            if !records.is_empty() {
                fetched.records.insert(key, records);
            }
            fetched.is_at_the_end &= *position >= end;
        }
    }
    Ok(fetched)
}

/// The records of a response, after the production client's `read_committed` filtering.
///
/// # Panics
/// If a batch cannot be decoded.
fn values(position: &mut i64, data: PartitionData) -> Vec<(i64, Value)> {
    let aborted = data.aborted_transactions.unwrap_or_default();
    let aborted = aborted.iter().filter_map(|it| {
        Some(AbortedTxn {
            producer_id: ProducerId::from_wire(it.producer_id.0)?,
            first_offset: Offset::from_wire(it.first_offset)?,
            last_offset: Offset::ZERO,
            last_stable_offset: Offset::ZERO,
        })
    });
    let aborted: Vec<AbortedTxn> = aborted.collect();
    let batches = scan(data.records.unwrap_or_default()).batches;
    let from = *position;
    let consumed = match read_committed(Offset::new(from), &batches, &aborted) {
        Ok(consumed) => consumed,
        Err(error) => panic!("a client cannot decode a fetched marker: {error}"),
    };
    *position = consumed.position.get();
    let mut values = Vec::new();
    for batch in &consumed.batches {
        let batch = convert(batch, Compression::None);
        let records = batch.records().into_iter().flatten().flatten();
        values.extend(records.filter_map(|record| {
            let value = record.value?.first_chunk()?;
            let offset = record.offset.get();
            (offset >= from).then_some((offset, Value::from_be_bytes(*value)))
        }));
    }
    values
}
