//! The topics and log end offsets of a stopped replica, from its checkpoint and journal alone.

use std::collections::BTreeMap;

use fencepost::types::Offset;

use super::applier::EncodedGroup;
use crate::checkpoint::Checkpoint;
use crate::codec::FormatError;
use crate::journal::{Entry, Position};
use crate::logs::remove_topic;
use crate::metadata::{Metadata, MetadataImage, PartitionId};

/// What a replica would hold if all its entries were committed.
#[doc(hidden)]
#[derive(Debug)]
#[non_exhaustive]
pub struct Contents {
    pub metadata: MetadataImage,
    /// Omits the partitions that have never had a record.
    pub ends: BTreeMap<PartitionId, Offset>,
    applied: Position,
}

impl Contents {
    pub(super) fn new(checkpoint: Checkpoint) -> Self {
        let logs = checkpoint.partitions.into_iter();
        Self {
            metadata: checkpoint.metadata,
            ends: logs.map(|(at, log)| (at, log.end)).collect(),
            applied: checkpoint.journal.applied,
        }
    }

    /// Applies the entries of the journal's next group that the checkpoint lacks.
    pub fn apply(&mut self, group: &EncodedGroup) -> Result<(), FormatError> {
        let known = self.applied.0.saturating_sub(group.previous.0);
        for entry in group.decode()?.into_iter().skip(known as usize) {
            match entry {
                Entry::Batch { at, batch } => drop(self.ends.insert(at, batch.next_offset())),
                Entry::Metadata(change) => {
                    if let Metadata::TopicDeleted { id } = change {
                        remove_topic(&mut self.ends, id);
                    }
                    self.metadata.apply(&change);
                }
            }
        }
        Ok(())
    }
}
