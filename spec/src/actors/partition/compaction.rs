//! Compaction of a finished abort: first its data, then its marker. Kafka's cleaner does not know which replicas have
//! the marker. `fencepost_spec_models::replicas` has the cleaner in full, on every replica.
//!
//! SOURCE: KIP-534 (delete horizon); KAFKA-14055, KAFKA-8351 (data first).

use super::deviations::{bug, repair};
use super::{Partition, Record, RecordKind};
use crate::actors::Step;
use crate::rules::ProtocolRules;

impl Partition {
    /// One step of the cleaner on the oldest aborted transaction.
    pub fn run_cleaner(&mut self, rules: &ProtocolRules) -> Step {
        if repair::cleaner_keeps_last_entry(rules) {
            return match !self.recovering && self.run_pass(rules, self.next_pass(rules)) {
                true => Step::Handled,
                false => Step::NotEnabled,
            };
        }
        let rules = &rules.storage;
        let Some(aborted) = self.aborted.first().copied() else {
            return Step::NotEnabled;
        };
        if self.recovering || aborted.last >= self.last_stable_offset() {
            return Step::NotEnabled;
        }
        let is_data = |r: &Record| {
            r.kind == RecordKind::Data
                && r.identity.producer_id == aborted.producer_id
                && r.offset >= aborted.first
                && r.offset < aborted.last
        };
        let has_data = self.log.iter().any(is_data);
        let has_marker = self.record_at(aborted.last).is_some();
        if has_data && !(has_marker && bug::compacts_marker_first(rules)) {
            self.empty_batches(is_data);
            return Step::Handled;
        }
        if !has_marker || repair::keeps_marker_for_follower(rules, self, aborted.last) {
            return Step::NotEnabled;
        }
        // The cleaner touches only closed segments, and each of them ends with a snapshot.
        if self
            .snapshot
            .as_ref()
            .is_some_and(|it| it.offset <= aborted.last)
        {
            return Step::NotEnabled;
        }
        self.log.retain(|r| r.offset != aborted.last);
        if !has_data {
            self.aborted.remove(0);
        }
        Step::Handled
    }

    /// Removes the records; the last batch of the producer stays, emptied, for its sequence.
    fn empty_batches(&mut self, is_data: impl Fn(&Record) -> bool) {
        let last = self.log.iter().rev().find(|r| is_data(r)).map(|r| r.offset);
        self.log.retain(|r| !is_data(r) || Some(r.offset) == last);
        for record in &mut self.log {
            if Some(record.offset) == last {
                record.kind = RecordKind::Emptied;
            }
        }
    }

    /// The out-of-sync replica fetches the next record that the leader still has.
    pub fn follower_fetch(&mut self) -> Step {
        let Some(follower) = self.follower.as_mut() else {
            return Step::NotEnabled;
        };
        let after = follower.last().map(|r| r.offset);
        let next = self.log.iter().find(|r| after.is_none_or(|a| r.offset > a));
        match next {
            Some(record) => {
                follower.push(*record);
                Step::Handled
            }
            None => Step::NotEnabled,
        }
    }
}
