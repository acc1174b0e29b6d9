//! Fetch: the upper bound, the data below it and the list of aborted transactions, and how a read_committed consumer
//! filters the data.
//!
//! SOURCE: KIP-98; KAFKA-9807 (one bound per fetch), KAFKA-5376 (aborted transactions of a delayed fetch).

use super::deviations::bug;
use super::{AbortedTxn, Partition, Record, RecordKind};
use crate::protocol::short_list::ShortList;
use crate::protocol::types::*;
use crate::rules::groups::FetchRules;
use serde::{Deserialize, Serialize};

/// The upper bound of a fetch, and whether no transaction was open when it was computed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Bound {
    /// No record at or past this offset is returned.
    pub upper: Offset,
    /// It was the high watermark itself.
    pub at_high_watermark: bool,
}

impl Partition {
    /// Computes the upper bound of a fetch; `None` while the leader is not serving.
    pub fn upper_bound(&self, rules: &FetchRules, level: IsolationLevel) -> Option<Bound> {
        if self.deleted || !self.serves_fetches(rules) {
            return None;
        }
        let mut hw = self.high_watermark;
        bug::read_past_high_watermark(rules, self, &mut hw);
        let upper = match level {
            IsolationLevel::ReadUncommitted => hw,
            IsolationLevel::ReadCommitted if bug::ignores_last_stable_offset(rules) => hw,
            IsolationLevel::ReadCommitted => {
                let mut stable = self.last_stable_offset().min(self.applied);
                bug::read_past_last_stable_offset(rules, self, &mut stable);
                stable
            }
        };
        Some(Bound {
            upper,
            at_high_watermark: upper == hw,
        })
    }

    /// A new leader serves no fetch until it has rebuilt its producer state.
    pub(crate) fn serves_fetches(&self, rules: &FetchRules) -> bool {
        !self.recovering || bug::serves_during_recovery(rules)
    }

    /// The aborted transactions that a fetch of `[from, upper)` lists.
    pub fn aborted_in(&self, from: Offset, upper: Offset) -> List<AbortedTxn, 2> {
        self.aborted
            .iter()
            .filter(|a| a.last >= from && a.first < upper)
            .copied()
            .collect()
    }
}

/// The `records` that a read_committed consumer delivers, given the response's aborted transactions. The consumer
/// tracks each aborted transaction by producer ID until it reaches the abort marker.
pub fn read_committed_view<'a>(
    records: impl Iterator<Item = &'a Record>,
    listed: &[AbortedTxn],
) -> List<Record, 6> {
    let mut waiting: List<AbortedTxn, 2> = List::from(listed);
    waiting.sort_short_by_key(|a| a.first);
    let mut aborting: List<ProducerId, 2> = List::new();
    let mut delivered = List::new();
    for record in records {
        while waiting.first().is_some_and(|a| a.first <= record.offset) {
            aborting.push(waiting.remove(0).producer_id);
        }
        let id = record.identity.producer_id;
        match record.kind {
            RecordKind::Marker(TransactionResult::Abort) => {
                if let Some(at) = aborting.iter().position(|p| *p == id) {
                    aborting.remove(at);
                }
            }
            RecordKind::Marker(TransactionResult::Commit) | RecordKind::Emptied => {}
            RecordKind::Data => {
                if !record.transactional || !aborting.contains(&id) {
                    delivered.push(*record);
                }
            }
        }
    }
    delivered
}

/// A record's outcome according to the log: the next marker of its producer decides it. Independent of the index, the
/// last stable offset and any epoch.
pub fn decided(log: &[Record], record: &Record) -> Option<TransactionResult> {
    if !record.transactional {
        return Some(TransactionResult::Commit);
    }
    log.iter()
        .filter(|r| r.offset > record.offset)
        .filter(|r| r.identity.producer_id == record.identity.producer_id)
        .find_map(|r| match r.kind {
            RecordKind::Marker(result) => Some(result),
            RecordKind::Data | RecordKind::Emptied => None,
        })
}
