//! The requests, responses and errors of a transactional producer.

use std::collections::BTreeMap;

use thiserror::Error;

use super::errors::Api;
use crate::error_code::ErrorCode;
use crate::types::{
    GenerationId, GroupId, GroupInstanceId, LeaderEpoch, MemberId, Offset, ProducerIdAndEpoch,
    Sequence, TopicPartition, TransactionResult, TransactionVersion,
};

/// The coordinator type.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CoordinatorKey {
    /// The transactional ID's.
    Transaction,
    /// A group's.
    Group(GroupId),
}

/// The consumer group metadata of a member (KIP-447).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConsumerGroupMetadata {
    /// The group.
    pub group: GroupId,
    /// The member's generation, if it has one.
    pub generation: Option<GenerationId>,
    /// The member's ID; empty if it has none.
    pub member_id: MemberId,
    /// The member's instance ID.
    pub instance_id: Option<GroupInstanceId>,
}

/// An offset to commit for one partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OffsetAndMetadata {
    /// The next offset to read.
    pub offset: Offset,
    /// The leader epoch of the last record read.
    pub leader_epoch: Option<LeaderEpoch>,
    /// Opaque client metadata.
    pub metadata: String,
}

/// A request to a coordinator. Retries do not change it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Request {
    /// Find a coordinator.
    FindCoordinator(CoordinatorKey),
    /// Get a producer ID, or bump the epoch of the current one (KIP-360).
    InitProducerId {
        /// The current producer ID and epoch.
        expected: Option<ProducerIdAndEpoch>,
    },
    /// TV1: register partitions before anything is sent to them.
    AddPartitionsToTxn {
        /// The producer ID and epoch.
        producer: ProducerIdAndEpoch,
        /// The partitions to add.
        partitions: Vec<TopicPartition>,
    },
    /// TV1: register a group before its offsets are sent.
    AddOffsetsToTxn {
        /// The producer ID and epoch.
        producer: ProducerIdAndEpoch,
        /// The group metadata for the TxnOffsetCommit that follows.
        member: ConsumerGroupMetadata,
        /// The offsets.
        offsets: BTreeMap<TopicPartition, OffsetAndMetadata>,
    },
    /// Commit offsets in the transaction.
    TxnOffsetCommit {
        /// The producer ID and epoch.
        producer: ProducerIdAndEpoch,
        /// The consumer's group metadata.
        member: ConsumerGroupMetadata,
        /// The offsets that are not acknowledged yet.
        offsets: BTreeMap<TopicPartition, OffsetAndMetadata>,
        /// TV2 uses request version 5, which adds the group implicitly.
        version: TransactionVersion,
    },
    /// End the transaction.
    EndTxn {
        /// The producer ID and epoch.
        producer: ProducerIdAndEpoch,
        /// Commit or abort.
        result: TransactionResult,
        /// TV2 uses request version 5, which returns the next producer ID and epoch.
        version: TransactionVersion,
    },
}

impl Request {
    /// The request's API.
    #[must_use]
    pub fn api(&self) -> Api {
        match self {
            Self::FindCoordinator(_) => Api::FindCoordinator,
            Self::InitProducerId { .. } => Api::InitProducerId,
            Self::AddPartitionsToTxn { .. } => Api::AddPartitionsToTxn,
            Self::AddOffsetsToTxn { .. } => Api::AddOffsetsToTxn,
            Self::TxnOffsetCommit { .. } => Api::TxnOffsetCommit,
            Self::EndTxn { .. } => Api::EndTxn,
        }
    }

    /// The destination coordinator; FindCoordinator goes to any broker.
    #[must_use]
    pub fn coordinator(&self) -> Option<CoordinatorKey> {
        match self {
            Self::FindCoordinator(_) => None,
            Self::TxnOffsetCommit { member, .. } => {
                Some(CoordinatorKey::Group(member.group.clone()))
            }
            Self::InitProducerId { .. }
            | Self::AddPartitionsToTxn { .. }
            | Self::AddOffsetsToTxn { .. }
            | Self::EndTxn { .. } => Some(CoordinatorKey::Transaction),
        }
    }

    /// Lower values are sent first. EndTxn must follow AddPartitionsToTxn, or it would miss records (KAFKA-5251), and precede an
    /// epoch bump, or its epoch would be stale. `expected` distinguishes a bump from a first InitProducerId.
    pub(super) fn priority(&self) -> u8 {
        match self {
            Self::FindCoordinator(_) => 0,
            Self::InitProducerId { expected: None } => 1,
            Self::AddPartitionsToTxn { .. }
            | Self::AddOffsetsToTxn { .. }
            | Self::TxnOffsetCommit { .. } => 2,
            Self::EndTxn { .. } => 3,
            Self::InitProducerId { expected: Some(_) } => 4,
        }
    }
}

/// The response to the request that is in flight.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// To FindCoordinator, AddOffsetsToTxn, and EndTxn below version 5; and any rejection of InitProducerId or EndTxn.
    Code(ErrorCode),
    /// To InitProducerId and EndTxn version 5: the new producer ID and epoch.
    Identity(ProducerIdAndEpoch),
    /// To AddPartitionsToTxn and TxnOffsetCommit, by partition.
    Partitions(Vec<(TopicPartition, ErrorCode)>),
}

/// How long to wait before a request is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Backoff {
    /// No delay.
    None,
    /// 20 ms, when the first AddPartitionsToTxn finds the previous transaction still completing.
    FirstAddPartitions,
    /// `retry.backoff.ms`.
    Retry,
}

/// The application's ID for a batch of records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchId(pub u64);

/// A batch to send. The records sent under a sequence never change (KAFKA-13794).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProduceBatch {
    /// The partition.
    pub partition: TopicPartition,
    /// The batch ID.
    pub batch: BatchId,
    /// The producer ID and epoch.
    pub producer: ProducerIdAndEpoch,
    /// The sequence of its first record.
    pub base_sequence: Sequence,
    /// TV2 uses Produce version 12 or later, which adds the partition implicitly.
    pub version: TransactionVersion,
}

/// Why something failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Error)]
pub enum Cause {
    /// A request failed with this error.
    #[error("{api:?} failed with {code:?}")]
    Answered {
        /// The request's API.
        api: Api,
        /// The response.
        code: ErrorCode,
    },
    /// A batch timed out, and may or may not be in the log.
    #[error("a batch was not acknowledged in time")]
    BatchExpired,
    /// The transaction was aborted before the batch was sent.
    #[error("the transaction was aborted")]
    Aborted,
    /// An invalid internal state transition, which is a bug in this crate.
    #[error("the producer is in an unrecoverable state")]
    Poisoned,
}

/// An asynchronous operation of the application.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Operation {
    /// `initTransactions`.
    Init,
    /// `sendOffsetsToTransaction`.
    SendOffsets,
    /// `commitTransaction`.
    Commit,
    /// `abortTransaction`.
    Abort,
}

/// Why a call is rejected at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Error)]
pub enum CallError {
    /// The producer's state does not allow it. The state is kept.
    #[error("not possible in state {0:?}")]
    State(super::State),
    /// Another operation is still in progress.
    #[error("{0:?} is still in progress")]
    Pending(Operation),
    /// The transaction can only be aborted.
    #[error("the transaction must be aborted: {0}")]
    Abortable(Cause),
    /// The producer must be closed.
    #[error("the producer must be closed: {0}")]
    Fatal(Cause),
}
