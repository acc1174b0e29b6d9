//! EndTxn: commit or abort.
//!
//! WHO: producer to coordinator; the request's version decides which table applies.
//! SOURCE: KIP-98; KIP-890 part 2 (v5: bump at the decision, retry recognition, empty abort);
//! KAFKA-18464 and KAFKA-18660 (order of the guards); KIP-939 (the client's producer ID and epoch).
//!
//! `end_txn_row` checks the guards and then looks the request up in `end_txn_table.rs`. Only the calls with `bug::`, `repair::` or
//! `trunk::` depart from Kafka 4.4.0; `deviations.rs` has them.
//!
//! Under TV2, an epoch overflows when producer ID P ends a transaction at 32766 (`EXHAUSTED`), because the markers need 32767 (`MAX`):
//!
//! | State | Producer ID and epoch | NextProducerId | PrevProducerId | Set by |
//! |---|---|---|---|---|
//! | Ongoing | P, 32766 | | P | |
//! | PrepareCommit | P, 32767 | Q, at epoch 0 | P | `prepare_tv2` |
//! | CompleteCommit | Q, 0 | | P | `completed`, in `transitions.rs` |
//!
//! A retry still carries P and 32766. The completion is a pending transition from the first marker on, so the guards return
//! CONCURRENT_TRANSACTIONS. Afterwards `retry_on_overflow` recognizes the retry, and the table returns Q and 0, or INVALID_TXN_STATE if
//! it asks for the other result.

use super::deviations::{bug, repair, trunk};
use super::{Coordinator, Prepared, Slot, Then, TransactionMetadata, TransactionState, conclude};
use crate::actors::{Context, Out, Step};
use crate::protocol::end_txn_cell::{EndTxnCell, EndTxnRow, Freshness};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::guard::EndTxnGuard;
use crate::protocol::message::{Correlation, EndTxn, RequestKind};
use crate::protocol::types::*;
use crate::rules::ProtocolRules;

impl Coordinator {
    /// Handles EndTxn.
    pub fn handle_end_txn(&mut self, ctx: &Context<'_>, request: &EndTxn, out: &mut Out) -> Step {
        let slot = *self.slot(request.transactional_id);
        let (kind, correlation) = (RequestKind::EndTxn, request.correlation);
        match (end_txn_row(ctx, request, &slot), slot.metadata) {
            (EndTxnRow::Refuse(error), _) => conclude(kind, correlation, error, None, out),
            // A retry. Under TV2 it gets the current producer ID and epoch, which after an overflow are the new ones.
            (EndTxnRow::AlreadyDone, metadata) => {
                let identity = match request.version {
                    TransactionVersion::Tv1 => None,
                    TransactionVersion::Tv2 => metadata.map(|m| m.identity()),
                };
                conclude(kind, correlation, ErrorCode::None, identity, out)
            }
            (EndTxnRow::Begin | EndTxnRow::BeginEmpty, None) => Step::NotEnabled,
            (row @ (EndTxnRow::Begin | EndTxnRow::BeginEmpty), Some(metadata)) => {
                let version = request.version;
                let then = Then::RespondEnd {
                    correlation,
                    version,
                };
                self.begin_end(ctx, request, &metadata, (row, then), out);
                Step::Handled
            }
        }
    }

    /// Appends PrepareCommit or PrepareAbort. The response and the markers follow once it is replicated.
    fn begin_end(
        &mut self,
        ctx: &Context<'_>,
        request: &EndTxn,
        metadata: &TransactionMetadata,
        (row, then): (EndTxnRow, Then),
        out: &mut Out,
    ) {
        let end = match request.version {
            TransactionVersion::Tv1 => Prepared {
                marker_epoch: metadata.producer_epoch,
                last_producer_epoch: metadata.last_producer_epoch,
                prev_producer_id: metadata.producer_id,
                next: None,
                version: TransactionVersion::Tv1,
            },
            TransactionVersion::Tv2 => {
                let mut end = self.prepare_tv2(metadata);
                bug::end_without_bump(ctx.rules, metadata, &mut end);
                end
            }
        };
        let ghost = if row == EndTxnRow::BeginEmpty {
            request.ghost
        } else {
            metadata.ghost
        };
        let mut to = TransactionMetadata {
            ghost,
            ..metadata.prepared(request.result, end)
        };
        bug::rotate_before_markers(ctx.rules, &mut to);
        self.begin_append(ctx, request.transactional_id, Some(to), then, out);
    }

