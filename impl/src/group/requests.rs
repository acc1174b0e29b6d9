//! The offset requests, and the membership requests of the classic protocol.

use bytes::Bytes;

use super::generation::MemberIdentity;
use crate::types::{
    GenerationId, GroupId, GroupInstanceId, LeaderEpoch, MemberId, Offset, ProducerIdAndEpoch,
    RequestId, TopicPartition, TransactionalId,
};

/// One offset to commit.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OffsetToCommit {
    /// The partition.
    pub partition: TopicPartition,
    /// The next offset that the group wants to read.
    pub offset: Offset,
    /// The leader epoch of the last record read.
    pub leader_epoch: Option<LeaderEpoch>,
    /// Opaque client metadata.
    pub metadata: String,
}

/// Commit offsets as part of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TxnOffsetCommit {
    /// Correlates the response.
    pub request: RequestId,
    /// The request version.
    pub version: i16,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The producer ID and epoch in the request.
    pub producer: ProducerIdAndEpoch,
    /// The group ID.
    pub group: GroupId,
    /// The member's group metadata, from version 3 (KIP-447).
    pub member: MemberIdentity,
    /// The offsets.
    pub offsets: Vec<OffsetToCommit>,
}

/// Commit offsets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetCommit {
    /// Correlates the response.
    pub request: RequestId,
    /// The group ID.
    pub group: GroupId,
    /// The member's group metadata.
    pub member: MemberIdentity,
    /// The offsets.
    pub offsets: Vec<OffsetToCommit>,
}

/// Read committed offsets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct OffsetFetch {
    /// Correlates the response.
    pub request: RequestId,
    /// The group ID.
    pub group: GroupId,
    /// The partitions; `None` for all.
    pub partitions: Option<Vec<TopicPartition>>,
    /// Whether a pending transactional offset causes an error instead of returning the committed one. From version 7
    /// (KIP-447).
    pub require_stable: bool,
}

/// Join a group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JoinGroup {
    /// Correlates the response.
    pub request: RequestId,
    /// The group ID.
    pub group: GroupId,
    /// The member's ID, empty at first.
    pub member_id: MemberId,
    /// The member's instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// A unique member ID, used if the member needs one.
    pub fresh_member_id: MemberId,
    /// Whether a member without an ID must join again with the fresh one. Version 4 and later.
    pub require_known_member_id: bool,
    /// The client's ID.
    pub client_id: String,
    /// The client's host.
    pub client_host: String,
    /// The session timeout, in milliseconds.
    pub session_timeout_ms: i32,
    /// The rebalance timeout, in milliseconds.
    pub rebalance_timeout_ms: i32,
    /// The protocol type, such as `consumer`.
    pub protocol_type: String,
    /// The supported protocols in order of preference, each with its subscription.
    pub protocols: Vec<(String, Bytes)>,
}

/// SyncGroup: fetches the member's assignment. The leader also submits all assignments.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SyncGroup {
    /// Correlates the response.
    pub request: RequestId,
    /// The group ID.
    pub group: GroupId,
    /// The member ID.
    pub member_id: MemberId,
    /// The member's instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// The member's generation.
    pub generation: GenerationId,
    /// From the leader: everyone's assignment.
    pub assignments: Vec<(MemberId, Bytes)>,
}

/// Stay in the group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Heartbeat {
    /// Correlates the response.
    pub request: RequestId,
    /// The group ID.
    pub group: GroupId,
    /// The member ID.
    pub member_id: MemberId,
    /// The member's instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// The member's generation.
    pub generation: GenerationId,
}

/// Leave the group.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaveGroup {
    /// Correlates the response.
    pub request: RequestId,
    /// The group ID.
    pub group: GroupId,
    /// The member ID.
    pub member_id: MemberId,
    /// The member's instance ID.
    pub instance_id: Option<GroupInstanceId>,
}
