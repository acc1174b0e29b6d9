//! Where the transaction coordinator can differ from Kafka 4.4.0. Under Kafka's rules, each function returns false or `None`, and changes nothing.

use super::{
    Coordinator, EndTxnCell, EndTxnRow, Freshness, Prepared, Slot, Then, TransactionMetadata,
    TransactionState,
};
use crate::actors::{Context, Out};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{AppendTxnRecordResponse, EndTxn, InitProducerId, RequestKind};
use crate::protocol::types::*;
use crate::protocol::variation::AppendError;
use crate::rules::{EpochRule, ProtocolRules};
use std::mem;

/// Injected bugs. Each mutant turns on one of them; a KAFKA number means that Kafka once had it.
pub(super) mod bug {
    use super::*;

    // InitProducerId and the fence.

    /// InitProducerId responds before its record is replicated.
    pub(crate) fn respond_to_init_before_append(
        coordinator: &mut Coordinator,
        ctx: &Context<'_>,
        transition: (TransactionalId, TransactionMetadata),
        then: &mut Then,
        out: &mut Out,
    ) {
        if !ctx.rules.init.answer_after_durable {
            respond_now(
                coordinator,
                ctx,
                transition,
                mem::replace(then, Then::Nothing),
                out,
            );
        }
    }

    /// KAFKA-7692: InitProducerId bumps an exhausted epoch.
    pub(crate) fn init_does_not_rotate(rules: &ProtocolRules) -> bool {
        !rules.init.init_rotates
    }

    /// KAFKA-20090: a fence at an exhausted epoch keeps the producer ID.
    pub(crate) fn fence_without_rotation(
        coordinator: &mut Coordinator,
        rules: &ProtocolRules,
        metadata: &TransactionMetadata,
        end: &mut Prepared,
    ) {
        let client = metadata.client_identity();
        if rules.init.fence_rotates || !client.producer_epoch.is_exhausted() {
            return;
        }
        let Some(fresh) = end.next.take() else {
            return;
        };
        coordinator.next_producer_id = fresh.producer_id;
        if client != metadata.identity() {
            end.next = Some(Identity::new(
                client.producer_id,
                client.producer_epoch.next(),
            ));
        }
    }

    /// KAFKA-5231 for InitProducerId, and KAFKA-6119 for a timeout: the abort does not fence the producer.
    pub(crate) fn fence_without_bump(
        rules: &ProtocolRules,
        then: Then,
        metadata: &TransactionMetadata,
        end: &mut Prepared,
    ) {
        let bumps = if then == Then::Timeout {
            rules.log.timer_bumps_epoch
        } else {
            rules.init.fence_bumps_epoch
        };
        if !bumps {
            end.marker_epoch = metadata.producer_epoch;
        }
    }

    /// KAFKA-19367: under TV2, the fence and its abort each bump the epoch.
    pub(crate) fn fence_with_two_bumps(rules: &ProtocolRules, end: &mut Prepared) {
        if !rules.init.fence_single_bump && end.version == TransactionVersion::Tv2 {
            end.marker_epoch = end.marker_epoch.next();
        }
    }

    /// KAFKA-9666: each attempt to write a TV1 fence bumps the epoch again.
    pub(crate) fn forgets_failed_fence(rules: &ProtocolRules) -> bool {
        !rules.init.remember_failed_fence
    }

    /// KAFKA-19367: a TV2 fence whose append has failed changes the cached epoch.
    pub(crate) fn cache_epoch_of_failed_fence(
        rules: &ProtocolRules,
        to: &TransactionMetadata,
        slot: &mut Slot,
    ) {
        if !rules.init.failed_fence_keeps_epoch
            && let Some(metadata) = &mut slot.metadata
        {
            metadata.producer_epoch = to.producer_epoch;
        }
    }

    /// A two-phase transaction times out like any other.
    pub(crate) fn times_out_two_phase(rules: &ProtocolRules) -> bool {
        !rules.log.timer_skips_2pc
    }

