//! Aborts transactions that were open for longer than their timeout.
//!
//! A periodic task. Source: KIP-98; KAFKA-6119 (the abort bumps the epoch, which fences the slow producer).

use super::Coordinator;
use super::effect::{Effects, Then};
use super::led_partition::LedPartition;
use super::ownership::Ownership;
use crate::types::{Timestamp, TransactionalId};

impl Coordinator {
    /// Fences and aborts every transaction that has exceeded its timeout; two-phase transactions have none. An abort that
    /// lacks a new producer ID is left to the next check.
    pub(super) fn abort_timed_out_transactions(&mut self, now: Timestamp, effects: &mut Effects) {
        let due: Vec<TransactionalId> = self
            .partitions
            .values()
            .filter_map(led)
            .flat_map(|led| led.timed_out(now))
            .collect();
        for id in due {
            // After an error, the next check retries if the transaction is still open.
            let _rejected = self.fence_and_abort(&id, Then::AbortTimedOut, None, now, effects);
        }
    }

    /// The same check for one transactional ID. Lockstep gives all transactions the same start time, and times them out singly.
    #[doc(hidden)]
    pub fn abort_if_timed_out(&mut self, id: &TransactionalId, now: Timestamp) -> Effects {
        let mut effects = Effects::new();
        if self
            .owner(id)
            .is_ok_and(|led| led.timed_out(now).contains(id))
        {
            let _rejected = self.fence_and_abort(id, Then::AbortTimedOut, None, now, &mut effects);
        }
        effects
    }
}

fn led(ownership: &Ownership) -> Option<&LedPartition> {
    match ownership {
        Ownership::Led(led) => Some(led),
        Ownership::Loading(_) => None,
    }
}
