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
        /// The partition.
        partition: TopicPartition,
        /// The application's ID for the batch; it gets one [`Effect::BatchFinished`].
        batch: BatchId,
        /// The record count; at least 1.
        count: i32,
    },
    /// Commit a group's offsets with the transaction.
    SendOffsetsToTransaction {
        /// The consumer's group metadata.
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
        /// The partition.
        partition: TopicPartition,
        /// The batch ID.
        batch: BatchId,
        /// The response.
        code: ErrorCode,
    },
    /// A batch reached its delivery timeout.
    BatchExpired {
        /// The partition.
        partition: TopicPartition,
        /// The batch ID.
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
        /// The destination; `None` is any broker.
        to: Option<CoordinatorKey>,
        /// The delay before sending.
        backoff: Backoff,
    },
    /// Send a batch.
    Produce(ProduceBatch),
    /// A batch has completed.
    BatchFinished {
        /// The partition.
        partition: TopicPartition,
        /// The batch ID.
        batch: BatchId,
        /// The result. An expired batch may still be in the log.
        outcome: Result<(), Cause>,
    },
    /// An asynchronous call has completed.
    Finished {
        /// The operation.
        operation: Operation,
        /// Its result.
        outcome: Result<(), CallError>,
    },
}