    // AddPartitionsToTxn and AddOffsetsToTxn.

    /// AddOffsetsToTxn succeeds without adding the offsets partition.
    pub(crate) fn adds_nothing(rules: &ProtocolRules, kind: RequestKind) -> bool {
        !rules.add.add_offsets_opens && kind == RequestKind::AddOffsetsToTxn
    }

    /// KAFKA-5268: a partition of the previous transaction counts as added.
    pub(crate) fn trusts_old_partitions(rules: &ProtocolRules) -> bool {
        !rules.add.shortcut_only_in_ongoing
    }

    /// The partition is added only in memory.
    pub(crate) fn adds_without_append(
        coordinator: &mut Coordinator,
        ctx: &Context<'_>,
        transition: (TransactionalId, TransactionMetadata),
        then: Then,
        out: &mut Out,
    ) -> bool {
        if ctx.rules.add.ongoing_is_logged {
            return false;
        }
        respond_now(coordinator, ctx, transition, then, out);
        true
    }

    /// The request responds before its record is replicated.
    pub(crate) fn respond_to_add_before_append(
        coordinator: &mut Coordinator,
        ctx: &Context<'_>,
        transition: (TransactionalId, TransactionMetadata),
        then: &mut Then,
        out: &mut Out,
    ) {
        if !ctx.rules.add.answer_after_durable {
            respond_now(
                coordinator,
                ctx,
                transition,
                mem::replace(then, Then::Nothing),
                out,
            );
        }
    }

    fn respond_now(
        coordinator: &mut Coordinator,
        ctx: &Context<'_>,
        (id, to): (TransactionalId, TransactionMetadata),
        then: Then,
        out: &mut Out,
    ) {
        coordinator.slot(id).metadata = Some(to);
        coordinator.respond_then(ctx, then, &to, out);
    }

    // EndTxn and epoch overflow.

    /// KAFKA-9600: the epoch may be lower, or higher, than the stored one.
    pub(crate) fn accepts_other_epoch(
        rules: &ProtocolRules,
        requested: ProducerEpoch,
        stored: ProducerEpoch,
    ) -> bool {
        match rules.end_txn.epoch_rule {
            EpochRule::Equal => false,
            EpochRule::AtMost => requested < stored,
            EpochRule::AtLeast => requested > stored,
        }
    }

    /// A cell of the decision table is replaced, or a retry succeeds although it asks for the other result.
    pub(crate) fn end_txn_row(rules: &ProtocolRules, cell: EndTxnCell) -> Option<EndTxnRow> {
        if let Some(row) = rules.end_txn.cell.get(&cell) {
            return Some(*row);
        }
        let is_retry = is_complete(cell.state) && cell.freshness == Freshness::Retry;
        (is_retry && !rules.end_txn.retry_needs_same_verb).then_some(EndTxnRow::AlreadyDone)
    }

    /// A TV2 transaction ends without an epoch bump.
    pub(crate) fn end_without_bump(
        rules: &ProtocolRules,
        metadata: &TransactionMetadata,
        end: &mut Prepared,
    ) {
        if !rules.end_txn.bump_epoch_at_prepare {
            end.marker_epoch = metadata.producer_epoch;
        }
    }

    /// NextProducerId takes over at the decision, so the markers carry a producer ID that has written no record.
    pub(crate) fn rotate_before_markers(rules: &ProtocolRules, to: &mut TransactionMetadata) {
        if !rules.overflow.defer_next_producer_id
            && let Some(next) = to.next
        {
            to.producer_id = next.producer_id;
            to.producer_epoch = next.producer_epoch;
        }
    }

    /// KAFKA-18660: the response has the markers' producer ID and epoch instead of the next ones.
    pub(crate) fn respond_with_old_producer_id(
        rules: &ProtocolRules,
        to: &TransactionMetadata,
        identity: &mut Identity,
    ) {
        if !rules.end_txn.answer_next_identity {
            *identity = to.identity();
        }
    }

