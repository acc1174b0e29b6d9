//! Validates a batch against its producer's state, and appends it.

use super::verification::VerificationRequest;
use super::{
    Partition, Produced, ProducerState, TransactionSupport, VerificationEntry, VerificationGuard,
};
use crate::batch::{BatchError, BatchProducer, NewBatch, NewRecord, RecordBatch};
use crate::error_code::ErrorCode;
use crate::first_batch::Start;
use crate::protocol_fixes::ProtocolFixes;
use crate::types::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

/// Transactional offsets that a local group coordinator appends for a producer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CoordinatorAppend {
    /// The batch to append; its offset and leader epoch are set here.
    pub(crate) batch: NewBatch,
    /// The verification result, if verification was required.
    pub(crate) guard: Option<Verified>,
}

/// A write that the transaction coordinator has accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Verified {
    pub(crate) guard: VerificationGuard,
    pub(crate) support: TransactionSupport,
}

/// The input of the guards.
struct Check<'a> {
    producer: BatchProducer,
    is_transactional: bool,
    state: Option<&'a ProducerState>,
    /// Present if verification has started and the producer has appended nothing since.
    entry: Option<&'a VerificationEntry>,
    is_verified: bool,
    fixes: ProtocolFixes,
}

impl Check<'_> {
    /// Whether the batch is one of a client that has discarded an unacknowledged batch at an abort, and kept its epoch.
    ///
    /// It may also be a late copy of a batch whose transaction has ended, but no client awaits that response.
    fn reuses_sequence(&self) -> bool {
        let (Some(state), Some(sequence)) = (self.state, self.producer.base_sequence) else {
            return false;
        };
        self.fixes.reused_sequence_is_rejected
            && self.is_transactional
            && state.is_of_ended_transaction(self.producer.producer_epoch, sequence)
    }
}

