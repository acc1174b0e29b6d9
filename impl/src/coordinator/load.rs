//! Coordinator elections: loading a log partition, resuming prepared transactions, and resigning.
//!
//! Source: KIP-98; KAFKA-9307 and KAFKA-15468 (cached state never outlives its epoch, and an election at the same epoch
//! reloads nothing).

use std::sync::Arc;

use im::OrdMap;

use super::effect::{Effect, Effects};
use super::input::Leadership;
use super::led_partition::LedPartition;
use super::ownership::{LoadingPartition, Ownership};
use super::state_transitions::TransactionState;
use super::transaction_metadata::TransactionMetadata;
use super::txn_log::LogRecord;
use super::{Coordinator, markers};
use crate::types::{CoordinatorEpoch, Timestamp, TransactionVersion, TransactionalId};

impl Coordinator {
    /// Applies a leadership change.
    pub(super) fn leadership(
        &mut self,
        leadership: Leadership,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        match leadership {
            Leadership::Elected {
                partition,
                coordinator_epoch,
            } => self.elected(partition, coordinator_epoch),
            Leadership::Replayed {
                partition,
                coordinator_epoch,
                records,
            } => {
                self.replayed(partition, coordinator_epoch, &records, effects);
            }
            Leadership::Loaded {
                partition,
                coordinator_epoch,
            } => {
                self.loaded(partition, coordinator_epoch, now, effects);
            }
            Leadership::Resigned {
                partition,
                coordinator_epoch,
            } => self.resigned(partition, coordinator_epoch),
        }
    }

    fn elected(&mut self, partition: i32, coordinator_epoch: CoordinatorEpoch) {
        let newer = self
            .partitions
            .get(&partition)
            .is_none_or(|known| known.coordinator_epoch() < coordinator_epoch);
        if newer {
            let loading = LoadingPartition {
                coordinator_epoch,
                transactions: OrdMap::new(),
                additions: OrdMap::new(),
                skipped_records: 0,
            };
            self.partitions
                .insert(partition, Ownership::Loading(loading));
        }
    }

    /// The partition, if it is loading at this epoch.
    fn loading(
        &mut self,
        partition: i32,
        coordinator_epoch: CoordinatorEpoch,
    ) -> Option<&mut LoadingPartition> {
        match self.partitions.get_mut(&partition)? {
            Ownership::Loading(loading) if loading.coordinator_epoch == coordinator_epoch => {
                Some(loading)
            }
            Ownership::Loading(_) | Ownership::Led(_) => None,
        }
    }

    fn replayed(
        &mut self,
        partition: i32,
        coordinator_epoch: CoordinatorEpoch,
        records: &[LogRecord],
        effects: &mut Effects,
    ) {
        let Some(loading) = self.loading(partition, coordinator_epoch) else {
            return;
        };
        if let Err(error) = records.iter().try_for_each(|record| loading.replay(record)) {
            // A corrupt partition is not served at all, rather than in part.
            self.partitions.remove(&partition);
            effects.push(Effect::LoadFailed {
                partition,
                coordinator_epoch,
                error,
            });
        }
    }

    fn loaded(
        &mut self,
        partition: i32,
        coordinator_epoch: CoordinatorEpoch,
        now: Timestamp,
        effects: &mut Effects,
    ) {
        let level = self.transaction_version;
        let Some(loading) = self.loading(partition, coordinator_epoch) else {
            return;
        };
        let transactions = std::mem::take(&mut loading.transactions);
        let mut additions = std::mem::take(&mut loading.additions);
        effects.push(Effect::Loaded {
            partition,
            coordinator_epoch,
            transactional_ids: transactions.len(),
            skipped_records: loading.skipped_records,
        });
        let logs_last_epoch = self.protocol_fixes.log_last_epoch;
        let mut led = LedPartition::new(partition, coordinator_epoch, logs_last_epoch);
        for (id, mut metadata) in transactions {
            if let Some(added) = additions.remove(&id) {
                Arc::make_mut(&mut metadata).partitions =
                    metadata.partitions.with(&added.partitions);
                led.additions.loaded(id.clone(), added.keys);
            }
            take_up(&mut led, &id, metadata, level, now, effects);
        }
        // The log does not say which IDs have expired. The next periodic check deletes those that do not fit.
        led.expire(self.expiration_cutoff(now), self.retained_bytes());
        self.partitions.insert(partition, Ownership::Led(led));
    }

    fn resigned(&mut self, partition: i32, coordinator_epoch: CoordinatorEpoch) {
        let older = self
            .partitions
            .get(&partition)
            .is_some_and(|known| known.coordinator_epoch() <= coordinator_epoch);
        if older {
            self.partitions.remove(&partition);
        }
    }
}

/// An open transaction keeps its timeout. A prepared one has all its markers resent, because the log does not record which were
/// written.
fn take_up(
    led: &mut LedPartition,
    id: &TransactionalId,
    metadata: Arc<TransactionMetadata>,
    level: TransactionVersion,
    now: Timestamp,
    effects: &mut Effects,
) {
    match metadata.state {
        TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
            markers::begin_completion(led, id, metadata, level, now, effects);
        }
        TransactionState::Empty
        | TransactionState::Ongoing
        | TransactionState::CompleteCommit
        | TransactionState::CompleteAbort
        | TransactionState::Dead
        | TransactionState::PrepareEpochFence => led.settle(id, metadata),
    }
}
