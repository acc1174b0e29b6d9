//! The released input and effect types, and their conversions.

use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::group::{
    Answer, Event, GroupError, Heartbeat, JoinGroup, LeaveGroup, OffsetCommit, OffsetFetch, Output,
    Response, SyncGroup, TxnOffsetCommit,
};
use crate::partition::WriteTxnMarker;
use crate::types::{
    LeaderEpoch, Offset, ProducerIdAndEpoch, RequestId, TopicPartition, TransactionalId,
};

/// A subset of [`Event`], which supersedes it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// See [`Event::TxnOffsetCommit`].
    TxnOffsetCommit(TxnOffsetCommit),
    /// See [`Event::CoordinatorAnswered`].
    CoordinatorAnswered {
        /// The request that awaits verification.
        request: RequestId,
        /// The coordinator's result, untranslated.
        answer: Result<(), ErrorCode>,
    },
    /// See [`Event::OffsetCommit`].
    OffsetCommit(OffsetCommit),
    /// See [`Event::OffsetFetch`].
    OffsetFetch(OffsetFetch),
    /// See [`Event::WriteTxnMarker`].
    WriteTxnMarker(WriteTxnMarker),
    /// See [`Event::JoinGroup`].
    JoinGroup(JoinGroup),
    /// See [`Event::SyncGroup`].
    SyncGroup(SyncGroup),
    /// See [`Event::Heartbeat`].
    Heartbeat(Heartbeat),
    /// See [`Event::LeaveGroup`].
    LeaveGroup(LeaveGroup),
    /// See [`Event::Replicated`].
    Replicated {
        /// The new high watermark.
        up_to: Offset,
    },
    /// See [`Event::AppendFailed`].
    AppendFailed {
        /// The first offset that is not durable.
        from: Offset,
    },
    /// See [`Event::BecomeLeader`].
    BecomeLeader {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// See [`Event::Load`].
    Load {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// See [`Event::BecomeFollower`].
    BecomeFollower {
        /// The leader epoch.
        leader_epoch: LeaderEpoch,
    },
    /// See [`Event::Truncate`].
    Truncate {
        /// The first offset to remove.
        to: Offset,
    },
    /// See [`Event::Replicate`].
    Replicate {
        /// The batches, in order.
        batches: Vec<RecordBatch>,
        /// The leader's high watermark.
        high_watermark: Offset,
    },
    /// See [`Event::Tick`].
    Tick,
}

/// A subset of [`Output`], which supersedes it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// See [`Output::Append`].
    Append(RecordBatch),
    /// See [`Output::Truncate`].
    Truncate {
        /// The first offset to remove.
        to: Offset,
    },
    /// See [`Output::AskCoordinator`].
    AskCoordinator {
        /// The request that awaits verification.
        request: RequestId,
        /// The transactional ID.
        transactional_id: TransactionalId,
        /// The producer of the write.
        producer: ProducerIdAndEpoch,
        /// Whether the partition must already be in the transaction (TV1), or is added to it (TV2).
        verify_only: bool,
    },
    /// See [`Output::Reply`].
    Reply {
        /// The request.
        request: RequestId,
        /// The response.
        answer: Answer,
    },
}

/// The result of OffsetDelete.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DeletedOffsets {
    /// The effects to carry out before responding.
    pub effects: Vec<Effect>,
    /// Each partition's result, in request order.
    pub results: Vec<(TopicPartition, Result<(), GroupError>)>,
}

