//! What segments hold already of the journal.
//!
//! Where one log could not be written to, the journal is read from the place that this log needs. Of all others it then has
//! what is stored long since, perhaps much more than memory has room for.

use std::collections::BTreeMap;

use bytes::Bytes;
use fencepost::batch::RecordBatch;
use fencepost::types::Offset;

use super::entry::Entry;
use crate::metadata::{Metadata, PartitionId};

/// Up to which offset each log is in segments.
#[derive(Debug)]
pub(crate) struct Stored(BTreeMap<PartitionId, Offset>);

impl Stored {
    pub(crate) fn new(ends: BTreeMap<PartitionId, Offset>) -> Self {
        Self(ends)
    }

    /// The entries of one frame, without the batches that are stored. Their places stay.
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
                // What comes now has offsets that others had.
                self.0.entry(*at).and_modify(|end| *end = (*end).min(*to));
                false
            }
            Entry::Metadata(_) => false,
        }
    }
}

/// Changes nothing: the first producer id that was not given out never goes back.
const NOTHING: Entry = Entry::Metadata(Metadata::NextProducerId(0));

/// A batch that was read holds the memory of its whole frame.
fn let_go_of_frame(entry: &mut Entry) {
    if let Entry::Batch { batch, .. } = entry
        && let Ok(own) = RecordBatch::parse(Bytes::copy_from_slice(batch.bytes()))
    {
        *batch = own;
    }
}
