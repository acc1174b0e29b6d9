//! The kinds of write by which a report counts crash points.

use crate::actors::Write;

/// The kind of a durable write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WriteKind {
    /// A record of the transaction-state log.
    TransactionState,
    /// Records of a producer.
    Data,
    /// A marker, on a data or an offsets partition.
    Marker,
    /// Transactional offset commits, or tombstones of expired offsets.
    Offsets,
    /// A partition's producer state snapshot.
    Snapshot,
}

impl WriteKind {
    /// Every kind.
    pub const ALL: [Self; 5] = [
        Self::TransactionState,
        Self::Data,
        Self::Marker,
        Self::Offsets,
        Self::Snapshot,
    ];

    /// Its name in the report.
    pub fn name(self) -> &'static str {
        match self {
            Self::TransactionState => "transaction-state append",
            Self::Data => "data append",
            Self::Marker => "marker append",
            Self::Offsets => "offsets append",
            Self::Snapshot => "snapshot",
        }
    }

    pub(crate) fn of(write: &Write, scenario_partitions: u8) -> Self {
        match write {
            Write::TransactionState { .. } => Self::TransactionState,
            Write::Snapshot { .. } => Self::Snapshot,
            Write::Batch { batch, .. } if batch.header().is_control => Self::Marker,
            Write::Batch { partition, .. } if partition.0 == scenario_partitions => Self::Offsets,
            Write::Batch { .. } => Self::Data,
        }
    }
}