    /// An EndTxn with PrevProducerId is not recognized as a retry.
    pub(crate) fn ignores_prev_producer_id(rules: &ProtocolRules) -> bool {
        !rules.overflow.retry_by_prev_producer_id
    }

    /// KAFKA-20310: the log lacks PrevProducerId or NextProducerId.
    pub(crate) fn omit_overflow_fields(rules: &ProtocolRules, record: &mut TransactionMetadata) {
        if !rules.overflow.log_prev_producer_id {
            // The model has no -1. The current ID likewise matches no request from before an overflow.
            record.prev_producer_id = record.producer_id;
        }
        if !rules.overflow.log_next_producer_id {
            record.next = None;
        }
    }

    // Markers and completion.

    /// KAFKA-6131: a marker that is lost in a disconnect is not sent again.
    pub(crate) fn forgets_lost_marker(rules: &ProtocolRules) -> bool {
        !rules.markers.resend_lost
    }

    /// KAFKA-17877: one partition's acknowledgement also counts for the first of the others.
    pub(crate) fn acknowledge_another_partition(
        rules: &ProtocolRules,
        awaiting: &mut PartitionSet,
    ) {
        if !rules.markers.ack_ticks_own_partition
            && let Some(other) = awaiting.iter().next()
        {
            *awaiting = awaiting.without(other);
        }
    }

    /// KAFKA-5202: the completion waits for the marker of a deleted partition.
    pub(crate) fn awaits_deleted_partition(rules: &ProtocolRules) -> bool {
        !rules.markers.drop_deleted
    }

    /// KAFKA-10080: two threads append the completion.
    pub(crate) fn append_completion_twice(
        coordinator: &Coordinator,
        ctx: &Context<'_>,
        (id, to): (TransactionalId, Option<TransactionMetadata>),
        out: &mut Out,
    ) {
        if !ctx.rules.markers.completion_owned {
            coordinator.send_append(ctx, id, to, out);
        }
    }

    /// KAFKA-5268: a completed transaction keeps its partitions.
    pub(crate) fn keep_partitions(
        rules: &ProtocolRules,
        prepared: &TransactionMetadata,
        completed: &mut TransactionMetadata,
    ) {
        if !rules.markers.completion_clears_partitions {
            completed.partitions = prepared.partitions;
        }
    }

    // Appends and loads.

    /// KAFKA-5415: after the clock has stepped back, an assertion on timestamps fails, and the callback is lost.
    pub(crate) fn loses_callback(
        coordinator: &Coordinator,
        rules: &ProtocolRules,
        response: &AppendTxnRecordResponse,
    ) -> bool {
        !rules.log.tolerate_clock_back
            && coordinator.clock_back
            && response.error == ErrorCode::None
    }

    /// KAFKA-5351: a transition stays pending after its append has failed.
    pub(crate) fn failed_append_stays_pending(rules: &ProtocolRules) -> bool {
        !rules.log.failure_clears_pending
    }

    /// KAFKA-5416: a completion is no longer pending while its append is retried.
    pub(crate) fn clear_retried_completion(rules: &ProtocolRules, slot: &mut Slot) {
        if !rules.log.completion_stays_pending {
            slot.pending = None;
        }
    }

    /// KAFKA-9307: the cache of an earlier coordinator epoch survives a load.
    pub(crate) fn keeps_stale_cache(rules: &ProtocolRules) -> bool {
        !rules.log.load_replaces_cache
    }

    /// A new coordinator sends no markers for prepared transactions.
    pub(crate) fn does_not_resume(rules: &ProtocolRules) -> bool {
        !rules.log.resume_prepared
    }

    /// A coordinator serves requests before it has loaded the log.
    pub(crate) fn serves_while_loading(rules: &ProtocolRules) -> bool {
        !rules.log.serve_only_after_load
    }
}

