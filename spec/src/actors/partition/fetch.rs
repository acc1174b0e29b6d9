//! Fetch: the leader computes an upper bound, reads the records below it, and lists the aborted transactions among them. It holds no
//! lock in between.
//!
//! WHO: consumer to partition leader. SOURCE: KIP-98; KAFKA-9807 (one bound per fetch), KAFKA-5376 (aborted transactions of a
//! delayed fetch).

use super::deviations::bug;
use super::{Partition, Record, RecordKind};
use crate::actors::{Address, Input, Out, Step};
use crate::protocol::fetch::*;
use crate::protocol::types::*;
use crate::rules::groups::FetchRules;

impl Partition {
    /// Takes the next step of a consumer's fetch.
    pub(super) fn handle_fetch(
        &self,
        rules: &FetchRules,
        (consumer, fetch): (u8, Fetch),
        step: ConsumerStep,
        out: &mut Out,
    ) -> Step {
        let result = match step {
            ConsumerStep::ReadBound => self.read_bound(rules, fetch).map(Input::FetchProgress),
            ConsumerStep::ReadData => self.read_data(rules, fetch).map(Input::FetchProgress),
            ConsumerStep::Respond(limit) => {
                let response = self.fetch_response(rules, fetch, limit);
                response.map(Box::new).map(Input::FetchResponse)
            }
            ConsumerStep::Seek(_) => None,
        };
        match result {
            Some(signal) => out.signal(Address::Consumer(consumer), signal),
            None => Step::NotEnabled,
        }
    }

    /// Computes the bound. A fetch with nothing to return is delayed until the bound has advanced.
    fn read_bound(&self, rules: &FetchRules, mut fetch: Fetch) -> Option<Fetch> {
        if fetch.stage != FetchStage::Unbounded {
            return None;
        }
        let bound = self.upper_bound(rules, fetch.isolation)?;
        if bound.upper > fetch.offset {
            fetch.stage = FetchStage::Bounded(bound);
        } else if fetch.is_delayed {
            return None;
        } else {
            fetch.is_delayed = true;
        }
        Some(fetch)
    }

    /// Reads the records below the bound.
    pub fn read_data(&self, rules: &FetchRules, mut fetch: Fetch) -> Option<Fetch> {
        let FetchStage::Bounded(bound) = fetch.stage else {
            return None;
        };
        if !self.serves_fetches(rules) {
            return None;
        }
        let mut end = bound.upper.min(self.log_end);
        bug::read_bound_again(rules, self, bound, &mut end);
        fetch.stage = FetchStage::HasData(end);
        Some(fetch)
    }

    /// The response with the records that have been read, or with those below `limit`.
    pub(crate) fn fetch_response(
        &self,
        rules: &FetchRules,
        fetch: Fetch,
        limit: Option<Offset>,
    ) -> Option<FetchResponse> {
        let FetchStage::HasData(read_end) = fetch.stage else {
            return None;
        };
        if !self.serves_fetches(rules) {
            return None;
        }
        let end = limit.unwrap_or(read_end).max(fetch.offset);
        let mut aborted = match fetch.isolation {
            IsolationLevel::ReadUncommitted => List::new(),
            IsolationLevel::ReadCommitted => self.aborted_in(fetch.offset, end),
        };
        bug::omit_aborted_transactions(rules, fetch, &mut aborted);
        let is_returned = |record: &&Record| (fetch.offset..end).contains(&record.offset);
        Some(FetchResponse {
            records: self.log.iter().filter(is_returned).copied().collect(),
            end,
            aborted,
        })
    }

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
