//! One pass of the storage crate's filter over a replica's log, at least `delete.retention.ms` after the previous one.

use super::Difference;
use crate::map::Clock;
use bytes::Bytes;
use fencepost::batch::{NewBatch, NewRecord, RecordBatch};
use fencepost::partition::Partition;
use fencepost::types::{Offset, Timestamp};
use fencepost_storage::{Cleaned, compact_in_memory};
use std::io;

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
    let cleaned = compact(core, batches, horizon.unwrap_or(Clock::default().late()));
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

/// Runs the filter. A record of the model that has no key stands for one that no other replaces, but the filter would remove
/// it. So it has its offset as its key during the pass.
pub(crate) fn compact(
    core: &Partition,
    batches: &[RecordBatch],
    now: Timestamp,
) -> io::Result<Vec<Cleaned>> {
    let keyed: Vec<_> = batches.iter().map(with_unique_key).collect();
    let input = batches
        .iter()
        .zip(&keyed)
        .map(|(batch, keyed)| keyed.as_ref().unwrap_or(batch).clone());
    let mut cleaned = compact_in_memory(core, &Vec::from_iter(input), now)?;
    for ((result, keyed), batch) in cleaned.iter_mut().zip(keyed).zip(batches) {
        if keyed.is_some() && result.batch == keyed {
            result.batch = Some(batch.clone());
        }
    }
    Ok(cleaned)
}

/// `None` unless the batch's record lacks a key.
fn with_unique_key(batch: &RecordBatch) -> Option<RecordBatch> {
    let record = batch.records().ok()?.next()?.ok()?;
    if record.key.is_some() {
        return None;
    }
    let key = Bytes::from(batch.base_offset().get().to_string());
    let value = record.value.map(Bytes::copy_from_slice);
    let keyed = NewBatch {
        base_offset: batch.base_offset(),
        leader_epoch: batch.header().leader_epoch,
        producer: batch.producer(),
        is_transactional: batch.header().is_transactional,
        is_control: false,
        records: vec![NewRecord::new(record.timestamp, Some(key), value)],
    };
    keyed.write().ok()
}
