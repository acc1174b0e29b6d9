//! A group that consumes a partition of the other shard, while either shard may go back to a backup.

use super::placement::{COORDINATOR, REMOTE};
use super::rules::Rules;
use crate::partition::Record;
use crate::types::ProducerId;
use std::collections::BTreeSet;

/// Where the log ended after one recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Truncation {
    pub id: u8,
    pub end: u8,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Consumer {
    pub committed: u8,
    /// The position of the group's member, unless it has committed it.
    pub position: Option<u8>,
    /// By shard: those with which the committed offset agrees, and those of the log.
    pub truncations: [Vec<Truncation>; 2],
    pub awaits_report: bool,
    /// Each producer writes one record.
    ghost_consumed: BTreeSet<ProducerId>,
}

impl Consumer {
    pub(super) fn consume(&mut self, log: &[Record]) -> Option<()> {
        let offset = self.position.unwrap_or(self.committed);
        self.ghost_consumed
            .insert(log.get(usize::from(offset))?.identity.producer_id);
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
            .filter(|truncation| !known.contains(truncation));
        let reverted = known
            .iter()
            .filter(|truncation| rules.compare_truncations && !reported.contains(truncation));
        if let Some(end) = new.chain(reverted).map(|truncation| truncation.end).min() {
            self.committed = self.committed.min(end);
            self.position.take_if(|_| rules.remove_members);
        }
        self.truncations[COORDINATOR] = self.truncations[REMOTE].clone();
        self.awaits_report = false;
    }

    /// S6: the group has consumed every record below its committed offset.
    pub(super) fn skips_nothing(&self, log: &[Record]) -> bool {
        let mut passed = log.iter().take(self.committed.into());
        passed.all(|record| self.ghost_consumed.contains(&record.identity.producer_id))
    }
}
