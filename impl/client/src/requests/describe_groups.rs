//! ListGroups v5, DescribeGroups v6 and OffsetDelete.

use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::{
    DescribeGroupsRequest, GroupId, ListGroupsRequest, OffsetDeleteRequest,
};

use super::{ErrorCode, TopicPartition, WireError, only, text, topic_name};
use crate::Connection;

/// A group as ListGroups v5 reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedGroup {
    /// ID.
    pub id: String,
    /// Protocol type, `consumer` for consumers of both protocols.
    pub protocol_type: String,
    /// State.
    pub state: String,
    /// Type: `classic` or `consumer`.
    pub kind: String,
}

impl Connection {
    /// The groups that the broker coordinates of these types and in these states (ListGroups v5); of all where none is named.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn list_groups_of(
        &mut self,
        types: &[&str],
        states: &[&str],
    ) -> Result<Vec<ListedGroup>, WireError> {
        let texts = |words: &[&str]| words.iter().map(|it| text(it)).collect();
        let request = ListGroupsRequest::default()
            .with_types_filter(texts(types))
            .with_states_filter(texts(states));
        let response = self.call(5, &request)?;
        let groups = response.groups.into_iter().map(|it| ListedGroup {
            id: it.group_id.to_string(),
            protocol_type: it.protocol_type.to_string(),
            state: it.group_state.to_string(),
            kind: it.group_type.to_string(),
        });
        Ok(groups.collect())
    }

    /// A group's error and state (DescribeGroups v6).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn describe_group(&mut self, group_id: &str) -> Result<(ErrorCode, String), WireError> {
        let request = DescribeGroupsRequest::default().with_groups(vec![GroupId(text(group_id))]);
        let group = only(self.call(6, &request)?.groups, "groups")?;
        Ok((ErrorCode(group.error_code), group.group_state.to_string()))
    }

    /// Deletes a group's offset of one partition (OffsetDelete v0): the request's error, or else the partition's.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn offset_delete(
        &mut self,
        group_id: &str,
        partition: &TopicPartition,
    ) -> Result<ErrorCode, WireError> {
        let deleted =
            OffsetDeleteRequestPartition::default().with_partition_index(partition.partition);
        let topic = OffsetDeleteRequestTopic::default()
            .with_name(topic_name(&partition.topic))
            .with_partitions(vec![deleted]);
        let request = OffsetDeleteRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_topics(vec![topic]);
        let response = self.call(0, &request)?;
        if response.error_code != 0 {
            return Ok(ErrorCode(response.error_code));
        }
        let topic = only(response.topics, "topics")?;
        Ok(ErrorCode(only(topic.partitions, "partitions")?.error_code))
    }
}