/// Repairs of Kafka's defects. `tv2-fixed` and `--rules fencepost` turn some of them on.
pub(super) mod repair {
    use super::*;

    // InitProducerId.

    /// An expected epoch gets PRODUCER_FENCED if the transactional ID is unknown. Kafka creates the ID.
    pub(crate) fn bump_needs_mapping(rules: &ProtocolRules) -> bool {
        rules.repair.bump_needs_mapping
    }

    /// A bump with another epoch than the stored one does not abort the open transaction.
    pub(crate) fn rejects_stale_bump(
        rules: &ProtocolRules,
        request: &InitProducerId,
        metadata: &TransactionMetadata,
    ) -> bool {
        rules.init.ongoing_compares_epoch
            && request.expected.is_some_and(|it| !is_current(it, metadata))
    }

    /// Under TV1, a bump that aborts its own transaction records its epoch, so that its retry succeeds.
    pub(crate) fn remember_aborting_bump(
        rules: &ProtocolRules,
        expected: Option<Identity>,
        metadata: &TransactionMetadata,
        end: &mut Prepared,
    ) {
        if rules.repair.aborting_bump_can_be_retried
            && end.version == TransactionVersion::Tv1
            && let Some(expected) = expected
            && is_current(expected, metadata)
        {
            end.last_producer_epoch = Some(expected.producer_epoch);
        }
    }

    fn is_current(expected: Identity, metadata: &TransactionMetadata) -> bool {
        expected.producer_epoch == metadata.client_identity().producer_epoch
    }

    /// A retried bump changes nothing once a TV1 transaction has ended. Kafka resets the state to Empty, which forgets the outcome.
    /// Under TV2 the end has bumped the epoch, so no such copy is a retry.
    pub(crate) fn retried_bump_keeps_outcome(
        rules: &ProtocolRules,
        request: &InitProducerId,
        metadata: &TransactionMetadata,
    ) -> bool {
        rules.repair.retried_bump_keeps_outcome
            && metadata.state != TransactionState::Empty
            && metadata.two_phase == request.enable_2pc
            && metadata.client_version == TransactionVersion::Tv1
    }

    /// A bump to the last epoch can be retried. Kafka throws.
    pub(crate) fn last_bump_can_be_retried(rules: &ProtocolRules) -> bool {
        rules.repair.last_bump_can_be_retried
    }

    /// A retried bump keeps PrevProducerId. Kafka overwrites it, although the next retry of a rotation needs it too.
    pub(crate) fn keep_prev_producer_id(
        rules: &ProtocolRules,
        metadata: &TransactionMetadata,
        to: &mut TransactionMetadata,
    ) {
        if rules.repair.last_bump_can_be_retried {
            to.prev_producer_id = metadata.prev_producer_id;
        }
    }

    /// KAFKA-20357: the log has LastProducerEpoch, so a bump can be retried after a fail-over.
    pub(crate) fn logs_last_epoch(rules: &ProtocolRules) -> bool {
        rules.log.log_last_epoch
    }

    /// keepPreparedTxn needs TV2.
    pub(crate) fn rejects_keep_prepared_under_tv1(
        ctx: &Context<'_>,
        request: &InitProducerId,
    ) -> bool {
        ctx.rules.repair.keep_prepared_needs_tv2
            && request.keep_prepared_txn
            && ctx.version == TransactionVersion::Tv1
    }

    // EndTxn and markers.

    /// A TV1 marker has no epoch of its own, so it could not tell a kept transaction from the next one.
    pub(crate) fn rejects_tv1_end_of_kept_transaction(
        rules: &ProtocolRules,
        request: &EndTxn,
        metadata: &TransactionMetadata,
    ) -> bool {
        let is_kept = metadata.state == TransactionState::Ongoing && metadata.next.is_some();
        rules.repair.keep_prepared_needs_tv2
            && is_kept
            && request.version == TransactionVersion::Tv1
    }

