//! The records that a partition stores and a consumer fetches.

use super::types::*;

/// The type of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RecordKind {
    /// A data record or, on the offsets partition, a transactional offset commit.
    Data,
    /// A batch that compaction emptied: it keeps the producer's sequence.
    Emptied,
    /// A control record.
    Marker(TransactionResult),
}

/// One record: the model's batches hold one record each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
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
    /// The record's value. A marker has [`Record::DELETE_HORIZON`] or else 0.
    pub payload: Payload,
    /// The transaction that wrote it, or that the marker was meant for.
    pub ghost: Ghost,
}

impl Record {
    /// The payload of a marker whose delete horizon the cleaner has set. The next pass may remove it (KIP-534).
    pub const DELETE_HORIZON: Payload = Payload(1);

    /// Whether it is a commit or abort marker.
    pub fn is_marker(&self) -> bool {
        matches!(self.kind, RecordKind::Marker(_))
    }

    /// Whether it is a marker whose delete horizon the cleaner has set.
    pub fn has_delete_horizon(&self) -> bool {
        self.is_marker() && self.payload == Self::DELETE_HORIZON
    }
}
