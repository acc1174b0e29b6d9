//! ListOffsets: the end of a partition at either isolation level, and the first record of a time.

use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{BrokerId, ListOffsetsRequest};

use super::{ErrorCode, IsolationLevel, TopicPartition, WireError, only, topic_name};
use crate::Connection;

impl Connection {
    /// ListOffsets v6 for the latest offset: the high watermark, or with read_committed the last
    /// stable offset.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn latest_offset(
        &mut self,
        partition: &TopicPartition,
        isolation: IsolationLevel,
    ) -> Result<(ErrorCode, i64), WireError> {
        const LATEST: i64 = -1;
        self.offset_at(partition, LATEST, isolation)
    }

    /// ListOffsets v6: the first offset at or after this timestamp, or -1. Timestamp -2 gives the log start offset.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn offset_of_time(
        &mut self,
        partition: &TopicPartition,
        time: i64,
    ) -> Result<(ErrorCode, i64), WireError> {
        self.offset_at(partition, time, IsolationLevel::ReadUncommitted)
    }

    fn offset_at(
        &mut self,
        partition: &TopicPartition,
        time: i64,
        isolation: IsolationLevel,
    ) -> Result<(ErrorCode, i64), WireError> {
        let wanted = ListOffsetsPartition::default()
            .with_partition_index(partition.partition)
            .with_timestamp(time);
        let topic = ListOffsetsTopic::default()
            .with_name(topic_name(&partition.topic))
            .with_partitions(vec![wanted]);
        let request = ListOffsetsRequest::default()
            .with_replica_id(BrokerId(-1))
            .with_isolation_level(isolation.code())
            .with_topics(vec![topic]);
        let topic = only(self.call_within(2..=6, &request)?.topics, "topics")?;
        let response = only(topic.partitions, "partitions")?;
        Ok((ErrorCode(response.error_code), response.offset))
    }
}
