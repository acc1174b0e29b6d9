//! The members' view of the group, and their side of the classic rebalance protocol.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use fencepost::client::ConsumerGroupMetadata;
use fencepost::error_code::ErrorCode;
use fencepost::types::{GenerationId, GroupId, MemberId};
use fencepost_broker::protocol::producer::topic_name;
use itertools::Itertools;
use kafka_protocol::messages::consumer_protocol_assignment::TopicPartition as Assigned;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::offset_fetch_request::OffsetFetchRequestTopic;
use kafka_protocol::messages::sync_group_request::SyncGroupRequestAssignment;
use kafka_protocol::messages::{
    ConsumerProtocolAssignment, ConsumerProtocolSubscription, GroupId as WireGroupId,
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, OffsetFetchRequest, OffsetFetchResponse,
    SyncGroupRequest,
};
use kafka_protocol::protocol::{Decodable, Encodable, StrBytes};

use super::producer::TOPIC;
use super::records::key;
use super::{Connection, Context, Target};
use crate::history::Key;
use crate::network::Cut;
use crate::plan::PARTITIONS;

pub(super) const GROUP: &str = "group";
const PROTOCOL: &str = "by-number";
pub(super) const SESSION_MS: i32 = 1500;
const RETRY: Duration = Duration::from_millis(40);
/// MEMBER_ID_REQUIRED, which the state machines represent as a rejection that carries a member ID.
const MEMBER_ID_REQUIRED: i16 = 79;

/// A member of the group, in one generation.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) metadata: ConsumerGroupMetadata,
    /// Its assigned partitions.
    pub(super) assigned: Vec<i32>,
}

fn text(value: &str) -> StrBytes {
    StrBytes::from_string(value.to_owned())
}

pub(super) fn coordinator() -> Target {
    Target::Group(GROUP.to_owned())
}

fn group() -> WireGroupId {
    WireGroupId(text(GROUP))
}

/// The subscription in Kafka's consumer protocol format, which the coordinator must parse in a group that mixes both protocols.
pub(super) fn subscription() -> Bytes {
    let reads = ConsumerProtocolSubscription::default().with_topics(vec![text(TOPIC)]);
    versioned(&reads)
}

fn assignment(partitions: Vec<i32>) -> Bytes {
    let of_topic = Assigned::default()
        .with_topic(topic_name(TOPIC))
        .with_partitions(partitions);
    versioned(&ConsumerProtocolAssignment::default().with_assigned_partitions(vec![of_topic]))
}

pub(super) fn versioned(message: &impl Encodable) -> Bytes {
    let mut bytes = BytesMut::new();
    bytes.put_i16(0);
    message
        .encode(&mut bytes, 0)
        .expect("the protocol supports version 0");
    bytes.freeze()
}

fn partitions(mut assignment: Bytes) -> Vec<i32> {
    let version = assignment.try_get_i16().unwrap_or_default();
    let read = ConsumerProtocolAssignment::decode(&mut assignment, version);
    let topics = read.map_or_else(|_| Vec::new(), |it| it.assigned_partitions);
    topics.into_iter().flat_map(|it| it.partitions).collect()
}

/// Joins the group, with the previous member ID if there is one, and waits for the rebalance to complete.
pub(super) async fn join(
    context: &Context,
    connection: &Connection,
    member_id: &mut String,
) -> Result<Member, Cut> {
    loop {
        let protocol = JoinGroupRequestProtocol::default()
            .with_name(text(PROTOCOL))
            .with_metadata(subscription());
        let request = JoinGroupRequest::default()
            .with_group_id(group())
            .with_session_timeout_ms(SESSION_MS)
            .with_rebalance_timeout_ms(SESSION_MS)
            .with_member_id(text(member_id))
            .with_protocol_type(text("consumer"))
            .with_protocols(vec![protocol]);
        let joined = connection
            .call(context.api_version(7, 1..=9), &request)
            .await?;
        connection.expect_leader(joined.error_code).await?;
        match joined.error_code {
            0 => {
                *member_id = joined.member_id.to_string();
                if let Some(member) = sync(connection, &joined).await? {
                    return Ok(member);
                }
            }
            MEMBER_ID_REQUIRED => *member_id = joined.member_id.to_string(),
            // The group has changed protocol, and the member ID is still valid.
            code if code == ErrorCode::RebalanceInProgress.code() => {}
            _ => {
                member_id.clear();
                context.pause(RETRY).await;
            }
        }
    }
}

/// Sends SyncGroup, with all assignments if this member is the leader. Returns `None` if another rebalance has begun.
async fn sync(connection: &Connection, joined: &JoinGroupResponse) -> Result<Option<Member>, Cut> {
    let members = joined.members.iter().map(|it| it.member_id.clone());
    let members: Vec<StrBytes> = members.sorted().collect();
    let assignments = members.iter().enumerate().map(|(place, member_id)| {
        let theirs = (0..PARTITIONS).filter(|it| *it as usize % members.len() == place);
        SyncGroupRequestAssignment::default()
            .with_member_id(member_id.clone())
            .with_assignment(assignment(theirs.collect()))
    });
    let request = SyncGroupRequest::default()
        .with_group_id(group())
        .with_generation_id(joined.generation_id)
        .with_member_id(joined.member_id.clone())
        .with_protocol_type(Some(text("consumer")))
        .with_protocol_name(Some(text(PROTOCOL)))
        .with_assignments(assignments.collect());
    let synced = connection.call(5, &request).await?;
    if synced.error_code != 0 {
        return Ok(None);
    }
    Ok(Some(Member {
        metadata: ConsumerGroupMetadata {
            group: GroupId::new(GROUP),
            generation: GenerationId::from_wire(joined.generation_id),
            member_id: MemberId::new(&joined.member_id),
            instance_id: None,
        },
        assigned: partitions(synced.assignment),
    }))
}

/// Whether the member is still in the group and no rebalance has begun.
pub(super) async fn is_current(connection: &Connection, member: &Member) -> Result<bool, Cut> {
    let metadata = &member.metadata;
    let request = HeartbeatRequest::default()
        .with_group_id(group())
        .with_generation_id(metadata.generation.map_or(-1, |it| it.get()))
        .with_member_id(text(metadata.member_id.as_str()));
    let code = connection.call(4, &request).await?.error_code;
    connection.expect_leader(code).await?;
    Ok(code == 0)
}

/// Fetches the group's committed offsets, waiting until no open transaction can change them.
pub(crate) async fn committed_offsets(
    context: &Context,
    connection: &Connection,
    partitions: &[i32],
) -> Result<BTreeMap<Key, i64>, Cut> {
    loop {
        let topic = OffsetFetchRequestTopic::default()
            .with_name(topic_name(TOPIC))
            .with_partition_indexes(partitions.to_vec());
        let request = OffsetFetchRequest::default()
            .with_group_id(group())
            .with_topics(Some(vec![topic]))
            .with_require_stable(true);
        let response: OffsetFetchResponse = connection.call(7, &request).await?;
        connection.expect_leader(response.error_code).await?;
        let topics = response.topics.iter();
        let lines = topics.flat_map(|it| &it.partitions).collect_vec();
        let is_settled = lines
            .iter()
            .all(|it| it.error_code == ErrorCode::None.code());
        if response.error_code == 0 && is_settled {
            let offsets = lines.iter();
            let offsets = offsets.map(|it| (key(TOPIC, it.partition_index), it.committed_offset));
            return Ok(offsets.map(|(key, offset)| (key, offset.max(0))).collect());
        }
        context.pause(RETRY).await;
    }
}
