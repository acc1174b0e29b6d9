//! Compaction of a data partition, by the storage crate's filter.

use super::{Replica, State};
use crate::actors::{Difference, cleaner_pass};
use crate::map::{self, Clock};
use fencepost::batch::RecordBatch;
use fencepost_spec::actors::partition as s;

impl Replica {
    /// Runs a pass that ends after the aborted transaction that the model cleans: at once if it still has records, and otherwise
    /// after `delete.retention.ms`.
    ///
    /// The model cleans one transaction per step, so what the pass removes of other transactions without visible records is put
    /// back. Any other removal stays, and shows as a divergence.
    pub(in crate::actors) fn compact(&mut self, model: &s::Partition) -> Result<(), Difference> {
        let core = self.core()?;
        let txn = model.aborted.first();
        let txn = txn.filter(|txn| map::offset(txn.last) < core.last_stable_offset());
        let txn = txn.ok_or_else(|| Difference::Missing("stable abort marker".to_owned()))?;
        let first = map::offset(txn.first);
        let last = map::offset(txn.last);
        let is_in = |batch: &RecordBatch, id, first, last| {
            batch
                .producer()
                .is_some_and(|producer| producer.producer_id == id)
                && (first..=last).contains(&batch.base_offset())
        };
        let is_own =
            |batch: &RecordBatch| is_in(batch, map::producer_id(txn.producer_id), first, last);
        let (pass, rest): (Vec<_>, Vec<_>) = self
            .batches()?
            .cloned()
            .partition(|batch| batch.base_offset() <= last);
        let has_records = pass.iter().any(|batch| {
            is_own(batch) && !batch.header().is_control && batch.header().record_count > 0
        });
        let delay_ms = if has_records {
            0
        } else {
            Clock::DELETE_RETENTION_MS
        };
        let cleaned = cleaner_pass::compact(core, &pass, self.now().plus_millis(delay_ms))
            .map_err(|error| Difference::effect("cleaner", error))?;
        let is_emptied = cleaned
            .last()
            .is_some_and(|last| !last.follows_retained_batch);
        let mut log = Vec::new();
        for (batch, cleaned) in pass.into_iter().zip(cleaned) {
            let is_invisible = match batch.header().is_control {
                true => !cleaned.follows_retained_batch,
                false => core
                    .aborted()
                    .iter()
                    .any(|txn| is_in(&batch, txn.producer_id, txn.first_offset, txn.last_offset)),
            };
            log.extend(match is_invisible && !is_own(&batch) {
                true => Some(batch),
                false => cleaned.batch,
            });
        }
        log.extend(rest);
        if let State::Leading(core) = &mut self.state {
            core.forget(last.plus(1).unwrap_or(last));
            if is_emptied {
                core.forget_aborted(&[last]);
            }
            log.retain(|batch| batch.next_offset() <= core.log().held_from());
            self.evicted = log;
        }
        Ok(())
    }
}
