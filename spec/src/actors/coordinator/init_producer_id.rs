//! InitProducerId: assigns a producer ID and epoch, and fences older instances of the transactional ID.
//!
//! WHO: producer to coordinator. SOURCE: KIP-98; KIP-360 (expected producer ID and epoch); KIP-890 (one bump for fence
//! and abort); KIP-939 (enable2Pc, keepPreparedTxn).

use super::deviations::{bug, repair};
use super::{
    Coordinator, Pending, Prepared, Slot, Stage, Then, TransactionMetadata, TransactionState,
    conclude,
};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::guard::{INIT_GUARDS, InitGuard};
use crate::protocol::message::{InitProducerId, Message, RequestKind};
use crate::protocol::types::*;

/// The outcome of InitProducerId for a transactional ID with no pending transition.
enum Row {
    /// A retry of a completed request: return the same producer ID and epoch.
    Retry,
    /// Bump the epoch. The field is the epoch that a retry may carry.
    Bump(Option<ProducerEpoch>),
    /// Allocate a new producer ID. The field is the epoch that a retry may carry.
    Rotate(Option<ProducerEpoch>),
    /// Fence, abort, and return CONCURRENT_TRANSACTIONS.
    Fence,
    /// Keep the transaction and return the client's next producer ID and epoch.
    Keep,
    /// Reject the request.
    Reject(ErrorCode),
}

impl Coordinator {
    /// Handles InitProducerId.
    pub fn handle_init_producer_id(
        &mut self,
        ctx: &Context<'_>,
        request: &InitProducerId,
        out: &mut Out,
    ) -> Step {
        let (kind, correlation) = (RequestKind::InitProducerId, request.correlation);
        let Some(id) = request.transactional_id else {
            let identity = Identity::new(self.allocate_producer_id(), ProducerEpoch::FIRST);
            return conclude(kind, correlation, ErrorCode::None, Some(identity), out);
        };
        let slot = *self.slot(id);
        if let Some(error) = first_rejection(&ctx.rules.precedence.init, ctx, request, &slot) {
            return conclude(kind, correlation, error, None, out);
        }
        let Some(metadata) = slot.metadata else {
            return self.create(ctx, request, id, out);
        };
        match epoch_row(ctx, request, &metadata) {
            Row::Reject(error) => conclude(kind, correlation, error, None, out),
            Row::Retry if repair::retried_bump_keeps_outcome(ctx.rules, request, &metadata) => {
                let identity = Some(metadata.identity());
                conclude(kind, correlation, ErrorCode::None, identity, out)
            }
            Row::Retry => {
                let mut to = metadata.unincremented();
                repair::keep_prev_producer_id(ctx.rules, &metadata, &mut to);
                self.init_append(ctx, request, id, to, out)
            }
            Row::Bump(last) => self.init_append(ctx, request, id, metadata.incremented(last), out),
            Row::Rotate(last) => {
                let fresh = self.allocate_producer_id();
                self.init_append(ctx, request, id, metadata.rotated(fresh, last), out)
            }
            Row::Keep => self.keep_prepared(ctx, request, id, &metadata, out),
            Row::Fence => {
                // Where retriable errors are held, the request returns to the network instead of getting one.
                if ctx.blocking {
                    out.send(Message::InitProducerId(*request));
                }
                let correlation = (!ctx.blocking).then_some(correlation);
                self.fence(ctx, id, Then::Fence { correlation }, request.expected, out);
                Step::Handled
            }
        }
    }

    /// Creates a transactional ID, with a producer ID from the block and epoch 0.
    fn create(
        &mut self,
        ctx: &Context<'_>,
        request: &InitProducerId,
        id: TransactionalId,
        out: &mut Out,
    ) -> Step {
        let producer_id = match self.slot(id).created {
            Some(created) => created,
            None => self.allocate_producer_id(),
        };
        self.slot(id).created = Some(producer_id);
        let to = TransactionMetadata::created(producer_id, request.enable_2pc);
        let then = Then::RespondInit {
            correlation: request.correlation,
            ongoing: None,
        };
        self.begin_append(ctx, id, Some(to), then, out);
        Step::Handled
    }

    fn init_append(
        &mut self,
        ctx: &Context<'_>,
        request: &InitProducerId,
        id: TransactionalId,
        to: TransactionMetadata,
        out: &mut Out,
    ) -> Step {
        let to = TransactionMetadata {
            two_phase: request.enable_2pc,
            ..to
        };
        let mut then = Then::RespondInit {
            correlation: request.correlation,
            ongoing: None,
        };
        bug::respond_to_init_before_append(self, ctx, (id, to), &mut then, out);
        self.begin_append(ctx, id, Some(to), then, out);
        Step::Handled
    }

