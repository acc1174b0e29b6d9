//! The image of records: what applications have sent, what the logs hold, and what consumers receive.

use super::Image;
use crate::logic::{Fact, Symbol, Value};
use crate::protocol::state::*;
use crate::refinement::values::*;
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::actors::producer::{Outcome, Producer};
use fencepost_spec::types::*;
use std::ops::Range;

const COMMIT: RecordKind = RecordKind::Marker(TransactionResult::Commit);

impl Image<'_> {
    fn value_of(&self, partition: &Partition, record: &Record) -> Value {
        of_record(self.of.world, self.state, partition.index, record)
    }

    /// `markers` are those of its producer ID that follow it, and take effect below `end`.
    pub(super) fn record<'r>(
        &mut self,
        partition: &Partition,
        record: &Record,
        markers: impl Iterator<Item = &'r Record> + Clone,
        end: Offset,
    ) {
        let r = self.value_of(partition, record);
        if !record.transactional {
            // It needs no marker, whatever its application intended.
            return self.insert(COMMITTED, &[r]);
        }
        let marker = markers.clone().next();
        let has_ended = marker.is_some_and(|it| it.offset < end);
        let commits = marker.is_some_and(|it| it.kind == COMMIT);
        let is_offset = partition.index.0 == self.of.world.scenario.partitions;
        let is_committed = match self.state.group.as_ref() {
            // The group decides whether an offset is committed, but a new leader may replay a marker that is still queued.
            Some(group) if is_offset && !partition.recovering => {
                group.ghost_published.contains(&record.ghost) && (has_ended || !commits)
            }
            _ => has_ended && commits,
        };
        self.set(COMMITTED, &[r], is_committed.into());
        self.set(ABORTED, &[r], (has_ended && !commits).into());
        self.set(
            DURABLE,
            &[r],
            (record.offset < end.max(partition.high_watermark)).into(),
        );
        if !has_ended {
            self.insert(OPEN, &[r]);
            for marker in markers {
                let txn = self.txn(marker.ghost);
                self.insert(FOLLOWED, &[r, of_identity(marker.identity), txn]);
            }
        }
    }

    /// The cleaner keeps an aborted transaction's last batch, emptied. It stands for the earlier ones too.
    pub(super) fn compacted(&mut self, partition: &Partition, emptied: &Record) {
        let world = self.of.world;
        let Some((index, _)) = emptied.ghost.ghost_reveal(world.scenario.ghost_key) else {
            return;
        };
        for (item, to) in sends(world, index) {
            let r = nth_record(self.txn(emptied.ghost), item);
            if to == partition.index && r <= self.value_of(partition, emptied) {
                self.insert(DURABLE, &[r]);
                self.insert(ABORTED, &[r]);
            }
        }
    }

    /// What a read_committed fetch from the start would deliver now, and what each fetch in progress would.
    pub(super) fn consumers(&mut self, partition: &Partition) {
        if partition.index.0 == self.of.world.scenario.partitions {
            return;
        }
        let rules = &self.of.world.rules.fetch;
        if let Some(bound) = partition.upper_bound(rules, IsolationLevel::ReadCommitted) {
            let fetched = partition.log.iter().filter(|it| it.offset < bound.upper);
            let delivered = read_committed_view(fetched, &partition.aborted);
            self.consumed(partition, Offset(0)..bound.upper, &delivered);
        }
        for (index, consumer) in (0..).zip(&self.state.consumers) {
            if (consumer.partition, consumer.isolation)
                == (partition.index, IsolationLevel::ReadCommitted)
                && let Some(delivery) = self.of.world.delivery(self.state, index, None)
            {
                self.consumed(partition, delivery.passed, &delivery.records);
            }
        }
    }

    fn consumed(&mut self, partition: &Partition, range: Range<Offset>, delivered: &[Record]) {
        for record in partition.log.iter().filter(|it| range.contains(&it.offset)) {
            if record.kind == RecordKind::Data && self.of.has_txn(record.ghost) {
                let is_delivered = delivered.iter().any(|it| it.offset == record.offset);
                self.insert(
                    CONSUMED,
                    &[self.value_of(partition, record), is_delivered.into()],
                );
            }
        }
    }

    /// Needs the image of the partitions.
    pub(super) fn applications(&mut self) {
        for producer in self.producers() {
            for (nth, identity) in held_by(self.of.world, self.state, producer)
                .into_iter()
                .enumerate()
            {
                self.transaction(producer, nth, of_identity(identity));
            }
        }
    }

    /// A transaction sends its whole script as it begins, and is flushed as soon as it could be.
    fn transaction(&mut self, producer: &Producer, nth: usize, held: Value) {
        let (world, txn) = (self.of.world, nth_txn(producer.index, nth));
        let scripted =
            usize::from(world.scenario.workloads[usize::from(producer.index.0)].transactions);
        let own = nth.checked_sub(usize::from(producer.takeover != Outcome::Open));
        let mut outcome = own.map_or(producer.takeover, |_| Outcome::Open);
        let mut is_flushed = true;
        if let Some(own) = own.filter(|it| *it < scripted) {
            for (item, partition) in sends(world, producer.index) {
                let (r, p) = (nth_record(txn, item), Value::from(partition.0));
                self.insert(SENT, &[r]);
                self.set(TXN_OF, &[r], txn);
                self.set(PARTITION_OF, &[r], p);
                self.set(
                    SENDS_OFFSET,
                    &[txn],
                    (Some(partition) == self.of.offsets).into(),
                );
                is_flushed &= self.has(DURABLE, r) || self.has(DELETED, p);
                // Only a transaction that sends something reaches the coordinator.
                outcome = producer.outcome[own];
            }
        }
        let is_commit = !matches!(
            outcome,
            Outcome::Open | Outcome::AbortRequested | Outcome::AbortAcknowledged
        );
        let (flushed, commit_requested, key) = if is_tv1(world) {
            self.set(ENDING, &[txn], (outcome != Outcome::Open).into());
            (TXN_FLUSHED, TXN_COMMIT_REQUESTED, txn)
        } else {
            (FLUSHED, COMMIT_REQUESTED, held)
        };
        self.set(flushed, &[key], is_flushed.into());
        // A commit that overtakes its records has no image, so the model refines the protocol only if it rejects that commit.
        self.set(commit_requested, &[key], (is_commit && is_flushed).into());
        self.set(
            ACKNOWLEDGED,
            &[txn],
            (outcome == Outcome::CommitAcknowledged).into(),
        );
    }

    fn has(&self, relation: &Symbol, argument: Value) -> bool {
        self.facts.contains(&Fact::new(relation, &[argument], 1))
    }
}
