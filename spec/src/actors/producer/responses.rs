//! Response handling in the client. A response that matches no outstanding request is dropped, which also models a lost
//! response.

use super::deviations::{bug, repair};
use super::{ErrorClass, InFlight, Phase, Producer, ProducerContext, classify};
use crate::actors::{Out, Step};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::*;
use crate::protocol::types::*;
use crate::rules::Client;

impl Producer {
    /// Whether this response matches an outstanding request.
    pub fn awaits(&self, message: &Message) -> bool {
        match message {
            Message::CoordinatorResponse(m) => self.awaits_request(m.request, m.correlation),
            Message::TxnOffsetCommitResponse { correlation, .. } => {
                self.awaits_request(RequestKind::TxnOffsetCommit, *correlation)
            }
            Message::OffsetFetchResponse { correlation, .. } => {
                self.awaits_request(RequestKind::OffsetFetch, *correlation)
            }
            Message::ProduceResponse { .. } => self.batch_of(message).is_some(),
            Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::VerifyPartition(_)
            | Message::WriteTxnMarkers(_)
            | Message::AppendTxnRecord(_)
            | Message::VerifyResponse { .. }
            | Message::WriteTxnMarkersResponse(_)
            | Message::AppendTxnRecordResponse(_) => false,
        }
    }

    /// The position of the batch in flight that a Produce response is for.
    pub(crate) fn batch_of(&self, response: &Message) -> Option<usize> {
        let Message::ProduceResponse {
            correlation,
            identity,
            partition,
            sequence,
            ..
        } = *response
        else {
            return None;
        };
        self.in_flight.iter().position(|batch| {
            (batch.partition, batch.identity, batch.sequence) == (partition, identity, sequence)
                && batch.attempt == correlation.attempt
        })
    }

    fn awaits_request(&self, kind: RequestKind, correlation: Correlation) -> bool {
        self.request == Some(kind)
            && self.number == correlation.number
            && self.attempt == correlation.attempt
    }

    /// Handles a response.
    pub fn on_response(
        &mut self,
        ctx: &ProducerContext<'_>,
        message: &Message,
        out: &mut Out,
    ) -> Step {
        if !self.awaits(message) {
            return Step::Handled;
        }
        match message {
            Message::CoordinatorResponse(m) => self.on_coordinator_response(ctx, m, out),
            Message::TxnOffsetCommitResponse { error, .. } => {
                self.on_registration_response(ctx, RequestKind::TxnOffsetCommit, *error, out);
            }
            Message::OffsetFetchResponse {
                error,
                offset,
                generation,
                ..
            } => {
                self.offset_fetched(ctx, *error, *offset, *generation, out);
            }
            Message::ProduceResponse { error, .. } => {
                if let Some(at) = self.batch_of(message) {
                    self.on_batch_response(ctx, at, *error, out);
                }
            }
            Message::InitProducerId(_)
            | Message::AddPartitionsToTxn(_)
            | Message::AddOffsetsToTxn(_)
            | Message::EndTxn(_)
            | Message::Produce(_)
            | Message::TxnOffsetCommit(_)
            | Message::OffsetFetch(_)
            | Message::VerifyPartition(_)
            | Message::WriteTxnMarkers(_)
            | Message::AppendTxnRecord(_)
            | Message::VerifyResponse { .. }
            | Message::WriteTxnMarkersResponse(_)
            | Message::AppendTxnRecordResponse(_) => return Step::NotEnabled,
        }
        Step::Handled
    }

    fn on_coordinator_response(
        &mut self,
        ctx: &ProducerContext<'_>,
        response: &CoordinatorResponse,
        out: &mut Out,
    ) {
        self.known_coordinator = self.known_coordinator.max(response.coordinator_epoch);
        match response.request {
            RequestKind::InitProducerId => self.initialized(ctx, response, out),
            RequestKind::EndTxn => self.on_end_response(ctx, response, out),
            RequestKind::AddPartitionsToTxn
            | RequestKind::AddOffsetsToTxn
            | RequestKind::TxnOffsetCommit
            | RequestKind::OffsetFetch => {
                self.on_registration_response(ctx, response.request, response.error, out);
            }
        }
    }