impl From<Input> for Event {
    fn from(input: Input) -> Self {
        match input {
            Input::OffsetCommit(commit) => Self::OffsetCommit {
                commit,
                retention_ms: None,
            },
            Input::TxnOffsetCommit(commit) => Self::TxnOffsetCommit(commit),
            Input::OffsetFetch(fetch) => Self::OffsetFetch(fetch),
            Input::JoinGroup(join) => Self::JoinGroup(join),
            Input::SyncGroup(sync) => Self::SyncGroup(sync),
            Input::Heartbeat(heartbeat) => Self::Heartbeat(heartbeat),
            Input::LeaveGroup(leave) => Self::LeaveGroup(leave),
            Input::Load { leader_epoch } => Self::Load { leader_epoch },
            Input::CoordinatorAnswered { request, answer } => {
                Self::CoordinatorAnswered { request, answer }
            }
            Input::WriteTxnMarker(marker) => Self::WriteTxnMarker(marker),
            Input::Replicated { up_to } => Self::Replicated { up_to },
            Input::AppendFailed { from } => Self::AppendFailed { from },
            Input::BecomeLeader { leader_epoch } => Self::BecomeLeader { leader_epoch },
            Input::BecomeFollower { leader_epoch } => Self::BecomeFollower { leader_epoch },
            Input::Truncate { to } => Self::Truncate { to },
            Input::Replicate {
                batches,
                high_watermark,
            } => Self::Replicate {
                batches,
                high_watermark,
            },
            Input::Tick => Self::Tick,
        }
    }
}

impl Event {
    /// Passes the event through a hook written for [`Input`]. Events that `Input` cannot express bypass the hook.
    #[must_use]
    pub fn map_input(self, hook: impl FnOnce(Input) -> Input) -> Self {
        let input = match self {
            Self::OffsetCommit {
                commit,
                retention_ms: None,
            } => Input::OffsetCommit(commit),
            Self::TxnOffsetCommit(commit) => Input::TxnOffsetCommit(commit),
            Self::OffsetFetch(fetch) => Input::OffsetFetch(fetch),
            Self::JoinGroup(join) => Input::JoinGroup(join),
            Self::SyncGroup(sync) => Input::SyncGroup(sync),
            Self::Heartbeat(heartbeat) => Input::Heartbeat(heartbeat),
            Self::LeaveGroup(leave) => Input::LeaveGroup(leave),
            Self::Load { leader_epoch } => Input::Load { leader_epoch },
            Self::CoordinatorAnswered { request, answer } => {
                Input::CoordinatorAnswered { request, answer }
            }
            Self::WriteTxnMarker(marker) => Input::WriteTxnMarker(marker),
            Self::Replicated { up_to } => Input::Replicated { up_to },
            Self::AppendFailed { from } => Input::AppendFailed { from },
            Self::BecomeLeader { leader_epoch } => Input::BecomeLeader { leader_epoch },
            Self::BecomeFollower { leader_epoch } => Input::BecomeFollower { leader_epoch },
            Self::Truncate { to } => Input::Truncate { to },
            Self::Replicate {
                batches,
                high_watermark,
            } => Input::Replicate {
                batches,
                high_watermark,
            },
            Self::Tick => Input::Tick,
            newer => return newer,
        };
        hook(input).into()
    }
}

impl From<Effect> for Output {
    fn from(effect: Effect) -> Self {
        match effect {
            Effect::Append(batch) => Self::Append(batch),
            Effect::Truncate { to } => Self::Truncate { to },
            Effect::AskCoordinator {
                request,
                transactional_id,
                producer,
                verify_only,
            } => Self::AskCoordinator {
                request,
                transactional_id,
                producer,
                verify_only,
            },
            Effect::Reply { request, answer } => Self::reply(request, answer),
        }
    }
}

impl TryFrom<Output> for Effect {
    type Error = Output;

    fn try_from(output: Output) -> Result<Self, Output> {
        Ok(match output {
            Output::Append(batch) => Self::Append(batch),
            Output::Truncate { to } => Self::Truncate { to },
            Output::AskCoordinator {
                request,
                transactional_id,
                producer,
                verify_only,
            } => Self::AskCoordinator {
                request,
                transactional_id,
                producer,
                verify_only,
            },
            Output::Reply {
                request,
                response: Response::Classic(response),
            } => Self::Reply {
                request,
                answer: response,
            },
            newer @ Output::Reply { .. } => return Err(newer),
        })
    }
}

impl Output {
    /// Passes the output through a hook written for [`Effect`]. Outputs that `Effect` cannot express bypass the hook.
    #[must_use]
    pub fn map_effect(self, hook: impl FnOnce(Effect) -> Effect) -> Self {
        Effect::try_from(self).map_or_else(|newer| newer, |effect| hook(effect).into())
    }
}
