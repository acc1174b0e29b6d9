//! The transactional IDs of one log partition that this coordinator leads, with their deadline indexes.
//!
//! The indexes are derived from the IDs' states, so periodic tasks visit only what is due.

use std::sync::Arc;

use im::{OrdMap, OrdSet};

use super::additions::Additions;
use super::decision::require;
use super::effect::{AppendTicket, Effect, Effects, MarkerTicket, Then};
use super::expired_ids::ExpiredIds;
use super::partition_set::PartitionSet;
use super::transaction_metadata::{Pending, Slot, Stage, TransactionMetadata};
use super::txn_log::{self, LogRecord};
use crate::error_code::ErrorCode;
use crate::types::{
    CoordinatorEpoch, Timestamp, TopicPartition, TransactionResult, TransactionVersion,
    TransactionalId,
};

/// A led partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LedPartition {
    partition: i32,
    coordinator_epoch: CoordinatorEpoch,
    /// Without it a retried InitProducerId is fenced after an election, as in Kafka 4.4.
    pub(super) logs_last_epoch: bool,
    transactions: OrdMap<TransactionalId, Slot>,
    /// An ID is either here or in `transactions`, to which its next transition returns it.
    expired: ExpiredIds,
    /// Open transactions without a pending transition, by timeout deadline.
    deadlines: OrdSet<(Timestamp, TransactionalId)>,
    /// Expirable IDs without a pending transition, by last update time.
    idle_since: OrdSet<(Timestamp, TransactionalId)>,
    /// IDs whose completion awaits a retry.
    to_retry: OrdSet<TransactionalId>,
    /// Markers of abandoned transactions that must still be retried.
    given_up: OrdMap<TransactionalId, PartitionSet>,
    pub(super) additions: Additions,
}

impl LedPartition {
    pub(super) fn new(
        partition: i32,
        coordinator_epoch: CoordinatorEpoch,
        logs_last_epoch: bool,
    ) -> Self {
        Self {
            partition,
            coordinator_epoch,
            logs_last_epoch,
            transactions: OrdMap::new(),
            expired: ExpiredIds::default(),
            deadlines: OrdSet::new(),
            idle_since: OrdSet::new(),
            to_retry: OrdSet::new(),
            given_up: OrdMap::new(),
            additions: Additions::default(),
        }
    }

    /// The coordinator epoch.
    #[must_use]
    pub fn coordinator_epoch(&self) -> CoordinatorEpoch {
        self.coordinator_epoch
    }

    /// The IDs that have not expired, and their states.
    #[must_use]
    pub fn transactions(&self) -> &OrdMap<TransactionalId, Slot> {
        &self.transactions
    }

    /// The state of a transactional ID, even if it has expired and is only retained.
    #[must_use]
    pub fn get(&self, id: &TransactionalId) -> Option<&Slot> {
        self.transactions.get(id).or_else(|| self.expired.get(id))
    }

    /// The open transactions strictly past their deadline, as in Kafka.
    pub(super) fn timed_out(&self, now: Timestamp) -> Vec<TransactionalId> {
        let due = self
            .deadlines
            .iter()
            .take_while(|(deadline, _)| *deadline < now);
        due.map(|(_, id)| id.clone()).collect()
    }

    /// The expirable IDs last updated at or before this time.
    pub(super) fn idle_until(&self, moment: Timestamp) -> Vec<TransactionalId> {
        let due = self
            .idle_since
            .iter()
            .take_while(|(since, _)| *since <= moment);
        due.map(|(_, id)| id.clone()).collect()
    }

    /// Expires the IDs last updated at or before `moment`, and retains the most recent expired IDs that fit into `max_bytes`.
    /// Returns the others, oldest first. They count as unexpired until their tombstones are durable.
    pub(super) fn expire(&mut self, moment: Timestamp, max_bytes: usize) -> Vec<TransactionalId> {
        for id in self.idle_until(moment) {
            if let Some(metadata) = self.get(&id).map(|slot| slot.current().clone()) {
                self.remove(&id);
                self.expired.insert(id, metadata);
            }
        }
        let mut excess = Vec::new();
        while let Some((id, metadata)) = self.expired.oldest_beyond(max_bytes) {
            self.settle(&id, metadata);
            excess.push(id);
        }
        excess
    }

