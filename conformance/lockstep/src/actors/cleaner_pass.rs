//! One pass of the storage crate's filter over a replica's log, at least `delete.retention.ms` after the previous one.

use super::Difference;
use crate::map::Clock;
use fencepost::batch::RecordBatch;
use fencepost::partition::Partition;
use fencepost::types::Offset;
use fencepost_storage::compact_in_memory;

pub(crate) struct Pass {
    /// What remains of the batches.
    pub(crate) log: Vec<RecordBatch>,
    /// The offsets of the markers whose transaction has no batch left.
    pub(crate) emptied: Vec<Offset>,
}

/// Fencepost replicates the journal, so a follower receives each marker and tombstone as it was written. Here that means that
/// those from `retain_from` on, which a follower still lacks, stay unchanged.
pub(crate) fn clean(
    core: &Partition,
    batches: &[RecordBatch],
    retain_from: Offset,
) -> Result<Pass, Difference> {
    let horizon = batches.iter().filter_map(RecordBatch::delete_horizon).max();
    let cleaned = compact_in_memory(core, batches, horizon.unwrap_or(Clock::default().late()));
    let cleaned = cleaned.map_err(|error| Difference::effect("cleaner", error))?;
    let mut log = Vec::new();
    let mut emptied = Vec::new();
    for (batch, cleaned) in batches.iter().zip(cleaned) {
        if batch.header().is_control && !cleaned.follows_retained_batch {
            emptied.push(batch.base_offset());
        }
        let expires = |batch: &RecordBatch| batch.delete_horizon().is_some();
        log.extend(match cleaned.batch {
            Some(it) if expires(&it) && it.base_offset() >= retain_from => Some(batch.clone()),
            left => left,
        });
    }
    Ok(Pass { log, emptied })
}
