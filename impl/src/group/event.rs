//! The inputs of a group coordinator.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::consumer_heartbeat::{ConsumerHeartbeat, ResolvedRegexes};
use super::{
    Heartbeat, JoinGroup, LeaveGroup, OffsetCommit, OffsetFetch, SyncGroup, TopicIds, Topics,
    TxnOffsetCommit,
};
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::partition::WriteTxnMarker;
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::{GroupId, LeaderEpoch, Offset, RequestId, TopicName, TopicPartition};

/// An input of [`GroupCoordinator::handle`](super::GroupCoordinator::handle).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Event {
    /// A TxnOffsetCommit request.
    TxnOffsetCommit(TxnOffsetCommit),
    /// The transaction coordinator responded to [`super::Output::AskCoordinator`], or was unreachable.
    CoordinatorAnswered {
        /// The request that awaits verification.
        request: RequestId,
        /// The coordinator's result, untranslated.
        answer: Result<(), ErrorCode>,
    },
    /// An OffsetCommit request.
    OffsetCommit {
        /// The request.
        commit: OffsetCommit,
        /// The retention time of versions 2 to 4, which overrides `offsets.retention.minutes`.
        retention_ms: Option<i64>,
    },
    /// An OffsetFetch request.
    OffsetFetch(OffsetFetch),
    /// A WriteTxnMarkers request.
    WriteTxnMarker(WriteTxnMarker),
    /// A JoinGroup request.
    JoinGroup(JoinGroup),
    /// A SyncGroup request.
    SyncGroup(SyncGroup),
    /// A Heartbeat request.
    Heartbeat(Heartbeat),
    /// A LeaveGroup request.
    LeaveGroup(LeaveGroup),
    /// A ConsumerGroupHeartbeat request. KIP-848.
    ConsumerHeartbeat {
        /// Correlates the response.
        request: RequestId,
        /// The request.
        heartbeat: Box<ConsumerHeartbeat>,
        /// The matches of the heartbeat's regex and of [those of its group](super::consumer::ConsumerGroup::regexes).
        /// An omitted regex keeps its previous matches; if it has none, the response is COORDINATOR_LOAD_IN_PROGRESS.
        regexes: ResolvedRegexes,
    },
    /// One group of a DeleteGroups request. Its offsets are deleted with it, pending ones included.
    DeleteGroup {
        /// Correlates the response.
        request: RequestId,
        /// The group.
        group: GroupId,
    },
    /// An OffsetDelete request. Deleting an absent offset succeeds.
    DeleteOffsets {
        /// Correlates the response.
        request: RequestId,
        /// The group.
        group: GroupId,
        /// The partitions whose offsets to delete.
        partitions: Vec<TopicPartition>,
    },
    /// The current topics. Takes constant time. Until the first such event, every partition is assumed to exist.
    TopicsChanged(Topics),
    /// Deletes all offsets of a topic, pending ones included (KAFKA-16168). Ignored unless the coordinator is serving.
    TopicDeleted {
        /// The topic.
        name: TopicName,
        /// Its ID. Offsets committed under another ID are retained.
        id: Option<[u8; 16]>,
    },
    /// The log is replicated (with a single replica: durable) up to this offset.
    Replicated {
        /// The new high watermark.
        up_to: Offset,
    },
    /// An append failed. It and all later appends are rolled back.
    AppendFailed {
        /// The first offset that is not durable.
        from: Offset,
    },
    /// This replica was elected leader. Ignored unless the epoch is new.
    BecomeLeader {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// Another replica was elected leader. Ignored unless the epoch is new.
    BecomeFollower {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// A follower truncates its log to where it diverges from the leader's, if
    /// [`Partition::can_truncate`](crate::partition::Partition::can_truncate).
    Truncate {
        /// The first offset to remove.
        to: Offset,
    },
    /// A follower has fetched batches from the leader.
    Replicate {
        /// The batches, in order.
        batches: Vec<RecordBatch>,
        /// The leader's high watermark.
        high_watermark: Offset,
    },
    /// A new leader replays its log from memory and starts serving. Ignored for another epoch.
    Load {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// Fires the session and rebalance timeouts that are due. Its cost does not depend on the other groups.
    ExpireMembers,
    /// [`Self::ExpireMembers`], then expires producers, offsets and empty groups. This scans all of them, so Kafka does
    /// it every ten minutes.
    Tick,
    /// The wall clock was stepped. Session and rebalance deadlines move with it; retention follows the new time.
    ClockSet {
        /// The step, negative if the clock went back.
        by_ms: i64,
    },
    /// [`Self::TopicDeleted`] for several names and IDs, with one scan of the offsets.
    TopicsDeleted(Arc<BTreeMap<TopicName, Option<[u8; 16]>>>),
    /// A TxnOffsetCommit request of version 6 or later, which identifies topics by ID (KIP-1319).
    TxnOffsetCommitById {
        /// The request, with the names that its topic IDs had when it arrived.
        commit: TxnOffsetCommit,
        /// The IDs.
        topic_ids: TopicIds,
    },
    /// Lowers the committed and pending offsets of each key to its limit, because the partition has lost the records from there on.
    LowerOffsets(Vec<(OffsetCommitKey, Offset)>),
}

impl Event {
    /// The group whose members this request can change.
    pub(super) fn group(&self) -> Option<&GroupId> {
        match self {
            Self::OffsetCommit { commit, .. } => Some(&commit.group),
            Self::JoinGroup(join) => Some(&join.group),
            Self::SyncGroup(sync) => Some(&sync.group),
            Self::Heartbeat(heartbeat) => Some(&heartbeat.group),
            Self::LeaveGroup(leave) => Some(&leave.group),
            Self::ConsumerHeartbeat { heartbeat, .. } => Some(&heartbeat.group),
            Self::DeleteGroup { group, .. } => Some(group),
            Self::TxnOffsetCommit(_)
            | Self::TxnOffsetCommitById { .. }
            | Self::CoordinatorAnswered { .. }
            | Self::OffsetFetch(_)
            | Self::WriteTxnMarker(_)
            | Self::DeleteOffsets { .. }
            | Self::TopicsChanged(_)
            | Self::TopicDeleted { .. }
            | Self::TopicsDeleted(_)
            | Self::LowerOffsets(_)
            | Self::Replicated { .. }
            | Self::AppendFailed { .. }
            | Self::BecomeLeader { .. }
            | Self::BecomeFollower { .. }
            | Self::Truncate { .. }
            | Self::Replicate { .. }
            | Self::Load { .. }
            | Self::ExpireMembers
            | Self::Tick
            | Self::ClockSet { .. } => None,
        }
    }
}
