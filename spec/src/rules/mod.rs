//! The protocol as a value. [`Rules::kafka`] is Apache Kafka's behaviour, and a [mutant](crate::mutants) is an edit of it.
//! Handlers read these fields and never test which mutant is active.

#[macro_use]
mod macros;
mod compat;
mod editable;
mod extended;
mod features;
mod later;
mod overflow;
mod overrides;
pub mod precedence;
mod repairs;
mod setting;
pub(crate) mod value;

pub(crate) use extended::ExtendedRules;
pub use setting::{NoSetting, Rule, Setting};

use crate::protocol::end_txn_table::{EndTxnCell, EndTxnRow};
use crate::protocol::guard::EndTxnGuard;
use crate::protocol::types::TransactionVersion;
use features::FEATURES;
use overflow::OVERFLOW;

/// The rules of a whole run.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rules {
    /// The finalized `transaction.version` at the start.
    pub transaction_version: TransactionVersion,
    /// The finalized version may be raised to TV2 inside the run.
    pub upgrade: bool,
    /// `transaction.partition.verification.enable`.
    pub verification: bool,
    /// The marker of a TV2 transaction must carry a higher epoch (KIP-1228).
    pub strict_marker_epoch: bool,
    /// `transaction.two.phase.commit.enable`.
    pub two_phase: bool,
    /// InitProducerId and epoch fences.
    pub init: InitRules,
    /// AddPartitionsToTxn and AddOffsetsToTxn.
    pub add: AddRules,
    /// EndTxn.
    pub end_txn: EndTxnRules,
    /// Markers and completion at the coordinator.
    pub markers: MarkerRules,
    /// The coordinator's log, load and timers.
    pub log: LogRules,
    /// Partition leaders: Produce and WriteTxnMarkers.
    pub produce: ProduceRules,
    /// Partition logs: recovery, compaction.
    pub storage: StorageRules,
    /// Fetch.
    pub fetch: FetchRules,
    /// The offsets partition.
    pub group: GroupRules,
    /// The client.
    pub client: ClientRules,
}

rules! {
    /// InitProducerId, the fence and exhaustion.
    pub struct InitRules in init as INIT {
        /// InitProducerId responds only after its record is durable.
        answer_after_durable: bool = "KIP-98",
        /// InitProducerId checks the expected epoch before it aborts an ongoing transaction. Kafka does not.
        ongoing_compares_epoch: bool = "KIP-360",
        /// InitProducerId bumps the epoch when it aborts an ongoing transaction.
        fence_bumps_epoch: bool = "KAFKA-5231",
        /// TV2: fencing and the abort share one epoch bump.
        fence_single_bump: bool = "KAFKA-19367",
        /// A coordinator-initiated abort at epoch 32766 rotates the producer ID.
        fence_rotates: bool = "KAFKA-20090",
        /// InitProducerId at epoch 32766 rotates the producer ID.
        init_rotates: bool = "KAFKA-7692",
        /// After a failed fencing append, the next attempt does not bump the epoch again.
        remember_failed_fence: bool = "KAFKA-9666",
        /// TV2: a failed fencing append does not change the cached epoch.
        failed_fence_keeps_epoch: bool = "KAFKA-19367",
    }
}

rules! {
    /// AddPartitionsToTxn and AddOffsetsToTxn.
    pub struct AddRules in add as ADD {
        /// Adding a known partition skips the log only in Ongoing.
        shortcut_only_in_ongoing: bool = "KAFKA-5268",
        /// AddPartitionsToTxn responds only after its record is durable.
        answer_after_durable: bool = "KIP-98",
        /// The Ongoing transition is logged.
        ongoing_is_logged: bool = "KIP-98",
        /// A pending transition is checked before the producer ID and epoch.
        pending_before_identity: bool = "KAFKA-18660",
        /// AddOffsetsToTxn opens a transaction as AddPartitionsToTxn does.
        add_offsets_opens: bool = "KIP-98",
    }
}

/// How EndTxn compares the request's epoch with the stored one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum EpochRule {
    /// Only the stored epoch.
    Equal,
    /// Any epoch up to the stored one.
    AtMost,
    /// Any epoch from the stored one on (KAFKA-9600's fault).
    AtLeast,
}

