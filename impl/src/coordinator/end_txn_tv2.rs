//! EndTxn from version 5: every commit or abort bumps the epoch, so the request's epoch identifies a retry.
//!
//! Source: KIP-890; KAFKA-18464 and KAFKA-18660 (a pending transition is checked first), KIP-939 (requests are checked
//! against the last epoch issued to a client).

use super::decision::{Guard, GuardInput, is_next_epoch, no_pending_transition, raised, require};
use super::requests::Claim;
use super::state_transitions::TransactionState;
use super::transaction_metadata::{Slot, TransactionMetadata};
use crate::error_code::ErrorCode;
use crate::types::{ProducerEpoch, ProducerId, Timestamp, TransactionResult, TransactionVersion};

/// Whether the request has the current producer ID and epoch, or those from before the last bump.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Attempt {
    /// The current producer ID and epoch.
    Current,
    /// The producer ID and epoch before the last decision.
    Retry,
}

/// In order of precedence.
pub(super) const GUARDS: [Guard; 3] = [no_pending_transition, same_producer_id, valid_epoch];

fn same_producer_id(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let same = input.claim.producer_id == Some(input.slot.current().client_producer_id());
    require(
        same || input.retry_after_overflow(),
        ErrorCode::InvalidProducerIdMapping,
    )
}

fn valid_epoch(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let (requested, stored) = (
        input.claim.producer_epoch,
        input.slot.current().client_producer_epoch(),
    );
    let current = requested == stored;
    let valid = match input.slot.current().state {
        TransactionState::Empty
        | TransactionState::Ongoing
        | TransactionState::Dead
        | TransactionState::PrepareEpochFence => current,
        TransactionState::PrepareCommit | TransactionState::PrepareAbort => {
            input.retry_after_rise()
        }
        TransactionState::CompleteCommit | TransactionState::CompleteAbort => {
            // Kafka 4.4 omits this check. An end under TV1 bumps no epoch, so the previous one is a fenced instance's, and
            // the response to a retry would give it its successor's.
            let version = input.slot.current().client_transaction_version;
            current || version.supports_epoch_bump() && input.attempt() == Attempt::Retry
        }
    };
    require(valid, ErrorCode::ProducerFenced)
}

impl GuardInput<'_> {
    /// The producer ID has rotated, and the request has the last epoch of the previous one.
    fn retry_after_overflow(&self) -> bool {
        let stored = self.slot.current();
        self.claim.producer_id.is_some()
            && self.claim.producer_id == stored.previous_producer_id
            && self.claim.producer_epoch == Some(ProducerEpoch::LAST_USABLE)
            && stored.client_producer_epoch() == Some(ProducerEpoch::ZERO)
    }

    fn retry_after_rise(&self) -> bool {
        is_next_epoch(
            self.slot.current().client_producer_epoch(),
            self.claim.producer_epoch,
        )
    }

    fn attempt(&self) -> Attempt {
        if self.retry_after_rise() || self.retry_after_overflow() {
            Attempt::Retry
        } else {
            Attempt::Current
        }
    }
}

/// The decision for a transaction state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Row {
    /// Log this decision for the open transaction.
    Begin(TransactionState),
    /// KIP-890: no transaction is open, but the client cannot know that. An empty abort bumps the epoch, which fences
    /// requests still in flight.
    EmptyAbort,
    /// A retry of an earlier commit or abort.
    AlreadyDone,
    /// Reject the request.
    Reject(ErrorCode),
}

