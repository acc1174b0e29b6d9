//! ConsumerGroupHeartbeat and ConsumerGroupDescribe: the consumer group protocol of KIP-848.

use std::collections::BTreeMap;

use bytes::Bytes;
use kafka_protocol::messages::consumer_group_describe_response::{Assignment, Member};
use kafka_protocol::messages::consumer_group_heartbeat_request::TopicPartitions;
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, GroupId,
};
use uuid::Uuid;

use super::{ErrorCode, WireError, only, text, topic_name};
use crate::{Connection, Reader, malformed};

/// Partitions by topic ID.
pub type AssignedPartitions = BTreeMap<Uuid, Vec<i32>>;

/// A heartbeat. `None` is sent as null, which means unchanged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerHeartbeat {
    /// Group.
    pub group_id: String,
    /// Member ID.
    pub member_id: String,
    /// Member epoch: 0 joins, -1 leaves, -2 leaves for a while.
    pub epoch: i32,
    /// Static member's instance ID.
    pub instance_id: Option<String>,
    /// Rack.
    pub rack_id: Option<String>,
    /// The rebalance timeout, -1 for no change.
    pub rebalance_timeout_ms: i32,
    /// Topics by name.
    pub topics: Option<Vec<String>>,
    /// Topics by a regular expression (not sent in version 0).
    pub topic_regex: Option<String>,
    /// The server's assignor.
    pub assignor: Option<String>,
    /// The owned partitions.
    pub owned: Option<AssignedPartitions>,
}

/// The response to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerHeartbeatResponse {
    /// Error code.
    pub error: ErrorCode,
    /// The member's ID, where the response has one.
    pub member_id: Option<String>,
    /// The member's epoch.
    pub epoch: i32,
    /// Its assignment, if the response has one.
    pub assignment: Option<AssignedPartitions>,
}

/// A consumer group as ConsumerGroupDescribe reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerDescription {
    /// Error code.
    pub error: ErrorCode,
    /// State.
    pub state: String,
    /// Group epoch and assignment epoch.
    pub epochs: (i32, i32),
    /// Assignor.
    pub assignor: String,
    /// Members, in the response's order.
    pub members: Vec<ConsumerMemberDescription>,
}

/// A member as ConsumerGroupDescribe reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerMemberDescription {
    /// Member ID.
    pub id: String,
    /// Static member's instance ID.
    pub instance_id: Option<String>,
    /// Member epoch.
    pub epoch: i32,
    /// Topics by name.
    pub topics: Vec<String>,
    /// Topics by a regular expression.
    pub topic_regex: Option<String>,
    /// Its current assignment.
    pub assignment: AssignedPartitions,
    /// Its target assignment.
    pub target: AssignedPartitions,
    /// 1 for a consumer-protocol member, 0 for a classic member, -1 if unknown (version 0).
    pub kind: i8,
}