rules! {
    /// EndTxn.
    pub struct EndTxnRules in end_txn as END_TXN {
        /// The order of EndTxn's checks under TV1. The first that fails determines the error.
        guards_tv1: [EndTxnGuard; 4] = "KIP-98",
        /// The order of EndTxn's checks under TV2. The first that fails determines the error.
        guards_tv2: [EndTxnGuard; 4] = "KAFKA-18464, KAFKA-18660",
        /// The epoch comparison in Ongoing.
        epoch_rule: EpochRule = "KAFKA-9600",
        /// TV2: EndTxn bumps the epoch. To see the bugs that KIP-890 fixed, also turn off `strict_marker_epoch`.
        bump_epoch_at_prepare: bool = "KIP-890",
        /// TV2: the EndTxn response carries the producer ID and epoch for the next transaction: NextProducerId after an epoch overflow.
        answer_next_identity: bool = "KAFKA-18660",
        /// Overrides the response in one or more cells of EndTxn's decision table. In Rust, use `Setting::apply`: assigning
        /// the field discards the `overflow`, `repair` and `later` rules.
        cell: Option<(EndTxnCell, EndTxnRow)> = "KIP-98" => overrides,
        /// TV2: an EndTxn is a retry only if it has the same result.
        retry_needs_same_verb: bool = "KIP-890",
    }
}

rules! {
    /// Markers and completion.
    pub struct MarkerRules in markers as MARKERS {
        /// Only the last marker response appends the completion record.
        completion_owned: bool = "KAFKA-10080",
        /// The coordinator checks for completion after every marker response.
        test_after_every_ack: bool = "KAFKA-9777",
        /// A marker response counts only for its own partition.
        ack_ticks_own_partition: bool = "KAFKA-17877",
        /// A marker that is lost in the sender is retried.
        resend_lost: bool = "KAFKA-6131",
        /// The marker for a deleted partition is dropped.
        drop_deleted: bool = "KAFKA-5202",
        /// The marker for a leaderless partition is dropped too. `tv2-fixed` turns this off.
        drop_leaderless: bool = "KAFKA-20734",
        /// Completion clears the partition set.
        completion_clears_partitions: bool = "KAFKA-5268",
    }
}

rules! {
    /// The coordinator's log, load and timers.
    pub struct LogRules in log as LOG {
        /// A failed append clears the pending transition.
        failure_clears_pending: bool = "KAFKA-5351",
        /// A completion whose append failed stays pending while it is retried.
        completion_stays_pending: bool = "KAFKA-5416",
        /// A deposed coordinator clears the pending transition if its completion append fails. `tv2-fixed` turns this off.
        refused_completion_clears_pending: bool = "KAFKA-5351",
        /// The transaction log persists LastProducerEpoch. Kafka 4.4.0 does not.
        log_last_epoch: bool = "KAFKA-20357",
        /// A new coordinator resumes transactions in PrepareCommit and PrepareAbort.
        resume_prepared: bool = "KIP-98",
        /// Loading replaces the cache of an earlier coordinator epoch.
        load_replaces_cache: bool = "KAFKA-9307",
        /// The coordinator serves no request until it has loaded the log.
        serve_only_after_load: bool = "KIP-98",
        /// A clock that steps back does not stop a transition.
        tolerate_clock_back: bool = "KAFKA-5415",
        /// A timeout bumps the epoch before it aborts.
        timer_bumps_epoch: bool = "KAFKA-6119",
        /// Two-phase transactions never time out.
        timer_skips_2pc: bool = "KIP-939",
    }
}

/// Whether a partition has an open transaction of a producer, for verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum OpenRule {
    /// Same producer id and epoch (KAFKA-18575).
    SameEpoch,
    /// The producer id alone.
    AnyEpoch,
}

rules! {
    /// Produce and WriteTxnMarkers at a partition leader.
    pub struct ProduceRules in produce as PRODUCE {
        /// The leader verifies the first batch of a transaction with the coordinator.
        ask_coordinator: bool = "KIP-890 part 1",
        /// The verification guard is compared at append. `tv2-fixed` turns this off.
        compare_guard: bool = "KAFKA-14884",
        /// TV2: a marker keeps a verification guard of its own epoch, which belongs to the next transaction.
        marker_keeps_next_guard: bool = "KAFKA-18575",
        /// Whether a batch must have the epoch of the ongoing transaction to skip verification.
        open_rule: OpenRule = "KAFKA-18575",
        /// A marker at the producer's current epoch is accepted as a duplicate if no transaction is open.
        repeated_marker_ok: bool = "KAFKA-19999",
        /// A marker for a producer without state is accepted.
        unknown_marker_ok: bool = "KIP-98",
        /// The coordinator epoch of markers is compared.
        check_coordinator_epoch: bool = "KIP-98",
        /// The first sequence is checked: 0 under TV2, not past the lowest seen under TV1.
        check_first_sequence: bool = "KAFKA-14920",
        /// How many batches per producer are retained for deduplication.
        window: u8 = "KAFKA-5494",
        /// A non-transactional batch inside a transaction is rejected.
        refuse_plain_in_txn: bool = "KAFKA-14916",
        /// An abort marker clears every field of the open transaction.
        abort_clears_all: bool = "KIP-98",
        /// A write is acknowledged only after it is replicated.
        ack_after_replication: bool = "KIP-98",
        /// Sequences wrap from `i32::MAX` to 0.
        sequence_wraps: bool = "KIP-98",
    }
}

