//! One pass of our broker's cleaner, under `repair.cleaner_keeps_last_entry`.
//!
//! SOURCE: KIP-534; Kafka's `Cleaner.cleanInto`, which empties a marker's batch where this keeps the marker.

use super::deviations::repair;
use super::{Partition, Record, RecordKind};
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

/// The bounds of a pass.
#[derive(Clone, Copy, Debug)]
pub struct CleanerPass {
    /// It changes only records below this offset.
    pub end: Offset,
    /// It leaves the markers from this offset on, which a replica has yet to fetch.
    pub retain_from: Offset,
    /// Whether all records have the same key. Otherwise each has its own.
    pub has_one_key: bool,
}

impl Partition {
    /// The leader's next pass.
    pub fn next_pass(&self, rules: &ProtocolRules) -> CleanerPass {
        let stable = self.last_stable_offset();
        CleanerPass {
            // The cleaner touches only closed segments, and each of them ends with a snapshot.
            end: (self.snapshot.as_ref()).map_or(stable, |it| it.offset.min(stable)),
            retain_from: repair::awaited_by_follower(&rules.storage, self),
            has_one_key: false,
        }
    }

    /// Runs a pass, at least `delete.retention.ms` after the previous one. Returns whether it has changed the log.
    pub fn run_pass(&mut self, rules: &ProtocolRules, pass: CleanerPass) -> bool {
        let mut cleaned: List<Record, 6> = List::new();
        for record in &self.log {
            let left = match record.kind {
                _ if record.offset >= pass.end => Some(*record),
                RecordKind::Marker(_) => self.clean_marker(pass, record, &cleaned),
                RecordKind::Data | RecordKind::Emptied => self.clean_batch(pass, record),
            };
            cleaned.extend(left);
        }
        if cleaned == self.log {
            return false;
        }
        self.log = cleaned;
        self.aborted = Self::from_log(rules, self).aborted;
        true
    }

    /// What remains of a marker, given what remains of the records before it.
    fn clean_marker(
        &self,
        pass: CleanerPass,
        marker: &Record,
        earlier: &[Record],
    ) -> Option<Record> {
        let id = marker.identity.producer_id;
        let previous = earlier.iter().rfind(|it| it.identity.producer_id == id);
        let follows_batch = previous.is_some_and(|it| it.transactional && !it.is_marker());
        if follows_batch || marker.offset >= pass.retain_from {
            return Some(*marker);
        }
        if marker.has_delete_horizon() && !self.is_last_entry(marker) {
            return None;
        }
        Some(Record {
            payload: Record::DELETE_HORIZON,
            ..*marker
        })
    }

    /// What remains of a batch.
    fn clean_batch(&self, pass: CleanerPass, batch: &Record) -> Option<Record> {
        let overwrites = |other: &Record| {
            (batch.offset.next()..pass.end).contains(&other.offset) && self.has_value(other)
        };
        let is_overwritten = pass.has_one_key && self.log.iter().any(overwrites);
        if self.has_value(batch) && !is_overwritten {
            return Some(*batch);
        }
        if !self.is_last_entry(batch) {
            return None;
        }
        Some(Record {
            kind: RecordKind::Emptied,
            payload: Payload(0),
            ..*batch
        })
    }

    /// Whether it is a data record that is not aborted.
    fn has_value(&self, record: &Record) -> bool {
        record.kind == RecordKind::Data
            && !self.is_aborted(record.identity.producer_id, record.offset)
    }

    /// Whether the transaction index has this producer's record at this offset.
    pub(crate) fn is_aborted(&self, id: ProducerId, offset: Offset) -> bool {
        let mut aborted = self.aborted.iter();
        aborted.any(|txn| txn.producer_id == id && (txn.first..txn.last).contains(&offset))
    }

    /// Whether recovery needs it for its producer's sequence or epoch, or a consumer to reach the end of the log.
    fn is_last_entry(&self, record: &Record) -> bool {
        if record.offset.next() == self.high_watermark {
            return true;
        }
        let id = record.identity.producer_id;
        let Some(producer) = self.producer_history.replicated(id, self.producer(id)) else {
            return false;
        };
        match producer.batches.last() {
            Some(last) => last.offset == record.offset,
            None => record.is_marker() && producer.epoch == record.identity.producer_epoch,
        }
    }
}
