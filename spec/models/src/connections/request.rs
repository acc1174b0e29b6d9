//! The requests of a TV1 producer, and their responses.

use fencepost_spec::types::TransactionResult;
use std::fmt;

/// The number of data partitions.
pub(super) const PARTITIONS: usize = 2;
/// The most batches in one transaction.
pub const MAX_BATCHES: u8 = 3;

/// The kinds of requests, in the order in which the producer sends them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Api {
    /// Aborts any open transaction, and returns a new epoch.
    InitProducerId,
    /// Adds the transaction's data partitions.
    AddPartitionsToTxn,
    /// Writes one batch.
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
    Init,
    Coordinator,
    Offsets,
    Writes,
}

impl Class {
    pub(super) const ALL: [Self; 4] = [Self::Init, Self::Coordinator, Self::Offsets, Self::Writes];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Init => "InitProducerId",
            Self::Coordinator => "coordinator requests",
            Self::Offsets => "offsets",
            Self::Writes => "writes",
        }
    }
}

impl Api {
    pub(super) fn classes(self) -> &'static [Class] {
        match self {
            Self::InitProducerId => &[Class::Init],
            Self::AddPartitionsToTxn | Self::AddOffsetsToTxn | Self::EndTxn(_) => {
                &[Class::Coordinator]
            }
            Self::TxnOffsetCommit => &[Class::Offsets, Class::Writes],
            Self::Produce => &[Class::Writes],
        }
    }

    /// Whether it goes to a partition or a group, and not to the transaction coordinator.
    pub fn is_write(self) -> bool {
        self.classes().contains(&Class::Writes)
    }

    /// Kafka's name for it.
    pub fn name(self) -> &'static str {
        match self {
            Self::InitProducerId => "InitProducerId",
            Self::AddPartitionsToTxn => "AddPartitionsToTxn",
            Self::Produce => "Produce",
            Self::AddOffsetsToTxn => "AddOffsetsToTxn",
            Self::TxnOffsetCommit => "TxnOffsetCommit",
            Self::EndTxn(TransactionResult::Commit) => "EndTxn(commit)",
            Self::EndTxn(TransactionResult::Abort) => "EndTxn(abort)",
        }
    }
}

/// The batch of a Produce request. It has one record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Batch {
    /// Its position in its transaction.
    pub index: u8,
    /// Its partition.
    pub partition: u8,
    /// Its sequence number.
    pub sequence: u8,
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
    /// The default, unless this is a Produce.
    pub batch: Batch,
}

/// The content by which the fence recognizes a retry: the API, the partition and the sequence number.
pub type Fingerprint = (Api, u8, u8);

impl Request {
    /// Equal for a request and its retry.
    pub fn fingerprint(self) -> Fingerprint {
        (self.api, self.batch.partition, self.batch.sequence)
    }

    /// The record of a Produce.
    pub fn record(self) -> Records {
        record(self.transaction, self.batch.index)
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.api.name())?;
        if self.api == Api::Produce {
            write!(
                f,
                "(p{}, sequence {})",
                self.batch.partition, self.batch.sequence
            )?;
        }
        Ok(())
    }
}

/// A set of records, with a bit for each batch of each transaction.
pub type Records = u16;

/// The set that has only this batch of this transaction.
pub fn record(transaction: u8, batch: u8) -> Records {
    1 << (transaction * MAX_BATCHES + batch)
}

/// A broker's response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Response {
    /// The request was applied, now or earlier.
    Ok,
    /// A follower redirects the client.
    NotLeader,
    /// The fence's retriable error.
    Retired,
    /// A retriable error for a batch that could be ahead of its producer's first one.
    NotFirstBatch,
    /// The retriable error of the fault `rejected-request`.
    Unavailable,
    /// OUT_OF_ORDER_SEQUENCE_NUMBER.
    OutOfOrder,
    /// UNKNOWN_PRODUCER_ID, for a batch with the sequence number of another.
    ReusedSequence,
    /// INVALID_TXN_STATE or PRODUCER_FENCED.
    Fatal,
}
