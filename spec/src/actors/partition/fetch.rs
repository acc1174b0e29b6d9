//! Fetch: the upper bound, the data below it and the list of aborted transactions, and how a read_committed consumer
//! filters the data.
//!
//! SOURCE: KIP-98; KAFKA-9807 (one bound per fetch), KAFKA-5376 (aborted transactions of a delayed fetch).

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
        if self.deleted || (self.recovering && rules.serve_after_recovery) {
            return None;
        }
        let hw = if rules.bound_by_high_watermark {
            self.high_watermark
        } else {
            self.log_end
        };
        let upper = match level {
            IsolationLevel::ReadUncommitted => hw,
            IsolationLevel::ReadCommitted if !rules.bound_by_lso => hw,
            IsolationLevel::ReadCommitted => self.committed_bound(rules),
        };
        Some(Bound {
            upper,
            at_high_watermark: upper == hw,
        })
    }

    fn committed_bound(&self, rules: &FetchRules) -> Offset {
        let (hw, stable) = (self.high_watermark, self.last_stable_offset());
        let known = stable < self.applied;
        let stable = match (rules.bound_by_applied, known) {
            (true, _) => stable.min(self.applied),
            (false, true) => stable,
            // The injected bug: stale state shows no open transaction.
            (false, false) => hw,
        };
        if rules.bound_exclusive || stable >= hw {
            stable
        } else {
            Offset(stable.0 + 1)
        }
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
    let mut waiting: List<AbortedTxn, 2> = List::from_slice(listed);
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
