//! Every rule of the protocol model. An entry gives the rule's description, its type, its value in Apache Kafka 4.4.0 and its source.
//!
//! An actor's `deviations.rs` reads the rule `overflow.log_prev_producer_id` as `rules.overflow.log_prev_producer_id`.

use super::choices::{EpochRule, OpenRule};
use super::clients::Clients;
use super::field::Field;
use super::overrides::Overrides;
use super::precedence::Precedence;
use crate::protocol::guard::EndTxnGuard::{self, *};
use crate::protocol::types::TransactionVersion;

rules! {
    /// The finalized `transaction.version` at the start.
    transaction_version: TransactionVersion = TransactionVersion::Tv2, "KIP-890";
    /// The finalized version may be raised to TV2 inside the run.
    upgrade: bool = false, "KIP-890";
    /// `transaction.partition.verification.enable`.
    verification: bool = true, "KIP-890";
    /// The marker of a TV2 transaction must carry a higher epoch.
    strict_marker_epoch: bool = true, "KIP-1228";
    /// `transaction.two.phase.commit.enable`, with keepPreparedTxn. On in scenarios with a two-phase producer or an arbitrary client.
    two_phase: bool = false, "KIP-939";
    ---
    /// InitProducerId, the fence and exhaustion.
    init: InitRules {
        /// InitProducerId responds only after its record is durable.
        answer_after_durable: bool = true, "KIP-98";
        /// InitProducerId checks the expected epoch before it aborts an ongoing transaction. Kafka does not.
        ongoing_compares_epoch: bool = false, "KIP-360";
        /// InitProducerId bumps the epoch when it aborts an ongoing transaction.
        fence_bumps_epoch: bool = true, "KAFKA-5231";
        /// TV2: fencing and the abort share one epoch bump.
        fence_single_bump: bool = true, "KAFKA-19367";
        /// A coordinator-initiated abort at epoch 32766 rotates the producer ID.
        fence_rotates: bool = true, "KAFKA-20090";
        /// InitProducerId at epoch 32766 rotates the producer ID.
        init_rotates: bool = true, "KAFKA-7692";
        /// After a failed fencing append, the next attempt does not bump the epoch again.
        remember_failed_fence: bool = true, "KAFKA-9666";
        /// TV2: a failed fencing append does not change the cached epoch.
        failed_fence_keeps_epoch: bool = true, "KAFKA-19367";
    }

    /// AddPartitionsToTxn and AddOffsetsToTxn.
    add: AddRules {
        /// Adding a known partition skips the log only in Ongoing.
        shortcut_only_in_ongoing: bool = true, "KAFKA-5268";
        /// AddPartitionsToTxn responds only after its record is durable.
        answer_after_durable: bool = true, "KIP-98";
        /// The Ongoing transition is logged.
        ongoing_is_logged: bool = true, "KIP-98";
        /// A pending transition is checked before the producer ID and epoch.
        pending_before_identity: bool = true, "KAFKA-18660";
        /// AddOffsetsToTxn opens a transaction as AddPartitionsToTxn does.
        add_offsets_opens: bool = true, "KIP-98";
    }

    /// EndTxn.
    end_txn: EndTxnRules {
        /// The order of EndTxn's checks under TV1. The first that fails determines the error.
        guards_tv1: [EndTxnGuard; 4] = [MappingExists, SameProducerId, CurrentEpoch, NoPendingTransition], "KIP-98";
        /// The order of EndTxn's checks under TV2. The first that fails determines the error.
        guards_tv2: [EndTxnGuard; 4] = [MappingExists, NoPendingTransition, SameProducerId, CurrentEpoch], "KAFKA-18464, KAFKA-18660";
        /// The epoch comparison in Ongoing.
        epoch_rule: EpochRule = EpochRule::Equal, "KAFKA-9600";
        /// TV2: EndTxn bumps the epoch. To see the bugs that KIP-890 fixed, also turn off `strict_marker_epoch`.
        bump_epoch_at_prepare: bool = true, "KIP-890";
        /// TV2: the EndTxn response carries the producer ID and epoch for the next transaction: NextProducerId after an epoch overflow.
        answer_next_identity: bool = true, "KAFKA-18660";
        /// Overrides the response in one or more cells of EndTxn's decision table.
        cell: Overrides = Overrides::new(), "KIP-98";
        /// TV2: an EndTxn is a retry only if it has the same result.
        retry_needs_same_verb: bool = true, "KIP-890";
    }

    /// Epoch overflow: what the coordinator does with PrevProducerId and NextProducerId.
    overflow: OverflowRules {
        /// After an epoch overflow, an EndTxn with PrevProducerId (PreviousProducerId in the log) and epoch 32766 is a retry.
        retry_by_prev_producer_id: bool = true, "KIP-890";
        /// The transaction log persists PrevProducerId, as the field PreviousProducerId.
        log_prev_producer_id: bool = true, "KAFKA-20310";
        /// The NextProducerId of an EndTxn replaces the producer ID only after the markers are written.
        defer_next_producer_id: bool = true, "KIP-890";
        /// The transaction log persists NextProducerId and NextProducerEpoch.
        log_next_producer_id: bool = true, "KAFKA-20310, KIP-939";
    }

    /// Markers and completion.
    markers: MarkerRules {
        /// Only the last marker response appends the completion record.
        completion_owned: bool = true, "KAFKA-10080";
        /// The coordinator checks for completion after every marker response.
        test_after_every_ack: bool = true, "KAFKA-9777";
        /// A marker response counts only for its own partition.
        ack_ticks_own_partition: bool = true, "KAFKA-17877";
        /// A marker that is lost in the sender is retried.
        resend_lost: bool = true, "KAFKA-6131";
        /// The marker for a deleted partition is dropped.
        drop_deleted: bool = true, "KAFKA-5202";
        /// The marker for a leaderless partition is dropped too. `tv2-fixed` turns this off.
        drop_leaderless: bool = true, "KAFKA-20734";
        /// Completion clears the partition set.
        completion_clears_partitions: bool = true, "KAFKA-5268";
    }

    /// The coordinator's log, load and timers.
    log: LogRules {
        /// A failed append clears the pending transition.
        failure_clears_pending: bool = true, "KAFKA-5351";
        /// A completion whose append failed stays pending while it is retried.
        completion_stays_pending: bool = true, "KAFKA-5416";
        /// A deposed coordinator clears the pending transition if its completion append fails. `tv2-fixed` turns this off.
        refused_completion_clears_pending: bool = true, "KAFKA-5351";
        /// The transaction log persists LastProducerEpoch. Kafka 4.4.0 does not.
        log_last_epoch: bool = false, "KAFKA-20357";
        /// A new coordinator resumes transactions in PrepareCommit and PrepareAbort.
        resume_prepared: bool = true, "KIP-98";
        /// Loading replaces the cache of an earlier coordinator epoch.
        load_replaces_cache: bool = true, "KAFKA-9307";
        /// The coordinator serves no request until it has loaded the log.
        serve_only_after_load: bool = true, "KIP-98";
        /// A clock that steps back does not stop a transition.
        tolerate_clock_back: bool = true, "KAFKA-5415";
        /// A timeout bumps the epoch before it aborts.
        timer_bumps_epoch: bool = true, "KAFKA-6119";
        /// Two-phase transactions never time out.
        timer_skips_2pc: bool = true, "KIP-939";
    }

    /// Produce and WriteTxnMarkers at a partition leader.
    produce: ProduceRules {
        /// The leader verifies the first batch of a transaction with the coordinator.
        ask_coordinator: bool = true, "KIP-890 part 1";
        /// The verification guard is compared at append. `tv2-fixed` turns this off.
        compare_guard: bool = true, "KAFKA-14884";
        /// TV2: a marker keeps a verification guard of its own epoch, which belongs to the next transaction.
        marker_keeps_next_guard: bool = true, "KAFKA-18575";
        /// Whether a batch must have the epoch of the ongoing transaction to skip verification.
        open_rule: OpenRule = OpenRule::SameEpoch, "KAFKA-18575";
        /// A marker at the producer's current epoch is accepted as a duplicate if no transaction is open.
        repeated_marker_ok: bool = true, "KAFKA-19999";
        /// A marker for a producer without state is accepted.
        unknown_marker_ok: bool = true, "KIP-98";
        /// The coordinator epoch of markers is compared.
        check_coordinator_epoch: bool = true, "KIP-98";
        /// The first sequence is checked: 0 under TV2, not past the lowest seen under TV1.
        check_first_sequence: bool = true, "KAFKA-14920";
        /// How many batches per producer are retained for deduplication.
        window: u8 = 5, "KAFKA-5494";
        /// A non-transactional batch inside a transaction is rejected.
        refuse_plain_in_txn: bool = true, "KAFKA-14916";
        /// An abort marker clears every field of the open transaction.
        abort_clears_all: bool = true, "KIP-98";
        /// A write is acknowledged only after it is replicated.
        ack_after_replication: bool = true, "KIP-98";
        /// Sequences wrap from `i32::MAX` to 0.
        sequence_wraps: bool = true, "KIP-98";
    }

    /// Partition logs at rest.
    storage: StorageRules {
        /// Producer state expires only when no earlier request can still arrive.
        evict_only_when_quiet: bool = true, "KAFKA-9144";
        /// A snapshot holds open transactions.
        snapshot_open_txns: bool = true, "KIP-98";
        /// A snapshot holds nothing past its offset.
        snapshot_at_its_offset: bool = true, "KAFKA-6683";
        /// A marker is compacted only after its data.
        compact_data_first: bool = true, "KAFKA-14055";
        /// A marker is compacted only when every replica has it. Kafka waits only for `delete.retention.ms`; `tv2-fixed` turns this on.
        compact_after_replicas: bool = false, "KIP-534";
    }

    /// Fetch.
    fetch: FetchRules {
        /// A fetch reads its upper bound once.
        single_bound: bool = true, "KAFKA-9807";
        /// The last stable offset passes only records that are applied to the producer state.
        bound_by_applied: bool = true, "KIP-98";
        /// The record at the last stable offset is not readable.
        bound_exclusive: bool = true, "KIP-98";
        /// read_committed is bounded by the last stable offset.
        bound_by_lso: bool = true, "KIP-98";
        /// Nothing past the high watermark is read.
        bound_by_high_watermark: bool = true, "KIP-98";
        /// A new leader serves only once it has recovered.
        serve_after_recovery: bool = true, "KIP-98";
        /// A delayed fetch also returns the aborted transactions.
        aborted_list_when_delayed: bool = true, "KAFKA-5376";
        /// The aborted transactions cover the whole fetched range.
        aborted_list_full_range: bool = true, "KIP-98";
        /// The aborted transactions include those that began before the fetch offset.
        aborted_list_has_earlier: bool = true, "KIP-98";
    }

    /// The consumer.
    consumer: ConsumerRules {
        /// A read_committed consumer drops the records of the aborted transactions that a response lists.
        filters_aborted: bool = true, "KIP-98";
        /// A commit marker does not end an aborted transaction of its producer.
        commit_marker_ends_no_abort: bool = true, "KIP-98";
        /// An abort marker without a listed transaction does not end a later one.
        unlisted_marker_ends_no_abort: bool = true, "KIP-98";
        /// An abort marker without a listed transaction is no error.
        accepts_unlisted_marker: bool = true, "KIP-98";
        /// Each response and each seek replaces the aborted transactions that the consumer knows of.
        rebuilds_filter: bool = true, "KIP-98";
        /// The position advances even if a response has nothing to deliver.
        position_passes_filtered: bool = true, "KAFKA-12980";
        /// A seek or a rewind discards the fetch in progress.
        seek_discards_fetch: bool = true, "KIP-447";
    }

    /// The offsets partition.
    group: GroupRules {
        /// A marker is acknowledged after its offsets are applied.
        ack_after_apply: bool = true, "KAFKA-17507";
        /// Pending transactional offsets are keyed by producer ID alone.
        staged_by_producer_id: bool = true, "KIP-98";
        /// Of two transactions' offsets, the group keeps the one that was written last, whichever commits last.
        offsets_in_log_order: bool = true, "KIP-98";
        /// TxnOffsetCommit is verified with the transaction coordinator.
        verify_staging: bool = true, "KAFKA-15449";
        /// TxnOffsetCommit is validated and appended atomically.
        staging_atomic: bool = true, "KAFKA-15784";
        /// TxnOffsetCommit checks the producer epoch.
        staging_checks_epoch: bool = true, "KIP-98";
        /// OffsetFetch returns UNSTABLE_OFFSET_COMMIT while transactional offsets are pending.
        fetch_waits_for_staged: bool = true, "KIP-447";
        /// TxnOffsetCommit checks the group instance ID.
        check_instance: bool = true, "KIP-345";
        /// TxnOffsetCommit checks the member ID.
        check_member: bool = true, "KIP-447";
        /// TxnOffsetCommit checks the generation.
        check_generation: bool = true, "KIP-447";
        /// The group coordinator serves no request until it has loaded the offsets partition.
        serve_after_load: bool = true, "KIP-98";
        /// Markers are applied in every state of the group.
        marker_in_any_state: bool = true, "KIP-98";
        /// Offsets do not expire while transactional offsets are pending.
        staged_pin_group: bool = true, "KAFKA-19163";
    }

    /// The client.
    client: ClientRules {
        /// INVALID_PRODUCER_ID_MAPPING is fatal.
        mapping_error_is_fatal: bool = true, "KAFKA-18019";
        /// The producer bumps its epoch after a batch expires.
        bump_after_give_up: bool = true, "KIP-360";
        /// An idempotent producer completes every batch in flight before it bumps its epoch. Kafka's does not; `tv2-fixed` turns this on.
        drain_before_bump: bool = false, "KAFKA-14034";
        /// An epoch bump resets the sequence of every partition.
        bump_resets_all_partitions: bool = true, "KAFKA-12152";
        /// Only an epoch change resets a sequence.
        keeps_sequence: bool = true, "KIP-98";
        /// After a failed send a transaction can only abort, and an idempotent producer's partition waits until its sequence is resolved.
        error_latch: bool = true, "KAFKA-9279";
        /// EndTxn waits for every acknowledgement.
        end_waits_for_acks: bool = true, "KAFKA-5449";
        /// EndTxn waits for AddPartitionsToTxn, or under TV2 for the first batch. The scenario `sender-race` turns this off.
        end_waits_for_registration: bool = true, "KAFKA-5251";
        /// An EndTxn error is reported to the application.
        reports_end_error: bool = true, "KIP-98";
        /// The producer bumps its epoch before its first TV2 transaction.
        bump_at_upgrade: bool = true, "KAFKA-18227";
        /// Every batch of a transaction carries the transactional flag.
        batches_are_transactional: bool = true, "KAFKA-5364";
    }

    /// Changes that were merged into Kafka after 4.4.0.
    later: LaterRules {
        /// The check of accurate responses (S7) does not excuse INVALID_TXN_STATE for a commit that follows a timeout.
        late_commit_must_be_fenced: bool = false, "KAFKA-20785";
        /// EndTxn v5 commits a transaction without partitions, instead of returning INVALID_TXN_STATE.
        empty_commit: bool = false, "KAFKA-21181";
        /// A coordinator whose replica has become a follower returns NOT_COORDINATOR, even before it resigns.
        follower_rejects_requests: bool = false, "KAFKA-21181";
        /// A partition that has never held a record accepts only sequence 0.
        empty_log_starts_at_0: bool = false, "KAFKA-15591";
        /// A new coordinator loads only once the high watermark has reached the end of its log.
        load_waits_for_high_watermark: bool = false, "KAFKA-21349";
    }

    /// Repairs of Kafka's defects, beyond those that are values of Kafka's own rules.
    repair: RepairRules {
        /// EndTxn v5 is a retry only of a transaction that ended under TV2. After one that ended under TV1, the previous epoch is a fenced instance's.
        retry_needs_tv2: bool = false, "KIP-890";
        /// The verification guard is compared only for TV1 writes, which need it. `produce.compare_guard=off` affects all writes.
        guard_only_for_tv1: bool = false, "KAFKA-14884";
        /// InitProducerId with an expected epoch gets PRODUCER_FENCED if the transactional ID is unknown.
        bump_needs_mapping: bool = false, "KAFKA-18019";
        /// The lowest sequence submitted for verification limits a batch only if the partition has no state for its producer.
        sequence_follows_state: bool = false, "KAFKA-14920";
        /// A verification entry takes the version of a request with a higher epoch.
        entry_version_follows_epoch: bool = false, "KIP-890";
        /// An epoch bump to 32766, or from there to a new producer ID, can be retried as often as any other.
        last_bump_can_be_retried: bool = false, "KIP-360";
        /// A retried epoch bump changes nothing once a TV1 transaction has ended at that epoch, so its EndTxn can still be retried.
        retried_bump_keeps_outcome: bool = false, "KIP-360";
        /// Under TV1, as under TV2, an epoch bump that has aborted its sender's own transaction succeeds when it is retried.
        aborting_bump_can_be_retried: bool = false, "KIP-360";
        /// A batch is a duplicate only of one with the same records. For a transactional batch, that one must be in the open transaction.
        reused_sequence_is_rejected: bool = false, "KAFKA-14397";
        /// If a partition rejects a marker as outdated, the coordinator still retries the markers of the other partitions.
        fenced_marker_stops_only_itself: bool = false, "KIP-98";
        /// A producer snapshot has each producer's last five batches, not only the last one.
        snapshot_keeps_batches: bool = false, "KIP-98";
        /// Recovery ignores a producer snapshot above the high watermark, and replays the whole log.
        recovery_ignores_unreplicated_snapshot: bool = false, "KAFKA-6683";
        /// A partition applies a record to the state that fetches read in the step that appends it.
        append_applies_record: bool = false, "KAFKA-9807";
        /// A group commits or drops its pending offsets in the step that appends their marker. Only the acknowledgement follows later.
        append_applies_marker: bool = false, "KAFKA-17507";
        /// The cleaner takes the whole stable log in one pass. It keeps a marker until its delete horizon, and the last batch or marker of each producer and of the log.
        cleaner_keeps_last_entry: bool = false, "KIP-534";
        /// keepPreparedTxn needs TV2. Under TV1 it is rejected, and so is a TV1 EndTxn of a transaction that was kept.
        keep_prepared_needs_tv2: bool = false, "KIP-939";
        /// No late InitProducerId, TV1 coordinator request or TV1 offset commit acts on a later transaction, nor does a write of an aborted one.
        connection_fence: bool = false, "KAFKA-17754";
        /// No late InitProducerId of a two-phase producer acts on a later transaction. This is one clause of `repair.connection_fence`.
        two_phase_init_fence: bool = false, "KIP-939";
        /// A partition without state for a producer appends none of its batches before an earlier one that is still in flight. Nor does it after librdkafka's abort.
        first_batch_goes_first: bool = false, "KAFKA-14359";
        /// A producer sends no batch while the fifth before it is unacknowledged, so that a partition recognizes every retry.
        batches_stay_in_window: bool = false, "KAFKA-18905";
        /// A TV1 producer also bumps its epoch if a batch fails after the application has begun to end the transaction.
        late_failure_bumps: bool = false, "KIP-360";
        /// librdkafka's abort waits until the coordinator has added the partitions that the producer has asked for.
        abort_waits_for_registration: bool = false, "KAFKA-5251";
        /// The timeout sweep checks under the lock that the transaction is still the overdue one.
        timeout_rechecks_transaction: bool = false, "KAFKA-6119";
        /// EndTxn waits for a pending fence, and a thread whose fence is no longer pending aborts nothing.
        fence_is_exclusive: bool = false, "KAFKA-5231";
        /// A transition is pending from the append of Prepare* until that of Complete*, without a gap.
        prepare_stays_pending: bool = false, "KAFKA-20785";
        /// A callback or load does nothing once a later coordinator epoch has begun on its broker.
        callbacks_check_epoch: bool = false, "KAFKA-16352";
        /// Every error of a marker, an append or a load is retriable, and an append that times out stays pending until it is replicated.
        errors_are_retried: bool = false, "KAFKA-9749";
        /// The coordinator retries the errors that it can report to no client. A request still fails with the error of its own append, and a marker is not retried after a fencing error.
        internal_errors_are_retried: bool = false, "KAFKA-9749";
        /// No append to the transaction log fails with MESSAGE_TOO_LARGE.
        log_has_no_size_limit: bool = false, "KIP-98";
        /// A partition leader asks the coordinator before an operator's marker ends a transaction. It rejects the marker if the coordinator has that transaction open, or has decided otherwise.
        operator_marker_asks_coordinator: bool = false, "KIP-664";
        /// An operator's marker may raise neither the producer epoch nor the coordinator epoch in a partition. No marker of the current coordinator is then rejected as outdated.
        operator_marker_keeps_epochs: bool = false, "KIP-664";
        /// A group coordinator confirms its leadership before it responds to OffsetFetch.
        group_confirms_leadership: bool = false, "KIP-447";
        /// A transaction coordinator confirms its leadership before it handles a request, so a deposed one handles none.
        coordinator_confirms_leadership: bool = false, "KAFKA-21181";
    }

    /// Behaviour of releases before Kafka 4.4.0.
    earlier: EarlierRules {
        /// A deposed group coordinator acknowledges writes that the new leader has truncated, as before Kafka 4.4.0.
        deposed_group_acknowledges: bool = false, "KAFKA-20634";
    }

    /// Further assumptions. They are no repairs; those that no message is late separate TV1's known violations from any others.
    assume: AssumeRules {
        /// No EndTxn arrives after its transaction has finished, and no request adds a partition after the application has ended it.
        no_late_coordinator_request: bool = false, "KAFKA-17754";
        /// No Produce or TxnOffsetCommit is appended after the application has ended its transaction.
        no_late_write: bool = false, "KAFKA-12671";
        /// No marker arrives after its transaction has completed.
        no_late_marker: bool = false, "KIP-890";
        /// The external transaction manager decides only the first prepared transaction, and all others get that outcome.
        one_database_decision: bool = false, "KIP-939";
    }

    /// Each lifts an assumption that the model otherwise makes about clients and operators.
    allow: AllowRules {
        /// Every application may abort while batches are in flight, as with `client java`. The producer waits for them before it sends EndTxn.
        abort_in_flight: bool = false, "KIP-98";
        /// A client or partition leader may return to a deposed coordinator after its successor has responded.
        older_coordinator: bool = false, "KAFKA-21181";
        /// A topic may be deleted at any time, and a client then cannot add its partition to a transaction.
        early_topic_deletion: bool = false, "KAFKA-20077";
        /// The responses to a producer's batches may arrive in any order, as if each had its own connection.
        reordered_responses: bool = false, "KIP-98";
        /// The external transaction manager may commit a transaction that a recovering instance has found undecided, and aborted.
        commit_after_recovery: bool = false, "KIP-939";
    }
}

/// One rule: a field of [`ProtocolRules`].
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// Its key: `end_txn.bump_epoch_at_prepare`.
    pub key: &'static str,
    pub(super) description: &'static str,
    /// The KIPs and Kafka issues that define it.
    pub source: &'static str,
    pub(super) field: fn(&mut ProtocolRules) -> Box<dyn Field + '_>,
}
