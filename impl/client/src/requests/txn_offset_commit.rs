//! TxnOffsetCommit: offsets committed in a transaction.

use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    GroupId, ProducerId, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use uuid::Uuid;

use super::{
    ErrorCode, Producer, TopicPartition, WireError, only, text, topic_name, transactional_id,
};
use crate::Connection;

/// The committing member, for KIP-447's check (v3 and later).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMember {
    /// Generation of a classic group or member epoch, -1 for none.
    pub generation_id: i32,
    /// Member ID, empty for none.
    pub member_id: String,
    /// Static member's instance ID.
    pub instance_id: Option<String>,
}

impl GroupMember {
    /// No group metadata, as clients before KIP-447 commit.
    #[must_use]
    pub fn unknown() -> Self {
        Self {
            generation_id: -1,
            member_id: String::new(),
            instance_id: None,
        }
    }
}

/// A request to commit one partition's offset.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnOffsetCommit<'a> {
    /// Transactional ID.
    pub transactional_id: &'a str,
    /// Producer ID and epoch.
    pub producer: Producer,
    /// Group.
    pub group_id: &'a str,
    /// Group metadata (not sent below v3).
    pub member: GroupMember,
    /// Partition whose offset it is.
    pub partition: TopicPartition,
    /// The offset.
    pub offset: i64,
}

impl Connection {
    /// TxnOffsetCommit, v0 to v5.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn txn_offset_commit(
        &mut self,
        version: i16,
        commit: &TxnOffsetCommit<'_>,
    ) -> Result<ErrorCode, WireError> {
        only_error(self.call(version, &request(version, commit))?)
    }

    /// TxnOffsetCommit v6, which sends `topic_id` instead of the topic's name (KIP-1319).
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn txn_offset_commit_by_id(
        &mut self,
        commit: &TxnOffsetCommit<'_>,
        topic_id: Uuid,
    ) -> Result<ErrorCode, WireError> {
        let mut request = request(6, commit);
        request.topics[0].topic_id = topic_id;
        let response = self.call(6, &request)?;
        let ids = Vec::from_iter(response.topics.iter().map(|topic| topic.topic_id));
        if ids != [topic_id] {
            return Err(WireError::Malformed(format!(
                "a response for topic IDs {ids:?}, not {topic_id}"
            )));
        }
        only_error(response)
    }
}

fn request(version: i16, commit: &TxnOffsetCommit<'_>) -> TxnOffsetCommitRequest {
    let partition = TxnOffsetCommitRequestPartition::default()
        .with_partition_index(commit.partition.partition)
        .with_committed_offset(commit.offset)
        .with_committed_metadata(Some(text("")));
    let topic = TxnOffsetCommitRequestTopic::default()
        .with_name(topic_name(&commit.partition.topic))
        .with_partitions(vec![partition]);
    let mut request = TxnOffsetCommitRequest::default()
        .with_transactional_id(transactional_id(commit.transactional_id))
        .with_group_id(GroupId(text(commit.group_id)))
        .with_producer_id(ProducerId(commit.producer.id))
        .with_producer_epoch(commit.producer.epoch)
        .with_topics(vec![topic]);
    if version >= 3 {
        request = request
            .with_generation_id_or_member_epoch(commit.member.generation_id)
            .with_member_id(text(&commit.member.member_id))
            .with_group_instance_id(commit.member.instance_id.as_deref().map(text));
    }
    request
}

fn only_error(response: TxnOffsetCommitResponse) -> Result<ErrorCode, WireError> {
    let topic = only(response.topics, "topics")?;
    Ok(ErrorCode(only(topic.partitions, "partitions")?.error_code))
}