    /// TV2: markers carry the bumped epoch. After completion the client gets a new producer ID if its epoch is
    /// exhausted, or its own next epoch if it took the transaction over (KIP-939).
    pub(super) fn prepare_tv2(&mut self, metadata: &TransactionMetadata) -> Prepared {
        let client = metadata.client_identity();
        let taken_over = client != metadata.identity();
        let next = if taken_over || client.producer_epoch.is_exhausted() {
            Some(self.identity_after(client))
        } else {
            None
        };
        let at_max = metadata.producer_epoch == ProducerEpoch::MAX;
        Prepared {
            marker_epoch: if at_max {
                metadata.producer_epoch
            } else {
                metadata.producer_epoch.next()
            },
            last_producer_epoch: Some(client.producer_epoch),
            prev_producer_id: client.producer_id,
            next,
            version: TransactionVersion::Tv2,
        }
    }

    /// The abort of a fencing thread whose PrepareEpochFence is no longer pending. Kafka passes the epoch of that fence to the
    /// handler of EndTxn. Returns the error for the thread's caller, unless `then` responds.
    pub(crate) fn abort_after_lost_fence(
        &mut self,
        ctx: &Context<'_>,
        (id, fence): (TransactionalId, Identity),
        then: Then,
        out: &mut Out,
    ) -> Option<ErrorCode> {
        let slot = *self.slot(id);
        let Some(metadata) = slot.metadata else {
            return Some(ErrorCode::InvalidProducerIdMapping);
        };
        // Under TV1 the coordinator's own abort may carry an epoch above the stored one.
        let is_ahead = ctx.version == TransactionVersion::Tv1
            && fence.producer_epoch > metadata.producer_epoch;
        let epoch = if is_ahead {
            metadata.producer_epoch
        } else {
            fence.producer_epoch
        };
        let request = EndTxn {
            // Only a response would read it.
            correlation: Correlation {
                producer: ProducerIndex(0),
                number: 0,
                attempt: 0,
            },
            transactional_id: id,
            identity: Identity::new(fence.producer_id, epoch),
            result: TransactionResult::Abort,
            version: ctx.version,
            ghost: Ghost::NONE,
        };
        match end_txn_row(ctx, &request, &slot) {
            EndTxnRow::Refuse(error) => Some(error),
            EndTxnRow::AlreadyDone => Some(ErrorCode::ConcurrentTransactions),
            row @ (EndTxnRow::Begin | EndTxnRow::BeginEmpty) => {
                // Nothing stores the higher epoch, so `sendTxnMarkersCallback` finds another one and sends no marker.
                let then = if is_ahead { Then::Nothing } else { then };
                self.begin_end(ctx, &request, &metadata, (row, then), out);
                is_ahead.then_some(ErrorCode::ProducerFenced)
            }
        }
    }
}

/// Checks the guards in order, then looks up the decision table.
fn end_txn_row(ctx: &Context<'_>, request: &EndTxn, slot: &Slot) -> EndTxnRow {
    // Kafka's order for TV1: MappingExists, SameProducerId, CurrentEpoch, NoPendingTransition.
    // For TV2: MappingExists, NoPendingTransition, SameProducerId, CurrentEpoch.
    let guards = match request.version {
        TransactionVersion::Tv1 => &ctx.rules.end_txn.guards_tv1,
        TransactionVersion::Tv2 => &ctx.rules.end_txn.guards_tv2,
    };
    for guard in guards {
        if let Some(error) = rejection(ctx, *guard, request, slot) {
            return EndTxnRow::Refuse(error);
        }
    }
    let Some(metadata) = slot.metadata else {
        return EndTxnRow::Refuse(ErrorCode::InvalidProducerIdMapping);
    };
    let cell = EndTxnCell {
        version: request.version,
        state: metadata.state,
        result: request.result,
        freshness: match request.version {
            TransactionVersion::Tv1 => Freshness::Current,
            TransactionVersion::Tv2 => freshness(&metadata, request.identity),
        },
    };
    let at_max = metadata.producer_epoch == ProducerEpoch::MAX;
    let commits =
        metadata.state == TransactionState::Ongoing && request.result == TransactionResult::Commit;
    if at_max && commits && request.version == TransactionVersion::Tv2 {
        // Observed on Kafka 4.4.0: there is no epoch left for the marker of a commit.
        return EndTxnRow::Refuse(ErrorCode::UnknownServerError);
    }
    if repair::rejects_tv1_end_of_kept_transaction(ctx.rules, request, &metadata) {
        return EndTxnRow::Refuse(ErrorCode::InvalidTxnState);
    }
    if let Some(row) = bug::end_txn_row(ctx.rules, cell) {
        return row;
    }
    if trunk::ends_empty_transaction(ctx.rules, cell) {
        return EndTxnRow::BeginEmpty;
    }
    cell.row()
}