type Guard = fn(&Check<'_>) -> Result<(), ErrorCode>;

/// In order of precedence, after the duplicate check. KAFKA-19690: a client can recover from a stale epoch but not from
/// failed verification, so the epoch comes first.
const CLIENT_GUARDS: [Guard; 5] = [
    producer_epoch_is_not_older,
    transaction_is_verified,
    sequence_is_not_reused,
    sequence_follows,
    open_transaction_is_kept,
];

/// Transactional offsets have no sequence numbers.
const COORDINATOR_GUARDS: [Guard; 3] = [
    producer_epoch_is_not_older,
    transaction_is_verified,
    open_transaction_is_kept,
];

/// Whether a batch is new.
pub(super) enum Row {
    /// A duplicate, with its original offsets.
    Duplicate(Produced),
    Append,
}

impl Partition {
    /// Classifies the batch as new or duplicate, or rejects it.
    pub(super) fn row(
        &self,
        batch: &RecordBatch,
        start: Start,
        guard: Option<Verified>,
    ) -> Result<Row, ErrorCode> {
        let Some(producer) = batch.producer() else {
            return Ok(Row::Append);
        };
        let check = self.check(producer, batch.header().is_transactional, guard);
        if let (Some(first), Some(last)) = (producer.base_sequence, batch.last_sequence())
            && let Some(state) = check.state
            && let Some(found) = state.duplicate_of(producer.producer_epoch, first, last)
            && !check.reuses_sequence()
        {
            return Ok(Row::Duplicate(Produced {
                base_offset: found.first_offset(),
                last_offset: found.last_offset,
            }));
        }
        CLIENT_GUARDS.iter().try_for_each(|guard| guard(&check))?;
        let open = check.state.and_then(|it| it.current_txn_first_offset);
        let is_deferred = match start {
            Start::Allowed => false,
            Start::Deferred => check.state.is_none(),
            Start::DeferredAfterAbort => open.is_none(),
        };
        if is_deferred {
            // Every client retries this error. OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal for a producer whose state has expired.
            return Err(ErrorCode::NotEnoughReplicas);
        }
        Ok(Row::Append)
    }

    /// Whether this producer's last batch of this epoch was aborted, or retention has deleted the evidence.
    #[must_use]
    pub fn last_batch_may_be_aborted(&self, producer: BatchProducer) -> bool {
        let Some(state) = self.producers().get(producer.producer_id) else {
            return false;
        };
        if state.epoch != producer.producer_epoch || state.current_txn_first_offset.is_some() {
            return false;
        }
        let Some(last) = state.batches.last().map(|batch| batch.last_offset) else {
            return false;
        };
        let aborted = self.aborted().collect(last, Offset::new(last.get() + 1));
        last < self.log().start_offset()
            || aborted
                .iter()
                .any(|it| it.producer_id == producer.producer_id)
    }

    fn check(
        &self,
        producer: BatchProducer,
        is_transactional: bool,
        guard: Option<Verified>,
    ) -> Check<'_> {
        let id = producer.producer_id;
        Check {
            producer,
            is_transactional,
            state: self.producers().get(id),
            entry: self.verifications.get(id),
            is_verified: !self.needs_verification(id, producer.producer_epoch)
                || guard.is_some_and(|it| self.is_still_valid(id, it)),
            fixes: self.protocol_fixes,
        }
    }

    /// A TV2 marker bumps the epoch, so the epoch check alone rejects a write whose transaction has ended.
    fn is_still_valid(&self, id: ProducerId, verified: Verified) -> bool {
        self.protocol_fixes.guard_only_for_tv1 && verified.support.supports_epoch_bump()
            || self.ordered_verifications
            || self.verifications.holds(id, Some(verified.guard))
    }

    /// Appends a validated batch.
    pub(super) fn append_checked(&mut self, batch: RecordBatch) -> Result<(), ErrorCode> {
        let wiped = batch
            .producer()
            .filter(|_| batch.header().is_transactional)
            .map(|producer| producer.producer_id);
        self.follow(batch)?;
        if let Some(id) = wiped {
            self.verifications.wipe(id);
        }
        Ok(())
    }

    fn needs_verification(&self, id: ProducerId, epoch: ProducerEpoch) -> bool {
        self.config.verification && !self.producers().has_ongoing(id, epoch)
    }

    /// Whether a write at this epoch needs a request to the coordinator. In TV2 that request adds the partition to the
    /// transaction, so it cannot be disabled.
    pub(super) fn must_verify(
        &self,
        id: ProducerId,
        epoch: ProducerEpoch,
        support: TransactionSupport,
    ) -> Result<bool, ErrorCode> {
        // The append still checks the epoch. As in the model, a TxnOffsetCommit's member is then checked first.
        if !self.config.verification && !support.supports_epoch_bump() {
            return Ok(false);
        }
        let is_old = self
            .producers()
            .get(id)
            .is_some_and(|state| epoch < state.epoch);
        if is_old {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        Ok(!self.producers().has_ongoing(id, epoch))
    }

    /// Starts or joins the producer's verification, or returns `None` if none is needed. The guard must be returned through
    /// [`Self::release_verification`].
    ///
    /// # Errors
    /// INVALID_PRODUCER_EPOCH for an epoch that is older than the known one.
    pub(crate) fn hold_verification(
        &mut self,
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        support: TransactionSupport,
        now: Timestamp,
    ) -> Result<Option<VerificationGuard>, ErrorCode> {
        let verification = VerificationRequest {
            producer_id,
            epoch,
            sequence: None,
            supports_epoch_bump: support.supports_epoch_bump(),
        };
        let must_verify = self.must_verify(producer_id, epoch, support)?;
        Ok(must_verify.then(|| self.hold_guard(verification, now)))
    }

    pub(super) fn hold_guard(
        &mut self,
        verification: VerificationRequest,
        now: Timestamp,
    ) -> VerificationGuard {
        if self.protocol_fixes.entry_version_follows_epoch {
            self.verifications.update_version(verification);
        }
        self.verifications.hold(verification, now)
    }

    pub(crate) fn release_verification(&mut self, guard: VerificationGuard) {
        self.verifications.release(guard);
    }

    /// Appends the transaction coordinator's records as one batch. They have no producer, so no guard applies.
    #[doc(hidden)]
    pub fn append_coordinator_records(
        &mut self,
        records: Vec<NewRecord>,
    ) -> Result<RecordBatch, ErrorCode> {
        let batch = NewBatch {
            base_offset: Offset::ZERO,
            leader_epoch: None,
            producer: None,
            is_transactional: false,
            is_control: false,
            records,
        };
        self.append_records(CoordinatorAppend { batch, guard: None })
    }

    /// Checks and appends records of a coordinator of this broker: verification, epoch and open transaction, no
    /// sequences.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, INVALID_TXN_STATE, INVALID_PRODUCER_EPOCH, or an encoding error.
    pub(crate) fn append_records(
        &mut self,
        append: CoordinatorAppend,
    ) -> Result<RecordBatch, ErrorCode> {
        let leader_epoch = self.leading()?;
        let CoordinatorAppend { mut batch, guard } = append;
        if let Some(producer) = batch.producer {
            let check = self.check(producer, batch.is_transactional, guard);
            COORDINATOR_GUARDS
                .iter()
                .try_for_each(|guard| guard(&check))?;
        }
        batch.base_offset = self.log.end_offset();
        batch.leader_epoch = Some(leader_epoch);
        let batch = batch.write().map_err(BatchError::code)?;
        self.append_checked(batch.clone())?;
        Ok(batch)
    }
}

/// A transaction's first batch must have been verified under the current guard (KAFKA-14402, KAFKA-14884).
fn transaction_is_verified(check: &Check<'_>) -> Result<(), ErrorCode> {
    if check.is_transactional && !check.is_verified {
        Err(ErrorCode::InvalidTxnState)
    } else {
        Ok(())
    }
}

/// Fences a stale epoch. The error is never PRODUCER_FENCED, because since 2.7 a client may abort and continue.
fn producer_epoch_is_not_older(check: &Check<'_>) -> Result<(), ErrorCode> {
    let stored = check.state.map(|state| state.epoch);
    let is_older = Some(check.producer.producer_epoch) < stored;
    if is_older {
        Err(ErrorCode::InvalidProducerEpoch)
    } else {
        Ok(())
    }
}

/// UNKNOWN_PRODUCER_ID makes a client abort and bump its epoch (KIP-360). OUT_OF_ORDER_SEQUENCE_NUMBER is fatal for librdkafka.
fn sequence_is_not_reused(check: &Check<'_>) -> Result<(), ErrorCode> {
    if check.reuses_sequence() {
        Err(ErrorCode::UnknownProducerId)
    } else {
        Ok(())
    }
}

/// Sequences are contiguous within an epoch and restart at 0 in a new one. In TV1 an unknown producer may start anywhere,
/// since its state may have expired, but not beyond a sequence that awaits verification (KAFKA-14920).
fn sequence_follows(check: &Check<'_>) -> Result<(), ErrorCode> {
    let Some(sequence) = check.producer.base_sequence else {
        return Err(ErrorCode::InvalidRecord);
    };
    let rejected = Err(ErrorCode::OutOfOrderSequenceNumber);
    if let Some(entry) = check.entry {
        // A known producer's next sequence is exact, while the lowest may be that of a late duplicate.
        let is_exact = check.fixes.sequence_follows_state && check.state.is_some();
        if !is_exact && Some(sequence) > entry.lowest_sequence {
            return rejected;
        }
        let remembers_nothing = check.state.is_none_or(|state| state.batches.is_empty());
        if entry.supports_epoch_bump && remembers_nothing && sequence != Sequence::ZERO {
            return rejected;
        }
    }
    let expected = match check.state {
        None => return Ok(()),
        Some(state) if state.epoch != check.producer.producer_epoch => Sequence::ZERO,
        Some(state) => state
            .last_sequence()
            .map_or(Sequence::ZERO, |last| last.plus(1)),
    };
    if sequence == expected {
        Ok(())
    } else {
        rejected
    }
}

/// Plain data inside an open transaction would outlive its abort (KAFKA-14916).
fn open_transaction_is_kept(check: &Check<'_>) -> Result<(), ErrorCode> {
    let is_open = check
        .state
        .is_some_and(|state| state.current_txn_first_offset.is_some());
    if is_open && !check.is_transactional {
        Err(ErrorCode::InvalidTxnState)
    } else {
        Ok(())
    }
}
