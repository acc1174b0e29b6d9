//! Journal entries and their positions.
//!
//! ```text
//! batch      0 (u8)   topic ID (16 bytes)   partition (i32)   length (u32)   Kafka's record batch, version 2
//! metadata   1 (u8)   length (u32)   a record of `crate::metadata`
//! ```

use bytes::{Buf, BufMut, Bytes};
use fencepost::batch::RecordBatch;
use uuid::Uuid;

use crate::codec::{FormatError, put_bytes, take_bytes};
use crate::metadata::{Metadata, PartitionId, put_partition, take_partition};

const BATCH: u8 = 0;
const METADATA: u8 = 1;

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
        /// The batch, with its offset and leader epoch assigned.
        batch: RecordBatch,
    },
    /// Anything else that must outlive the process.
    Metadata(Metadata),
}

impl Entry {
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::Batch { at, batch } => {
                out.put_u8(BATCH);
                put_partition(out, *at);
                put_bytes(out, batch.bytes());
            }
            Self::Metadata(change) => {
                let mut record = Vec::new();
                change.put(&mut record);
                out.put_u8(METADATA);
                put_bytes(out, &record);
            }
        }
    }

    pub(crate) fn take(from: &mut Bytes) -> Result<Self, FormatError> {
        match from.try_get_u8()? {
            BATCH => {
                let at = take_partition(from)?;
                let batch = RecordBatch::parse(take_bytes(from)?)
                    .map_err(|_| FormatError::Field("batch"))?;
                Ok(Self::Batch { at, batch })
            }
            METADATA => Metadata::take(take_bytes(from)?).map(Self::Metadata),
            kind => Err(FormatError::Unknown { kind, version: 0 }),
        }
    }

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
    pub(crate) first: Position,
    pub(crate) entries: Vec<Entry>,
}

impl Group {
    /// The entries, in order.
    #[doc(hidden)]
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// One group for each entry. A frame or a Raft entry may end after any of them.
    #[doc(hidden)]
    pub fn split(self) -> impl Iterator<Item = Self> {
        let positions = (self.first.0..).map(Position);
        positions.zip(self.entries).map(|(first, entry)| Self {
            first,
            entries: vec![entry],
        })
    }

    /// The position of the last entry, which the writer returns once the group is durable.
    #[must_use]
    pub fn last(&self) -> Position {
        Position(self.first.0 + self.entries.len() as u64 - 1)
    }
}
