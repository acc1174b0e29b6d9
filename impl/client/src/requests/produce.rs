//! Produce: one batch to one partition.

use bytes::Bytes;
use kafka_protocol::messages::ProduceRequest;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};

use super::{ErrorCode, TopicPartition, WireError, only, topic_name, transactional_id};
use crate::{Batch, Connection};

/// The response for the one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProduceResponse {
    /// Error code.
    pub error: ErrorCode,
    /// Offset of the first record, -1 after an error.
    pub base_offset: i64,
    /// The error message (v8 and later).
    pub message: Option<String>,
}

impl Connection {
    /// Produce with acks=all, v3 to v12 (v13 names topics by ID).
    ///
    /// # Errors
    /// As [`Connection::call`]; [`WireError::Unencodable`] for v13 and later.
    pub fn produce(
        &mut self,
        version: i16,
        id: Option<&str>,
        partition: &TopicPartition,
        batch: &Batch,
    ) -> Result<ProduceResponse, WireError> {
        self.produce_bytes(version, id, partition, batch.encode())
    }

    /// Produce with acks=all, v3 to v12, of a batch that is already encoded.
    ///
    /// # Errors
    /// As [`Connection::produce`].
    pub fn produce_bytes(
        &mut self,
        version: i16,
        id: Option<&str>,
        partition: &TopicPartition,
        records: Bytes,
    ) -> Result<ProduceResponse, WireError> {
        self.send_produce(version, id, partition, records)?;
        self.receive_produce(version)
    }

    /// Sends an encoded batch without waiting for the response, which [`Connection::receive_produce`] reads.
    ///
    /// # Errors
    /// As [`Connection::put`]; [`WireError::Unencodable`] for v13 and later.
    pub fn send_produce(
        &mut self,
        version: i16,
        id: Option<&str>,
        partition: &TopicPartition,
        records: Bytes,
    ) -> Result<(), WireError> {
        if version > 12 {
            return Err(WireError::Unencodable("Produce by topic ID".to_owned()));
        }
        let data = PartitionProduceData::default()
            .with_index(partition.partition)
            .with_records(Some(records));
        let topic = TopicProduceData::default()
            .with_name(topic_name(&partition.topic))
            .with_partition_data(vec![data]);
        let request = ProduceRequest::default()
            .with_transactional_id(id.map(transactional_id))
            .with_acks(-1)
            .with_timeout_ms(10_000)
            .with_topic_data(vec![topic]);
        self.put(version, &request)
    }

    /// Waits for the response to the oldest Produce request.
    ///
    /// # Errors
    /// As [`Connection::take`].
    pub fn receive_produce(&mut self, version: i16) -> Result<ProduceResponse, WireError> {
        let topic = only(self.take::<ProduceRequest>(version)?.responses, "topics")?;
        let response = only(topic.partition_responses, "partitions")?;
        Ok(ProduceResponse {
            error: ErrorCode(response.error_code),
            base_offset: response.base_offset,
            message: response.error_message.map(|message| message.to_string()),
        })
    }
}
