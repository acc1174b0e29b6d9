//! The client's driver: it translates requests to the model's messages and correlates responses.

use super::{Gap, Running, StepContext};
use crate::actors::Difference;
use crate::map::Topics;
use fencepost::client::{
    BatchId, Cause, Effect, Input, Operation, Request, Response, State, TwoPhaseInput,
};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost_spec::actors::producer::Workload;
use fencepost_spec::message::*;
use fencepost_spec::types::*;
use std::collections::VecDeque;

/// A batch that was sent and has not completed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Sent {
    pub(super) batch: BatchId,
    pub(super) partition: PartitionIndex,
    /// Fixed when it is first sent: the application's position may change while it is in flight.
    pub(super) payload: Payload,
    pub(super) attempt: u8,
    /// The number of copies resent without a response, and whether one was resent after a response.
    pub(super) copies: u8,
    pub(super) answered: bool,
    pub(super) early: Early,
}

/// The state of a copy that was sent ahead of the client's own retry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Early {
    /// There is no such copy.
    None,
    /// The copy is in flight.
    UnderWay,
    /// The copy has been acknowledged.
    Acknowledged,
}

impl Sent {
    /// The input that tells the client of a response to this batch.
    pub(super) fn response(&self, topics: Topics, code: ImplError) -> Input {
        Input::BatchAnswered {
            partition: topics.partition(self.partition),
            batch: self.batch,
            code,
        }
    }

    /// The input that tells the client that this batch has expired.
    pub(super) fn expiry(&self, topics: Topics) -> Input {
        Input::BatchExpired {
            partition: topics.partition(self.partition),
            batch: self.batch,
        }
    }
}

impl Running {
    /// The batches that are waiting for a response.
    pub(super) fn in_flight(&self) -> impl Iterator<Item = &Sent> {
        let open = |sent: &&Sent| sent.early != Early::Acknowledged;
        self.sent.iter().filter(open)
    }

    /// Whether a request is in flight.
    pub(super) fn waits(&self) -> bool {
        self.core.in_flight().is_some() || self.fetching
    }

    /// The kind of the in-flight request.
    pub(super) fn request(&self) -> Option<RequestKind> {
        if self.fetching {
            return Some(RequestKind::OffsetFetch);
        }
        match self.core.in_flight()? {
            // The harness responds to FindCoordinator immediately.
            Request::FindCoordinator(_) => None,
            Request::InitProducerId { .. } => Some(RequestKind::InitProducerId),
            Request::AddPartitionsToTxn { .. } => Some(RequestKind::AddPartitionsToTxn),
            Request::AddOffsetsToTxn { .. } => Some(RequestKind::AddOffsetsToTxn),
            Request::TxnOffsetCommit { .. } => Some(RequestKind::TxnOffsetCommit),
            Request::EndTxn { .. } => Some(RequestKind::EndTxn),
        }
    }

    /// Whether an EndTxn error proves that nothing was committed: the request was never retried, or the error is
    /// INVALID_TXN_STATE.
    pub(super) fn is_definite(&self) -> bool {
        let rejected = match self.core.manager().and_then(|it| it.last_error()) {
            Some(Cause::Answered { code, .. }) => code == ImplError::InvalidTxnState,
            Some(Cause::BatchExpired | Cause::Aborted | Cause::Poisoned) | None => false,
        };
        !self.resent || rejected
    }

    /// Delivers one input to the client and executes all resulting effects.
    pub(super) fn drive(
        &mut self,
        context: &mut StepContext<'_>,
        input: Input,
    ) -> Result<(), Difference> {
        self.drive_any(context, TwoPhaseInput::Transactional(input))
    }

    pub(super) fn drive_any(
        &mut self,
        context: &mut StepContext<'_>,
        input: TwoPhaseInput,
    ) -> Result<(), Difference> {
        let waiting = self.core.in_flight().cloned();
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            if let Some(upgraded) = &mut self.upgraded {
                upgraded.step_any(input.clone());
            }
            for effect in self.core.step_any(input) {
                match effect {
                    Effect::Refused(_) => return Err(Difference::effect("client", effect)),
                    Effect::Send {
                        request: Request::FindCoordinator(_),
                        ..
                    } => {
                        context.output.gaps.push(Gap::Lookup);
                        let found = Input::Answered(Response::Code(ImplError::None));
                        inputs.push_back(TwoPhaseInput::Transactional(found));
                    }
                    Effect::Send { request, .. } => {
                        if waiting.as_ref() != Some(&request) {
                            self.start_request(context);
                        }
                        context.send(self.message(context, &request)?);
                    }
                    Effect::Produce(batch) => {
                        let response = self.produce(context, &batch)?;
                        inputs.extend(response.map(TwoPhaseInput::Transactional));
                    }
                    Effect::BatchFinished { batch, .. } => {
                        self.sent.retain(|sent| sent.batch != batch);
                    }
                    Effect::Finished { operation, outcome } => {
                        let staged = operation == Operation::SendOffsets && outcome.is_ok();
                        self.item += u8::from(staged);
                    }
                }
            }
        }
        if !matches!(
            self.core.state(),
            State::CommittingTransaction | State::AbortingTransaction
        ) {
            self.upgraded = None;
        }
        Ok(())
    }

    /// The item of the script that the model's client would be at. It does not count a batch that it is holding back.
    pub(super) fn model_item(&self) -> u8 {
        let held = match self.core.is_idempotent() {
            true => self.core.unsent() as u8,
            false => u8::from(self.request() == Some(RequestKind::AddPartitionsToTxn)),
        };
        // A mutant can end the transaction, which resets the item, while AddPartitionsToTxn is in flight.
        self.item.saturating_sub(held)
    }
}

/// The application's ID for the batch of a script item.
pub(super) fn batch_id(txn: u8, item: u8) -> BatchId {
    BatchId(u64::from(txn) << 8 | u64::from(item))
}

/// The script item that a [`batch_id`] names.
pub(super) fn item_of(batch: BatchId) -> u8 {
    batch.0 as u8
}

/// The payload of a script item's record.
pub(super) fn payload(workload: &Workload, position: Payload, batch: BatchId) -> Payload {
    if workload.inputs > 0 && workload.transactional_id.is_some() {
        position
    } else {
        // The item index is the low byte of the batch ID.
        Payload(item_of(batch) + 1)
    }
}
