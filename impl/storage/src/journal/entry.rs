//! Journal entries and their positions.

use fencepost::batch::RecordBatch;
use uuid::Uuid;

use crate::metadata::{Metadata, PartitionId};

/// The sequence number of a journal entry, from 1. Zero precedes all entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Position(pub u64);

impl Position {
    /// The next position.
    #[must_use]
    pub(crate) fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// A journal entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Entry {
    /// A batch at the end of a partition's log.
    Batch {
        /// The partition.
        at: PartitionId,
        /// The batch, with its offset and leader epoch in place.
        batch: RecordBatch,
    },
    /// Anything else that must outlive the process.
    Metadata(Metadata),
}

impl Entry {
    /// The topic that it deletes.
    pub(crate) fn deleted_topic(&self) -> Option<Uuid> {
        match self {
            Self::Metadata(Metadata::TopicDeleted { id }) => Some(*id),
            Self::Batch { .. } | Self::Metadata(_) => None,
        }
    }
}

/// Entries that are written together.
#[derive(Debug)]
pub struct Group {
    pub(super) first: Position,
    pub(super) entries: Vec<Entry>,
}

impl Group {
    /// The position of the last entry, which the writer returns once the group is durable.
    #[must_use]
    pub fn last(&self) -> Position {
        Position(self.first.0 + self.entries.len() as u64 - 1)
    }
}