impl Connection {
    /// ConsumerGroupHeartbeat, v0 or v1.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn consumer_heartbeat(
        &mut self,
        version: i16,
        beat: &ConsumerHeartbeat,
    ) -> Result<ConsumerHeartbeatResponse, WireError> {
        let some_text = |it: &Option<String>| it.as_deref().map(text);
        let topics = beat.topics.as_ref();
        let owned = beat.owned.as_ref().map(|held| {
            let topics = held.iter().map(|(topic, partitions)| {
                TopicPartitions::default()
                    .with_topic_id(*topic)
                    .with_partitions(partitions.clone())
            });
            topics.collect()
        });
        let request = ConsumerGroupHeartbeatRequest::default()
            .with_group_id(GroupId(text(&beat.group_id)))
            .with_member_id(text(&beat.member_id))
            .with_member_epoch(beat.epoch)
            .with_instance_id(some_text(&beat.instance_id))
            .with_rack_id(some_text(&beat.rack_id))
            .with_rebalance_timeout_ms(beat.rebalance_timeout_ms)
            .with_subscribed_topic_names(
                topics.map(|names| names.iter().map(|it| topic_name(it)).collect()),
            )
            .with_subscribed_topic_regex(some_text(&beat.topic_regex))
            .with_server_assignor(some_text(&beat.assignor))
            .with_topic_partitions(owned);
        read_response(self.round_trip(version, &request)?)
    }

    /// ConsumerGroupDescribe v1 of one group.
    ///
    /// # Errors
    /// As [`Connection::call`].
    pub fn describe_consumer_group(
        &mut self,
        group_id: &str,
    ) -> Result<ConsumerDescription, WireError> {
        let request =
            ConsumerGroupDescribeRequest::default().with_group_ids(vec![GroupId(text(group_id))]);
        let group = only(self.call(1, &request)?.groups, "groups")?;
        Ok(ConsumerDescription {
            error: ErrorCode(group.error_code),
            state: group.group_state.to_string(),
            epochs: (group.group_epoch, group.assignment_epoch),
            assignor: group.assignor_name.to_string(),
            members: group.members.into_iter().map(line).collect(),
        })
    }
}

fn line(member: Member) -> ConsumerMemberDescription {
    let some_string = |it: Option<kafka_protocol::protocol::StrBytes>| it.map(|it| it.to_string());
    let held = |it: Assignment| {
        let topics = it.topic_partitions.into_iter();
        topics.map(|it| (it.topic_id, it.partitions)).collect()
    };
    ConsumerMemberDescription {
        id: member.member_id.to_string(),
        instance_id: some_string(member.instance_id),
        epoch: member.member_epoch,
        topics: (member.subscribed_topic_names.iter())
            .map(|it| it.to_string())
            .collect(),
        topic_regex: some_string(member.subscribed_topic_regex),
        assignment: held(member.assignment),
        target: held(member.target_assignment),
        kind: member.member_type,
    }
}

/// Decoded manually, because the length check does not support nullable structs.
fn read_response(bytes: Bytes) -> Result<ConsumerHeartbeatResponse, WireError> {
    let mut from = Reader::new(bytes);
    from.i32()?;
    let error = ErrorCode(from.i16()?);
    compact_text(&mut from)?;
    let member_id = compact_text(&mut from)?;
    let epoch = from.i32()?;
    from.i32()?;
    let assignment = match from.i8()? {
        -1 => None,
        1 => Some(read_held(&mut from)?),
        _ => return Err(malformed("invalid null marker of an assignment")),
    };
    skip_tags(&mut from)?;
    Ok(ConsumerHeartbeatResponse {
        error,
        member_id,
        epoch,
        assignment,
    })
}

fn read_held(from: &mut Reader) -> Result<AssignedPartitions, WireError> {
    let mut held = AssignedPartitions::new();
    for _ in 1..from.unsigned_varint()? {
        let mut id = [0; 16];
        id.copy_from_slice(&from.take(16)?);
        let mut partitions = Vec::new();
        for _ in 1..from.unsigned_varint()? {
            partitions.push(from.i32()?);
        }
        partitions.sort_unstable();
        skip_tags(from)?;
        held.insert(Uuid::from_bytes(id), partitions);
    }
    skip_tags(from)?;
    Ok(held)
}

fn compact_text(from: &mut Reader) -> Result<Option<String>, WireError> {
    let Some(length) = from.unsigned_varint()?.checked_sub(1) else {
        return Ok(None);
    };
    let bytes = from.take(length as usize)?;
    let text = std::str::from_utf8(&bytes).map_err(|_| malformed("string is not valid UTF-8"))?;
    Ok(Some(text.to_owned()))
}

fn skip_tags(from: &mut Reader) -> Result<(), WireError> {
    for _ in 0..from.unsigned_varint()? {
        from.unsigned_varint()?;
        let size = from.unsigned_varint()?;
        from.take(size as usize)?;
    }
    Ok(())
}