/// The table.
pub(super) fn row(state: TransactionState, result: TransactionResult, attempt: Attempt) -> Row {
    use Attempt::{Current, Retry};
    use TransactionResult::{Abort, Commit};
    match (state, result, attempt) {
        (TransactionState::Ongoing, Commit | Abort, Retry) => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        (TransactionState::Ongoing, Abort, Current) => Row::Begin(TransactionState::PrepareAbort),
        (TransactionState::Ongoing, Commit, Current) => Row::Begin(TransactionState::PrepareCommit),
        (TransactionState::Empty, Commit | Abort, Retry) => Row::Reject(ErrorCode::ProducerFenced),
        (TransactionState::Empty, Abort, Current) => Row::EmptyAbort,
        (TransactionState::Empty, Commit, Current) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::CompleteAbort, Abort, Retry) => Row::AlreadyDone,
        (TransactionState::CompleteAbort, Abort, Current) => Row::EmptyAbort,
        (TransactionState::CompleteAbort, Commit, Retry) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::CompleteAbort, Commit, Current) => {
            Row::Reject(ErrorCode::InvalidTxnState)
        }
        (TransactionState::CompleteCommit, Abort, Retry) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::CompleteCommit, Abort, Current) => Row::EmptyAbort,
        (TransactionState::CompleteCommit, Commit, Retry) => Row::AlreadyDone,
        (TransactionState::CompleteCommit, Commit, Current) => {
            Row::Reject(ErrorCode::InvalidTxnState)
        }
        (TransactionState::PrepareCommit, Abort, Retry) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::PrepareCommit, Commit, Retry) => {
            Row::Reject(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::PrepareCommit, Commit | Abort, Current) => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        (TransactionState::PrepareAbort, Abort, Retry) => {
            Row::Reject(ErrorCode::ConcurrentTransactions)
        }
        (TransactionState::PrepareAbort, Commit, Retry) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::PrepareAbort, Commit | Abort, Current) => {
            Row::Reject(ErrorCode::ProducerFenced)
        }
        (TransactionState::Dead, Commit | Abort, Retry | Current) => {
            Row::Reject(ErrorCode::UnknownServerError)
        }
        (TransactionState::PrepareEpochFence, Commit | Abort, Retry | Current) => {
            Row::Reject(ErrorCode::UnknownServerError)
        }
    }
}

/// Guards, then the table.
pub(super) fn decide(
    slot: &Slot,
    claim: Claim,
    result: TransactionResult,
) -> Result<Row, ErrorCode> {
    let input = GuardInput { slot, claim };
    GUARDS.iter().try_for_each(|guard| guard(&input))?;
    let row = row(slot.current().state, result, input.attempt());
    // Fencing may have left the epoch at 32767. Kafka 4.4 then aborts without a bump and cannot commit.
    let can_bump = raised(slot.current().producer_epoch).is_some();
    require(
        can_bump || row != Row::Begin(TransactionState::PrepareCommit),
        ErrorCode::UnknownServerError,
    )?;
    Ok(row)
}

/// Whether the request belongs to the transaction that was aborted last, so that an abort would succeed as a retry.
pub(super) fn follows_abort(slot: &Slot, claim: Claim) -> bool {
    let input = GuardInput { slot, claim };
    slot.current().state == TransactionState::CompleteAbort && input.attempt() == Attempt::Retry
}

/// The Prepare* state, with the bumped epoch for the markers, and the client's next producer ID and epoch if they differ.
pub(super) fn prepared(
    stored: &TransactionMetadata,
    state: TransactionState,
    next_identity: (ProducerId, Option<ProducerEpoch>),
    start_timestamp: Option<Timestamp>,
    now: Timestamp,
) -> TransactionMetadata {
    let (next_id, next_epoch) = next_identity;
    let rotated = next_id != stored.producer_id;
    TransactionMetadata {
        // KIP-939: the values that a retry will carry.
        previous_producer_id: Some(stored.client_producer_id()),
        next_producer_id: (rotated || stored.is_kept()).then_some(next_id),
        // Except under KIP-939 the next producer ID starts at epoch 0, which Kafka 4.4 does not log.
        next_producer_epoch: next_epoch.filter(|_| stored.is_kept()),
        producer_epoch: raised(stored.producer_epoch).or(stored.producer_epoch),
        last_producer_epoch: stored.client_producer_epoch(),
        start_timestamp,
        client_transaction_version: TransactionVersion::V2,
        ..stored.changed(state, now)
    }
}
