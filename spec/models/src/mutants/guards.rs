//! The guards: every rule that rejects, waits or retains state. Each has a mutant that makes it too weak (safety) and
//! one that makes it too strict (liveness). Where no such mutant exists, an exhaustive search confirms it.
//!
//! A guard's two mutants need not edit the same rule: a missing guard and an overly strict one are often two rules (for
//! a marker at the epoch of the open transaction, M05 and M06a).

use fencepost_spec::scenario::RuleSet;

/// A guard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Guard {
    /// Its key in [`fencepost_spec::rules::ProtocolRules`].
    pub rule: &'static str,
    /// The mutant that violates a safety property.
    pub safety: Side,
    /// The mutant that violates a liveness property.
    pub liveness: Side,
}

/// One side of a guard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// This mutant causes the violation, if necessary with the masking guard disabled.
    By(&'static str),
    /// No mutant can.
    Cannot(Cannot),
}

/// Why a guard has no mutant on one side: the mutant that disables it causes no violation there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cannot {
    /// The mutant.
    pub mutant: &'static str,
    /// The rule set of the search.
    pub rules: RuleSet,
    /// The scenario.
    pub scenario: &'static str,
    /// The reason.
    pub why: &'static str,
}

macro_rules! side {
    ($by:literal) => {
        Side::By($by)
    };
    (cannot $mutant:literal $rules:ident $scenario:literal $why:literal) => {
        Side::Cannot(Cannot {
            mutant: $mutant,
            rules: RuleSet::$rules,
            scenario: $scenario,
            why: $why,
        })
    };
}

macro_rules! guards {
    ($($rule:literal [$($safety:tt)*] [$($liveness:tt)*])+) => {
        /// Every guard, in the order of the rules.
        pub const GUARDS: &[Guard] = &[$(Guard {
            rule: $rule,
            safety: side!($($safety)*),
            liveness: side!($($liveness)*),
        }),+];
    };
}

/// The rules that are not guards: run parameters, Kafka's configuration switches, and Kafka's rules that are defects
/// themselves (docs/results/kafka-violations.md; a test fixes each defect, and the properties hold at the same bounds).
pub const NO_GUARDS: &[&str] = &[
    "transaction_version",
    "upgrade",
    "verification",
    "two_phase",
    "init.ongoing_compares_epoch",
    "markers.drop_leaderless",
    "log.refused_completion_clears_pending",
    "log.log_last_epoch",
    "storage.compact_after_replicas",
];

