//! Where a partition leader can differ from Kafka 4.4.0. Under Kafka's rules, each function returns false or `None`, and changes nothing.

use super::Partition;
use crate::protocol::fetch::{AbortedTxn, Bound, Fetch};
use crate::protocol::message::Produce;
use crate::protocol::types::*;
use crate::rules::groups::{FetchRules, StorageRules};
use crate::rules::{OpenRule, ProtocolRules};

/// Injected bugs. Each mutant turns on one of them; a KAFKA number means that Kafka once had it.
pub(super) mod bug {
    use super::*;

    // Produce.

    /// The first batch of a transaction is not verified, as before KIP-890.
    pub(crate) fn skips_verification(rules: &ProtocolRules) -> bool {
        !rules.produce.ask_coordinator
    }

    /// KAFKA-18575: an open transaction of an older epoch exempts a batch from verification.
    pub(crate) fn is_open_at_any_epoch(rules: &ProtocolRules) -> bool {
        rules.produce.open_rule == OpenRule::AnyEpoch
    }

    /// KAFKA-14920: a transaction's first batch may have any sequence.
    pub(crate) fn accepts_any_first_sequence(rules: &ProtocolRules) -> bool {
        !rules.produce.check_first_sequence
    }

    /// The sequence after `i32::MAX` is not 0.
    pub(crate) fn sequence_sticks(rules: &ProtocolRules, last: Sequence) -> bool {
        !rules.produce.sequence_wraps && last.0 == i32::MAX
    }

    /// KAFKA-14916: a non-transactional batch is appended inside a transaction.
    pub(crate) fn accepts_plain_batch(rules: &ProtocolRules) -> bool {
        !rules.produce.refuse_plain_in_txn
    }

    /// A write is acknowledged before it is replicated.
    pub(crate) fn acknowledges_before_replication(rules: &ProtocolRules) -> bool {
        !rules.produce.ack_after_replication
    }

    // Markers.

    /// A TV2 marker may have the producer's current epoch, as before KIP-1228.
    pub(crate) fn accepts_marker_without_bump(rules: &ProtocolRules) -> bool {
        !rules.strict_marker_epoch
    }

    /// KAFKA-19999: a second copy of a TV2 marker is rejected.
    pub(crate) fn rejects_repeated_marker(rules: &ProtocolRules) -> bool {
        !rules.produce.repeated_marker_ok
    }

    /// A marker is rejected if its producer has no state.
    pub(crate) fn rejects_marker_of_unknown_producer(rules: &ProtocolRules) -> bool {
        !rules.produce.unknown_marker_ok
    }

    /// A deposed coordinator's marker is appended.
    pub(crate) fn ignores_coordinator_epoch(rules: &ProtocolRules) -> bool {
        !rules.produce.check_coordinator_epoch
    }

    /// KAFKA-18575: a TV2 marker clears the next transaction's verification guard.
    pub(crate) fn marker_clears_next_guard(rules: &ProtocolRules) -> bool {
        !rules.produce.marker_keeps_next_guard
    }

    /// A transaction stays open after its abort marker.
    pub(crate) fn stays_open(rules: &ProtocolRules, result: TransactionResult) -> bool {
        !rules.produce.abort_clears_all && result == TransactionResult::Abort
    }

    // Fetch.

    /// A new leader serves fetches before it has rebuilt its producer state.
    pub(crate) fn serves_during_recovery(rules: &FetchRules) -> bool {
        !rules.serve_after_recovery
    }

    /// KAFKA-9807: a bound that was the high watermark is read again with the data.
    pub(crate) fn read_bound_again(
        rules: &FetchRules,
        partition: &Partition,
        bound: Bound,
        end: &mut Offset,
    ) {
        if !rules.single_bound && bound.at_high_watermark {
            *end = partition.high_watermark;
        }
    }

    /// A response omits aborted transactions: all if the fetch was delayed (KAFKA-5376), or those that begin after the fetch offset,
    /// or those that began before it.
    pub(crate) fn omit_aborted_transactions(
        rules: &FetchRules,
        fetch: Fetch,
        aborted: &mut List<AbortedTxn, 2>,
    ) {
        if !rules.aborted_list_when_delayed && fetch.is_delayed {
            aborted.clear();
        }
        if !rules.aborted_list_full_range {
            aborted.retain(|txn| txn.first < fetch.offset);
        }
        if !rules.aborted_list_has_earlier {
            aborted.retain(|txn| txn.first >= fetch.offset);
        }
    }

    /// A fetch reads up to the end of the log.
    pub(crate) fn read_past_high_watermark(
        rules: &FetchRules,
        partition: &Partition,
        bound: &mut Offset,
    ) {
        if !rules.bound_by_high_watermark {
            *bound = partition.log_end;
        }
    }

    /// read_committed reads up to the high watermark.
    pub(crate) fn ignores_last_stable_offset(rules: &FetchRules) -> bool {
        !rules.bound_by_lso
    }

    /// Stale producer state shows no open transaction, or the record at the last stable offset is readable.
    pub(crate) fn read_past_last_stable_offset(
        rules: &FetchRules,
        partition: &Partition,
        bound: &mut Offset,
    ) {
        if !rules.bound_by_applied && partition.last_stable_offset() >= partition.applied {
            *bound = partition.high_watermark;
        }
        if !rules.bound_exclusive && *bound < partition.high_watermark {
            *bound = Offset(bound.0 + 1);
        }
    }

    // Storage.

