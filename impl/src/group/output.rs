//! The outputs of a group coordinator.

use super::consumer_error::ConsumerGroupError;
use super::consumer_heartbeat::HeartbeatAnswer;
use super::{Answer, GroupError, TxnOffsetCommitError};
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::types::{Offset, ProducerIdAndEpoch, RequestId, TopicPartition, TransactionalId};

/// An action for the caller of [`GroupCoordinator::handle`](super::GroupCoordinator::handle) to carry out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Output {
    /// Append the batch to the log.
    Append(RecordBatch),
    /// Truncate the log.
    Truncate {
        /// The first offset to remove.
        to: Offset,
    },
    /// Send AddPartitionsToTxn for this `__consumer_offsets` partition to the transaction coordinator, and report the
    /// result as [`super::Event::CoordinatorAnswered`].
    AskCoordinator {
        /// The request that awaits verification.
        request: RequestId,
        /// The producer's transactional ID.
        transactional_id: TransactionalId,
        /// The producer ID and epoch of the commit.
        producer: ProducerIdAndEpoch,
        /// Whether the partition must already be in the transaction (TV1), or is added to it (TV2).
        verify_only: bool,
    },
    /// Send a response.
    Reply {
        /// The request.
        request: RequestId,
        /// Its response.
        response: Response,
    },
}

impl Output {
    pub(super) fn reply(request: RequestId, response: impl Into<Response>) -> Self {
        let response = response.into();
        Self::Reply { request, response }
    }
}

/// Each partition's result, in request order.
pub(super) type OffsetDeletions = Vec<(TopicPartition, Result<(), GroupError>)>;

/// A response of the group coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Response {
    /// To an offset commit or fetch, a marker, or a membership request of the classic protocol.
    Classic(Answer),
    /// To ConsumerGroupHeartbeat.
    ConsumerHeartbeat(Result<HeartbeatAnswer, ConsumerGroupError>),
    /// To one group of DeleteGroups.
    DeleteGroup(Result<(), GroupError>),
    /// To OffsetDelete, by partition in request order.
    DeleteOffsets(Result<OffsetDeletions, GroupError>),
    /// To [`Event::TxnOffsetCommitById`](super::Event::TxnOffsetCommitById), by partition in request order.
    TxnOffsetCommitById(Vec<(TopicPartition, Result<(), TxnOffsetCommitError>)>),
}

impl Response {
    /// The error response to send instead when the append fails or leadership is lost.
    pub(super) fn rejected(self, code: ErrorCode) -> Self {
        match self {
            Self::Classic(response) => Self::Classic(response.rejected(code)),
            Self::ConsumerHeartbeat(_) => Self::ConsumerHeartbeat(Err(code.into())),
            Self::DeleteGroup(_) => Self::DeleteGroup(Err(code.into())),
            Self::DeleteOffsets(_) => Self::DeleteOffsets(Err(code.into())),
            Self::TxnOffsetCommitById(mut results) => {
                for (_, result) in &mut results {
                    *result = result.and(Err(code.into()));
                }
                Self::TxnOffsetCommitById(results)
            }
        }
    }
}

impl From<Answer> for Response {
    fn from(response: Answer) -> Self {
        Self::Classic(response)
    }
}
