//! Counts the crash points that a run has tested.

use crate::actors::{Moment, Write};
use std::collections::BTreeMap;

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

/// The number of crash points tested, by kind of write and moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct CrashPoints(BTreeMap<(WriteKind, Moment), u64>);

impl CrashPoints {
    pub(crate) fn record(&mut self, kind: WriteKind, moment: Moment) {
        *self.0.entry((kind, moment)).or_default() += 1;
    }

    pub(crate) fn add(&mut self, other: &Self, times: u64) {
        for (point, count) in other.iter() {
            *self.0.entry(point).or_default() += count * times;
        }
    }

    /// Iterates over the crash points and their counts.
    pub fn iter(&self) -> impl Iterator<Item = ((WriteKind, Moment), u64)> {
        self.0.iter().map(|(point, count)| (*point, *count))
    }
}
