//! Handles the result of an append to the transaction-state log: applies the transition and responds to the waiting
//! request, or abandons the transition.
//!
//! WHO: the log to the coordinator. SOURCE: KIP-98; KAFKA-5351 and KAFKA-5416 (the pending flag);
//! KAFKA-9666 and KAFKA-19367 (a failed fence).

use super::deviations::{bug, repair, trunk};
use super::load::reject_then;
use super::{Coordinator, Pending, Stage, Then, TransactionMetadata};
use crate::actors::{Context, Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{
    AppendTxnRecordResponse, CoordinatorResponse, Message, RequestKind,
};
use crate::protocol::types::*;

impl Coordinator {
    /// Handles the result of one of this coordinator's appends.
    pub fn on_append_response(
        &mut self,
        ctx: &Context<'_>,
        response: &AppendTxnRecordResponse,
        out: &mut Out,
    ) -> Step {
        if !self.leads_at(response.coordinator_epoch) {
            return Step::Handled;
        }
        let id = response.transactional_id;
        if self.slot(id).pending.is_none() {
            return self.retried_completion_finished(ctx, id, response.error);
        }
        let Some((pending, then)) = self.awaiting(ctx, response) else {
            return Step::Handled;
        };
        if bug::loses_callback(self, ctx.rules, response) {
            return Step::Handled;
        }
        if response.error == ErrorCode::None {
            if let Some(to) = self.complete_transition(id, &pending) {
                self.respond_then(ctx, then, &to, out);
                self.complete_if_decided(ctx, id, then, out);
            }
        } else {
            self.append_failed(ctx, id, &pending, then, append_error(response.error), out);
            if trunk::resigns_at_append(ctx.rules, response) {
                self.on_resignation(ctx, out);
            }
        }
        Step::Handled
    }

    /// The transition that waits for this result, with its continuation.
    pub(crate) fn awaiting(
        &self,
        ctx: &Context<'_>,
        response: &AppendTxnRecordResponse,
    ) -> Option<(Pending, Then)> {
        let pending = self.slots[usize::from(response.transactional_id.0)].pending?;
        let Stage::Appending(then) = pending.stage else {
            return None;
        };
        (self.leads_at(response.coordinator_epoch) && is_append_of(ctx, &pending, response))
            .then_some((pending, then))
    }

    /// Makes a replicated transition current, and returns the new value.
    pub(crate) fn complete_transition(
        &mut self,
        id: TransactionalId,
        pending: &Pending,
    ) -> Option<TransactionMetadata> {
        let slot = self.slot(id);
        slot.pending = None;
        slot.metadata = pending.to;
        slot.created = None;
        pending.to
    }

    /// Queues the markers if the transition was a decision.
    pub(crate) fn complete_if_decided(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        then: Then,
        out: &mut Out,
    ) {
        if then.writes_markers()
            && let Some(to) = self.slot(id).metadata
            && let Some(result) = to.state.prepared()
        {
            self.slot(id).has_failed_epoch_fence = false;
            self.begin_completion(ctx, id, &to, result, out);
        }
    }

    /// Sends the response for a completed transition.
    pub(crate) fn respond_then(
        &mut self,
        ctx: &Context<'_>,
        then: Then,
        to: &TransactionMetadata,
        out: &mut Out,
    ) {
        match then {
            Then::RespondInit {
                correlation,
                ongoing,
            } => {
                out.send(Message::CoordinatorResponse(CoordinatorResponse {
                    correlation,
                    request: RequestKind::InitProducerId,
                    error: ErrorCode::None,
                    identity: Some(to.client_identity()),
                    ongoing,
                    coordinator_epoch: out.coordinator_epoch,
                }));
            }
            Then::RespondAdd {
                correlation,
                request,
            } => {
                super::respond(out, correlation, request, ErrorCode::None);
            }
            Then::RespondVerify {
                partition,
                identity,
                sequence,
            } => {
                let error = ErrorCode::None;
                out.send(Message::VerifyResponse {
                    partition,
                    identity,
                    sequence,
                    error,
                    coordinator_epoch: out.coordinator_epoch,
                });
            }
            Then::RespondEnd {
                correlation,
                version,
            } => {
                // After an overflow, this is NextProducerId.
                let mut after = to.next.unwrap_or_else(|| to.identity());
                bug::respond_with_old_producer_id(ctx.rules, to, &mut after);
                out.send(Message::CoordinatorResponse(CoordinatorResponse {
                    correlation,
                    request: RequestKind::EndTxn,
                    error: ErrorCode::None,
                    identity: match version {
                        TransactionVersion::Tv1 => None,
                        TransactionVersion::Tv2 => Some(after),
                    },
                    ongoing: None,
                    coordinator_epoch: out.coordinator_epoch,
                }));
            }
            Then::Fence {
                correlation: Some(correlation),
            } => {
                let error = ErrorCode::ConcurrentTransactions;
                super::respond(out, correlation, RequestKind::InitProducerId, error);
            }
            Then::Fence { correlation: None }
            | Then::Timeout
            | Then::Complete
            | Then::Expire
            | Then::Nothing => {}
        }
    }

    pub(crate) fn append_failed(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        pending: &Pending,
        then: Then,
        error: ErrorCode,
        out: &mut Out,
    ) {
        match then {
            Then::Complete if error == ErrorCode::CoordinatorNotAvailable => {
                bug::clear_retried_completion(ctx.rules, self.slot(id));
                self.send_append(ctx, id, pending.to, out);
            }
            Then::Complete if repair::failed_completion_stays_pending(ctx.rules) => {
                self.abandon(id)
            }
            Then::Complete => self.give_up(ctx, id, then, error, out),
            Then::Fence { .. } | Then::Timeout => {
                self.fence_failed(ctx, id, pending);
                self.give_up(ctx, id, then, error, out);
            }
            Then::RespondInit { .. }
            | Then::RespondAdd { .. }
            | Then::RespondVerify { .. }
            | Then::RespondEnd { .. }
            | Then::Expire
            | Then::Nothing => self.give_up(ctx, id, then, error, out),
        }
    }

    fn give_up(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        then: Then,
        error: ErrorCode,
        out: &mut Out,
    ) {
        if bug::failed_append_stays_pending(ctx.rules) {
            self.abandon(id);
        } else {
            self.slot(id).pending = None;
        }
        reject_then(then, error, out);
    }

    pub(crate) fn abandon(&mut self, id: TransactionalId) {
        if let Some(pending) = self.slot(id).pending.as_mut() {
            pending.stage = Stage::Abandoned;
        }
    }

    /// The bug of KAFKA-5416: the completion was retried with its pending flag cleared. It applies if the transition is
    /// still valid, and is lost if another request intervened.
    fn retried_completion_finished(
        &mut self,
        ctx: &Context<'_>,
        id: TransactionalId,
        error: ErrorCode,
    ) -> Step {
        let slot = self.slot(id);
        if error == ErrorCode::None
            && let Some(metadata) = slot.metadata
            && let Some(result) = metadata.state.prepared()
        {
            let mut to = metadata.completed(result);
            bug::keep_partitions(ctx.rules, &metadata, &mut to);
            slot.metadata = Some(to);
        }
        Step::Handled
    }
}

/// Whether the result is for this transition's append rather than an earlier one. Kafka's callback completes only the
/// pending transition.
/// SOURCE: `TransactionMetadata.completeTransitionTo`.
fn is_append_of(ctx: &Context<'_>, pending: &Pending, response: &AppendTxnRecordResponse) -> bool {
    // No actor knows which transaction a record truly belongs to.
    let seen = |value: Option<TransactionMetadata>| {
        value.map(|m| TransactionMetadata {
            ghost: Ghost::NONE,
            ..m
        })
    };
    seen(logged(ctx, pending.to)) == seen(response.value)
}

/// The metadata as stored in its log record.
pub(super) fn logged(
    ctx: &Context<'_>,
    value: Option<TransactionMetadata>,
) -> Option<TransactionMetadata> {
    let mut record = value?;
    if !repair::logs_last_epoch(ctx.rules) {
        record.last_producer_epoch = None;
    }
    bug::omit_overflow_fields(ctx.rules, &mut record);
    Some(record)
}

/// Maps an append error to the error returned to the caller.
fn append_error(error: ErrorCode) -> ErrorCode {
    if error == ErrorCode::NotLeaderOrFollower {
        ErrorCode::NotCoordinator
    } else {
        ErrorCode::CoordinatorNotAvailable
    }
}
