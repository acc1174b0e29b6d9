//! The inputs and effects of a transactional producer.

use std::collections::BTreeMap;

use super::request::{
    Backoff, BatchId, CallError, Cause, ConsumerGroupMetadata, CoordinatorKey, OffsetAndMetadata,
    Operation, ProduceBatch, Request, Response,
};
use crate::error_code::ErrorCode;
use crate::types::{TopicPartition, TransactionVersion};

/// A call of the application.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Get a producer ID and fence earlier producers with the same transactional ID.
    InitTransactions,
    /// Begin a transaction.
    BeginTransaction,
    /// Send a batch of records in the transaction.
    Send {
        /// Where to.
        partition: TopicPartition,
        /// The application's name for the batch; it gets one [`Effect::BatchFinished`].
        batch: BatchId,
        /// How many records; at least 1.
        count: i32,
    },
    /// Commit a group's offsets with the transaction.
    SendOffsetsToTransaction {
        /// For which member of which group.
        member: ConsumerGroupMetadata,
        /// The offsets.
        offsets: BTreeMap<TopicPartition, OffsetAndMetadata>,
    },
    /// Commit the transaction.
    CommitTransaction,
    /// Abort the transaction.
    AbortTransaction,
}

/// An input of a transactional producer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Input {
    /// The application calls.
    Call(Call),
    /// The response to the in-flight request.
    Answered(Response),
    /// The connection closed before the response, so the request's outcome is unknown.
    Disconnected,
    /// The response for an in-flight batch. Stale responses are ignored.
    BatchAnswered {
        /// Where it was sent.
        partition: TopicPartition,
        /// Which.
        batch: BatchId,
        /// The response.
        code: ErrorCode,
    },
    /// A batch reached its delivery timeout.
    BatchExpired {
        /// Where it was sent.
        partition: TopicPartition,
        /// Which.
        batch: BatchId,
    },
    /// The cluster has finalized this `transaction.version`.
    Features(TransactionVersion),
}

/// An effect that the caller performs, in order.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// A call is rejected; nothing has changed.
    Refused(CallError),
    /// Send a request after a backoff, and report [`Input::Answered`] or [`Input::Disconnected`]. At most one is in flight.
    Send {
        /// The request.
        request: Request,
        /// Where to; `None` is any broker.
        to: Option<CoordinatorKey>,
        /// After how long.
        backoff: Backoff,
    },
    /// Send a batch.
    Produce(ProduceBatch),
    /// A batch is done.
    BatchFinished {
        /// Where it was to go.
        partition: TopicPartition,
        /// Which.
        batch: BatchId,
        /// Whether it is in the log. An expired one may be.
        outcome: Result<(), Cause>,
    },
    /// A call that took time is done.
    Finished {
        /// Which.
        operation: Operation,
        /// How.
        outcome: Result<(), CallError>,
    },
}