    /// Takes the IDs whose completion awaits a retry.
    pub(super) fn take_to_retry(&mut self) -> OrdSet<TransactionalId> {
        std::mem::take(&mut self.to_retry)
    }

    pub(super) fn retry_later(&mut self, id: &TransactionalId) {
        self.to_retry.insert(id.clone());
    }

    /// Queues markers of an abandoned transaction for retry.
    pub(super) fn resend_of_given_up(&mut self, id: &TransactionalId, partitions: &PartitionSet) {
        if !partitions.as_slice().is_empty() {
            let queued = self.given_up.entry(id.clone()).or_default();
            *queued = queued.with(partitions.as_slice());
            self.retry_later(id);
        }
    }

    /// Takes the queued markers of an abandoned transaction.
    pub(super) fn take_given_up(&mut self, id: &TransactionalId) -> PartitionSet {
        self.given_up.remove(id).unwrap_or_default()
    }

    pub(super) fn settle(&mut self, id: &TransactionalId, metadata: Arc<TransactionMetadata>) {
        self.replace(id, Slot::Settled(metadata));
    }

    pub(super) fn pend(&mut self, id: &TransactionalId, pending: Pending) {
        self.replace(id, Slot::Pending(Arc::new(pending)));
    }

    /// The ID's pending transition. It stays pending, so the indexes are unaffected.
    pub(super) fn pending_mut(&mut self, id: &TransactionalId) -> Option<&mut Pending> {
        match self.transactions.get_mut(id)? {
            Slot::Settled(_) => None,
            Slot::Pending(pending) => Some(Arc::make_mut(pending)),
        }
    }

    pub(super) fn remove(&mut self, id: &TransactionalId) {
        if let Some(slot) = self.transactions.remove(id) {
            self.unschedule(id, &slot);
        }
    }

    fn replace(&mut self, id: &TransactionalId, slot: Slot) {
        match self.transactions.insert(id.clone(), slot.clone()) {
            Some(before) => self.unschedule(id, &before),
            None => self.expired.remove(id),
        }
        self.schedule(id, &slot);
    }

    /// Whether the indexes match the states exactly.
    #[cfg(test)]
    pub(super) fn orders_follow_the_ids(&self) -> bool {
        let mut expected = Self::new(self.partition, self.coordinator_epoch, self.logs_last_epoch);
        for (id, slot) in &self.transactions {
            expected.schedule(id, slot);
        }
        expected.deadlines == self.deadlines && expected.idle_since == self.idle_since
    }

    fn schedule(&mut self, id: &TransactionalId, slot: &Slot) {
        match due(slot) {
            Some(Due::Deadline(at)) => {
                self.deadlines.insert((at, id.clone()));
            }
            Some(Due::IdleSince(since)) => {
                self.idle_since.insert((since, id.clone()));
            }
            None => {}
        }
    }

    fn unschedule(&mut self, id: &TransactionalId, slot: &Slot) {
        match due(slot) {
            Some(Due::Deadline(at)) => {
                self.deadlines.remove(&(at, id.clone()));
            }
            Some(Due::IdleSince(since)) => {
                self.idle_since.remove(&(since, id.clone()));
            }
            None => {}
        }
    }

    /// Starts a transition, which stays pending until its append completes.
    ///
    /// # Errors
    /// If the transition cannot be encoded, nothing changes: [`ErrorCode::UnknownServerError`] for a producer without an
    /// epoch, [`ErrorCode::UnsupportedVersion`] for a client transaction version that the record format lacks. Kafka 4.4
    /// returns the same, but leaves the transition pending until the next election.
    pub(super) fn begin(
        &mut self,
        id: &TransactionalId,
        from: Arc<TransactionMetadata>,
        to: TransactionMetadata,
        write: Write,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        self.begin_adding(id, from, to, None, write, effects)
    }