    /// A snapshot lacks the open transactions.
    pub(crate) fn omits_open_transactions(rules: &ProtocolRules) -> bool {
        !rules.storage.snapshot_open_txns
    }

    /// KAFKA-6683: a snapshot of the whole log gets the high watermark's offset.
    pub(crate) fn misplace_snapshot(
        rules: &ProtocolRules,
        partition: &Partition,
        offset: &mut Offset,
    ) {
        if !rules.storage.snapshot_at_its_offset {
            *offset = partition.high_watermark;
        }
    }

    /// KAFKA-14055: an abort marker is compacted before its data.
    pub(crate) fn compacts_marker_first(rules: &StorageRules) -> bool {
        !rules.compact_data_first
    }
}

/// Repairs of Kafka's defects. `tv2-fixed` and `--rules fencepost` turn some of them on.
pub(super) mod repair {
    use super::*;

    /// The batch has the sequence of a cached one with other records, or one that an ended transaction has used (KAFKA-14397).
    pub(crate) fn reuses_sequence(
        rules: &ProtocolRules,
        partition: &Partition,
        request: &Produce,
    ) -> bool {
        if !rules.repair.reused_sequence_is_rejected {
            return false;
        }
        let entry = partition.producer(request.identity.producer_id);
        let Some(entry) = entry.filter(|it| it.epoch == request.identity.producer_epoch) else {
            return false;
        };
        let is_of_ended_transaction = entry.batches.iter().any(|batch| {
            let has_ended = entry.open.is_none_or(|first| batch.offset < first);
            // Sequences wrap, so the half of their range behind a batch precedes it.
            let distance = batch.sequence.0.wrapping_sub(request.sequence.0) & i32::MAX;
            has_ended && distance <= i32::MAX / 2
        });
        let mut cached = entry.batches.iter();
        let original = cached.find(|batch| batch.sequence == request.sequence);
        let original = original.and_then(|batch| partition.record_at(batch.offset));
        (request.transactional && is_of_ended_transaction)
            || original.is_some_and(|stored| stored.payload != request.payload)
    }

    /// The verification guard is not compared: for any write, or for those of TV2, whose epoch bump makes it unnecessary.
    /// Under TV1, waiving it is a bug (KAFKA-14884).
    pub(crate) fn waives_guard(rules: &ProtocolRules, version: TransactionVersion) -> bool {
        !rules.produce.compare_guard
            || (rules.repair.guard_only_for_tv1 && version == TransactionVersion::Tv2)
    }

    /// The lowest sequence that awaits verification does not limit a producer that has state.
    pub(crate) fn sequence_follows_state(rules: &ProtocolRules) -> bool {
        rules.repair.sequence_follows_state
    }

    /// A verification entry takes the version of a request with a higher epoch.
    pub(crate) fn entry_version_follows_epoch(rules: &ProtocolRules) -> bool {
        rules.repair.entry_version_follows_epoch
    }

    /// Every error of a marker is retriable.
    pub(crate) fn retries_every_marker(rules: &ProtocolRules) -> bool {
        rules.repair.errors_are_retried
    }

    /// UNKNOWN_TOPIC_ID for a marker is retriable. Kafka's coordinator throws.
    pub(crate) fn retries_unknown_topic_id(rules: &ProtocolRules) -> bool {
        rules.retries_internal_errors()
    }

    /// A record is applied in the step that appends it.
    pub(crate) fn append_applies_record(rules: &ProtocolRules) -> bool {
        rules.repair.append_applies_record
    }

    /// A snapshot has each producer's last five batches.
    pub(crate) fn snapshot_keeps_batches(rules: &ProtocolRules) -> bool {
        rules.repair.snapshot_keeps_batches
    }

    /// Recovery ignores a snapshot above the high watermark.
    pub(crate) fn ignores_snapshot(
        rules: &ProtocolRules,
        partition: &Partition,
        offset: Offset,
    ) -> bool {
        rules.repair.recovery_ignores_unreplicated_snapshot && offset > partition.high_watermark
    }

    /// The cleaner keeps the marker of an emptied batch, so that batch may open a transaction like any other.
    pub(crate) fn cleaner_keeps_last_entry(rules: &ProtocolRules) -> bool {
        rules.repair.cleaner_keeps_last_entry
    }

    /// The offset from which our cleaner leaves the markers, because the follower has yet to fetch them.
    pub(crate) fn awaited_by_follower(rules: &StorageRules, partition: &Partition) -> Offset {
        match &partition.follower {
            Some(log) if rules.compact_after_replicas => {
                log.last().map_or(Offset(0), |it| it.offset.next())
            }
            Some(_) | None => partition.log_end,
        }
    }

    /// A marker is not compacted until every replica has it.
    pub(crate) fn keeps_marker_for_follower(
        rules: &StorageRules,
        partition: &Partition,
        marker: Offset,
    ) -> bool {
        let Some(follower) = &partition.follower else {
            return false;
        };
        rules.compact_after_replicas && follower.iter().all(|it| it.offset < marker)
    }
}

/// Changes that were merged into Kafka after 4.4.0.
pub(super) mod trunk {
    use super::*;

    /// KAFKA-15591: a partition that has never held a record accepts only sequence 0.
    pub(crate) fn rejects_start_of_empty_log(
        rules: &ProtocolRules,
        partition: &Partition,
        request: &Produce,
    ) -> bool {
        rules.later.empty_log_starts_at_0
            && partition.log_end == Offset(0)
            && request.sequence != Sequence::FIRST
    }
}