    /// What resembles the retry of a TV1 transaction's end comes from a fenced instance.
    pub(crate) fn rejects_false_retry(
        rules: &ProtocolRules,
        request: &EndTxn,
        metadata: &TransactionMetadata,
    ) -> bool {
        rules.repair.retry_needs_tv2 && follows_tv1_end(request, metadata)
    }

    /// KAFKA-20734: the marker of a leaderless partition is sent again.
    pub(crate) fn resends_leaderless_marker(rules: &ProtocolRules) -> bool {
        !rules.markers.drop_leaderless
    }

    /// After a fencing error, the other markers are still retried. That partition stays awaited, so the transaction does not complete.
    pub(crate) fn fenced_marker_stops_only_itself(rules: &ProtocolRules) -> bool {
        rules.repair.fenced_marker_stops_only_itself
    }

    // Errors.

    /// A deposed coordinator's completion stays pending after its append has failed.
    pub(crate) fn failed_completion_stays_pending(rules: &ProtocolRules) -> bool {
        !rules.log.refused_completion_clears_pending
    }

    /// An unexpected error of an append is retriable.
    pub(crate) fn retries_failed_append(
        rules: &ProtocolRules,
        error: AppendError,
        then: Then,
    ) -> bool {
        let is_internal = error == AppendError::RequestTimedOut || then == Then::Complete;
        rules.repair.errors_are_retried || (is_internal && rules.repair.internal_errors_are_retried)
    }

    /// A load that fails is repeated.
    pub(crate) fn retries_failed_load(rules: &ProtocolRules) -> bool {
        rules.retries_internal_errors()
    }

    // Threads.

    /// A transition is pending from the decision until the completion, without a gap.
    pub(crate) fn prepare_stays_pending(rules: &ProtocolRules) -> bool {
        rules.repair.prepare_stays_pending
    }

    /// A callback or load does nothing once a later coordinator epoch has begun.
    pub(crate) fn callbacks_check_epoch(rules: &ProtocolRules) -> bool {
        rules.repair.callbacks_check_epoch
    }

    /// The timer checks under the lock that the transaction is still the overdue one.
    pub(crate) fn timeout_rechecks_transaction(rules: &ProtocolRules) -> bool {
        rules.repair.timeout_rechecks_transaction
    }

    /// EndTxn waits for a pending fence, and a thread whose fence is no longer pending aborts nothing.
    pub(crate) fn fence_is_exclusive(rules: &ProtocolRules) -> bool {
        rules.repair.fence_is_exclusive
    }
}

/// Changes that were merged into Kafka after 4.4.0.
pub(super) mod trunk {
    use super::*;

    /// KAFKA-21181: a transaction without partitions can be committed wherever it can be aborted.
    pub(crate) fn ends_empty_transaction(rules: &ProtocolRules, cell: EndTxnCell) -> bool {
        let as_abort = EndTxnCell {
            result: TransactionResult::Abort,
            ..cell
        };
        rules.later.empty_commit && as_abort.row() == EndTxnRow::BeginEmpty
    }

    /// KAFKA-21181: a coordinator whose replica has become a follower stops serving at once.
    pub(crate) fn resigns_at_append(
        rules: &ProtocolRules,
        response: &AppendTxnRecordResponse,
    ) -> bool {
        rules.later.follower_rejects_requests && response.error == ErrorCode::NotLeaderOrFollower
    }
}

/// Whether this is an EndTxn v5 after a transaction that completed under TV1. That end bumped no epoch, so a request with the previous
/// epoch only resembles a retry: the stored epoch was issued to a successor, or to nobody.
pub(super) fn follows_tv1_end(request: &EndTxn, metadata: &TransactionMetadata) -> bool {
    request.version == TransactionVersion::Tv2
        && metadata.client_version == TransactionVersion::Tv1
        && is_complete(metadata.state)
}

fn is_complete(state: TransactionState) -> bool {
    matches!(
        state,
        TransactionState::CompleteCommit | TransactionState::CompleteAbort
    )
}