    /// KIP-939: the transaction keeps its producer ID and epoch, and the client gets the next ones.
    fn keep_prepared(
        &mut self,
        ctx: &Context<'_>,
        request: &InitProducerId,
        id: TransactionalId,
        metadata: &TransactionMetadata,
        out: &mut Out,
    ) -> Step {
        let next = self.identity_after(metadata.client_identity());
        let to = TransactionMetadata {
            next: Some(next),
            two_phase: request.enable_2pc,
            ..*metadata
        };
        let then = Then::RespondInit {
            correlation: request.correlation,
            ongoing: Some(metadata.identity()),
        };
        self.begin_append(ctx, id, Some(to), then, out);
        Step::Handled
    }

    /// The successor of `client`: the next epoch, or a new producer ID at epoch 0.
    pub(super) fn identity_after(&mut self, client: Identity) -> Identity {
        if client.producer_epoch.is_exhausted() {
            Identity::new(self.allocate_producer_id(), ProducerEpoch::FIRST)
        } else {
            Identity::new(client.producer_id, client.producer_epoch.next())
        }
    }

    /// A fencing abort: bumps the epoch and aborts the open transaction. Kafka's PrepareEpochFence is never stored; it
    /// corresponds to the inside of this function. `expected` comes from an InitProducerId that asks for a bump.
    pub(super) fn fence(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        then: Then,
        expected: Option<Identity>,
        out: &mut Out,
    ) {
        let slot = *self.slot(id);
        let Some(metadata) = slot.metadata else {
            return;
        };
        let mut end = match ctx.version {
            TransactionVersion::Tv1 => fenced_tv1(&metadata, slot.has_failed_epoch_fence),
            TransactionVersion::Tv2 => self.prepare_tv2(&metadata),
        };
        bug::fence_without_rotation(self, ctx.rules, &metadata, &mut end);
        bug::fence_without_bump(ctx.rules, then, &metadata, &mut end);
        bug::fence_with_two_bumps(ctx.rules, &mut end);
        repair::remember_aborting_bump(ctx.rules, expected, &metadata, &mut end);
        let to = metadata.prepared(TransactionResult::Abort, end);
        if end.version == TransactionVersion::Tv1 {
            // Under TV1 the fence takes effect in memory immediately, whether or not it becomes durable.
            self.slot(id).metadata = Some(TransactionMetadata {
                producer_epoch: to.producer_epoch,
                last_producer_epoch: None,
                ..metadata
            });
        }
        self.begin_append(ctx, id, Some(to), then, out);
    }

    /// Updates the in-memory state after the append of a fence has failed.
    pub(super) fn fence_failed(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        pending: &Pending,
    ) {
        let (Some(to), Stage::Appending(_)) = (pending.to, pending.stage) else {
            return;
        };
        let slot = self.slot(id);
        match to.client_version {
            TransactionVersion::Tv1 => {
                slot.has_failed_epoch_fence = !bug::forgets_failed_fence(ctx.rules)
            }
            TransactionVersion::Tv2 => bug::cache_epoch_of_failed_fence(ctx.rules, &to, slot),
        }
    }
}

/// TV1: the fence raises the stored epoch, unless an earlier fence already did (KAFKA-9666) or
/// the epoch is the last one; the abort itself does not bump.
fn fenced_tv1(metadata: &TransactionMetadata, already: bool) -> Prepared {
    let at_max = metadata.producer_epoch == ProducerEpoch::MAX;
    let bump = !already && !at_max;
    Prepared {
        marker_epoch: if bump {
            metadata.producer_epoch.next()
        } else {
            metadata.producer_epoch
        },
        last_producer_epoch: None,
        prev_producer_id: metadata.producer_id,
        next: None,
        version: TransactionVersion::Tv1,
    }
}

/// Whether the broker responds before it looks up the coordinator: the request has no transactional ID, or fails a
/// guard that does not depend on the ID's state.
pub(super) fn is_before_lookup(ctx: &Context<'_>, request: &InitProducerId) -> bool {
    let wrong = |guard: &InitGuard| request_rejection(ctx, *guard, request).is_some();
    request.transactional_id.is_none() || INIT_GUARDS.iter().any(wrong)
}

/// The error of the first of `guards` that fails.
pub(super) fn first_rejection(
    guards: &[InitGuard],
    ctx: &Context<'_>,
    request: &InitProducerId,
    slot: &Slot,
) -> Option<ErrorCode> {
    let mut guards = guards.iter();
    guards.find_map(|guard| {
        let of_request = request_rejection(ctx, *guard, request);
        of_request.or_else(|| rejection(ctx, *guard, request, slot))
    })
}

