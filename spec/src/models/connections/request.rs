//! The requests of a TV1 transaction.

use crate::protocol::types::TransactionResult;

/// The kinds of requests, in the order in which each transaction sends them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Api {
    /// Adds the data partition.
    AddPartitionsToTxn,
    /// Writes the transaction's record.
    Produce,
    /// Adds the group's partition.
    AddOffsetsToTxn,
    /// Writes the offset after the transaction's input.
    TxnOffsetCommit,
    /// Commits or aborts.
    EndTxn(TransactionResult),
}

/// Requests for which a connection is retired together. A client may send each class on a different connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Class {
    Coordinator,
    Offsets,
    Records,
}

impl Class {
    pub(super) const ALL: [Self; 3] = [Self::Coordinator, Self::Offsets, Self::Records];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Coordinator => "coordinator requests",
            Self::Offsets => "offsets",
            Self::Records => "records",
        }
    }
}

impl Api {
    pub(super) fn class(self) -> Class {
        match self {
            Self::AddPartitionsToTxn | Self::AddOffsetsToTxn | Self::EndTxn(_) => {
                Class::Coordinator
            }
            Self::TxnOffsetCommit => Class::Offsets,
            Self::Produce => Class::Records,
        }
    }

    /// A different number below six for each. It stands for the content by which the fence recognizes a retry.
    #[doc(hidden)]
    pub fn fingerprint(self) -> usize {
        match self {
            Self::AddPartitionsToTxn => 0,
            Self::Produce => 1,
            Self::AddOffsetsToTxn => 2,
            Self::TxnOffsetCommit => 3,
            Self::EndTxn(TransactionResult::Commit) => 4,
            Self::EndTxn(TransactionResult::Abort) => 5,
        }
    }

    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::AddPartitionsToTxn => "AddPartitionsToTxn",
            Self::Produce => "Produce",
            Self::AddOffsetsToTxn => "AddOffsetsToTxn",
            Self::TxnOffsetCommit => "TxnOffsetCommit",
            Self::EndTxn(TransactionResult::Commit) => "EndTxn(commit)",
            Self::EndTxn(TransactionResult::Abort) => "EndTxn(abort)",
        }
    }
}

/// A request of the producer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    /// Its kind.
    pub api: Api,
    /// The producer's epoch.
    pub epoch: u8,
    /// The transaction that sent it, which is also the content of a write. The fence never reads it.
    pub transaction: u8,
}