guards! {
    "strict_marker_epoch" ["M05"] ["M06a"]
    "init.answer_after_durable" ["M14d"]
        [cannot "M14d" Tv2 "re-election-once" "an early response blocks nothing"]
    "init.fence_bumps_epoch" ["M07"] ["M07"]
    "init.fence_single_bump" ["M19a"] ["M19a"]
    "init.fence_rotates" ["M19b"] ["M19b"]
    "init.init_rotates" ["M66b"] ["M66b"]
    "init.remember_failed_fence" ["M20"]
        [cannot "M20" Tv1 "failed-fence" "at the last epoch the next InitProducerId rotates the producer ID"]
    "init.failed_fence_keeps_epoch" ["M20"]
        [cannot "M20" Tv2 "failed-fence" "at the last epoch the next InitProducerId rotates the producer ID"]
    "add.shortcut_only_in_ongoing" ["M09a"]
        [cannot "M09a" Tv1 "smoke" "completion clears the partition set, so no AddPartitionsToTxn looks like a duplicate"]
    "add.answer_after_durable" ["M14a"] ["M14a"]
    "add.ongoing_is_logged" ["M14b"] ["M14b"]
    "add.pending_before_identity" ["M19d"]
        [cannot "M19d" Tv2 "rotation" "the error is fatal, so the client stops instead of waiting"]
    "add.add_offsets_opens" ["M55"]
        [cannot "M55" Tv1 "offsets-only" "EndTxn is rejected in Empty: the client stops, and no transaction is open"]
    "end_txn.guards_tv1" ["M16a"] ["M16a"]
    "end_txn.guards_tv2" ["M16a-tv2"]
        [cannot "M19d" Tv2 "rotation" "the error is fatal, so the client stops instead of waiting"]
    "end_txn.epoch_rule" ["M01b"]
        [cannot "M01b" Tv2 "retry-once" "a wrongly accepted EndTxn completes like any other"]
    "end_txn.bump_epoch_at_prepare" ["M01a"] ["M01a"]
    "end_txn.answer_next_identity" ["M19c"]
        [cannot "M19c" Tv2 "rotation" "a stale producer ID and epoch get a fatal error, so the client stops"]
    "end_txn.cell" ["M17-tv2"]
        [cannot "M17-tv2" Tv2 "retry-once" "neither response is retriable"]
    "end_txn.retry_needs_same_verb" ["M01c"]
        [cannot "M01c" Tv2 "timer" "neither response is retriable"]
    "overflow.retry_by_prev_producer_id" ["M19e"]
        [cannot "M19e" Tv2 "rotation" "the error is fatal, so the client stops instead of waiting"]
    "overflow.log_prev_producer_id" ["M19f"]
        [cannot "M19f" Tv2 "rotation-restart" "the error is fatal, so the client stops instead of waiting"]
    "overflow.defer_next_producer_id" ["M19g"] ["M19g"]
    "overflow.log_next_producer_id" ["M19h"]
        [cannot "M19h" Tv2 "rotation-restart" "the markers need only the old producer ID"]
    "markers.completion_owned" ["M10"] ["M12"]
    "markers.test_after_every_ack" ["M10"] ["M12"]
    "markers.ack_ticks_own_partition" ["M29"] ["M29"]
    "markers.resend_lost" ["M61"] ["M61"]
    "markers.drop_deleted"
        [cannot "M62" Tv1 "deleted-topic" "the outcome is already decided, and visible on every partition that still exists"]
        ["M62"]
    "markers.completion_clears_partitions" ["M09b"] ["M09b"]
    "log.failure_clears_pending" ["M13b"] ["M13a"]
    "log.completion_stays_pending" ["M13b"] ["M13b"]
    "log.resume_prepared" ["M85"] ["M85"]
    "log.load_replaces_cache" ["M57"] ["M57"]
    "log.serve_only_after_load" ["M70"] ["M70"]
    "log.tolerate_clock_back" ["M60"] ["M60"]
    "log.timer_bumps_epoch" ["M08"] ["M08"]
    "log.timer_skips_2pc" ["X13"]
        [cannot "X13" Tv2 "two-phase" "a wrong abort still ends the transaction"]
    "produce.ask_coordinator" ["M02"] ["M02"]
    "produce.compare_guard" ["M03"] ["M03"]
    "produce.marker_keeps_next_guard" ["M04b"]
        [cannot "M04b" Tv2 "smoke" "the client aborts after the error and continues"]
    "produce.open_rule" ["M33"] ["M04"]
    "produce.repeated_marker_ok" ["M05"] ["M06a"]
    "produce.unknown_marker_ok" ["M32b"] ["M31"]
    "produce.check_coordinator_epoch" ["M32a"]
        [cannot "M32a" Tv1 "eviction" "a wrongly accepted marker is still acknowledged"]
    "produce.check_first_sequence" ["M40"]
        [cannot "M40" Tv1 "pipeline-verification" "the client aborts after the error and continues"]
    "produce.window" ["M72"]
        [cannot "M72" Tv2 "pipeline" "the client aborts after the error and continues"]
    "produce.refuse_plain_in_txn" ["M47"]
        [cannot "M47" Tv2 "pipeline" "a wrongly accepted batch is still acknowledged"]
    "produce.abort_clears_all" ["M91"] ["M91"]
    "produce.ack_after_replication" ["M14c"] ["M14c"]
    "produce.sequence_wraps" ["M66a"]
        [cannot "M66a" Tv1 "sequence-wrap" "the producer bumps its epoch and starts again at sequence 0"]
    "storage.evict_only_when_quiet" ["M32b"]
        [cannot "M32b" Tv1 "eviction" "an unknown producer is treated as new"]
    "storage.snapshot_open_txns" ["M35a"]
        [cannot "M35a" Tv1 "storage" "the marker ends the transaction even if the partition has lost its state"]
    "storage.snapshot_at_its_offset" ["M35b"] ["M35b"]
    "storage.compact_data_first" ["M39a"] ["M39a"]
    "fetch.single_bound" ["M36a"]
        [cannot "M36a" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.bound_by_applied" ["M36b"]
        [cannot "M36b" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.bound_exclusive" ["M36c"]
        [cannot "M36c" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.bound_by_lso" ["M36d"]
        [cannot "M36d" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.bound_by_high_watermark" ["X10"]
        [cannot "X10" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.serve_after_recovery" ["M36e"]
        [cannot "M36e" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.aborted_list_when_delayed" ["M37a"]
        [cannot "M37a" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.aborted_list_full_range" ["M37b"]
        [cannot "M37b" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "fetch.aborted_list_has_earlier" ["M37c"]
        [cannot "M37c" Tv2 "reader-once" "the consumer gets too much, so it still reaches the end"]
    "consumer.filters_aborted" ["M93a"] ["M92"]
    "consumer.commit_marker_ends_no_abort" ["M93b"]
        [cannot "M93b" Tv2 "reader-seek" "the consumer gets too much, so it still reaches the end"]
    "consumer.unlisted_marker_ends_no_abort" ["M93c"] ["M93d"]
    "consumer.accepts_unlisted_marker" ["M93c"] ["M93d"]
    "consumer.rebuilds_filter" ["X16"]
        [cannot "X16" Tv2 "reader-seek" "the position also passes wrongly dropped records"]
    "consumer.position_passes_filtered" ["M93a"] ["M92"]
    "consumer.seek_discards_fetch" ["M86"]
        [cannot "M86" Tv2 "poll" "the consumer continues after the outdated response"]
    "group.offsets_in_log_order" ["X17"]
        [cannot "X17" Tv2 "offsets-two-writers" "each marker still resolves its pending offset"]
    "group.ack_after_apply" ["M23a"]
        [cannot "M23a" Tv2 "rebalance" "an early acknowledgement blocks nothing"]
    "group.staged_by_producer_id" ["M23b"]
        [cannot "M23b" Tv2 "rebalance" "every marker is applied to its producer's earlier pending offsets"]
    "group.verify_staging" ["M24a"] ["M24a"]
    "group.staging_atomic" ["M24b"] ["M24b"]
    "group.staging_checks_epoch" ["M24c"] ["M24c"]
    "group.fetch_waits_for_staged" ["M25"]
        [cannot "M25" Tv2 "rebalance" "skipping a wait cannot block the member"]
    "group.check_instance" ["X15"]
        [cannot "X15" Tv2 "rebalance" "the marker also resolves wrongly accepted offsets"]
    "group.check_member" ["X14"]
        [cannot "X14" Tv2 "member-expiry" "the marker also resolves wrongly accepted offsets"]
    "group.check_generation" ["M26"]
        [cannot "M26" Tv2 "rebalance" "the marker also resolves wrongly accepted offsets"]
    "group.serve_after_load" ["M70b"]
        [cannot "M70b" Tv2 "offsets-restart" "skipping a wait cannot block the member"]
    "group.marker_in_any_state" ["M28"] ["M28"]
    "group.staged_pin_group" ["M68"]
        [cannot "M68" Tv2 "offsets-only" "a marker for an expired offset has no effect and is acknowledged"]
    "client.mapping_error_is_fatal" ["M22"]
        [cannot "M22" Tv2 "expired-id" "the client continues instead of stopping"]
    "client.bump_after_give_up" ["M41c"]
        [cannot "M41c" Tv1 "late" "skipping the epoch bump cannot block the client"]
    "client.drain_before_bump" ["M41a"]
        [cannot "M41a" Tv2 "idempotent" "skipping a wait cannot block the client"]
    "client.bump_resets_all_partitions" ["M41b"]
        [cannot "M41b" Tv2 "idempotent" "OUT_OF_ORDER_SEQUENCE_NUMBER stops the client"]
    "client.keeps_sequence" ["M42"]
        [cannot "M42" Tv2 "idempotent" "a batch that is mistaken for a duplicate is acknowledged"]
    "client.error_latch" ["M44"]
        [cannot "M44" Tv2 "late" "the client continues instead of aborting"]
    "client.end_waits_for_acks" ["M45a"] ["M45a"]
    "client.end_waits_for_registration" ["M45b"]
        [cannot "M45b" Tv1 "smoke" "skipping a wait cannot block the client"]
    "client.reports_end_error" ["M46"]
        [cannot "M46" Tv2 "zombie" "the client continues instead of stopping"]
    "client.bump_at_upgrade" ["M50"]
        [cannot "M50" Upgrade "upgrade" "skipping the epoch bump cannot block the client"]
    "client.batches_are_transactional" ["M47"]
        [cannot "M47" Tv2 "pipeline" "a wrongly accepted batch is still acknowledged"]
}