    fn initialized(
        &mut self,
        ctx: &ProducerContext<'_>,
        response: &CoordinatorResponse,
        out: &mut Out,
    ) {
        match (
            classify(Some(response.request), response.error),
            response.identity,
        ) {
            (ErrorClass::Retriable, _) => self.repeat_request(ctx, out),
            (ErrorClass::Fine, Some(identity)) => {
                let bumping = self.phase == Phase::Bumping;
                self.request = None;
                self.attempt = 0;
                self.resent = false;
                self.adopt(identity);
                match response.ongoing {
                    Some(ongoing) if !bumping => self.take_over(ctx, ongoing, out),
                    Some(_) | None => self.begin(ctx, out),
                }
            }
            (ErrorClass::Fine | ErrorClass::Abortable | ErrorClass::Fatal, _) => {
                self.finish(Phase::Fatal);
            }
        }
    }

    fn on_end_response(
        &mut self,
        ctx: &ProducerContext<'_>,
        response: &CoordinatorResponse,
        out: &mut Out,
    ) {
        match classify(Some(response.request), response.error) {
            ErrorClass::Fine => self.ended(ctx, response.identity, out),
            ErrorClass::Retriable if !self.in_flight.is_empty() => self.write_first(ctx, out),
            ErrorClass::Retriable => self.repeat_request(ctx, out),
            // KIP-890: the application aborts the transaction that it could not commit, and continues.
            ErrorClass::Abortable if self.commits_own_transaction() => {
                self.request = None;
                self.record_rejection();
                self.fail_transaction(ctx, out);
            }
            ErrorClass::Abortable | ErrorClass::Fatal => {
                // If the request was sent twice, the error may apply only to the second copy. INVALID_TXN_STATE is
                // definite either way.
                let definite = !self.resent || response.error == ErrorCode::InvalidTxnState;
                self.on_end_rejected(ctx, definite, out);
            }
        }
    }

    fn on_registration_response(
        &mut self,
        ctx: &ProducerContext<'_>,
        kind: RequestKind,
        error: ErrorCode,
        out: &mut Out,
    ) {
        match classify(Some(kind), error) {
            ErrorClass::Retriable => self.repeat_request(ctx, out),
            ErrorClass::Fine => {
                self.request = None;
                self.attempt = 0;
                self.resent = false;
                self.registered_now(ctx, kind);
                if kind == RequestKind::AddOffsetsToTxn && self.phase == Phase::InTransaction {
                    self.start_request(ctx, RequestKind::TxnOffsetCommit);
                    self.emit_request(ctx, out);
                }
                self.proceed(ctx, out);
                self.abort_if_possible(ctx, out);
            }
            ErrorClass::Abortable => {
                self.request = None;
                // Losing the input to another member is no rejection of the producer.
                if error == ErrorCode::TransactionAbortable || kind != RequestKind::TxnOffsetCommit
                {
                    self.record_rejection();
                }
                self.enter_abortable_error(ctx, out);
            }
            ErrorClass::Fatal => self.fatal(ctx, error, out),
        }
    }

    pub(super) fn registered_now(&mut self, ctx: &ProducerContext<'_>, kind: RequestKind) {
        match kind {
            RequestKind::AddPartitionsToTxn => {
                if let Some(super::Item::Send(p)) = self.current_item(ctx) {
                    self.registered = self.registered.with(p);
                }
            }
            RequestKind::AddOffsetsToTxn => {
                self.registered = self.registered.with(ctx.offsets);
            }
            RequestKind::TxnOffsetCommit => self.item += 1,
            RequestKind::InitProducerId | RequestKind::EndTxn | RequestKind::OffsetFetch => {}
        }
    }

