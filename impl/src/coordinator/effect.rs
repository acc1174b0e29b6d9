//! The coordinator's effects, which the caller starts in order.

use super::requests::Correlation;
use super::responses::{InitializedProducer, Response};
use super::txn_log::LogRecord;
use crate::error_code::ErrorCode;
use crate::records::RecordError;
use crate::types::{
    CoordinatorEpoch, ProducerIdAndEpoch, Timestamp, TopicPartition, TransactionResult,
    TransactionVersion, TransactionalId,
};

/// The effects of one step.
pub type Effects = Vec<Effect>;

/// An action for the caller to carry out.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Append records, as one batch, to a partition of the transaction log, with `acks=all`; then hand the ticket back
    /// in [`super::Input::AppendFinished`].
    Append {
        /// The token to return with the result.
        ticket: AppendTicket,
        /// The time that the records carry.
        timestamp: Timestamp,
        /// The records.
        records: Vec<LogRecord>,
    },
    /// Write the marker to the leader of each partition; then hand the ticket back in
    /// [`super::Input::MarkersAnswered`].
    SendMarkers {
        /// The token to return with the result. It also describes the marker.
        ticket: MarkerTicket,
        /// Where to write it.
        partitions: Vec<TopicPartition>,
    },
    /// Send a response.
    Reply(Correlation, Response),
    /// Request a block of producer IDs from the controller.
    AllocateProducerIds,
    /// A partition of the log was loaded and is served from now on.
    Loaded {
        /// The partition of the transaction log.
        partition: i32,
        /// The coordinator epoch.
        coordinator_epoch: CoordinatorEpoch,
        /// How many IDs it holds.
        transactional_ids: usize,
        /// How many records of unknown versions were skipped, as Kafka skips them.
        skipped_records: usize,
    },
    /// A partition of the log holds a corrupt record, so it is not served.
    LoadFailed {
        /// The partition of the transaction log.
        partition: i32,
        /// The coordinator epoch.
        coordinator_epoch: CoordinatorEpoch,
        /// The cause.
        error: RecordError,
    },
    /// A marker was fenced. The transaction stays prepared until the next election.
    MarkerAbandoned {
        /// The marker.
        ticket: MarkerTicket,
        /// The partition whose leader rejected it.
        partition: TopicPartition,
        /// The leader's response.
        error: ErrorCode,
    },
}

/// The purpose of an append.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AppendTicket {
    /// One record: the next state of one ID.
    Transition {
        /// The partition of the transaction log.
        partition: i32,
        /// The coordinator epoch.
        coordinator_epoch: CoordinatorEpoch,
        /// The transactional ID.
        transactional_id: TransactionalId,
        /// The continuation.
        then: Then,
    },
    /// Tombstones for expired IDs.
    Tombstones {
        /// The partition of the transaction log.
        partition: i32,
        /// The coordinator epoch.
        coordinator_epoch: CoordinatorEpoch,
        /// The IDs.
        transactional_ids: Vec<TransactionalId>,
    },
}

impl AppendTicket {
    /// The partition of the transaction log to append to.
    #[must_use]
    pub fn partition(&self) -> i32 {
        match self {
            Self::Transition { partition, .. } | Self::Tombstones { partition, .. } => *partition,
        }
    }
}

/// The continuation after a transition is durable or has failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Then {
    /// Respond to InitProducerId.
    AnswerInitProducerId(Correlation, ErrorForm, InitializedProducer),
    /// InitProducerId is aborting an open transaction: respond with CONCURRENT_TRANSACTIONS.
    AnswerFencedInitProducerId(Correlation, ErrorForm),
    /// Respond to AddPartitionsToTxn for these partitions.
    AnswerAddPartitionsToTxn(Correlation, ErrorForm, Vec<TopicPartition>),
    /// Respond to AddOffsetsToTxn.
    AnswerAddOffsetsToTxn(Correlation, ErrorForm),
    /// Respond to EndTxn, from version 5 with this producer ID and epoch.
    AnswerEndTxn(Correlation, ErrorForm, Option<ProducerIdAndEpoch>),
    /// A transaction timed out; no response is due.
    AbortTimedOut,
    /// The transaction is complete; no response is due.
    Complete,
}

/// The error code for a fenced producer, which depends on the request version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ErrorForm {
    /// With PRODUCER_FENCED.
    ProducerFenced,
    /// Older clients: with INVALID_PRODUCER_EPOCH. KIP-588.
    InvalidProducerEpoch,
}

impl ErrorForm {
    /// The form for an API that supports PRODUCER_FENCED from version `since`.
    pub(super) fn since(since: i16, version: i16) -> Self {
        if version >= since {
            Self::ProducerFenced
        } else {
            Self::InvalidProducerEpoch
        }
    }

    /// Maps an error to one that the client supports.
    pub(super) fn for_client(self, error: ErrorCode) -> ErrorCode {
        match self {
            Self::InvalidProducerEpoch if error == ErrorCode::ProducerFenced => {
                ErrorCode::InvalidProducerEpoch
            }
            Self::InvalidProducerEpoch | Self::ProducerFenced => error,
        }
    }
}

/// A marker to write, and its transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct MarkerTicket {
    /// The ID whose transaction is ended.
    pub transactional_id: TransactionalId,
    /// The partition of the transaction log that owns the ID.
    pub partition: i32,
    /// The coordinator epoch in the marker.
    pub coordinator_epoch: CoordinatorEpoch,
    /// The producer ID and epoch that the marker carries.
    pub producer: ProducerIdAndEpoch,
    /// How the transaction ends.
    pub result: TransactionResult,
    /// The client's transaction version; WriteTxnMarkers v2 carries it (KIP-1228).
    pub transaction_version: TransactionVersion,
}
