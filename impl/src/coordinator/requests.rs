//! The requests that the transaction coordinator serves. Each is handled in the file of its name.

use super::state_transitions::TransactionState;
use crate::types::{
    GroupId, ProducerEpoch, ProducerId, TopicPartition, TransactionResult, TransactionalId,
};

/// Correlates a response with its request. Chosen by the caller and returned unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Correlation(pub u64);

/// A request to the coordinator.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Request {
    /// Initialise a producer.
    InitProducerId(InitProducerId),
    /// Add partitions to a transaction, or verify them.
    AddPartitionsToTxn(AddPartitionsToTxn),
    /// Add a group's offsets to a transaction.
    AddOffsetsToTxn(AddOffsetsToTxn),
    /// End a transaction.
    EndTxn(EndTxn),
    /// Describe one transactional ID.
    DescribeTransactions(DescribeTransactions),
    /// List transactional IDs.
    ListTransactions(ListTransactions),
}

/// The result of the broker's authorization check.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Authorization {
    /// Authorized.
    Allowed,
    /// Not authorized.
    Denied,
}

/// The producer ID and epoch of a request; `None` where the wire has a negative value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Claim {
    /// The producer ID.
    pub producer_id: Option<ProducerId>,
    /// The epoch.
    pub producer_epoch: Option<ProducerEpoch>,
}

/// An InitProducerId request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct InitProducerId {
    /// The request's version, 0 to 6.
    pub version: i16,
    /// The ID; `None` for a producer that is only idempotent.
    pub transactional_id: Option<TransactionalId>,
    /// The transaction timeout, in milliseconds; at least 1 and at most the broker's maximum.
    pub transaction_timeout_ms: i32,
    /// Version 3 and later: the producer ID that the producer has. Together with the epoch, or neither.
    pub expected_producer_id: Option<ProducerId>,
    /// Version 3 and later: the epoch that the producer has.
    pub expected_producer_epoch: Option<ProducerEpoch>,
    /// Version 6: the producer uses two-phase commit, so its transactions never time out.
    pub enable_2pc: bool,
    /// Version 6: an open transaction is kept, to be ended with the producer ID and epoch of the response.
    pub keep_prepared_txn: bool,
    /// Whether the caller may write under this ID (or, without an ID, be idempotent).
    pub authorization: Authorization,
    /// Whether the caller may use two-phase commit.
    pub two_phase_commit_authorization: Authorization,
}

/// An AddPartitionsToTxn request for one transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddPartitionsToTxn {
    /// The sender and purpose of the request.
    pub form: AddPartitionsToTxnForm,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The producer ID and epoch in the request.
    pub claim: Claim,
    /// The partitions, each with the result of the caller's checks.
    pub partitions: Vec<(TopicPartition, PartitionAccess)>,
    /// Whether the client may write under the ID, or the broker act for the cluster.
    pub authorization: Authorization,
}

/// The sender and purpose of the request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AddPartitionsToTxnForm {
    /// A client adds partitions.
    Client {
        /// The request's version, 0 to 3.
        version: i16,
    },
    /// A partition leader adds its partition for a client whose batch it holds.
    Broker,
    /// A partition leader verifies that its partition is in the transaction, without changing it.
    VerifyOnly,
}

/// The result of the caller's existence and authorization checks for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PartitionAccess {
    /// It exists and the client may write to it.
    Allowed,
    /// The client may not write to the topic.
    Denied,
    /// There is no such partition.
    Unknown,
}

/// An AddOffsetsToTxn request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AddOffsetsToTxn {
    /// The request's version, 0 to 4.
    pub version: i16,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The producer ID and epoch in the request.
    pub claim: Claim,
    /// The group.
    pub group_id: GroupId,
    /// Whether the caller may write under the ID.
    pub authorization: Authorization,
    /// Whether the caller may read with the group.
    pub group_authorization: Authorization,
}

/// An EndTxn request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EndTxn {
    /// The request's version, 0 to 5.
    pub version: i16,
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The producer ID and epoch in the request.
    pub claim: Claim,
    /// Commit or abort.
    pub result: TransactionResult,
    /// Whether the caller may write under the ID.
    pub authorization: Authorization,
}

/// A DescribeTransactions request for one ID.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct DescribeTransactions {
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// Whether the caller may describe it.
    pub authorization: Authorization,
}

/// ListTransactions. The caller applies any transactional ID pattern.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ListTransactions {
    /// Only these states; `None` for all. An empty list, from names that no state has, matches none.
    pub states: Option<Vec<TransactionState>>,
    /// Only these producer IDs; `None` for all.
    pub producer_ids: Option<Vec<ProducerId>>,
    /// Only transactions that began longer ago than this, in milliseconds; `None` for all. As in Kafka, an ID with no
    /// transaction counts as one that began at -1.
    pub longer_than_ms: Option<i64>,
}
