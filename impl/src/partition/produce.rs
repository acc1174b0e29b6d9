//! Produce: transaction verification, append and acknowledgement.

use super::append::{Row, Verified};
use super::verification::VerificationRequest;
use super::{
    Acks, Answer, Effect, Partition, ProduceBatch, Produced, TransactionSupport, VerificationGuard,
};
use crate::batch::{BatchError, RecordBatch};
use crate::error_code::ErrorCode;
use crate::first_batch::Start;
use crate::types::{Offset, RequestId, Timestamp, TransactionalId};

/// A write that awaits verification.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Parked {
    /// The batch, without an assigned offset.
    pub batch: RecordBatch,
    /// When a Produce request is acknowledged.
    pub acks: Acks,
    /// The transaction features that its request's version supports.
    pub support: TransactionSupport,
    /// Whether it may be its producer's first.
    pub start: Start,
    /// The verification guard.
    pub guard: VerificationGuard,
}

impl Parked {
    /// The error response for this write; none with `acks=0`.
    pub(super) fn rejected(&self, request: RequestId, code: ErrorCode) -> Vec<Effect> {
        rejection(request, self.acks, code)
    }
}

impl Partition {
    pub(super) fn produce(&mut self, produce: ProduceBatch, now: Timestamp) -> Vec<Effect> {
        let ProduceBatch {
            request,
            transactional_id,
            support,
            acks,
            start,
            batch,
        } = produce;
        let admitted = self.leading().and(batch).and_then(|batch| {
            admit_batch(&batch, transactional_id.as_ref())?;
            Ok((self.verification_request(&batch, support)?, batch))
        });
        let (verification, batch) = match admitted {
            Ok(admitted) => admitted,
            Err(code) => return rejection(request, acks, code),
        };
        let Some((verification, transactional_id)) = verification.zip(transactional_id) else {
            return self.append_and_respond(request, acks, batch, start, None);
        };
        let guard = self.hold_guard(verification, now);
        let parked = Parked {
            batch,
            acks,
            support,
            start,
            guard,
        };
        self.parked.insert(request, parked);
        vec![Effect::AskCoordinator {
            request,
            transactional_id,
            producer_id: verification.producer_id,
            producer_epoch: verification.epoch,
            verify_only: !verification.supports_epoch_bump,
        }]
    }

    /// The verification that this batch needs. There is none for a non-transactional batch, even in a request with a
    /// transactional ID (KAFKA-14916), or once the transaction has data here at this epoch. A stale epoch is rejected
    /// before it creates verification state.
    fn verification_request(
        &self,
        batch: &RecordBatch,
        support: TransactionSupport,
    ) -> Result<Option<VerificationRequest>, ErrorCode> {
        let Some(producer) = batch.producer() else {
            return Ok(None);
        };
        let (id, epoch) = (producer.producer_id, producer.producer_epoch);
        if !batch.header().is_transactional || !self.must_verify(id, epoch, support)? {
            return Ok(None);
        }
        let verification = VerificationRequest {
            producer_id: id,
            epoch,
            sequence: producer.base_sequence,
            supports_epoch_bump: support.supports_epoch_bump(),
        };
        Ok(Some(verification))
    }

    /// Applies a verification result. It is ignored if the request no longer awaits one.
    pub(super) fn on_coordinator_response(
        &mut self,
        request: RequestId,
        result: Result<(), ErrorCode>,
    ) -> Vec<Effect> {
        let Some(parked) = self.parked.remove(&request) else {
            return Vec::new();
        };
        let effects = match result {
            Err(code) => rejection(request, parked.acks, produce_error(code, parked.support)),
            Ok(()) => {
                let (guard, support) = (parked.guard, parked.support);
                let verified = Verified { guard, support };
                self.append_and_respond(
                    request,
                    parked.acks,
                    parked.batch,
                    parked.start,
                    Some(verified),
                )
            }
        };
        self.verifications.release(parked.guard);
        effects
    }

