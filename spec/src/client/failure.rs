//! Recovery from a failed send: the abortable error state, and an idempotent producer's epoch bump.
//!
//! SOURCE: KIP-360; `TransactionManager.handleFailedBatch`.

use super::{ClientContext, Phase, Producer};
use crate::message::RequestKind;
use crate::step::{Out, Step};
use crate::types::*;

impl Producer {
    /// Expires a batch at its delivery timeout; whether it was written remains unknown.
    /// In a transaction only an abort may follow (KIP-360, KAFKA-9279).
    pub fn give_up(&mut self, ctx: &ClientContext<'_>, at: usize, out: &mut Out) -> Step {
        if self.is_finished() || self.is_ending() {
            return Step::NotEnabled;
        }
        if at == self.in_flight.len() && self.request == Some(RequestKind::TxnOffsetCommit) {
            return self.give_up_staging(ctx, out);
        }
        if at >= self.in_flight.len() {
            return Step::NotEnabled;
        }
        self.in_flight.remove(at);
        self.ghost_gave_up = true;
        if ctx.workload.transactional_id.is_none() {
            self.give_up_idempotent(ctx, out);
            return Step::Handled;
        }
        self.needs_bump |=
            self.version == TransactionVersion::Tv1 && ctx.rules.client.bump_after_give_up;
        self.fail_transaction(ctx, out);
        Step::Handled
    }

    /// The same for TxnOffsetCommit: only an abort may follow.
    fn give_up_staging(&mut self, ctx: &ClientContext<'_>, out: &mut Out) -> Step {
        self.ghost_gave_up = true;
        self.request = None;
        self.needs_bump |=
            self.version == TransactionVersion::Tv1 && ctx.rules.client.bump_after_give_up;
        self.fail_transaction(ctx, out);
        Step::Handled
    }

    /// An idempotent producer bumps its epoch locally once every other batch has completed, because a sequence with an
    /// unknown outcome must not be reused (KAFKA-14034).
    pub(super) fn give_up_idempotent(&mut self, ctx: &ClientContext<'_>, out: &mut Out) {
        if ctx.rules.client.drain_before_bump && !self.in_flight.is_empty() {
            self.needs_bump = true;
            return;
        }
        self.bump_locally(ctx, None, out);
    }

    /// Bumps the epoch, and renumbers and resends the batches in flight: those of `only`, or all.
    pub(super) fn bump_locally(
        &mut self,
        ctx: &ClientContext<'_>,
        only: Option<PartitionIndex>,
        out: &mut Out,
    ) {
        let Some(old) = self.identity else {
            return;
        };
        self.needs_bump = false;
        let identity = Identity::new(old.producer_id, old.producer_epoch.next());
        self.identity = Some(identity);
        if ctx.rules.client.bump_resets_all_partitions {
            self.next_sequence = [Sequence::FIRST; 3];
        } else {
            self.next_sequence[only.map_or(0, |it| usize::from(it.0))] = Sequence::FIRST;
        }
        for i in 0..self.in_flight.len() {
            if only.is_some_and(|it| it != self.in_flight[i].partition) {
                continue;
            }
            let p = usize::from(self.in_flight[i].partition.0);
            self.in_flight[i].identity = identity;
            self.in_flight[i].copies = 1;
            self.in_flight[i].answered = false;
            self.in_flight[i].sequence = self.next_sequence[p];
            self.next_sequence[p] = self.next_sequence[p].next();
            self.emit_batch(ctx, i, out);
        }
        self.proceed(ctx, out);
    }

    /// Enters the abortable error state after a failed send. The other batches in flight expire with it.
    pub(super) fn fail_transaction(&mut self, ctx: &ClientContext<'_>, out: &mut Out) {
        if ctx.rules.client.error_latch {
            self.in_flight.clear();
        }
        self.enter_abortable_error(ctx, out);
    }

    /// Forbids a commit.
    pub(super) fn enter_abortable_error(&mut self, ctx: &ClientContext<'_>, out: &mut Out) {
        if !ctx.rules.client.error_latch {
            self.proceed(ctx, out);
            return;
        }
        self.phase = Phase::AbortableError;
        self.abort_if_possible(ctx, out);
    }
}
