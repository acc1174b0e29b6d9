//! A group that consumes a partition of another shard with `read_committed`, while shards may go back to a backup.

use super::placement::{COORDINATOR, REMOTE};
use super::rules::Rules;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind, decided};
use fencepost_spec::types::{ProducerId, TransactionResult};
use std::collections::BTreeSet;

/// Where the log ended after one recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Truncation {
    pub id: u8,
    pub end: u8,
    /// The first offset of a transaction that was open there, or the end.
    pub stable_end: u8,
}

impl Truncation {
    fn limit(&self, is_stable: bool) -> u8 {
        if is_stable { self.stable_end } else { self.end }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Consumer {
    pub committed: u8,
    /// The position of the group's member, unless it has committed it.
    pub position: Option<u8>,
    /// By shard: those with which the committed offset agrees, and those of the log.
    pub truncations: [Vec<Truncation>; 2],
    pub awaits_report: bool,
    /// Whether it has learned of an earlier recovery, of either shard.
    pub may_undo_aborts: bool,
    /// Each producer writes one record.
    ghost_consumed: BTreeSet<ProducerId>,
}

impl Consumer {
    pub(super) fn consume(&mut self, partition: &Partition) -> Option<()> {
        let offset = self.position.unwrap_or(self.committed);
        let record = partition.log.get(usize::from(offset))?;
        (record.offset < partition.last_stable_offset()).then_some(())?;
        if is_visible(&partition.log, record) {
            self.ghost_consumed.insert(record.identity.producer_id);
        }
        self.position = Some(offset + 1);
        Some(())
    }

    pub(super) fn commit(&mut self) -> Option<()> {
        self.committed = self.position.take()?;
        Some(())
    }

    /// The logs differ from the first truncation on that only one shard knows.
    pub(super) fn lower_offset(&mut self, rules: &Rules) {
        let [known, reported] = &self.truncations;
        let new = reported
            .iter()
            .filter(|truncation| !known.contains(truncation))
            .map(|truncation| {
                truncation.limit(self.may_undo_aborts && rules.reread_open_transactions)
            });
        let reverted = known
            .iter()
            .filter(|truncation| rules.compare_truncations && !reported.contains(truncation))
            .map(|truncation| truncation.limit(rules.reread_reverted_aborts));
        if let Some(end) = new.chain(reverted).min() {
            self.committed = self.committed.min(end);
            self.position.take_if(|_| rules.remove_members);
        }
        self.truncations[COORDINATOR] = self.truncations[REMOTE].clone();
        self.awaits_report = false;
        self.may_undo_aborts = true;
    }

    /// S6: a visible record below the committed offset that the group has not consumed.
    pub(super) fn skipped<'a>(&self, log: &'a [Record]) -> Option<&'a Record> {
        let passed = log.iter().take(self.committed.into());
        passed
            .filter(|record| is_visible(log, record))
            .find(|record| !self.ghost_consumed.contains(&record.identity.producer_id))
    }
}

fn is_visible(log: &[Record], record: &Record) -> bool {
    record.kind == RecordKind::Data
        && (!record.transactional || decided(log, record) == Some(TransactionResult::Commit))
}
