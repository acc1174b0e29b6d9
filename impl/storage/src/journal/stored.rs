//! Filters out journal batches that are already in segments.
//!
//! If one log could not be written, replay starts at the position that this log needs. That range includes batches of all other
//! logs that were stored long ago, and may not fit in memory.

use std::collections::BTreeMap;

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::types::Offset;

use super::entry::Entry;
use crate::metadata::{Metadata, PartitionId, remove_topic};

/// The offset up to which each log is stored in segments.
#[derive(Debug)]
pub(crate) struct Stored(BTreeMap<PartitionId, Offset>);

impl Stored {
    pub(crate) fn new(ends: BTreeMap<PartitionId, Offset>) -> Self {
        Self(ends)
    }

    /// The entries of one frame, with stored batches replaced by no-ops to preserve positions.
    pub(crate) fn leave_out(&mut self, entries: impl Iterator<Item = Entry>) -> Vec<Entry> {
        let mut has_left_out = false;
        let mut left: Vec<Entry> = entries
            .map(|entry| {
                let is_stored = self.has(&entry);
                has_left_out |= is_stored;
                if is_stored { NOTHING } else { entry }
            })
            .collect();
        if has_left_out {
            left.iter_mut().for_each(let_go_of_frame);
        }
        left
    }

    fn has(&mut self, entry: &Entry) -> bool {
        match entry {
            Entry::Batch { at, batch } => {
                let end = self.0.get(at);
                end.is_some_and(|end| batch.next_offset() <= *end)
            }
            Entry::Metadata(Metadata::Truncated { at, to }) => {
                // Later batches reuse the truncated offsets.
                self.0.entry(*at).and_modify(|end| *end = (*end).min(*to));
                false
            }
            Entry::Metadata(Metadata::TopicDeleted { id }) => {
                // The topic may return with a recovered controller, and then starts at offset 0.
                remove_topic(&mut self.0, *id);
                false
            }
            Entry::Metadata(_) => false,
        }
    }
}

/// A no-op entry: the next producer ID never decreases.
const NOTHING: Entry = Entry::Metadata(Metadata::NextProducerId(0));

/// Copies the batch, which would otherwise keep its whole frame's buffer alive.
fn let_go_of_frame(entry: &mut Entry) {
    if let Entry::Batch { batch, .. } = entry
        && let Ok(own) = RecordBatch::parse(Bytes::copy_from_slice(batch.bytes()))
    {
        *batch = own;
    }
}
