//! A replica of a data partition. It maintains its own producer state and aborted index, with the leader's functions, and
//! serves from them if it is elected.
//!
//! SOURCE: `UnifiedLog.appendAsFollower`; `Cleaner.cleanInto` and `CleanedTransactionMetadata` (KIP-98, KIP-534).

use super::replica_set::Log;
use super::rules::Rules;
use fencepost_spec::actors::partition::{CleanerPass, Partition, Record, RecordKind};
use fencepost_spec::types::{List, Offset};

impl Log for Partition {
    fn end(&self) -> Offset {
        self.log_end
    }

    fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    fn fetch(&mut self, leader: &Self, rules: &Rules) {
        let next = leader.log.iter().find(|it| it.offset >= self.log_end);
        self.log_end = next.map_or(leader.log_end, |it| Offset(it.offset.0 + 1));
        self.applied = self.log_end;
        if let Some(record) = next {
            self.log.push(*record);
            self.remember(&rules.protocol, record);
        }
        if !rules.followers_index_aborts {
            self.aborted.clear();
        }
    }

    fn learn_high_watermark(&mut self, leader: &Self) {
        self.set_high_watermark(leader.high_watermark.min(self.log_end));
        // The protocol model's routing assumption belongs to the leader's role, not to a replica.
        self.known_coordinator = leader.known_coordinator;
    }

    fn truncate(&mut self, end: Offset, rules: &Rules) {
        self.log.retain(|it| it.offset < end);
        self.high_watermark = self.high_watermark.min(end);
        *self = Self {
            log: self.log.clone(),
            log_end: end,
            applied: end,
            known_coordinator: self.known_coordinator,
            ..Self::from_log(&rules.protocol, self)
        };
    }

    fn resign(&mut self) {
        self.parked.clear();
        self.verification.clear();
        self.waiting.clear();
    }

    fn clean(&mut self, retain_from: Offset, rules: &Rules) -> bool {
        let end = match rules.clean_below_last_stable_offset {
            true => self.last_stable_offset(),
            false => self.high_watermark,
        };
        if rules.protocol.repair.cleaner_keeps_last_entry {
            let pass = CleanerPass {
                end,
                retain_from,
                has_one_key: true,
            };
            return self.run_pass(&rules.protocol, pass);
        }
        let pass = Pass {
            replica: self,
            end,
            retain_from,
        };
        let cleaned: List<Record, 6> = self.log.iter().filter_map(|it| pass.retain(it)).collect();
        self.aborted
            .retain(|aborted| cleaned.iter().any(|it| it.offset == aborted.last));
        std::mem::replace(&mut self.log, cleaned) != self.log
    }

    fn describe(&self) -> Vec<String> {
        let describe = |record: &Record| {
            let kind = match record.kind {
                RecordKind::Data => "data".to_owned(),
                RecordKind::Emptied => "emptied batch".to_owned(),
                RecordKind::Marker(result) => format!("{result} marker"),
            };
            let owner = record.ghost.ghost_reveal(0);
            let owner = owner.map(|(producer, txn)| format!(" of {producer}{txn}"));
            format!("{} {kind}{}", record.offset.0, owner.unwrap_or_default())
        };
        self.log.iter().map(describe).collect()
    }
}

/// One pass of the cleaner over the offsets below `end`.
struct Pass<'a> {
    replica: &'a Partition,
    end: Offset,
    retain_from: Offset,
}

impl Pass<'_> {
    /// What remains of a record. Kafka may leave an empty control batch in place of a marker, but followers ignore it.
    fn retain(&self, record: &Record) -> Option<Record> {
        let is_retained = record.offset >= self.end
            || match record.kind {
                RecordKind::Marker(_) => {
                    record.offset >= self.retain_from || self.has_batch(record)
                }
                RecordKind::Data => !self.is_aborted(record) && !self.is_overwritten(record),
                RecordKind::Emptied => false,
            };
        if is_retained {
            return Some(*record);
        }
        self.has_last_sequence(record).then_some(Record {
            kind: RecordKind::Emptied,
            ..*record
        })
    }

    /// Whether any batch of the marker's transaction was left when the pass began.
    fn has_batch(&self, marker: &Record) -> bool {
        let mut earlier = self.replica.log.iter().rev().filter(|it| {
            it.offset < marker.offset && it.identity.producer_id == marker.identity.producer_id
        });
        earlier
            .next()
            .is_some_and(|it| !matches!(it.kind, RecordKind::Marker(_)))
    }

    fn is_aborted(&self, record: &Record) -> bool {
        self.replica.aborted.iter().any(|it| {
            it.producer_id == record.identity.producer_id
                && (it.first..it.last).contains(&record.offset)
        })
    }

    fn is_overwritten(&self, record: &Record) -> bool {
        let later = |it: &&Record| record.offset < it.offset && it.offset < self.end;
        let mut later = self.replica.log.iter().filter(later);
        later.any(|it| it.kind == RecordKind::Data && !self.is_aborted(it))
    }

    /// Whether this is the producer's last batch, which is retained for its sequence. A TV2 marker bumps the epoch and so
    /// releases it.
    fn has_last_sequence(&self, record: &Record) -> bool {
        let producer = self.replica.producer(record.identity.producer_id);
        let last = producer.and_then(|it| it.batches.last());
        last.is_some_and(|it| it.offset == record.offset)
    }
}
