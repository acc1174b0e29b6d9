//! Expires idle transactional IDs.
//!
//! Kafka deletes an expired ID, and with it the epoch that tells its idle producer from a fenced one. Here an expired ID is only
//! hidden from ListTransactions and DescribeTransactions. Its last record stays in the log, so producers' requests get the same
//! responses as before, also from the next coordinator.
//!
//! The oldest expired IDs beyond [`Config::expired_id_bytes`](super::Config::expired_id_bytes) are deleted: a periodic task writes
//! tombstones, and removes the IDs once those are durable. That is the model's expiry, after which no earlier producer can resume.
//!
//! Source: KIP-98; KAFKA-13099 (batch size limit), KAFKA-14880 (an ID that was never logged expires too).

use std::sync::Arc;

use super::effect::{Effect, Effects};
use super::input::AppendOutcome;
use super::led_partition::LedPartition;
use super::ownership::Ownership;
use super::state_transitions::TransactionState;
use super::transaction_metadata::{Pending, Slot, Stage};
use super::{Coordinator, txn_log};
use crate::types::{Timestamp, TransactionalId};

/// The maximum size of a record without its key.
const RECORD_OVERHEAD: usize = 32;

impl Coordinator {
    /// Expires every ID that has no open transaction and has been idle for the expiration time.
    pub(super) fn remove_expired_transactional_ids(
        &mut self,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let (cutoff, retained) = (self.expiration_cutoff(now), self.retained_bytes());
        self.remove_ids_idle_until(cutoff, retained, now, effects);
    }

    /// Deletes one transactional ID if it has been idle for the expiration time. Lockstep gives all IDs the same update time, and expires them singly.
    #[doc(hidden)]
    pub fn remove_if_expired(&mut self, id: &TransactionalId, now: Timestamp) -> Effects {
        let (cutoff, mut effects) = (self.expiration_cutoff(now), Effects::new());
        if let Ok(led) = self.owner_mut(id)
            && led.idle_until(cutoff).contains(id)
        {
            led.forget(vec![id.clone()], now, &mut effects);
        }
        effects
    }

    /// Each log partition's share of the memory for expired IDs.
    pub(super) fn retained_bytes(&self) -> usize {
        self.config.expired_id_bytes / self.config.transaction_log_partitions as usize
    }

    pub(super) fn expiration_cutoff(&self, now: Timestamp) -> Timestamp {
        now.plus_millis(self.config.transactional_id_expiration_ms.saturating_neg())
    }

    pub(super) fn remove_ids_idle_until(
        &mut self,
        moment: Timestamp,
        retained_bytes: usize,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let limit = self.config.tombstone_batch_bytes;
        for ownership in self.partitions.values_mut() {
            let Ownership::Led(led) = ownership else {
                continue;
            };
            for ids in batches(led.expire(moment, retained_bytes), limit) {
                led.forget(ids, now, effects);
            }
        }
    }
}

/// Splits IDs into batches of at most `limit` bytes, with at least one ID each.
fn batches(ids: Vec<TransactionalId>, limit: usize) -> Vec<Vec<TransactionalId>> {
    let mut batches: Vec<Vec<TransactionalId>> = Vec::new();
    let mut remaining = 0;
    for id in ids {
        let bytes = id.as_str().len() + RECORD_OVERHEAD;
        match batches.last_mut() {
            Some(batch) if bytes <= remaining => {
                batch.push(id);
                remaining -= bytes;
            }
            Some(_) | None => {
                batches.push(vec![id]);
                remaining = limit.saturating_sub(bytes);
            }
        }
    }
    batches
}

impl LedPartition {
    fn forget(&mut self, ids: Vec<TransactionalId>, now: Timestamp, effects: &mut Effects) {
        for id in &ids {
            let Some(from) = self.get(id).map(|slot| slot.current().clone()) else {
                continue;
            };
            let to = from.changed(TransactionState::Dead, now);
            self.pend(
                id,
                Pending {
                    from,
                    to: Arc::new(to),
                    stage: Stage::Appending,
                },
            );
        }
        let records = ids.iter().map(txn_log::tombstone).collect();
        effects.push(Effect::Append {
            ticket: self.tombstones(ids),
            timestamp: now,
            records,
        });
    }

    /// Removes the IDs if their tombstones are durable, and otherwise keeps them.
    pub(super) fn tombstones_finished(&mut self, ids: &[TransactionalId], outcome: AppendOutcome) {
        for id in ids {
            let Some(pending) = self.get(id).and_then(Slot::pending) else {
                continue;
            };
            if pending.to.state != TransactionState::Dead {
                continue;
            }
            match outcome {
                AppendOutcome::Written => self.remove(id),
                AppendOutcome::Failed(_) => {
                    let from = pending.from.clone();
                    self.settle(id, from);
                }
            }
        }
    }
}