/// The error of a guard that depends only on the request and the broker's configuration.
fn request_rejection(
    ctx: &Context<'_>,
    guard: InitGuard,
    request: &InitProducerId,
) -> Option<ErrorCode> {
    let (rejects, error) = match guard {
        InitGuard::Authorized => {
            let may_2pc = !request.enable_2pc || ctx.rules.two_phase;
            let error = ErrorCode::TransactionalIdAuthorizationFailed;
            (!request.authorized || !may_2pc, error)
        }
        InitGuard::KeepsOrExpects => {
            if request.keep_prepared_txn && request.expected.is_some() {
                return Some(ErrorCode::InvalidRequest);
            }
            let is_unsupported = repair::rejects_keep_prepared_under_tv1(ctx, request);
            (is_unsupported, ErrorCode::UnsupportedVersion)
        }
        InitGuard::TimeoutInRange => {
            let wrong = !request.timeout_in_range && !request.enable_2pc;
            (wrong, ErrorCode::InvalidTransactionTimeout)
        }
        InitGuard::NoPendingTransition
        | InitGuard::SameProducerId
        | InitGuard::NothingDecided
        | InitGuard::CurrentEpoch => return None,
    };
    rejects.then_some(error)
}

/// The error of a guard that depends on the transactional ID's state. Kafka creates an unmapped ID whatever the
/// request expects.
fn rejection(
    ctx: &Context<'_>,
    guard: InitGuard,
    request: &InitProducerId,
    slot: &Slot,
) -> Option<ErrorCode> {
    match (guard, slot.metadata.as_ref()) {
        (InitGuard::NoPendingTransition, _) => {
            slot.pending.map(|_| ErrorCode::ConcurrentTransactions)
        }
        (InitGuard::SameProducerId, Some(m)) => {
            let known = |expected: Identity| {
                expected.producer_id == m.producer_id
                    || (expected.producer_id == m.prev_producer_id
                        && expected.producer_epoch.is_exhausted())
            };
            let expected = request.expected.filter(|it| !known(*it));
            expected.map(|_| ErrorCode::ProducerFenced)
        }
        (InitGuard::SameProducerId, None) => {
            let rejects = request.expected.is_some() && repair::bump_needs_mapping(ctx.rules);
            rejects.then_some(ErrorCode::ProducerFenced)
        }
        (InitGuard::NothingDecided, Some(m)) => {
            let decided = m.state.prepared();
            decided.map(|_| ErrorCode::ConcurrentTransactions)
        }
        (InitGuard::CurrentEpoch, Some(m)) => match epoch_row(ctx, request, m) {
            Row::Reject(error) => Some(error),
            Row::Retry | Row::Bump(_) | Row::Rotate(_) | Row::Fence | Row::Keep => None,
        },
        (InitGuard::Authorized | InitGuard::KeepsOrExpects | InitGuard::TimeoutInRange, _)
        | (InitGuard::NothingDecided | InitGuard::CurrentEpoch, None) => None,
    }
}

/// The outcome once the producer ID matches, which depends on the epoch.
fn epoch_row(ctx: &Context<'_>, request: &InitProducerId, metadata: &TransactionMetadata) -> Row {
    use TransactionState::*;
    match metadata.state {
        Ongoing if repair::rejects_stale_bump(ctx.rules, request, metadata) => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        Ongoing if request.keep_prepared_txn => Row::Keep,
        Ongoing => Row::Fence,
        Empty | CompleteCommit | CompleteAbort | PrepareCommit | PrepareAbort => {
            settled_row(ctx, request, metadata)
        }
    }
}

/// With no open transaction: bump, rotate, recognise a retry, or reject (KIP-360).
fn settled_row(ctx: &Context<'_>, request: &InitProducerId, metadata: &TransactionMetadata) -> Row {
    let stored = metadata.producer_epoch;
    let rotates = stored.is_exhausted() && !bug::init_does_not_rotate(ctx.rules);
    match request.expected.map(|e| e.producer_epoch) {
        None if rotates => Row::Rotate(None),
        None => Row::Bump(None),
        Some(epoch) if epoch == stored && rotates => Row::Rotate(Some(stored)),
        // Observed on Kafka 4.4.0: incrementEpoch rejects an exhausted epoch as an illegal state.
        Some(_) if rotates && !repair::last_bump_can_be_retried(ctx.rules) => {
            Row::Reject(ErrorCode::UnknownServerError)
        }
        Some(epoch) if epoch == stored => Row::Bump(Some(stored)),
        Some(epoch) if Some(epoch) != metadata.last_producer_epoch => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        // A TV1 abort has used up the epochs, and no client may have this one.
        Some(epoch) if stored == ProducerEpoch::MAX && rotates => Row::Rotate(Some(epoch)),
        Some(_) => Row::Retry,
    }
}
