//! A Fetch response: the consumer filters its records, delivers the rest, and advances its position.
//!
//! SOURCE: KIP-98; `CompletedFetch.nextFetchedRecord`; KAFKA-12980 (the position passes what is filtered out).

use super::deviations::bug;
use super::{AbortFilter, Consumer, ConsumerContext};
use crate::protocol::fetch::FetchResponse;
use crate::protocol::record::Record;
use crate::protocol::types::*;

impl Consumer {
    /// Handles a response, and returns the records that the application gets. `None` if the consumer cannot get past it.
    pub(crate) fn on_fetch_response(
        &mut self,
        ctx: &ConsumerContext<'_>,
        response: &FetchResponse,
    ) -> Option<List<Record, 6>> {
        let rules = ctx.rules;
        self.fetch = None;
        // A transaction that began in an earlier response is listed again, so the list replaces what the filter has kept.
        if !bug::keeps_old_filter(rules) {
            self.filter = AbortFilter::default();
        }
        if !bug::ignores_aborted_transactions(rules) {
            self.filter.extend(&response.aborted);
        }

        let mut delivered = List::new();
        for record in &response.records {
            bug::end_next_abort_at_any_marker(rules, &mut self.filter, record);
            bug::end_next_abort_at_unlisted_marker(rules, &mut self.filter, record);
            if bug::throws_at_unlisted_marker(rules, &mut self.filter, record) {
                return None;
            }
            if !self.filter.admits(record) {
                continue;
            }
            delivered.push(*record);
            // A group member processes one record in each transaction, as with `max.poll.records=1`, and fetches the rest again.
            // `poll` sends that fetch before it returns.
            if ctx.member.is_some() {
                self.position = record.offset.next();
                self.filter.ahead.clear();
                self.fetch = Some(self.current_fetch());
                return Some(delivered);
            }
        }

        if bug::stays_without_records(rules, &delivered) {
            return None;
        }
        self.position = response.end;
        self.filter.ahead.clear();
        Some(delivered)
    }
}
