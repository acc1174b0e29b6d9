//! Fetch: a partition's log at either isolation level, with the aborted list.

use std::time::Duration;

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::{BrokerId, FetchRequest};

use super::{ErrorCode, TopicPartition, WireError, only, topic_name};
use crate::batch::{Tolerance, read_all};
use crate::{BatchView, Connection};

const MAX_BYTES: usize = 8 * 1024 * 1024;

/// `isolation.level`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum IsolationLevel {
    /// Everything below the high watermark.
    ReadUncommitted,
    /// Everything below the last stable offset, with the list of aborted transactions.
    ReadCommitted,
}

impl IsolationLevel {
    /// The number on the wire.
    #[must_use]
    pub const fn code(self) -> i8 {
        match self {
            Self::ReadUncommitted => 0,
            Self::ReadCommitted => 1,
        }
    }
}

/// The response for the one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FetchResponse {
    /// Error code.
    pub error: ErrorCode,
    /// High watermark, -1 after an error.
    pub high_watermark: i64,
    /// Last stable offset, -1 where the broker gives none.
    pub last_stable_offset: i64,
    /// Log start offset.
    pub log_start_offset: i64,
    /// Aborted transactions as (producer ID, first offset); null (none) for read_uncommitted.
    pub aborted: Option<Vec<(i64, i64)>>,
    /// The batches, control batches included.
    pub batches: Vec<BatchView>,
}

impl Connection {
    /// Fetch v12 without a session: up to 8 MiB from `offset`, without waiting for data.
    ///
    /// # Errors
    /// As [`Connection::call`] and [`crate::read_batches`].
    pub fn fetch(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        isolation: IsolationLevel,
    ) -> Result<FetchResponse, WireError> {
        let (response, _) = self.fetch_up_to(partition, offset, isolation, MAX_BYTES)?;
        Ok(response)
    }

    /// Fetch without a session or a wait: up to `max_bytes` from `offset`. Also returns the number of bytes fetched.
    ///
    /// # Errors
    /// As [`Connection::fetch`].
    pub fn fetch_up_to(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        isolation: IsolationLevel,
        max_bytes: usize,
    ) -> Result<(FetchResponse, usize), WireError> {
        let data = self.partition_data(partition, offset, isolation, max_bytes, Duration::ZERO)?;
        let size = data.records.as_ref().map_or(0, Bytes::len);
        Ok((decode(data, Tolerance::Nothing)?, size))
    }

    /// Fetches as a `read_committed` consumer does: it waits for data, and needs only the key of a marker.
    ///
    /// # Errors
    /// As [`Connection::fetch`].
    #[doc(hidden)]
    pub fn poll(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        max_wait: Duration,
    ) -> Result<FetchResponse, WireError> {
        let isolation = IsolationLevel::ReadCommitted;
        let data = self.partition_data(partition, offset, isolation, MAX_BYTES, max_wait)?;
        decode(data, Tolerance::MalformedMarkers)
    }

    /// The raw batches, from the one that contains `offset`.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn fetch_log(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        max_bytes: usize,
    ) -> Result<(ErrorCode, Bytes), WireError> {
        let isolation = IsolationLevel::ReadUncommitted;
        let data = self.partition_data(partition, offset, isolation, max_bytes, Duration::ZERO)?;
        Ok((ErrorCode(data.error_code), data.records.unwrap_or_default()))
    }

    fn partition_data(
        &mut self,
        partition: &TopicPartition,
        offset: i64,
        isolation: IsolationLevel,
        max_bytes: usize,
        max_wait: Duration,
    ) -> Result<PartitionData, WireError> {
        let max_bytes = i32::try_from(max_bytes).unwrap_or(i32::MAX);
        let wanted = FetchPartition::default()
            .with_partition(partition.partition)
            .with_fetch_offset(offset)
            .with_partition_max_bytes(max_bytes);
        let topic = FetchTopic::default()
            .with_topic(topic_name(&partition.topic))
            .with_partitions(vec![wanted]);
        let request = FetchRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_max_wait_ms(max_wait.as_millis().try_into().unwrap_or(i32::MAX))
            .with_min_bytes(i32::from(!max_wait.is_zero()))
            .with_max_bytes(max_bytes)
            .with_isolation_level(isolation.code())
            .with_session_id(0)
            .with_session_epoch(-1)
            .with_topics(vec![topic]);
        let response = self.call_within(4..=12, &request)?;
        if response.error_code != 0 {
            return Err(WireError::Malformed(format!(
                "Fetch session error {}",
                ErrorCode(response.error_code)
            )));
        }
        only(only(response.responses, "topics")?.partitions, "partitions")
    }
}

fn decode(data: PartitionData, tolerance: Tolerance) -> Result<FetchResponse, WireError> {
    Ok(FetchResponse {
        error: ErrorCode(data.error_code),
        high_watermark: data.high_watermark,
        last_stable_offset: data.last_stable_offset,
        log_start_offset: data.log_start_offset,
        aborted: data.aborted_transactions.map(|list| {
            list.iter()
                .map(|aborted| (aborted.producer_id.0, aborted.first_offset))
                .collect()
        }),
        batches: read_all(&data.records.unwrap_or_default(), tolerance)?,
    })
}