/// A retry carries the producer ID and epoch from before the decision, so only a decided transaction can see one.
fn freshness(metadata: &TransactionMetadata, identity: Identity) -> Freshness {
    use TransactionState::*;
    match metadata.state {
        Ongoing | Empty => Freshness::Current,
        PrepareCommit | PrepareAbort | CompleteCommit | CompleteAbort => {
            if is_retry(metadata, identity) {
                Freshness::Retry
            } else {
                Freshness::Current
            }
        }
    }
}

/// The guard's error, if it rejects the request.
fn rejection(
    ctx: &Context<'_>,
    guard: EndTxnGuard,
    request: &EndTxn,
    slot: &Slot,
) -> Option<ErrorCode> {
    let metadata = slot.metadata.as_ref();
    match (guard, metadata) {
        (EndTxnGuard::NoPendingTransition, _) => {
            slot.pending.map(|_| ErrorCode::ConcurrentTransactions)
        }
        (EndTxnGuard::MappingExists, None) if slot.created.is_none() => {
            Some(ErrorCode::InvalidProducerIdMapping)
        }
        (EndTxnGuard::MappingExists, _) => None,
        (EndTxnGuard::SameProducerId | EndTxnGuard::CurrentEpoch, None) => {
            slot.unlogged_rejection(request.identity)
        }
        (EndTxnGuard::SameProducerId, Some(m)) => wrong_producer_id(ctx.rules, request, m),
        (EndTxnGuard::CurrentEpoch, Some(m)) => wrong_epoch(ctx, request, m),
    }
}

pub(super) fn wrong_producer_id(
    rules: &ProtocolRules,
    request: &EndTxn,
    metadata: &TransactionMetadata,
) -> Option<ErrorCode> {
    let same = request.identity.producer_id == last_issued(metadata).producer_id;
    let retry = request.version == TransactionVersion::Tv2
        && retry_on_overflow(metadata, request.identity)
        && !bug::ignores_prev_producer_id(rules);
    (!same && !retry).then_some(ErrorCode::InvalidProducerIdMapping)
}

fn wrong_epoch(
    ctx: &Context<'_>,
    request: &EndTxn,
    metadata: &TransactionMetadata,
) -> Option<ErrorCode> {
    use TransactionState::*;
    let stored = last_issued(metadata).producer_epoch;
    let requested = request.identity.producer_epoch;
    let equal = requested == stored || bug::accepts_other_epoch(ctx.rules, requested, stored);
    let valid = match request.version {
        TransactionVersion::Tv1 => equal,
        TransactionVersion::Tv2 => match metadata.state {
            Ongoing | Empty => equal,
            // The producer ID rotates only at the completion.
            PrepareCommit | PrepareAbort => retry_on_epoch_bump(metadata, request.identity),
            CompleteCommit | CompleteAbort => equal || is_retry(metadata, request.identity),
        },
    };
    if is_retry(metadata, request.identity)
        && repair::rejects_false_retry(ctx.rules, request, metadata)
    {
        return Some(ErrorCode::ProducerFenced);
    }
    (!valid).then_some(ErrorCode::ProducerFenced)
}

/// Whether the request carries the producer ID and epoch from before the last decision.
pub(super) fn is_retry(metadata: &TransactionMetadata, identity: Identity) -> bool {
    retry_on_epoch_bump(metadata, identity) || retry_on_overflow(metadata, identity)
}

/// What a request is checked against: the stored producer ID and epoch, or the next ones of a transaction that a new instance has
/// kept (KIP-939). An overflow also sets `next`, but keeps nothing.
fn last_issued(metadata: &TransactionMetadata) -> Identity {
    match metadata.next {
        Some(next) if metadata.is_kept() => next,
        Some(_) | None => metadata.identity(),
    }
}

/// The last epoch issued is the next one after the request's.
fn retry_on_epoch_bump(metadata: &TransactionMetadata, identity: Identity) -> bool {
    last_issued(metadata).producer_epoch == identity.producer_epoch.next()
}

/// The request carries PrevProducerId at the last epoch, and no transaction has ended under the new producer ID.
fn retry_on_overflow(metadata: &TransactionMetadata, identity: Identity) -> bool {
    metadata.prev_producer_id == identity.producer_id
        && identity.producer_epoch == ProducerEpoch::EXHAUSTED
        && last_issued(metadata).producer_epoch == ProducerEpoch::FIRST
}
