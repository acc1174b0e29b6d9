//! The journal: a node's write-ahead log, which totally orders the appends to all partitions.
//!
//! The node's thread collects entries ([`Journal`]); a dedicated thread writes them ([`Writer`]).

mod appender;
mod backlog;
mod entry;
mod files;
mod flush_policy;
mod frame;
mod record_log;
mod replay;
mod stored;
mod writer;

use std::collections::HashMap;

use fencepost::types::Offset;

pub(crate) use backlog::{Backlog, Chunk};
pub use entry::{Entry, Group, Position};
pub(crate) use files::{DIR, FileName, Location, Start, reuse};
pub use record_log::{Address, RecordLog};
pub(crate) use replay::replay;
pub(crate) use stored::Stored as StoredEnds;
pub use writer::Writer;

use crate::metadata::{Metadata, MetadataImage, PartitionId};

/// Collects entries on the node's thread. Nothing here touches the disk.
#[derive(Debug)]
pub struct Journal {
    last: Position,
    entries: Vec<Entry>,
    /// The state needed to validate further appends.
    image: MetadataImage,
    ends: HashMap<PartitionId, Offset>,
}

impl Journal {
    pub(crate) fn new(
        last: Position,
        image: MetadataImage,
        ends: HashMap<PartitionId, Offset>,
    ) -> Self {
        Self {
            last,
            entries: Vec::new(),
            image,
            ends,
        }
    }

    /// Adds an entry to the current group.
    ///
    /// # Panics
    /// If a batch is for an unknown partition or starts below the log end offset. Persisting such a batch would make every later
    /// recovery fail.
    pub fn append(&mut self, entry: Entry) -> Position {
        match &entry {
            Entry::Batch { at, batch } => {
                assert!(
                    self.image.has(*at),
                    "a batch for the unknown partition {at:?}"
                );
                let end = self.ends.entry(*at).or_insert(Offset::ZERO);
                let base = batch.base_offset();
                assert!(
                    base >= *end,
                    "{at:?} ends at {end}, and a batch begins at {base}"
                );
                *end = batch.next_offset();
            }
            Entry::Metadata(change) => self.follow(change),
        }
        self.entries.push(entry);
        self.last = self.last.next();
        self.last
    }

    fn follow(&mut self, change: &Metadata) {
        match change {
            Metadata::Truncated { at, to } => {
                let end = self.ends.entry(*at).or_insert(Offset::ZERO);
                *end = (*end).min(*to);
            }
            Metadata::LogStart { at, offset } => {
                let end = self.ends.entry(*at).or_insert(Offset::ZERO);
                *end = (*end).max(*offset);
            }
            Metadata::TopicDeleted { id } => {
                let (topic, count) = (*id, self.image.topics.get(id).map_or(0, |it| it.partitions));
                for partition in 0..count {
                    self.ends.remove(&PartitionId { topic, partition });
                }
            }
            Metadata::Cluster { .. }
            | Metadata::TopicCreated { .. }
            | Metadata::PartitionsAdded { .. }
            | Metadata::TopicConfigured { .. }
            | Metadata::TransactionVersion(_)
            | Metadata::NextProducerId(_) => {}
        }
        self.image.apply(change);
    }

    /// The position of the last entry appended.
    #[must_use]
    pub fn last(&self) -> Position {
        self.last
    }

    /// Closes the current group. Returns `None` if nothing was appended since the previous one.
    pub fn take_group(&mut self) -> Option<Group> {
        if self.entries.is_empty() {
            return None;
        }
        // The next group is about as large as this one: growing into it would copy each entry several times.
        let buffer = Vec::with_capacity(self.entries.len());
        let entries = std::mem::replace(&mut self.entries, buffer);
        let first = Position(self.last.0 + 1 - entries.len() as u64);
        Some(Group { first, entries })
    }
}
