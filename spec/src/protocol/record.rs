//! The records that a partition stores and a consumer fetches.

use super::types::*;
use serde::{Deserialize, Serialize};

/// The type of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RecordKind {
    /// A data record or, on the offsets partition, a transactional offset commit.
    Data,
    /// A batch that compaction emptied: it keeps the producer's sequence.
    Emptied,
    /// A control record.
    Marker(TransactionResult),
}

/// One record: the model's batches hold one record each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Record {
    /// Its offset: compaction leaves gaps.
    pub offset: Offset,
    /// Data or marker.
    pub kind: RecordKind,
    /// Producer id and epoch.
    pub identity: Identity,
    /// The sequence; 0 for markers.
    pub sequence: Sequence,
    /// Whether it belongs to a transaction.
    pub transactional: bool,
    /// A marker's coordinator epoch.
    pub coordinator_epoch: Option<CoordinatorEpoch>,
    /// The record's value.
    pub payload: Payload,
    /// The transaction that wrote it, or that the marker was meant for.
    pub ghost: Ghost,
}
