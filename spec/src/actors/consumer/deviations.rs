//! Where a consumer can differ from kafka-clients 4.4.0. Under Kafka's rules, each function returns false, or changes nothing.

use super::AbortFilter;
use crate::protocol::record::{Record, RecordKind};
use crate::protocol::types::TransactionResult;
use crate::rules::groups::ConsumerRules;

/// Injected bugs. Each mutant turns on one of them; an issue number means that this client once had it.
pub(super) mod bug {
    use super::*;

    // The filter.

    /// kafka-go #1332: the list of aborted transactions is not read.
    pub(crate) fn ignores_aborted_transactions(rules: &ConsumerRules) -> bool {
        !rules.filters_aborted
    }

    /// brod #659: the commit marker of an earlier transaction is taken for the end of its producer's aborted one.
    pub(crate) fn end_next_abort_at_any_marker(
        rules: &ConsumerRules,
        filter: &mut AbortFilter,
        record: &Record,
    ) {
        let is_commit = record.kind == RecordKind::Marker(TransactionResult::Commit);
        if !rules.commit_marker_ends_no_abort && is_commit {
            drop_next_abort(filter, record);
        }
    }

    /// librdkafka #3369: the abort marker of a transaction without records is taken for the end of its producer's next aborted one.
    pub(crate) fn end_next_abort_at_unlisted_marker(
        rules: &ConsumerRules,
        filter: &mut AbortFilter,
        record: &Record,
    ) {
        if !rules.unlisted_marker_ends_no_abort && is_unlisted_abort(filter, record) {
            drop_next_abort(filter, record);
        }
    }

    /// aiokafka #781, platformatic/kafka #391: an abort marker without a listed transaction raises an exception, at every attempt.
    pub(crate) fn throws_at_unlisted_marker(
        rules: &ConsumerRules,
        filter: &mut AbortFilter,
        record: &Record,
    ) -> bool {
        !rules.accepts_unlisted_marker && is_unlisted_abort(filter, record)
    }

    fn is_unlisted_abort(filter: &mut AbortFilter, record: &Record) -> bool {
        filter.advance_to(record.offset);
        record.kind == RecordKind::Marker(TransactionResult::Abort)
            && !filter.aborting.contains(&record.identity.producer_id)
    }

    fn drop_next_abort(filter: &mut AbortFilter, marker: &Record) {
        let mut ahead = filter.ahead.iter();
        if let Some(next) = ahead.position(|(_, id)| *id == marker.identity.producer_id) {
            filter.ahead.remove(next);
        }
    }

    /// The filter outlasts a response and a seek, so it can miss the abort marker that would end an entry.
    pub(crate) fn keeps_old_filter(rules: &ConsumerRules) -> bool {
        !rules.rebuilds_filter
    }

    // The position.

    /// KafkaJS #1256: a response of only markers and aborted records is fetched again for ever.
    pub(crate) fn stays_without_records(rules: &ConsumerRules, delivered: &[Record]) -> bool {
        !rules.position_passes_filtered && delivered.is_empty()
    }

    /// franz-go #1222: records that were fetched before a rewind are delivered after it.
    pub(crate) fn keeps_old_fetch(rules: &ConsumerRules) -> bool {
        !rules.seek_discards_fetch
    }
}