rules! {
    /// Partition logs at rest.
    pub struct StorageRules in storage as STORAGE {
        /// Producer state expires only when no earlier request can still arrive.
        evict_only_when_quiet: bool = "KAFKA-9144",
        /// A snapshot holds open transactions.
        snapshot_open_txns: bool = "KIP-98",
        /// A snapshot holds nothing past its offset.
        snapshot_at_its_offset: bool = "KAFKA-6683",
        /// A marker is compacted only after its data.
        compact_data_first: bool = "KAFKA-14055",
        /// A marker is compacted only when every replica has it. Kafka waits only for `delete.retention.ms`; `tv2-fixed` turns this on.
        compact_after_replicas: bool = "KIP-534",
    }
}

rules! {
    /// Fetch.
    pub struct FetchRules in fetch as FETCH {
        /// A fetch reads its upper bound once.
        single_bound: bool = "KAFKA-9807",
        /// The last stable offset passes only records that are applied to the producer state.
        bound_by_applied: bool = "KIP-98",
        /// The record at the last stable offset is not readable.
        bound_exclusive: bool = "KIP-98",
        /// read_committed is bounded by the last stable offset.
        bound_by_lso: bool = "KIP-98",
        /// Nothing past the high watermark is read.
        bound_by_high_watermark: bool = "KIP-98",
        /// A new leader serves only once it has recovered.
        serve_after_recovery: bool = "KIP-98",
        /// A delayed fetch also returns the aborted transactions.
        aborted_list_when_delayed: bool = "KAFKA-5376",
        /// The aborted transactions cover the whole fetched range.
        aborted_list_full_range: bool = "KIP-98",
    }
}

rules! {
    /// The offsets partition.
    pub struct GroupRules in group as GROUP {
        /// A marker is acknowledged after its offsets are applied.
        ack_after_apply: bool = "KAFKA-17507",
        /// Pending transactional offsets are keyed by producer ID alone.
        staged_by_producer_id: bool = "KIP-98",
        /// TxnOffsetCommit is verified with the transaction coordinator.
        verify_staging: bool = "KAFKA-15449",
        /// TxnOffsetCommit is validated and appended atomically.
        staging_atomic: bool = "KAFKA-15784",
        /// TxnOffsetCommit checks the producer epoch.
        staging_checks_epoch: bool = "KIP-98",
        /// OffsetFetch returns UNSTABLE_OFFSET_COMMIT while transactional offsets are pending.
        fetch_waits_for_staged: bool = "KIP-447",
        /// TxnOffsetCommit checks the group instance ID.
        check_instance: bool = "KIP-345",
        /// TxnOffsetCommit checks the member ID.
        check_member: bool = "KIP-447",
        /// TxnOffsetCommit checks the generation.
        check_generation: bool = "KIP-447",
        /// The group coordinator serves no request until it has loaded the offsets partition.
        serve_after_load: bool = "KIP-98",
        /// Markers are applied in every state of the group.
        marker_in_any_state: bool = "KIP-98",
        /// Offsets do not expire while transactional offsets are pending.
        staged_pin_group: bool = "KAFKA-19163",
    }
}

rules! {
    /// The client.
    pub struct ClientRules in client as CLIENT {
        /// INVALID_PRODUCER_ID_MAPPING is fatal.
        mapping_error_is_fatal: bool = "KAFKA-18019",
        /// The producer bumps its epoch after a batch expires.
        bump_after_give_up: bool = "KIP-360",
        /// An idempotent producer completes every batch in flight before it bumps its epoch. Kafka's does not; `tv2-fixed` turns this on.
        drain_before_bump: bool = "KAFKA-14034",
        /// An epoch bump resets the sequence of every partition.
        bump_resets_all_partitions: bool = "KAFKA-12152",
        /// Only an epoch change resets a sequence.
        keeps_sequence: bool = "KIP-98",
        /// After a failed send a transaction can only abort, and an idempotent producer's partition waits until its sequence is resolved.
        error_latch: bool = "KAFKA-9279",
        /// EndTxn waits for every acknowledgement.
        end_waits_for_acks: bool = "KAFKA-5449",
        /// EndTxn waits for AddPartitionsToTxn, or under TV2 for the first batch. The scenario `sender-race` turns this off.
        end_waits_for_registration: bool = "KAFKA-5251",
        /// An EndTxn error is reported to the application.
        reports_end_error: bool = "KIP-98",
        /// The producer bumps its epoch before its first TV2 transaction.
        bump_at_upgrade: bool = "KAFKA-18227",
        /// Every batch of a transaction carries the transactional flag.
        batches_are_transactional: bool = "KAFKA-5364",
    }
}