    fn append_and_respond(
        &mut self,
        request: RequestId,
        acks: Acks,
        batch: RecordBatch,
        start: Start,
        guard: Option<Verified>,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        let produced = match self.append_data(batch, start, guard, &mut effects) {
            Ok(produced) => produced,
            Err(code) => return rejection(request, acks, code),
        };
        let result = Answer::Produce(Ok(produced));
        match acks {
            Acks::None => {}
            Acks::Leader => effects.push(Effect::Reply {
                request,
                answer: result,
            }),
            Acks::All => {
                // A duplicate waits too, because the original may not be replicated yet.
                let reached = Offset::new(produced.last_offset.get() + 1);
                self.reply_at(reached, request, result, &mut effects);
            }
        }
        effects
    }

    fn append_data(
        &mut self,
        batch: RecordBatch,
        start: Start,
        guard: Option<Verified>,
        effects: &mut Vec<Effect>,
    ) -> Result<Produced, ErrorCode> {
        if let Row::Duplicate(produced) = self.row(&batch, start, guard)? {
            return Ok(produced);
        }
        let leader_epoch = self.leading()?;
        let batch = batch
            .placed_at(self.log.end_offset(), Some(leader_epoch))
            .map_err(BatchError::code)?;
        self.append_checked(batch.clone())?;
        let produced = Produced {
            base_offset: batch.base_offset(),
            last_offset: batch.last_offset(),
        };
        effects.push(Effect::Append(batch));
        Ok(produced)
    }
}

/// Validates the header of a client's batch.
fn admit_batch(
    batch: &RecordBatch,
    transactional_id: Option<&TransactionalId>,
) -> Result<(), ErrorCode> {
    let header = batch.header();
    let counts_agree = header
        .last_offset_delta
        .checked_add(1)
        .is_some_and(|span| span == header.record_count);
    let sequence_given = header
        .producer
        .is_none_or(|producer| producer.base_sequence.is_some());
    let begins_at_zero = header.base_offset == Offset::ZERO;
    if header.is_control || !counts_agree || !sequence_given || !begins_at_zero {
        return Err(ErrorCode::InvalidRecord);
    }
    // As in Kafka 4.4, a batch without a producer ID is non-transactional regardless of its flag.
    if header.is_transactional && transactional_id.is_none() {
        return Err(ErrorCode::TransactionalIdAuthorizationFailed);
    }
    Ok(())
}

fn rejection(request: RequestId, acks: Acks, code: ErrorCode) -> Vec<Effect> {
    match acks {
        Acks::None => Vec::new(),
        Acks::Leader | Acks::All => vec![Effect::Reply {
            request,
            answer: Answer::Produce(Err(code)),
        }],
    }
}

/// Maps a verification error to one that this request version supports.
#[must_use]
pub(crate) fn verification_error(code: ErrorCode, support: TransactionSupport) -> ErrorCode {
    match (code, support) {
        (ErrorCode::ProducerFenced, _) => ErrorCode::InvalidProducerEpoch,
        (ErrorCode::ClusterAuthorizationFailed, _)
        | (ErrorCode::TransactionAbortable, TransactionSupport::Verify) => {
            ErrorCode::InvalidTxnState
        }
        (other, _) => other,
    }
}

/// The same for Produce. A transient error maps to one that producers retry without a metadata refresh, except that TV2
/// producers handle CONCURRENT_TRANSACTIONS.
fn produce_error(code: ErrorCode, support: TransactionSupport) -> ErrorCode {
    match verification_error(code, support) {
        ErrorCode::NetworkException
        | ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::CoordinatorNotAvailable
        | ErrorCode::NotCoordinator => ErrorCode::NotEnoughReplicas,
        ErrorCode::ConcurrentTransactions => match support {
            TransactionSupport::Verify | TransactionSupport::VerifyOrAbortable => {
                ErrorCode::NotEnoughReplicas
            }
            TransactionSupport::Add => ErrorCode::ConcurrentTransactions,
        },
        other => other,
    }
}