    /// Starts a transition. If it only adds the partitions `added`, its record may omit the others.
    pub(super) fn begin_adding(
        &mut self,
        id: &TransactionalId,
        from: Arc<TransactionMetadata>,
        to: TransactionMetadata,
        added: Option<&[TopicPartition]>,
        write: Write,
        effects: &mut Effects,
    ) -> Result<(), ErrorCode> {
        assert!(
            to.state.may_follow(from.state),
            "{:?} does not follow {:?}",
            to.state,
            from.state
        );
        require(to.producer_epoch.is_some(), ErrorCode::UnknownServerError)?;
        let version_changed = to.client_transaction_version != from.client_transaction_version;
        let newer = version_changed && to.client_transaction_version != TransactionVersion::V0;
        let holds = write.level != TransactionVersion::V0;
        require(holds || !newer, ErrorCode::UnsupportedVersion)?;
        let last_epoch = to.last_producer_epoch.filter(|_| self.logs_last_epoch);
        let record = |metadata: &TransactionMetadata| {
            txn_log::record_with_last_epoch(id, metadata, write.level, last_epoch)
        };
        let addition = added.and_then(|added| {
            self.additions.addition(id, || {
                record(&TransactionMetadata {
                    partitions: added.iter().cloned().collect(),
                    ..to.clone()
                })
            })
        });
        let records = match addition {
            Some(addition) => vec![addition],
            None => self.additions.full(id, to.state, record(&to)),
        };
        self.request_append(id, records, write, effects);
        self.pend(
            id,
            Pending {
                from,
                to: Arc::new(to),
                stage: Stage::Appending,
            },
        );
        Ok(())
    }

    /// Requests the append of an ID's completion. The decision has deleted its additions.
    pub(super) fn append(
        &self,
        id: &TransactionalId,
        to: &TransactionMetadata,
        write: Write,
        effects: &mut Effects,
    ) {
        let last_epoch = to.last_producer_epoch.filter(|_| self.logs_last_epoch);
        let record = txn_log::record_with_last_epoch(id, to, write.level, last_epoch);
        self.request_append(id, vec![record], write, effects);
    }

    fn request_append(
        &self,
        id: &TransactionalId,
        records: Vec<LogRecord>,
        write: Write,
        effects: &mut Effects,
    ) {
        effects.push(Effect::Append {
            ticket: AppendTicket::Transition {
                partition: self.partition,
                coordinator_epoch: self.coordinator_epoch,
                transactional_id: id.clone(),
                then: write.then,
            },
            timestamp: write.now,
            records,
        });
    }

    /// The ticket for the tombstones of these IDs.
    pub(super) fn tombstones(&self, transactional_ids: Vec<TransactionalId>) -> AppendTicket {
        AppendTicket::Tombstones {
            partition: self.partition,
            coordinator_epoch: self.coordinator_epoch,
            transactional_ids,
        }
    }

    /// The marker of a prepared transaction.
    ///
    /// # Panics
    /// If the transaction has no epoch: no record without one is written or loaded.
    pub(super) fn marker(
        &self,
        id: &TransactionalId,
        prepared: &TransactionMetadata,
        result: TransactionResult,
    ) -> MarkerTicket {
        MarkerTicket {
            transactional_id: id.clone(),
            partition: self.partition,
            coordinator_epoch: self.coordinator_epoch,
            producer: prepared
                .producer()
                .expect("a prepared transaction has an epoch"),
            result,
            transaction_version: prepared.client_transaction_version,
        }
    }
}

/// The timestamp, continuation and record version of an append.
#[derive(Clone, Debug)]
pub(super) struct Write {
    pub(super) now: Timestamp,
    pub(super) level: TransactionVersion,
    pub(super) then: Then,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Due {
    Deadline(Timestamp),
    IdleSince(Timestamp),
}

fn due(slot: &Slot) -> Option<Due> {
    match slot {
        Slot::Pending(_) => None,
        Slot::Settled(metadata) => {
            if let Some(deadline) = metadata.deadline() {
                Some(Due::Deadline(deadline))
            } else if metadata.state.may_expire() {
                Some(Due::IdleSince(metadata.last_update_timestamp))
            } else {
                None
            }
        }
    }
}
