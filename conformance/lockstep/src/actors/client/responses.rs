//! Matches responses to requests and delivers them to the client.

use super::application::input;
use super::driver::{Early, Sent, item_of};
use super::{Running, StepContext};
use crate::actors::Difference;
use crate::map::{self, impl_error};
use fencepost::client::{Api, BatchId, Class, Input, Request, Response, classify};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::actors::producer::Item;
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::types::*;

impl Running {
    /// Handles a response, or drops it if no request is waiting for it.
    pub(super) fn on_response(
        &mut self,
        context: &mut StepContext<'_>,
        reply: &Message,
    ) -> Result<(), Difference> {
        match reply {
            Message::CoordinatorResponse(m) => {
                if !self.awaits(m.request, m.correlation) {
                    return Ok(());
                }
                if self.is_sent_in_error_state(m.error)? {
                    return self.send_in_error_state(context);
                }
                if let Some(resumed) = m.identity.zip(m.ongoing) {
                    return self.take_over(context, resumed);
                }
                let response = self.response(m)?;
                self.on_request_response(context, response)?;
                self.skip_seeded_records(context)
            }
            Message::TxnOffsetCommitResponse { correlation, error } => {
                if !self.awaits(RequestKind::TxnOffsetCommit, *correlation) {
                    return Ok(());
                }
                if self.is_sent_in_error_state(*error)? {
                    return self.send_in_error_state(context);
                }
                let lines = vec![(input(), impl_error(*error)?)];
                self.on_request_response(context, Response::Partitions(lines))
            }
            Message::OffsetFetchResponse {
                correlation,
                error,
                offset,
                generation,
            } => {
                if !self.awaits(RequestKind::OffsetFetch, *correlation) {
                    return Ok(());
                }
                if *error != ErrorCode::None {
                    self.resent = true;
                    context.send(Message::OffsetFetch(self.correlation(context)));
                    return Ok(());
                }
                self.fetching = false;
                self.position = *offset;
                self.is_consumed = offset.0 >= context.workload.inputs;
                self.generation = Some(*generation);
                self.item += 1;
                Ok(())
            }
            Message::ProduceResponse {
                correlation,
                identity,
                partition,
                sequence,
                error,
            } => {
                let number = (*identity, *sequence);
                match self.awaiting(context, *partition, number, correlation.attempt)? {
                    Some(sent) => self.on_batch_response(context, sent, *error),
                    None => Ok(()),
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
            | Message::AppendTxnRecordResponse(_) => {
                Err(Difference::Missing("response to a producer".to_owned()))
            }
        }
    }

    /// Resets the retry state if no request is in flight.
    pub(super) fn forget_tries(&mut self) {
        if !self.waits() {
            self.attempt = 0;
            self.resent = false;
        }
    }

    fn awaits(&self, kind: RequestKind, correlation: Correlation) -> bool {
        self.request() == Some(kind)
            && self.number == correlation.number
            && self.attempt == correlation.attempt
    }

    /// The in-flight batch that this response belongs to.
    fn awaiting(
        &self,
        context: &StepContext<'_>,
        partition: PartitionIndex,
        number: (Identity, Sequence),
        attempt: u8,
    ) -> Result<Option<Sent>, Difference> {
        for sent in self.in_flight() {
            if sent.partition == partition
                && sent.attempt == attempt
                && self.numbered(context, sent)? == number
            {
                return Ok(Some(*sent));
            }
        }
        Ok(None)
    }

    fn response(&self, response: &CoordinatorResponse) -> Result<Response, Difference> {
        let code = impl_error(response.error)?;
        Ok(match (self.core.in_flight(), response.identity) {
            (Some(Request::AddPartitionsToTxn { partitions, .. }), _) => {
                let lines = partitions.iter().map(|it| (it.clone(), code));
                Response::Partitions(lines.collect())
            }
            (_, Some(identity)) if code == ImplError::None => {
                Response::Identity(map::identity(identity)?)
            }
            (_, _) => Response::Code(code),
        })
    }

    fn on_request_response(
        &mut self,
        context: &mut StepContext<'_>,
        response: Response,
    ) -> Result<(), Difference> {
        let number = self.number;
        let resent = std::mem::replace(&mut self.resent, true);
        self.drive(context, Input::Answered(response))?;
        // `resent` stays set only if the same request was retried.
        if self.number == number && !self.waits() {
            self.resent = resent;
        }
        Ok(())
    }

    fn on_batch_response(
        &mut self,
        context: &mut StepContext<'_>,
        sent: Sent,
        error: ErrorCode,
    ) -> Result<(), Difference> {
        if sent.early != Early::None {
            return self.on_early_response(context, sent, error);
        }
        let sent_before = context.output.messages.len();
        let input = match impl_error(error)? {
            code if self.retries_until_expiry(context, &sent, code) => sent.expiry(context.topics),
            code => sent.response(context.topics, code),
        };
        // The client decides whether to retry. The driver records that a response arrived.
        self.record_response(sent.batch);
        let remaining = &context.workload.items[usize::from(self.item)..];
        let is_idempotent = self.core.is_idempotent();
        if error != ErrorCode::None
            && (is_idempotent || remaining.contains(&Item::Send(sent.partition)))
        {
            let effects = self.core.clone().step(input.clone());
            // A postponed retry blocks later batches, which the model sends. So only a copy of the client gets this response.
            if effects.is_empty() {
                return self.copy_early(context, &sent);
            }
        }
        let producer = self.core.producer();
        self.drive(context, input)?;
        if is_idempotent && self.core.producer() != producer {
            // The partition's batches have been sent anew.
            for it in self
                .sent
                .iter_mut()
                .filter(|it| it.partition == sent.partition)
            {
                (it.copies, it.answered) = (1, false);
            }
        }
        let waits = self.sent.iter_mut().find(|it| it.batch == sent.batch);
        let has_gone = context.output.messages.len() > sent_before;
        if let Some(waits) = waits.filter(|_| !has_gone) {
            waits.early = Early::UnderWay;
            let waits = *waits;
            self.copy_early(context, &waits)?;
        }
        Ok(())
    }

    /// Whether the client retries the batch after this error until it expires, which is one step in the model.
    fn retries_until_expiry(
        &self,
        context: &StepContext<'_>,
        sent: &Sent,
        code: ImplError,
    ) -> bool {
        // The model never recreates a deleted topic, and an overtaken batch stays out of order (KAFKA-14359).
        code == ImplError::UnknownTopicOrPartition
            || code == ImplError::OutOfOrderSequenceNumber && self.is_overtaken(context, sent)
    }

    /// Whether a transaction's oldest batch in flight to a partition has been overtaken by a later one that is acknowledged.
    fn is_overtaken(&self, context: &StepContext<'_>, sent: &Sent) -> bool {
        let in_flight = || self.in_flight().filter(|it| it.partition == sent.partition);
        let is_oldest = in_flight().next().is_some_and(|it| it.batch == sent.batch);
        let items = context.workload.items[..usize::from(self.item)].iter();
        let later = items.skip(usize::from(item_of(sent.batch)) + 1);
        let later = later.filter(|it| **it == Item::Send(sent.partition));
        !self.core.is_idempotent() && is_oldest && later.count() >= in_flight().count()
    }

    fn record_response(&mut self, batch: BatchId) {
        for sent in &mut self.sent {
            if sent.batch == batch {
                sent.answered = true;
            }
        }
    }

    /// Handles the response to a copy that was sent ahead of the client's own retry.
    fn on_early_response(
        &mut self,
        context: &mut StepContext<'_>,
        sent: Sent,
        error: ErrorCode,
    ) -> Result<(), Difference> {
        if error == ErrorCode::None {
            for it in &mut self.sent {
                if it.batch == sent.batch {
                    it.early = Early::Acknowledged;
                }
            }
            return Ok(());
        }
        self.record_response(sent.batch);
        let class = match impl_error(error)? {
            code if self.retries_until_expiry(context, &sent, code) => Class::Abortable,
            code => classify(Api::Produce, code),
        };
        match class {
            Class::Retry | Class::FindAndRetry | Class::OutOfOrder => {
                self.copy_early(context, &sent)
            }
            // The client has not sent its own retry yet, so it sees the batch expire.
            Class::Abortable => self.drive(context, sent.expiry(context.topics)),
            // The error concerns the producer, not the batch, so the client gets it for the batch that it does await.
            Class::Fatal => {
                let awaited = self.sent.iter().find(|it| it.early == Early::None);
                let awaited =
                    *awaited.ok_or_else(|| Difference::effect("client", (error, sent)))?;
                self.on_batch_response(context, awaited, error)
            }
            Class::Success | Class::AbortableWithBump => {
                Err(Difference::effect("client", (error, sent)))
            }
        }
    }
}
