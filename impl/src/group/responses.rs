//! The responses to offset requests, markers, and membership requests of the classic protocol.

use bytes::Bytes;

use super::offsets::CommittedOffset;
use crate::error_code::ErrorCode;
use crate::types::{GenerationId, GroupInstanceId, MemberId, TopicPartition};

/// A member in the leader's JoinGroup response.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct JoinedMember {
    /// Its ID.
    pub member_id: MemberId,
    /// Its instance ID.
    pub instance_id: Option<GroupInstanceId>,
    /// Its subscription for the chosen protocol.
    pub subscription: Bytes,
}

/// A successful JoinGroup response.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Joined {
    /// The generation.
    pub generation: GenerationId,
    /// The chosen protocol.
    pub protocol: String,
    /// The group leader.
    pub leader: MemberId,
    /// The member's own ID.
    pub member_id: MemberId,
    /// All members for the leader, and empty otherwise.
    pub members: Vec<JoinedMember>,
}

/// A JoinGroup error response.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NotJoined {
    /// The error code.
    pub code: ErrorCode,
    /// The member ID for the retry.
    pub member_id: MemberId,
}

/// One partition's result.
pub type PartitionResult<T> = (TopicPartition, Result<T, ErrorCode>);

/// A response, by API.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Answer {
    /// To TxnOffsetCommit, by partition in the order of the request.
    TxnOffsetCommit(Vec<PartitionResult<()>>),
    /// To OffsetCommit, by partition in the order of the request.
    OffsetCommit(Vec<PartitionResult<()>>),
    /// To OffsetFetch: `None` where nothing is committed. An error of the whole request stands alone.
    OffsetFetch(Result<Vec<PartitionResult<Option<CommittedOffset>>>, ErrorCode>),
    /// To a marker.
    WriteTxnMarker(Result<(), ErrorCode>),
    /// To JoinGroup.
    JoinGroup(Result<Joined, NotJoined>),
    /// To SyncGroup: the member's assignment.
    SyncGroup(Result<Bytes, ErrorCode>),
    /// To Heartbeat.
    Heartbeat(Result<(), ErrorCode>),
    /// To LeaveGroup.
    LeaveGroup(Result<(), ErrorCode>),
}

impl Answer {
    /// The error response to send instead if the append is rolled back or leadership is lost.
    pub(super) fn rejected(self, code: ErrorCode) -> Self {
        let each = |results: Vec<PartitionResult<()>>| {
            results
                .into_iter()
                .map(|(partition, result)| (partition, result.and(Err(code))))
                .collect()
        };
        match self {
            Self::TxnOffsetCommit(results) => Self::TxnOffsetCommit(each(results)),
            Self::OffsetCommit(results) => Self::OffsetCommit(each(results)),
            Self::OffsetFetch(_) => Self::OffsetFetch(Err(code)),
            Self::WriteTxnMarker(_) => Self::WriteTxnMarker(Err(match code {
                ErrorCode::NotCoordinator => ErrorCode::NotLeaderOrFollower,
                other => other,
            })),
            Self::JoinGroup(response) => Self::JoinGroup(Err(NotJoined {
                code,
                member_id: match response {
                    Ok(joined) => joined.member_id,
                    Err(rejection) => rejection.member_id,
                },
            })),
            Self::SyncGroup(_) => Self::SyncGroup(Err(code)),
            Self::Heartbeat(_) => Self::Heartbeat(Err(code)),
            Self::LeaveGroup(_) => Self::LeaveGroup(Err(code)),
        }
    }
}
