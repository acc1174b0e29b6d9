//! The responses of the transaction coordinator.

use super::partition_set::PartitionSet;
use super::state_transitions::TransactionState;
use super::transaction_metadata::TransactionTimeout;
use crate::error_code::ErrorCode;
use crate::types::{
    ProducerEpoch, ProducerId, ProducerIdAndEpoch, Timestamp, TopicPartition, TransactionalId,
};

/// The response to a request.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Response {
    /// To InitProducerId.
    InitProducerId(Result<InitializedProducer, ErrorCode>),
    /// To AddPartitionsToTxn: an outcome for each requested partition, in that order ([`ErrorCode::None`] for success), or
    /// one error for the whole request.
    AddPartitionsToTxn(Result<Vec<(TopicPartition, ErrorCode)>, ErrorCode>),
    /// To AddOffsetsToTxn.
    AddOffsetsToTxn(Result<(), ErrorCode>),
    /// To EndTxn: from version 5 on, the producer ID and epoch for the next transaction.
    EndTxn(Result<Option<ProducerIdAndEpoch>, ErrorCode>),
    /// To DescribeTransactions.
    DescribeTransactions(Result<TransactionDescription, ErrorCode>),
    /// To ListTransactions.
    ListTransactions(Result<Vec<TransactionListing>, ErrorCode>),
}

/// A successful InitProducerId response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct InitializedProducer {
    /// The new producer ID and epoch.
    pub producer: ProducerIdAndEpoch,
    /// Version 6: the producer ID and epoch under which the prepared transaction was written.
    pub ongoing: Option<ProducerIdAndEpoch>,
}

/// The state of a transactional ID.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TransactionDescription {
    /// The state.
    pub state: TransactionState,
    /// The producer ID.
    pub producer_id: ProducerId,
    /// The epoch; `None` before the first InitProducerId is durable.
    pub producer_epoch: Option<ProducerEpoch>,
    /// How long a transaction may stay open.
    pub timeout: TransactionTimeout,
    /// When the transaction began.
    pub start_timestamp: Option<Timestamp>,
    /// The transaction's partitions; once it is prepared, only those that await a marker.
    pub partitions: PartitionSet,
}

/// An entry of a ListTransactions response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TransactionListing {
    /// The transactional ID.
    pub transactional_id: TransactionalId,
    /// The producer ID.
    pub producer_id: ProducerId,
    /// The state.
    pub state: TransactionState,
}
