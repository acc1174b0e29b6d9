//! A partition's state for each producer ID: epoch, coordinator epoch, the last five batches, and the first offset of
//! an open transaction.
//!
//! SOURCE: KIP-98 (idempotence); KIP-360; KIP-890 (an epoch change clears the batches).

use super::deviations::{bug, repair};
use super::{Partition, Record, RecordKind};
use crate::clone_in_place;
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

/// A cached batch, for duplicate detection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Batch {
    /// Its sequence.
    pub sequence: Sequence,
    /// Its offset.
    pub offset: Offset,
}

/// One producer id at one partition.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ProducerEntry {
    /// The producer id.
    pub producer_id: ProducerId,
    /// The epoch of its last batch or marker.
    pub epoch: ProducerEpoch,
    /// The epoch of the coordinator that wrote the last marker.
    pub coordinator_epoch: Option<CoordinatorEpoch>,
    /// The last batches of this epoch, oldest first.
    pub batches: List<Batch, 2>,
    /// The first offset of the open transaction.
    pub open: Option<Offset>,
}

clone_in_place!(ProducerEntry {
    values: [producer_id, epoch, coordinator_epoch, open],
    lists: [batches],
});

impl Partition {
    /// The state of a producer ID.
    pub fn producer(&self, id: ProducerId) -> Option<&ProducerEntry> {
        self.producers.iter().find(|e| e.producer_id == id)
    }

    pub(super) fn producer_mut(
        &mut self,
        id: ProducerId,
        epoch: ProducerEpoch,
    ) -> &mut ProducerEntry {
        let at = match self.producers.iter().position(|e| e.producer_id >= id) {
            Some(i) if self.producers[i].producer_id == id => i,
            found => {
                let i = found.unwrap_or(self.producers.len());
                self.producers.insert(
                    i,
                    ProducerEntry {
                        producer_id: id,
                        epoch,
                        coordinator_epoch: None,
                        batches: List::new(),
                        open: None,
                    },
                );
                i
            }
        };
        &mut self.producers[at]
    }

    /// Whether `identity` has an open transaction here.
    pub fn has_open_transaction(&self, rules: &ProtocolRules, identity: Identity) -> bool {
        self.producer(identity.producer_id).is_some_and(|e| {
            e.open.is_some()
                && (e.epoch == identity.producer_epoch || bug::is_open_at_any_epoch(rules))
        })
    }

    /// Applies a log record to the producer state, at append and again during recovery.
    pub fn remember(&mut self, rules: &ProtocolRules, record: &Record) {
        let window = usize::from(rules.produce.window);
        let id = record.identity.producer_id;
        if record.offset >= self.high_watermark {
            let before = self.producers.iter().find(|it| it.producer_id == id);
            self.producer_history.save(record.offset, id, before);
        }
        let entry = self.producer_mut(id, record.identity.producer_epoch);
        if entry.epoch != record.identity.producer_epoch {
            entry.epoch = record.identity.producer_epoch;
            entry.batches.clear();
        }
        match record.kind {
            RecordKind::Data | RecordKind::Emptied => {
                entry.batches.push(Batch {
                    sequence: record.sequence,
                    offset: record.offset,
                });
                if entry.batches.len() > window {
                    entry.batches.remove(0);
                }
                let may_open =
                    record.kind == RecordKind::Data || repair::cleaner_keeps_last_entry(rules);
                if may_open && record.transactional && entry.open.is_none() {
                    entry.open = Some(record.offset);
                }
            }
            RecordKind::Marker(result) => {
                entry.coordinator_epoch = record.coordinator_epoch;
                let open = entry.open;
                if !bug::stays_open(rules, result) {
                    entry.open = None;
                }
                if let Some(first) = open {
                    self.decide(first, record, result);
                }
            }
        }
    }
}
