//! Recovery from a failed send: expiry, and the abortable error state.
//!
//! SOURCE: KIP-360; `TransactionManager.handleFailedBatch`.

use super::deviations::bug;
use super::{Phase, Producer, ProducerContext};
use crate::actors::{Out, Step};
use crate::protocol::message::RequestKind;
use crate::protocol::types::*;

impl Producer {
    /// Expires a batch at its delivery timeout; whether it was written remains unknown.
    /// In a transaction only an abort may follow (KIP-360, KAFKA-9279).
    pub fn expire_write(&mut self, ctx: &ProducerContext<'_>, at: usize, out: &mut Out) -> Step {
        if self.is_finished() || self.is_ending() {
            return Step::NotEnabled;
        }
        if at == self.in_flight.len() && self.request == Some(RequestKind::TxnOffsetCommit) {
            return self.give_up_staging(ctx, out);
        }
        if at >= self.in_flight.len() {
            return Step::NotEnabled;
        }
        let batch = self.in_flight.remove(at);
        self.ghost_gave_up = true;
        if ctx.workload.transactional_id.is_none() {
            self.idempotent_batch_expired(ctx, batch.partition, out);
            return Step::Handled;
        }
        if self.has_missed_bump(ctx) {
            self.give_up_during_abort(ctx, batch, out);
            return Step::Handled;
        }
        self.needs_bump |=
            self.version == TransactionVersion::Tv1 && !bug::keeps_epoch_after_expiry(ctx.rules);
        self.fail_transaction(ctx, out);
        Step::Handled
    }

    /// Gives up a TxnOffsetCommit: only an abort may follow.
    fn give_up_staging(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) -> Step {
        self.ghost_gave_up = true;
        self.request = None;
        self.needs_bump |=
            self.version == TransactionVersion::Tv1 && !bug::keeps_epoch_after_expiry(ctx.rules);
        self.fail_transaction(ctx, out);
        Step::Handled
    }

    /// Enters the abortable error state after a failed send. The other batches in flight expire with it.
    pub(super) fn fail_transaction(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        if !bug::continues_after_failure(ctx.rules) {
            self.in_flight.clear();
        }
        self.enter_abortable_error(ctx, out);
    }

    /// Forbids a commit.
    pub(super) fn enter_abortable_error(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        if bug::continues_after_failure(ctx.rules) {
            self.proceed(ctx, out);
            return;
        }
        self.phase = Phase::AbortableError;
        self.abort_if_possible(ctx, out);
    }
}