    fn on_batch_response(
        &mut self,
        ctx: &ProducerContext<'_>,
        at: usize,
        error: ErrorCode,
        out: &mut Out,
    ) {
        let batch = self.in_flight[at];
        let is_idempotent = ctx.workload.transactional_id.is_none();
        let earlier = self.in_flight[..at]
            .iter()
            .any(|b| b.partition == batch.partition)
            || (self.needs_bump && is_idempotent);
        let is_gap = error == ErrorCode::OutOfOrderSequenceNumber;
        match classify(None, error) {
            // A deleted topic does not return, so the retries would only end with the batch's expiry.
            ErrorClass::Retriable if error == ErrorCode::UnknownTopicOrPartition => {
                self.batch_failed(ctx, at, out);
            }
            ErrorClass::Retriable => self.repeat_batch(ctx, at, out),
            ErrorClass::Abortable if is_gap && self.is_unresolved(ctx, batch.partition) => {
                // Batches expire oldest first and responses arrive in order, so no earlier batch is in flight at a bump.
                match !earlier && self.follows_expired_batch(ctx, &batch) {
                    true => self.bump_locally(ctx, Some(batch.partition), out),
                    false => self.repeat_batch(ctx, at, out),
                }
            }
            // A sequence gap behind an unacknowledged batch closes once that batch completes.
            ErrorClass::Abortable if is_gap && earlier => self.repeat_batch(ctx, at, out),
            // KIP-360: an idempotent producer closes a gap by starting again under a new epoch. A batch that has been overtaken
            // is retried until it expires (KAFKA-14359).
            ErrorClass::Abortable if is_gap && is_idempotent && !self.is_overtaken(ctx, &batch) => {
                self.record_rejection();
                self.bump_locally(ctx, Some(batch.partition), out);
            }
            ErrorClass::Abortable if is_idempotent && !is_gap => {
                self.in_flight.remove(at);
                self.record_rejection();
                self.idempotent_batch_rejected(ctx, batch.partition, out);
            }
            ErrorClass::Abortable if is_fatal_for_librdkafka(ctx, error) => {
                self.finish(Phase::Fatal);
            }
            ErrorClass::Abortable => self.batch_failed(ctx, at, out),
            ErrorClass::Fine => {
                self.in_flight.remove(at);
                if ctx.client == Client::Librdkafka {
                    self.acknowledge_earlier_batches(ctx, at, &batch);
                }
                if is_idempotent {
                    self.idempotent_batch_acknowledged(ctx, &batch, out);
                } else {
                    self.proceed(ctx, out);
                    self.abort_if_possible(ctx, out);
                }
            }
            ErrorClass::Fatal => self.fatal(ctx, error, out),
        }
    }

    /// librdkafka takes the acknowledgement of a batch as proof that the partition has the earlier ones, and stops retrying them
    /// (`rd_kafka_handle_idempotent_Produce_success`). `at` was the position of that batch.
    fn acknowledge_earlier_batches(
        &mut self,
        ctx: &ProducerContext<'_>,
        at: usize,
        batch: &InFlight,
    ) {
        for position in (0..at).rev() {
            let earlier = self.in_flight[position];
            if (earlier.partition, earlier.identity) != (batch.partition, batch.identity) {
                continue;
            }
            self.in_flight.remove(position);
            if ctx.workload.transactional_id.is_none() {
                self.record_acknowledgement(&earlier);
            }
        }
    }

    /// Fails a send. A transaction must then abort, while an idempotent producer continues with its next record.
    fn batch_failed(&mut self, ctx: &ProducerContext<'_>, at: usize, out: &mut Out) {
        let batch = self.in_flight.remove(at);
        self.record_rejection();
        if ctx.workload.transactional_id.is_none() {
            self.idempotent_batch_expired(ctx, batch.partition, out);
        } else if ctx.client != Client::Librdkafka && self.has_missed_bump(ctx) {
            self.fail_without_bump(ctx, batch, out);
        } else {
            self.needs_bump |= self.version == TransactionVersion::Tv1;
            self.fail_transaction(ctx, out);
        }
    }

    /// Records that a send in the current transaction was rejected.
    fn record_rejection(&mut self) {
        self.ghost_refused |= 1 << self.txn;
    }

    fn repeat_batch(&mut self, ctx: &ProducerContext<'_>, at: usize, out: &mut Out) {
        self.in_flight[at].answered = true;
        self.emit_batch(ctx, at, out);
    }

    /// Handles a fatal error.
    fn fatal(&mut self, ctx: &ProducerContext<'_>, error: ErrorCode, out: &mut Out) {
        if bug::recovers_from_mapping_error(self, ctx, error, out) {
            return;
        }
        self.finish(Phase::Fatal);
    }

    /// Resends the request after a retriable error.
    pub(super) fn repeat_request(&mut self, ctx: &ProducerContext<'_>, out: &mut Out) {
        self.resent = true;
        self.emit_request(ctx, out);
    }
}

/// Whether librdkafka stops at a Produce error that the Java producer survives with an abort (`rd_kafka_handle_Produce_error`).
fn is_fatal_for_librdkafka(ctx: &ProducerContext<'_>, error: ErrorCode) -> bool {
    let is_out_of_order = error == ErrorCode::OutOfOrderSequenceNumber
        && !repair::gets_unknown_producer_id(ctx.rules);
    ctx.client == Client::Librdkafka
        && (is_out_of_order || error == ErrorCode::InvalidProducerEpoch)
}
