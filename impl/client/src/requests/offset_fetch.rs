//! OffsetFetch with KIP-447's requireStable.

use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::{GroupId, OffsetFetchRequest};

use super::{ErrorCode, TopicPartition, WireError, only, text, topic_name};
use crate::Connection;

/// A group's committed offset for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommittedOffset {
    /// The top-level error, or else the partition's.
    pub error: ErrorCode,
    /// The offset, -1 for none.
    pub offset: i64,
}

impl Connection {
    /// OffsetFetch v7 for one partition.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn offset_fetch(
        &mut self,
        group_id: &str,
        partition: &TopicPartition,
        require_stable: bool,
    ) -> Result<CommittedOffset, WireError> {
        let topic = OffsetFetchRequestTopic::default()
            .with_name(topic_name(&partition.topic))
            .with_partition_indexes(vec![partition.partition]);
        let request = OffsetFetchRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_topics(Some(vec![topic]))
            .with_require_stable(require_stable);
        let response = self.call(7, &request)?;
        if response.error_code != 0 {
            return Ok(CommittedOffset {
                error: ErrorCode(response.error_code),
                offset: -1,
            });
        }
        let topic = only(response.topics, "topics")?;
        let found = only(topic.partitions, "partitions")?;
        Ok(CommittedOffset {
            error: ErrorCode(found.error_code),
            offset: found.committed_offset,
        })
    }

    /// OffsetFetch v9 for one partition, optionally with a member ID and epoch.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn offset_fetch_as(
        &mut self,
        group_id: &str,
        (member_id, epoch): (Option<&str>, i32),
        partition: &TopicPartition,
    ) -> Result<CommittedOffset, WireError> {
        let topic = OffsetFetchRequestTopics::default()
            .with_name(topic_name(&partition.topic))
            .with_partition_indexes(vec![partition.partition]);
        let group = OffsetFetchRequestGroup::default()
            .with_group_id(GroupId(text(group_id)))
            .with_member_id(member_id.map(text))
            .with_member_epoch(epoch)
            .with_topics(Some(vec![topic]));
        let request = OffsetFetchRequest::default().with_groups(vec![group]);
        let group = only(self.call(9, &request)?.groups, "groups")?;
        if group.error_code != 0 {
            return Ok(CommittedOffset {
                error: ErrorCode(group.error_code),
                offset: -1,
            });
        }
        let found = only(only(group.topics, "topics")?.partitions, "partitions")?;
        Ok(CommittedOffset {
            error: ErrorCode(found.error_code),
            offset: found.committed_offset,
        })
    }

    /// OffsetFetch v7 without naming partitions: every offset of the group, in the response's order.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn offset_fetch_all(
        &mut self,
        group_id: &str,
        require_stable: bool,
    ) -> Result<Vec<(TopicPartition, CommittedOffset)>, WireError> {
        let request = OffsetFetchRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_topics(None)
            .with_require_stable(require_stable);
        let response = self.call(7, &request)?;
        let topics = response.topics.into_iter().flat_map(|topic| {
            let name = topic.name.to_string();
            topic.partitions.into_iter().map(move |found| {
                let offset = CommittedOffset {
                    error: ErrorCode(found.error_code),
                    offset: found.committed_offset,
                };
                (TopicPartition::new(&name, found.partition_index), offset)
            })
        });
        Ok(topics.collect())
    }
}
