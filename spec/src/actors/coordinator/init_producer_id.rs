//! InitProducerId: assigns a producer ID and epoch, and fences older instances of the transactional ID.
//!
//! WHO: producer to coordinator. SOURCE: KIP-98; KIP-360 (expected producer ID and epoch); KIP-890 (one bump for fence
//! and abort); KIP-939 (enable2Pc, keepPreparedTxn).

use super::{
    Coordinator, Pending, Prepared, Slot, Stage, Then, TransactionMetadata, TransactionState,
};
use crate::actors::{Context, Out, Step};
use crate::protocol::coverage::{Cell, CellRequest, CellState};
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
        let Some(id) = request.transactional_id else {
            let producer_id = self.allocate_producer_id();
            return self.init_response(
                ctx,
                request,
                CellState::NoMapping,
                ErrorCode::None,
                Some(Identity::new(producer_id, ProducerEpoch::FIRST)),
                out,
            );
        };
        let state = self.cell_state(id);
        let slot = *self.slot(id);
        if let Some(error) = first_rejection(&ctx.rules.precedence.init, ctx, request, &slot) {
            return self.init_response(ctx, request, state, error, None, out);
        }
        let Some(metadata) = slot.metadata else {
            return self.create(ctx, request, id, state, out);
        };
        match epoch_row(ctx, request, &metadata) {
            Row::Reject(error) => self.init_response(ctx, request, state, error, None, out),
            Row::Retry if keeps_outcome(ctx, request, &metadata) => {
                let identity = Some(metadata.identity());
                self.init_response(ctx, request, state, ErrorCode::None, identity, out)
            }
            Row::Retry => {
                let mut to = metadata.unincremented();
                // Kafka overwrites it, although the next retry of a rotation needs it too.
                if ctx.rules.repair.last_bump_can_be_retried {
                    to.prev_producer_id = metadata.prev_producer_id;
                }
                self.init_append(ctx, request, id, to, out)
            }
            Row::Bump(last) => self.init_append(ctx, request, id, metadata.incremented(last), out),
            Row::Rotate(last) => {
                let fresh = self.allocate_producer_id();
                self.init_append(ctx, request, id, metadata.rotated(fresh, last), out)
            }
            Row::Keep => self.keep_prepared(ctx, request, id, &metadata, out),
            Row::Fence => {
                let (correlation, again) = if ctx.blocking {
                    (None, Some(Message::InitProducerId(*request)))
                } else {
                    (Some(request.correlation), None)
                };
                out.cell = Some(Cell {
                    request: request_cell(request),
                    state,
                    answer: ErrorCode::ConcurrentTransactions,
                });
                out.messages.extend(again);
                let own = request.expected.filter(|_| {
                    is_current(request, &metadata) && ctx.rules.repair.aborting_bump_can_be_retried
                });
                let (then, bumps) = (
                    Then::Fence { correlation },
                    ctx.rules.init.fence_bumps_epoch,
                );
                self.fence(ctx, id, then, bumps, own.map(|it| it.producer_epoch), out);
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
        state: CellState,
        out: &mut Out,
    ) -> Step {
        let producer_id = match self.slot(id).created {
            Some(created) => created,
            None => self.allocate_producer_id(),
        };
        self.slot(id).created = Some(producer_id);
        let to = TransactionMetadata::created(producer_id, request.enable_2pc);
        out.cell = Some(Cell {
            request: request_cell(request),
            state,
            answer: ErrorCode::None,
        });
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
        out.cell = Some(Cell {
            request: request_cell(request),
            state: self.cell_state(id),
            answer: ErrorCode::None,
        });
        let to = TransactionMetadata {
            two_phase: request.enable_2pc,
            ..to
        };
        let then = Then::RespondInit {
            correlation: request.correlation,
            ongoing: None,
        };
        if ctx.rules.init.answer_after_durable {
            self.begin_append(ctx, id, Some(to), then, out);
        } else {
            self.slot(id).metadata = Some(to);
            self.respond_then(ctx, then, &to, out);
            self.begin_append(ctx, id, Some(to), Then::Nothing, out);
        }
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
        out.cell = Some(Cell {
            request: request_cell(request),
            state: self.cell_state(id),
            answer: ErrorCode::None,
        });
        let next = self.identity_after(metadata.client_identity(), true);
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
    pub(super) fn identity_after(&mut self, client: Identity, rotate: bool) -> Identity {
        if rotate && client.producer_epoch.is_exhausted() {
            Identity::new(self.allocate_producer_id(), ProducerEpoch::FIRST)
        } else {
            Identity::new(client.producer_id, client.producer_epoch.next())
        }
    }

    /// A fencing abort: bumps the epoch and aborts the open transaction. Kafka's PrepareEpochFence is never stored; it
    /// corresponds to the inside of this function. `own_epoch` is that of a producer which has asked for the bump itself.
    pub(super) fn fence(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        then: Then,
        bumps: bool,
        own_epoch: Option<ProducerEpoch>,
        out: &mut Out,
    ) {
        let slot = *self.slot(id);
        let Some(metadata) = slot.metadata else {
            return;
        };
        let end = match ctx.version {
            TransactionVersion::Tv1 => Prepared {
                last_producer_epoch: own_epoch,
                ..fenced_tv1(&metadata, bumps, slot.has_failed_epoch_fence)
            },
            TransactionVersion::Tv2 => {
                let rotates = ctx.rules.init.fence_rotates;
                let mut end = self.prepare_tv2(&metadata, bumps, rotates);
                if !ctx.rules.init.fence_single_bump {
                    end.marker_epoch = end.marker_epoch.next();
                }
                end
            }
        };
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
        let rules = &ctx.rules.init;
        let slot = self.slot(id);
        match (to.client_version, slot.metadata.as_mut()) {
            (TransactionVersion::Tv1, _) => {
                slot.has_failed_epoch_fence = rules.remember_failed_fence;
            }
            (TransactionVersion::Tv2, Some(metadata)) if !rules.failed_fence_keeps_epoch => {
                metadata.producer_epoch = to.producer_epoch;
            }
            (TransactionVersion::Tv2, _) => {}
        }
    }

    fn init_response(
        &self,
        ctx: &Context<'_>,
        request: &InitProducerId,
        state: CellState,
        error: ErrorCode,
        identity: Option<Identity>,
        out: &mut Out,
    ) -> Step {
        out.cell = Some(Cell {
            request: request_cell(request),
            state,
            answer: error,
        });
        let kind = RequestKind::InitProducerId;
        self.conclude(ctx, kind, request.correlation, error, identity, out)
    }
}

/// TV1: the fence raises the stored epoch, unless an earlier fence already did (KAFKA-9666) or
/// the epoch is the last one; the abort itself does not bump.
fn fenced_tv1(metadata: &TransactionMetadata, bumps: bool, already: bool) -> Prepared {
    let at_max = metadata.producer_epoch == ProducerEpoch::MAX;
    let bump = bumps && !already && !at_max;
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
            let is_unsupported = request.keep_prepared_txn
                && ctx.version == TransactionVersion::Tv1
                && ctx.rules.repair.keep_prepared_needs_tv2;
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
            let rejects = request.expected.is_some() && ctx.rules.repair.bump_needs_mapping;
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
        Ongoing if ctx.rules.init.ongoing_compares_epoch && !is_current(request, metadata) => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        Ongoing if request.keep_prepared_txn => Row::Keep,
        Ongoing => Row::Fence,
        Empty | CompleteCommit | CompleteAbort | PrepareCommit | PrepareAbort => {
            settled_row(ctx, request, metadata)
        }
    }
}

