//! Fences every producer after the log has lost acknowledged writes, as when a backup is restored.
//!
//! A producer that still runs may be at any later epoch, or further into its transaction. Its EndTxn would commit an earlier, aborted
//! transaction or a part of its current one, and no epoch bump rules that out. So all transactional IDs are removed.

use super::Coordinator;
use super::effect::{Effects, Then};
use super::ownership::Ownership;
use super::transaction_metadata::TransactionTimeout;
use crate::types::Timestamp;

impl Coordinator {
    /// The first step: aborts every open transaction. That includes two-phase transactions, which may lack records too.
    #[doc(hidden)]
    pub fn abort_all_transactions(&mut self, now: Timestamp) -> Effects {
        self.abort_where(|_| true, now)
    }

    /// The first step after a consistent backup. The outcome of a two-phase transaction is its application's decision (KIP-939).
    #[doc(hidden)]
    pub fn abort_all_but_two_phase(&mut self, now: Timestamp) -> Effects {
        self.abort_where(|timeout| timeout != TransactionTimeout::Never, now)
    }

    fn abort_where(
        &mut self,
        is_selected: fn(TransactionTimeout) -> bool,
        now: Timestamp,
    ) -> Effects {
        let ids = self.partitions.values().filter_map(|it| match it {
            Ownership::Led(led) => {
                let selected = led
                    .transactions()
                    .iter()
                    .filter(|(_, slot)| is_selected(slot.current().timeout));
                Some(selected.map(|(id, _)| id.clone()))
            }
            Ownership::Loading(_) => None,
        });
        let mut effects = Effects::new();
        for id in ids.flatten().collect::<Vec<_>>() {
            // An error means that no transaction is open.
            let _ = self.fence_and_abort(&id, Then::AbortTimedOut, None, now, &mut effects);
        }
        effects
    }

    /// The second step, once the markers are written: removes every ID, expired or not, without a transaction in progress.
    #[doc(hidden)]
    pub fn remove_all_transactional_ids(&mut self, now: Timestamp) -> Effects {
        let mut effects = Effects::new();
        self.remove_ids_idle_until(Timestamp::from_millis(i64::MAX), 0, now, &mut effects);
        effects
    }
}
