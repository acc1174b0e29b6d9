//! The inputs of a partition.

use super::CheckedRecords;
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::first_batch::Start;
use crate::types::{
    CoordinatorEpoch, LeaderEpoch, Offset, ProducerEpoch, ProducerId, RequestId, TransactionResult,
    TransactionVersion, TransactionalId,
};

/// When a Produce request is acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Acks {
    /// Never: `acks=0`.
    None,
    /// Once the leader has appended: `acks=1`.
    Leader,
    /// Once the high watermark has passed the records: `acks=all`.
    All,
}

/// The transaction protocol implied by the version of a Produce or TxnOffsetCommit request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum TransactionSupport {
    /// Produce below 11, TxnOffsetCommit below 4: the sender registers partitions itself, and does not know
    /// TRANSACTION_ABORTABLE.
    Verify,
    /// Produce 11, TxnOffsetCommit 4: as before, and the sender knows TRANSACTION_ABORTABLE.
    VerifyOrAbortable,
    /// Produce 12 and later, TxnOffsetCommit 5 and later: the write itself registers the partition. TV2.
    Add,
}

impl TransactionSupport {
    /// The support implied by a Produce version.
    #[must_use]
    pub const fn of_produce(version: i16) -> Self {
        match version {
            ..=10 => Self::Verify,
            11 => Self::VerifyOrAbortable,
            12.. => Self::Add,
        }
    }

    /// The support implied by a TxnOffsetCommit version.
    #[must_use]
    pub const fn of_txn_offset_commit(version: i16) -> Self {
        match version {
            ..=3 => Self::Verify,
            4 => Self::VerifyOrAbortable,
            5.. => Self::Add,
        }
    }

    /// Whether the sender uses TV2.
    #[must_use]
    pub const fn supports_epoch_bump(self) -> bool {
        match self {
            Self::Verify | Self::VerifyOrAbortable => false,
            Self::Add => true,
        }
    }
}

/// One partition's batch of a Produce request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ProduceBatch {
    /// Correlates the response.
    pub request: RequestId,
    /// The request's transactional ID.
    pub transactional_id: Option<TransactionalId>,
    /// The transaction features that the request's version supports.
    pub support: TransactionSupport,
    /// When to respond.
    pub acks: Acks,
    /// Whether the batch may be its producer's first. By default it may, as in Kafka.
    pub start: Start,
    /// The batch, or why it is rejected. Only a leader reports that; a follower returns NOT_LEADER_OR_FOLLOWER.
    pub(super) batch: Result<RecordBatch, ErrorCode>,
}

impl ProduceBatch {
    /// A request to append validated records. Validation needs no partition, so any thread can do it.
    #[must_use]
    pub fn new(
        request: RequestId,
        transactional_id: Option<TransactionalId>,
        support: TransactionSupport,
        acks: Acks,
        records: CheckedRecords,
    ) -> Self {
        Self {
            request,
            transactional_id,
            support,
            acks,
            start: Start::Allowed,
            batch: Ok(records.into_batch()),
        }
    }

    /// The producer ID of a valid batch, if it has one.
    #[must_use]
    pub fn producer_id(&self) -> Option<ProducerId> {
        Some(self.batch.as_ref().ok()?.producer()?.producer_id)
    }
}

/// The part of a WriteTxnMarkers request that is about one producer in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WriteTxnMarker {
    /// Correlates the response.
    pub request: RequestId,
    /// The producer ID.
    pub producer_id: ProducerId,
    /// The marker's epoch: in TV2, one more than the data's.
    pub producer_epoch: ProducerEpoch,
    /// Commit or abort.
    pub result: TransactionResult,
    /// The coordinator epoch.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The transaction version (KIP-1228). Requests below version 2 imply [`TransactionVersion::V0`].
    pub transaction_version: TransactionVersion,
}

/// An input of [`Partition::handle`](super::Partition::handle).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Event {
    /// A Produce request.
    Produce(ProduceBatch),
    /// The transaction coordinator responded to [`super::Effect::AskCoordinator`], or was unreachable
    /// (NETWORK_EXCEPTION, COORDINATOR_NOT_AVAILABLE). A coordinator too old to verify counts as `Ok`.
    CoordinatorAnswered {
        /// The request that awaits verification.
        request: RequestId,
        /// The coordinator's result for this partition, untranslated.
        answer: Result<(), ErrorCode>,
    },
    /// A WriteTxnMarkers request.
    WriteTxnMarker(WriteTxnMarker),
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
    /// Expires idle producers and verification guards.
    Tick,
}

impl Event {
    /// The request that this event starts or resumes, if any.
    #[must_use]
    pub fn request(&self) -> Option<RequestId> {
        match self {
            Self::Produce(produce) => Some(produce.request),
            Self::WriteTxnMarker(marker) => Some(marker.request),
            Self::CoordinatorAnswered { request, .. } => Some(*request),
            Self::Replicated { .. }
            | Self::AppendFailed { .. }
            | Self::BecomeLeader { .. }
            | Self::BecomeFollower { .. }
            | Self::Truncate { .. }
            | Self::Replicate { .. }
            | Self::Tick => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TransactionSupport::{self, Add, Verify, VerifyOrAbortable};

    #[test]
    fn the_request_version_determines_transaction_support() {
        let produce = [3, 10, 11, 12, 13].map(TransactionSupport::of_produce);
        assert_eq!(produce, [Verify, Verify, VerifyOrAbortable, Add, Add]);
        let offsets = [0, 3, 4, 5].map(TransactionSupport::of_txn_offset_commit);
        assert_eq!(offsets, [Verify, Verify, VerifyOrAbortable, Add]);
    }
}
