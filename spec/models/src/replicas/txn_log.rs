//! A replica of `__transaction_state`, with the records that the protocol model has committed.

use super::replica_set::Log;
use super::rules::Rules;
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::clone_in_place;
use fencepost_spec::types::{Offset, TransactionalId};
use std::hash::{Hash, Hasher};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Record {
    offset: Offset,
    key: TransactionalId,
    /// `None` is the tombstone of an expired transactional ID.
    value: Option<TransactionMetadata>,
    /// Whether the next pass may remove this tombstone. Only our broker's cleaner sets it.
    has_delete_horizon: bool,
}

/// The digests in checkpoints of Kafka's rules have no delete horizon.
impl Hash for Record {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        (self.offset, self.key, self.value).hash(hasher);
        if self.has_delete_horizon {
            hasher.write_u8(u8::MAX);
        }
    }
}

/// The records of one replica.
#[derive(Debug, PartialEq, Eq, Hash)]
pub struct TxnLog {
    records: Vec<Record>,
    end: Offset,
}

clone_in_place!(TxnLog {
    values: [end],
    lists: [],
    others: [records],
});

impl TxnLog {
    pub(super) const EMPTY: Self = Self {
        records: Vec::new(),
        end: Offset(0),
    };

    pub(super) fn append(&mut self, key: TransactionalId, value: Option<TransactionMetadata>) {
        let offset = self.end;
        self.records.push(Record {
            offset,
            key,
            value,
            has_delete_horizon: false,
        });
        self.end = Offset(offset.0 + 1);
    }

    /// The offset, key and value of each record.
    pub fn records(
        &self,
    ) -> impl Iterator<Item = (Offset, TransactionalId, Option<TransactionMetadata>)> {
        self.records.iter().map(|it| (it.offset, it.key, it.value))
    }

    /// The log end offset.
    pub fn end_offset(&self) -> Offset {
        self.end
    }

    /// What a coordinator loads for a transactional ID.
    pub(super) fn latest(&self, key: TransactionalId) -> Option<TransactionMetadata> {
        self.records.iter().rfind(|it| it.key == key)?.value
    }
}

impl Log for TxnLog {
    fn end(&self) -> Offset {
        self.end
    }

    fn high_watermark(&self) -> Offset {
        self.end
    }

    fn fetch(&mut self, leader: &Self, _: &Rules) {
        let next = leader.records.iter().find(|it| it.offset >= self.end);
        self.end = next.map_or(leader.end, |it| Offset(it.offset.0 + 1));
        self.records.extend(next);
    }

    fn learn_high_watermark(&mut self, _: &Self) {}

    fn truncate(&mut self, end: Offset, _: &Rules) {
        self.records.retain(|it| it.offset < end);
        self.end = end;
    }

    /// A tombstone outlives the values of its key by one pass.
    fn clean(&mut self, retain_from: Offset, rules: &Rules) -> bool {
        let before = self.records.clone();
        self.records.retain_mut(|record| {
            let mut of_key = before.iter().filter(|it| it.key == record.key);
            let is_alone = of_key.clone().count() == 1;
            if of_key.next_back() != Some(record) {
                return false;
            }
            let is_awaited = record.offset >= retain_from && rules.tombstones_wait;
            if record.value.is_some() || is_awaited {
                return true;
            }
            if !rules.protocol.repair.cleaner_keeps_last_entry {
                return !is_alone;
            }
            !std::mem::replace(&mut record.has_delete_horizon, true)
        });
        self.records != before
    }

    fn describe(&self) -> Vec<String> {
        let describe = |record: &Record| match record.value {
            Some(it) => format!("{} {:?} {}", record.offset.0, it.state, it.identity()),
            None if record.has_delete_horizon => {
                format!("{} tombstone with a delete horizon", record.offset.0)
            }
            None => format!("{} tombstone", record.offset.0),
        };
        self.records.iter().map(describe).collect()
    }
}