impl Rules {
    /// Rules that Kafka 4.4.0 lacks: those of later releases, and Fencepost's repairs. None is a field of this struct.
    pub fn later() -> impl Iterator<Item = &'static Rule> {
        [
            later::LATER,
            later::TRUNK,
            repairs::REPAIRS,
            extended::EXTENDED,
        ]
        .into_iter()
        .flatten()
    }

    /// Every rule, grouped by component.
    pub fn all() -> impl Iterator<Item = &'static Rule> {
        [
            FEATURES, INIT, ADD, END_TXN, OVERFLOW, MARKERS, LOG, PRODUCE, STORAGE, FETCH, GROUP,
            CLIENT,
        ]
        .into_iter()
        .flatten()
    }

    /// Kafka's rules on a broker with `transaction.two.phase.commit.enable=true` that implements all of KIP-939.
    #[doc(hidden)]
    pub fn with_kip_939(version: TransactionVersion) -> Self {
        Self {
            two_phase: true,
            ..Self::kafka(version)
        }
    }

    /// Apache Kafka's rules at the given `transaction.version`.
    pub fn kafka(version: TransactionVersion) -> Self {
        use EndTxnGuard::*;
        Self {
            transaction_version: version,
            upgrade: false,
            verification: true,
            strict_marker_epoch: true,
            two_phase: false,
            init: InitRules {
                answer_after_durable: true,
                ongoing_compares_epoch: false,
                fence_bumps_epoch: true,
                fence_single_bump: true,
                fence_rotates: true,
                init_rotates: true,
                remember_failed_fence: true,
                failed_fence_keeps_epoch: true,
            },
            add: AddRules {
                shortcut_only_in_ongoing: true,
                answer_after_durable: true,
                ongoing_is_logged: true,
                pending_before_identity: true,
                add_offsets_opens: true,
            },
            end_txn: EndTxnRules {
                guards_tv1: [
                    MappingExists,
                    SameProducerId,
                    CurrentEpoch,
                    NoPendingTransition,
                ],
                guards_tv2: [
                    MappingExists,
                    NoPendingTransition,
                    SameProducerId,
                    CurrentEpoch,
                ],
                epoch_rule: EpochRule::Equal,
                bump_epoch_at_prepare: true,
                answer_next_identity: true,
                cell: None,
                retry_needs_same_verb: true,
            },
            markers: MarkerRules {
                completion_owned: true,
                test_after_every_ack: true,
                ack_ticks_own_partition: true,
                resend_lost: true,
                drop_deleted: true,
                drop_leaderless: true,
                completion_clears_partitions: true,
            },
            log: LogRules {
                failure_clears_pending: true,
                completion_stays_pending: true,
                refused_completion_clears_pending: true,
                log_last_epoch: false,
                resume_prepared: true,
                load_replaces_cache: true,
                serve_only_after_load: true,
                tolerate_clock_back: true,
                timer_bumps_epoch: true,
                timer_skips_2pc: true,
            },
            produce: ProduceRules {
                ask_coordinator: true,
                compare_guard: true,
                marker_keeps_next_guard: true,
                open_rule: OpenRule::SameEpoch,
                repeated_marker_ok: true,
                unknown_marker_ok: true,
                check_coordinator_epoch: true,
                check_first_sequence: true,
                window: 5,
                refuse_plain_in_txn: true,
                abort_clears_all: true,
                ack_after_replication: true,
                sequence_wraps: true,
            },
            storage: StorageRules {
                evict_only_when_quiet: true,
                snapshot_open_txns: true,
                snapshot_at_its_offset: true,
                compact_data_first: true,
                compact_after_replicas: false,
            },
            fetch: FetchRules {
                single_bound: true,
                bound_by_applied: true,
                bound_exclusive: true,
                bound_by_lso: true,
                bound_by_high_watermark: true,
                serve_after_recovery: true,
                aborted_list_when_delayed: true,
                aborted_list_full_range: true,
            },
            group: GroupRules {
                ack_after_apply: true,
                staged_by_producer_id: true,
                verify_staging: true,
                staging_atomic: true,
                staging_checks_epoch: true,
                fetch_waits_for_staged: true,
                check_instance: true,
                check_member: true,
                check_generation: true,
                serve_after_load: true,
                marker_in_any_state: true,
                staged_pin_group: true,
            },
            client: ClientRules {
                mapping_error_is_fatal: true,
                bump_after_give_up: true,
                drain_before_bump: false,
                bump_resets_all_partitions: true,
                keeps_sequence: true,
                error_latch: true,
                end_waits_for_acks: true,
                end_waits_for_registration: true,
                reports_end_error: true,
                bump_at_upgrade: true,
                batches_are_transactional: true,
            },
        }
    }
}
