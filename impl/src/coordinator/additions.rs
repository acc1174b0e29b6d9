//! Logs the partitions that join a large transaction without repeating those that it has.
//!
//! Kafka's record lists every partition, so adding them one at a time writes quadratic bytes. After a large full record, an
//! *addition* lists only the new partitions, under a numbered key of its own, which compaction keeps. The next full record deletes
//! those keys in the same batch. It is due once the additions are about as large as the last one, which bounds that batch and keeps
//! the total linear.

use im::OrdMap;

use super::state_transitions::TransactionState;
use super::txn_log::LogRecord;
use crate::records::transaction_log::AdditionKey;
use crate::types::TransactionalId;

/// A transaction whose record is smaller, in bytes, keeps Kafka's format. That is about 240 partitions of one topic.
const LARGE: usize = 1024;

/// The additions of the transactional IDs that have any, or may get some.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Additions(OrdMap<TransactionalId, Logged>);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Logged {
    /// The keys with lower numbers may be in the log.
    keys: i32,
    /// The bytes that further additions may have.
    budget: usize,
    /// The budget that begins if the full record that is being appended is written.
    next_budget: Option<usize>,
}

impl Additions {
    /// Notes the keys that a load has found. The next record is a full one, which deletes them.
    pub(super) fn loaded(&mut self, id: TransactionalId, keys: i32) {
        let logged = Logged {
            keys,
            ..Logged::default()
        };
        self.0.insert(id, logged);
    }

    /// Gives the record of only the added partitions its key. `None` if a full record is due instead.
    pub(super) fn addition(
        &mut self,
        id: &TransactionalId,
        record: impl FnOnce() -> LogRecord,
    ) -> Option<LogRecord> {
        let logged = self.0.get_mut(id)?;
        let (key, value) = (tombstone(id, logged.keys).key, record().value?);
        logged.budget = logged.budget.checked_sub(key.len() + value.len())?;
        logged.keys += 1;
        logged.next_budget = None;
        Some(LogRecord {
            key,
            value: Some(value),
        })
    }

    /// The batch of a full record in this state. If its append fails, the additions stay valid.
    pub(super) fn full(
        &mut self,
        id: &TransactionalId,
        state: TransactionState,
        record: LogRecord,
    ) -> Vec<LogRecord> {
        let bytes = record.value.as_ref().map_or(0, |value| value.len());
        let is_large = state == TransactionState::Ongoing && bytes >= LARGE;
        let mut records = vec![record];
        if is_large || self.0.contains_key(id) {
            let logged = self.0.entry(id.clone()).or_default();
            logged.next_budget = Some(if is_large { bytes } else { 0 });
            records.extend((0..logged.keys).map(|number| tombstone(id, number)));
        }
        records
    }

    /// The ID's last batch is in the log.
    pub(super) fn written(&mut self, id: &TransactionalId) {
        match self.0.get(id).and_then(|logged| logged.next_budget) {
            None => {}
            Some(0) => {
                self.0.remove(id);
            }
            Some(budget) => {
                let logged = Logged {
                    budget,
                    ..Logged::default()
                };
                self.0.insert(id.clone(), logged);
            }
        }
    }
}

fn tombstone(id: &TransactionalId, number: i32) -> LogRecord {
    let key = AdditionKey {
        transactional_id: id.clone(),
        number,
    };
    LogRecord {
        key: key.encode().expect("the id's length was checked"),
        value: None,
    }
}