/// Kafka resets the state to Empty, which forgets the outcome. Under TV2 the end has bumped the epoch, so no such copy is a retry.
fn keeps_outcome(
    ctx: &Context<'_>,
    request: &InitProducerId,
    metadata: &TransactionMetadata,
) -> bool {
    metadata.state != TransactionState::Empty
        && metadata.two_phase == request.enable_2pc
        && metadata.client_version == TransactionVersion::Tv1
        && ctx.rules.repair.retried_bump_keeps_outcome
}

/// Whether the expected epoch, if any, is the client's stored epoch.
fn is_current(request: &InitProducerId, metadata: &TransactionMetadata) -> bool {
    let expected = request.expected;
    expected.is_none_or(|it| it.producer_epoch == metadata.client_identity().producer_epoch)
}

/// With no open transaction: bump, rotate, recognise a retry, or reject (KIP-360).
fn settled_row(ctx: &Context<'_>, request: &InitProducerId, metadata: &TransactionMetadata) -> Row {
    let stored = metadata.producer_epoch;
    let rotates = stored.is_exhausted() && ctx.rules.init.init_rotates;
    let is_repaired = || ctx.rules.repair.last_bump_can_be_retried;
    match request.expected.map(|e| e.producer_epoch) {
        None if rotates => Row::Rotate(None),
        None => Row::Bump(None),
        Some(epoch) if epoch == stored && rotates => Row::Rotate(Some(stored)),
        // Observed on Kafka 4.4.0: incrementEpoch rejects an exhausted epoch as an illegal state.
        Some(_) if rotates && !is_repaired() => Row::Reject(ErrorCode::UnknownServerError),
        Some(epoch) if epoch == stored => Row::Bump(Some(stored)),
        Some(epoch) if Some(epoch) != metadata.last_producer_epoch => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        // A TV1 abort has used up the epochs, and no client may have this one.
        Some(epoch) if stored == ProducerEpoch::MAX && rotates => Row::Rotate(Some(epoch)),
        Some(_) => Row::Retry,
    }
}

fn request_cell(request: &InitProducerId) -> CellRequest {
    match (request.keep_prepared_txn, request.expected) {
        (true, _) => CellRequest::InitProducerIdKeepPrepared,
        (false, Some(_)) => CellRequest::InitProducerIdExpected,
        (false, None) => CellRequest::InitProducerId,
    }
}
