//! The outputs of a partition.

use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::types::{Offset, ProducerEpoch, ProducerId, RequestId, TransactionalId};

/// An action for the caller of [`Partition::handle`](super::Partition::handle) to carry out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Append the batch to the log.
    Append(RecordBatch),
    /// Truncate the log.
    Truncate {
        /// The first offset to remove.
        to: Offset,
    },
    /// Verify or add this partition through AddPartitionsToTxn version 4 or later, and report the result as
    /// [`super::Event::CoordinatorAnswered`].
    AskCoordinator {
        /// The request that awaits verification.
        request: RequestId,
        /// The transactional ID.
        transactional_id: TransactionalId,
        /// The producer ID of the write.
        producer_id: ProducerId,
        /// The producer epoch of the write.
        producer_epoch: ProducerEpoch,
        /// Whether the partition must already be in the transaction (TV1), or is added to it (TV2).
        verify_only: bool,
    },
    /// Send a response.
    Reply {
        /// The request.
        request: RequestId,
        /// Its response.
        answer: Answer,
    },
}

/// Where a batch was appended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Produced {
    /// The offset of its first record.
    pub base_offset: Offset,
    /// The offset of its last record.
    pub last_offset: Offset,
}

/// A response of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Answer {
    /// To a produce request. A duplicate batch gets its original offsets.
    Produce(Result<Produced, ErrorCode>),
    /// To a marker.
    WriteTxnMarker(Result<(), ErrorCode>),
}

impl Answer {
    /// The error response to the same request.
    pub(super) fn rejected(self, code: ErrorCode) -> Self {
        match self {
            Self::Produce(_) => Self::Produce(Err(code)),
            Self::WriteTxnMarker(_) => Self::WriteTxnMarker(Err(code)),
        }
    }
}
