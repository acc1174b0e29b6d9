//! An abort without a flush, which overtakes the producer's own requests. Only [named clients](Client) do this by default.
//!
//! SOURCE: kafka-clients 4.4.0, `TransactionManager.beginAbort` and `Sender.maybeSendAndPollTransactionalRequest`;
//! librdkafka 2.16, `rd_kafka_abort_transaction`, `rd_kafka_toppar_purge_queues` and `rd_kafka_txn_handle_AddPartitionsToTxn`.

use super::deviations::repair;
use super::{InFlight, Outcome, Phase, Producer, ProducerContext};
use crate::actors::Out;
use crate::protocol::message::RequestKind;
use crate::protocol::types::{TransactionResult, TransactionVersion};
use crate::rules::Client;

impl Producer {
    /// Whether the application may abort although a request or a batch has no response yet.
    pub(crate) fn may_abort_in_flight(&self, ctx: &ProducerContext<'_>) -> bool {
        let skips_flush = ctx.client != Client::Flushing || ctx.rules.allow.abort_in_flight;
        if !skips_flush
            || self.phase != Phase::InTransaction
            || self.has_aborted()
            || ctx.workload.transactional_id.is_none()
        {
            return false;
        }
        match self.request {
            // This abort is the sender race, so its repair must not put another step in its place. Under TV2, an abort that waits
            // for the batches has the same effect as one after their responses.
            None if ctx.client == Client::Java && self.has_only_first_batches(ctx) => {
                !self.in_flight.is_empty() && !ctx.rules.client.end_waits_for_registration
            }
            None => !self.in_flight.is_empty(),
            // The Java producer queues EndTxn behind this request and its retries. librdkafka does not.
            Some(RequestKind::AddPartitionsToTxn) => {
                ctx.client == Client::Librdkafka && !repair::abort_waits_for_registration(ctx.rules)
            }
            // The application's own call is waiting for the response.
            Some(_) => false,
        }
    }

    /// The application aborts. EndTxn waits for the batches that the sender has seen, but not for AddPartitionsToTxn.
    pub(super) fn abort_in_flight(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        if !self.unwritten_batches(ctx).is_empty() {
            return self.send_end(ctx, TransactionResult::Abort, out);
        }
        // librdkafka ignores the response and never retries. It sends EndTxn even if the partition was not added.
        if let Some(request) = self.request.take() {
            self.registered_now(ctx, request);
        }
        self.set_outcome(Outcome::AbortRequested);
        self.phase = Phase::Ending(TransactionResult::Abort);
        self.item = 0;
        self.abort_if_possible(ctx, out);
    }

    /// The attempt number of a new batch. A named client can give two transactions' batches the same sequence number. Their
    /// attempt numbers then stand for the correlation IDs by which it tells their responses apart.
    pub(super) fn first_batch_attempt(&self, ctx: &ProducerContext<'_>) -> u8 {
        const ATTEMPTS_PER_TRANSACTION: u8 = 8;
        let first = u8::from(ctx.tagged);
        match ctx.client {
            Client::Flushing => first,
            Client::Java | Client::Librdkafka => first + ATTEMPTS_PER_TRANSACTION * self.txn,
        }
    }

    /// Whether the application has called abort, and EndTxn waits for the batches in flight.
    pub(crate) fn is_draining(&self) -> bool {
        self.phase == Phase::Ending(TransactionResult::Abort) && self.request.is_none()
    }

    /// Whether a batch that the producer gives up now causes no epoch bump. The Java producer has already decided on the bump,
    /// when the application called abort. librdkafka's abort discards a batch that awaits its retry, as if it had never been sent.
    pub(super) fn has_missed_bump(&self, ctx: &ProducerContext<'_>) -> bool {
        self.is_draining()
            && self.version == TransactionVersion::Tv1
            && !repair::late_failure_bumps(ctx.rules)
    }

    /// Gives up a batch during an abort, without an epoch bump.
    pub(super) fn give_up_during_abort(
        &mut self,
        ctx: &ProducerContext<'_>,
        batch: InFlight,
        out: &mut Out,
    ) {
        self.fail_without_bump(ctx, batch, out);
        // For a retried batch, Java's `maybeResolveSequences` demands the bump that nothing has queued. The producer waits for it in
        // INITIALIZING, whatever the response to EndTxn, so the application cannot begin again.
        let was_retried = batch.copies > 1 || batch.answered;
        let begins_again = self.txn + 1 < ctx.workload.transactions;
        if ctx.client != Client::Librdkafka && was_retried && begins_again {
            self.finish(Phase::Fatal);
        }
    }

    /// Frees the sequence numbers of the failed batches, although they may have been written.
    pub(super) fn fail_without_bump(
        &mut self,
        ctx: &ProducerContext<'_>,
        batch: InFlight,
        out: &mut Out,
    ) {
        for failed in self.in_flight.iter().chain([&batch]) {
            let next = &mut self.next_sequence[usize::from(failed.partition.0)];
            *next = failed.sequence.min(*next);
        }
        self.fail_transaction(ctx, out);
    }
}
