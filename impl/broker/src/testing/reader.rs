//! Everything that is in a partition, as a consumer gets it.

use std::net::SocketAddr;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use bytes::Bytes;
use fencepost::batch::{RecordBatch, scan};
use fencepost::client::read_committed;
use fencepost::partition::AbortedTxn;
use fencepost::types::{IsolationLevel, Offset, ProducerId};
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{FetchRequest, TopicName};
use kafka_protocol::protocol::StrBytes;
use serde_json::{Value, json};

use super::connection::{Connection, Error, check};
use crate::protocol::compression::decompress;

/// The last version that names topics.
const VERSION: i16 = 12;
const MAX_BYTES: i32 = 1 << 20;

/// A consumed record.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Record {
    /// Its offset.
    pub offset: i64,
    /// Its key.
    pub key: Option<Bytes>,
    /// Its value; `None` for a tombstone.
    pub value: Option<Bytes>,
}

impl Record {
    /// Text is a string, a tombstone is null, and any other value is `{"base64": "..."}`.
    pub(super) fn value_as_json(&self) -> Value {
        match self.value.as_deref().map(|it| (str::from_utf8(it), it)) {
            None => Value::Null,
            Some((Ok(text), _)) => text.into(),
            Some((Err(_), bytes)) => json!({ "base64": BASE64_STANDARD.encode(bytes) }),
        }
    }
}

/// The values that can be read now, in order and as text.
pub(super) fn read(
    address: SocketAddr,
    partition: (&str, i32),
    isolation: IsolationLevel,
) -> Result<Vec<String>, Error> {
    let records = records(address, partition, Offset::ZERO, isolation)?;
    let values = records.into_iter().map(|it| it.value.unwrap_or_default());
    Ok(values
        .map(|it| String::from_utf8_lossy(&it).into_owned())
        .collect())
}

/// The records from `position` on that can be read now.
pub(super) fn records(
    address: SocketAddr,
    (topic, partition): (&str, i32),
    mut position: Offset,
    isolation: IsolationLevel,
) -> Result<Vec<Record>, Error> {
    let mut connection = Connection::open(address)?;
    let mut found = Vec::new();
    loop {
        let request = request((topic, partition), position, isolation);
        let response = connection.call(VERSION, &request)?;
        check(response.error_code)?;
        let data = response.responses.into_iter().flat_map(|it| it.partitions);
        let mut read_on = false;
        for data in data {
            check(data.error_code)?;
            let aborted: Vec<AbortedTxn> = data
                .aborted_transactions
                .unwrap_or_default()
                .into_iter()
                .filter_map(|it| {
                    Some(AbortedTxn {
                        producer_id: ProducerId::from_wire(it.producer_id.0)?,
                        first_offset: Offset::from_wire(it.first_offset)?,
                        last_offset: Offset::ZERO,
                        last_stable_offset: Offset::ZERO,
                    })
                })
                .collect();
            let batches = scan(data.records.unwrap_or_default()).batches;
            let before = position;
            let consumed = read_committed(position, &batches, &aborted)?;
            position = consumed.position;
            read_on |= position > before;
            for batch in &consumed.batches {
                found.extend(records_of(batch, before)?);
            }
        }
        if !read_on {
            return Ok(found);
        }
    }
}

fn records_of(batch: &RecordBatch, from: Offset) -> Result<Vec<Record>, Error> {
    let records = batch.open(&decompress)?;
    let mut found = Vec::new();
    for record in records.iter() {
        let record = record?;
        if record.offset >= from {
            found.push(Record {
                offset: record.offset.get(),
                key: record.key.map(Bytes::copy_from_slice),
                value: record.value.map(Bytes::copy_from_slice),
            });
        }
    }
    Ok(found)
}

fn request(
    (topic, partition): (&str, i32),
    from: Offset,
    isolation: IsolationLevel,
) -> FetchRequest {
    let partition = FetchPartition::default()
        .with_partition(partition)
        .with_fetch_offset(from.get())
        .with_partition_max_bytes(MAX_BYTES);
    let topic = FetchTopic::default()
        .with_topic(TopicName(StrBytes::from_string(topic.to_owned())))
        .with_partitions(vec![partition]);
    FetchRequest::default()
        .with_max_bytes(MAX_BYTES)
        .with_isolation_level(match isolation {
            IsolationLevel::ReadUncommitted => 0,
            IsolationLevel::ReadCommitted => 1,
        })
        .with_topics(vec![topic])
        .with_cluster_id(None)
        .with_rack_id(StrBytes::default())
        .with_forgotten_topics_data(Vec::new())
        .with_session_epoch(-1)
}
