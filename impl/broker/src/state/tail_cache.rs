//! Accounts for the recent batches that partitions keep in memory, and chooses which to evict.

use std::collections::{BTreeMap, VecDeque};

use fencepost::batch::RecordBatch;
use fencepost::types::Offset;
use fencepost_storage::PartitionId;

use super::topics::Topics;

/// Memory per batch in addition to its bytes. It dominates for markers, which have 78 bytes.
const OVERHEAD: usize = size_of::<Cached>() + size_of::<(Offset, RecordBatch)>();

#[derive(Debug)]
struct Cached {
    id: PartitionId,
    next_offset: Offset,
    bytes: usize,
}

/// The batches in memory, oldest first.
#[derive(Debug)]
pub(super) struct TailCache {
    capacity: usize,
    batches: VecDeque<Cached>,
    /// Segments hold everything below these offsets.
    in_segments: BTreeMap<PartitionId, Offset>,
}

impl TailCache {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            capacity,
            batches: VecDeque::new(),
            in_segments: BTreeMap::new(),
        }
    }

    pub(super) fn push(&mut self, id: PartitionId, batch: &RecordBatch) {
        self.batches.push_back(Cached {
            id,
            next_offset: batch.next_offset(),
            bytes: batch.bytes().len() + OVERHEAD,
        });
    }

    /// Records that segments hold everything below `stored`, and returns the offsets below which batches are to be evicted.
    pub(super) fn evict(
        &mut self,
        stored: BTreeMap<PartitionId, Offset>,
        topics: &Topics,
    ) -> BTreeMap<PartitionId, Offset> {
        // Compacted partitions are evicted at once, or records that compaction removed would stay readable from memory.
        let mut evicted = stored.clone();
        evicted.retain(|id, _| {
            let topic = topics
                .name(id.topic)
                .and_then(|name| topics.user_topic(name));
            topic.is_some_and(|it| topics.has_cleanup_policy(it, "compact"))
        });
        let exists = |id: &PartitionId| topics.name(id.topic).is_some();
        self.in_segments.extend(stored);
        self.in_segments.retain(|id, _| exists(id));
        self.batches
            .retain(|it| exists(&it.id) && evicted.get(&it.id) < Some(&it.next_offset));

        let bytes: usize = self.batches.iter().map(|it| it.bytes).sum();
        let mut excess = bytes.saturating_sub(self.capacity);
        // A batch that is not in a segment yet is skipped: its partition may be unwritable for a long time.
        self.batches.retain(|it| {
            if excess == 0 || self.in_segments.get(&it.id) < Some(&it.next_offset) {
                return true;
            }
            excess = excess.saturating_sub(it.bytes);
            evicted.insert(it.id, it.next_offset);
            false
        });
        evicted
    }
}
