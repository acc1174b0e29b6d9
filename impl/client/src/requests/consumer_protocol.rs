//! JoinGroup and SyncGroup with consumer protocol payloads, which a server-side assignor must parse.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use kafka_protocol::messages::consumer_protocol_assignment::TopicPartition;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, GroupId, JoinGroupRequest,
    SyncGroupRequest, TopicName,
};
use kafka_protocol::protocol::{Decodable, Encodable};

use super::{ErrorCode, GroupMember, JoinGroupResponse, WireError, text};
use crate::Connection;

/// The last subscription version without owned partitions.
const VERSION: i16 = 0;

fn versioned(message: &impl Encodable) -> Result<Bytes, WireError> {
    let mut bytes = BytesMut::new();
    bytes.put_i16(VERSION);
    let written = message.encode(&mut bytes, VERSION);
    written.map_err(|error| WireError::Unencodable(error.to_string()))?;
    Ok(bytes.freeze())
}

/// The partitions in an assignment; `None` if it is malformed.
fn partitions(mut assignment: Bytes) -> Option<Vec<i32>> {
    let version = assignment.try_get_i16().ok()?;
    let read = ConsumerProtocolAssignment::decode(&mut assignment, version).ok()?;
    let topics = read.assigned_partitions.into_iter();
    Some(topics.flat_map(|it| it.partitions).collect())
}

impl Connection {
    /// JoinGroup v5 of an eager consumer of this topic.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn join_to_read(
        &mut self,
        group_id: &str,
        member: &GroupMember,
        topic: &str,
    ) -> Result<JoinGroupResponse, WireError> {
        let reads = ConsumerProtocolSubscription::default().with_topics(vec![text(topic)]);
        let protocol = JoinGroupRequestProtocol::default()
            .with_name(text("range"))
            .with_metadata(versioned(&reads)?);
        let request = JoinGroupRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_session_timeout_ms(30_000)
            .with_rebalance_timeout_ms(60_000)
            .with_member_id(text(&member.member_id))
            .with_group_instance_id(member.instance_id.as_deref().map(text))
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![protocol]);
        let response = self.call(5, &request)?;
        Ok(JoinGroupResponse {
            error: ErrorCode(response.error_code),
            member: GroupMember {
                generation_id: response.generation_id,
                member_id: response.member_id.to_string(),
                instance_id: member.instance_id.clone(),
            },
            leader: response.leader.to_string(),
        })
    }

    /// SyncGroup v5, returning the assignment. As leader, the member assigns itself these partitions.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn sync_to_read(
        &mut self,
        group_id: &str,
        member: &GroupMember,
        as_leader: Option<(&str, &[i32])>,
    ) -> Result<(ErrorCode, Option<Vec<i32>>), WireError> {
        let own = as_leader.map(|(topic, partitions)| {
            let of_topic = TopicPartition::default()
                .with_topic(TopicName(text(topic)))
                .with_partitions(partitions.to_vec());
            let assigned =
                ConsumerProtocolAssignment::default().with_assigned_partitions(vec![of_topic]);
            let own = SyncGroupRequestAssignment::default().with_member_id(text(&member.member_id));
            Ok::<_, WireError>(own.with_assignment(versioned(&assigned)?))
        });
        let request = SyncGroupRequest::default()
            .with_group_id(GroupId(text(group_id)))
            .with_generation_id(member.generation_id)
            .with_member_id(text(&member.member_id))
            .with_group_instance_id(member.instance_id.as_deref().map(text))
            .with_protocol_type(Some(text("consumer")))
            .with_protocol_name(Some(text("range")))
            .with_assignments(own.transpose()?.into_iter().collect());
        let response = self.call(5, &request)?;
        Ok((
            ErrorCode(response.error_code),
            partitions(response.assignment),
        ))
    }
}
