//! Produce: transaction verification, append and acknowledgement.

use super::append::{Row, Verified};
use super::verification::Question;
use super::{
    Acks, Answer, Effect, Partition, ProduceBatch, Produced, TransactionSupport, VerificationGuard,
};
use crate::batch::{BatchError, RecordBatch};
use crate::error_code::ErrorCode;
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
    /// The verification guard.
    pub guard: VerificationGuard,
}

impl Parked {
    /// The error response for this write; none with `acks=0`.
    pub(super) fn refused(&self, request: RequestId, code: ErrorCode) -> Vec<Effect> {
        refusal(request, self.acks, code)
    }
}

impl Partition {
    pub(super) fn produce(&mut self, produce: ProduceBatch, now: Timestamp) -> Vec<Effect> {
        let ProduceBatch {
            request,
            transactional_id,
            support,
            acks,
            batch,
        } = produce;
        let admitted = self.leading().and(batch).and_then(|batch| {
            admit_batch(&batch, transactional_id.as_ref())?;
            Ok((self.question(&batch, support)?, batch))
        });
        let (question, batch) = match admitted {
            Ok(admitted) => admitted,
            Err(code) => return refusal(request, acks, code),
        };
        let Some((question, transactional_id)) = question.zip(transactional_id) else {
            return self.append_and_answer(request, acks, batch, None);
        };
        let guard = self.verifications.hold(question, now);
        let parked = Parked {
            batch,
            acks,
            support,
            guard,
        };
        self.parked.insert(request, parked);
        vec![Effect::AskCoordinator {
            request,
            transactional_id,
            producer_id: question.producer_id,
            producer_epoch: question.epoch,
            verify_only: !question.supports_epoch_bump,
        }]
    }

    /// The verification that this batch needs. There is none for a non-transactional batch, even in a request with a
    /// transactional ID (KAFKA-14916), or once the transaction has data here at this epoch. A stale epoch is rejected
    /// before it creates verification state.
    fn question(
        &self,
        batch: &RecordBatch,
        support: TransactionSupport,
    ) -> Result<Option<Question>, ErrorCode> {
        let Some(producer) = batch.producer() else {
            return Ok(None);
        };
        let (id, epoch) = (producer.producer_id, producer.producer_epoch);
        if !batch.header().is_transactional || !self.must_ask(id, epoch, support)? {
            return Ok(None);
        }
        let question = Question {
            producer_id: id,
            epoch,
            sequence: producer.base_sequence,
            supports_epoch_bump: support.supports_epoch_bump(),
        };
        Ok(Some(question))
    }

    /// Applies a verification result. It is ignored if the request no longer awaits one.
    pub(super) fn coordinator_answered(
        &mut self,
        request: RequestId,
        answer: Result<(), ErrorCode>,
    ) -> Vec<Effect> {
        let Some(parked) = self.parked.remove(&request) else {
            return Vec::new();
        };
        let effects = match answer {
            Err(code) => refusal(request, parked.acks, produce_answer(code, parked.support)),
            Ok(()) => {
                let (guard, support) = (parked.guard, parked.support);
                let verified = Verified { guard, support };
                self.append_and_answer(request, parked.acks, parked.batch, Some(verified))
            }
        };
        self.verifications.release(parked.guard);
        effects
    }

    fn append_and_answer(
        &mut self,
        request: RequestId,
        acks: Acks,
        batch: RecordBatch,
        guard: Option<Verified>,
    ) -> Vec<Effect> {
        let mut effects = Vec::new();
        let produced = match self.append_data(batch, guard, &mut effects) {
            Ok(produced) => produced,
            Err(code) => return refusal(request, acks, code),
        };
        let answer = Answer::Produce(Ok(produced));
        match acks {
            Acks::None => {}
            Acks::Leader => effects.push(Effect::Reply { request, answer }),
            Acks::All => {
                // A duplicate waits too, because the original may not be replicated yet.
                let reached = Offset::new(produced.last_offset.get() + 1);
                self.reply_at(reached, request, answer, &mut effects);
            }
        }
        effects
    }

    fn append_data(
        &mut self,
        batch: RecordBatch,
        guard: Option<Verified>,
        effects: &mut Vec<Effect>,
    ) -> Result<Produced, ErrorCode> {
        if let Row::Duplicate(produced) = self.row(&batch, guard)? {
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

fn refusal(request: RequestId, acks: Acks, code: ErrorCode) -> Vec<Effect> {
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
pub(crate) fn verification_answer(code: ErrorCode, support: TransactionSupport) -> ErrorCode {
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
fn produce_answer(code: ErrorCode, support: TransactionSupport) -> ErrorCode {
    match verification_answer(code, support) {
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
