//! EndTxn up to version 4: the epoch is not bumped, so only the state identifies a retry.
//!
//! Source: KIP-98.

use super::decision::{Guard, GuardInput, no_pending_transition, require};
use super::requests::Claim;
use super::state_transitions::TransactionState;
use super::transaction_metadata::{Slot, TransactionMetadata};
use crate::error_code::ErrorCode;
use crate::types::{ProducerEpoch, Timestamp, TransactionResult, TransactionVersion};

/// In order of precedence.
pub(super) const GUARDS: [Guard; 4] = [
    clients_producer_id,
    clients_epoch,
    no_pending_transition,
    not_kept,
];

/// The producer ID is the last one issued to a client.
fn clients_producer_id(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let issued = input.slot.current().client_producer_id();
    require(
        input.claim.producer_id == Some(issued),
        ErrorCode::InvalidProducerIdMapping,
    )
}

/// The epoch is the last one issued to a client, so the instance that wrote a resumed transaction is fenced (KIP-939).
fn clients_epoch(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let issued = input.slot.current().client_producer_epoch();
    require(
        input.claim.producer_epoch == issued,
        ErrorCode::ProducerFenced,
    )
}

/// KIP-939: a resumed prepared transaction ends with its newly issued epoch, which needs version 5.
fn not_kept(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let stored = input.slot.current();
    require(!stored.is_kept_open(), ErrorCode::InvalidTxnState)
}

/// The decision for a transaction state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Row {
    /// Log this decision for the open transaction.
    Begin(TransactionState),
    /// A retry of an earlier commit or abort.
    AlreadyDone,
    /// Reject the request.
    Reject(ErrorCode),
}

/// The table.
pub(super) fn row(state: TransactionState, result: TransactionResult) -> Row {
    use TransactionResult::{Abort, Commit};
    match (state, result) {
        (TransactionState::Ongoing, Commit) => Row::Begin(TransactionState::PrepareCommit),
        (TransactionState::Ongoing, Abort) => Row::Begin(TransactionState::PrepareAbort),
        (TransactionState::CompleteCommit, Commit) => Row::AlreadyDone,
        (TransactionState::CompleteCommit, Abort) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::CompleteAbort, Abort) => Row::AlreadyDone,
        (TransactionState::CompleteAbort, Commit) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::PrepareCommit, Commit) => Row::Reject(ErrorCode::ConcurrentTransactions),
        (TransactionState::PrepareCommit, Abort) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::PrepareAbort, Abort) => Row::Reject(ErrorCode::ConcurrentTransactions),
        (TransactionState::PrepareAbort, Commit) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::Empty, Commit | Abort) => Row::Reject(ErrorCode::InvalidTxnState),
        (TransactionState::Dead, Commit | Abort) => Row::Reject(ErrorCode::UnknownServerError),
        (TransactionState::PrepareEpochFence, Commit | Abort) => {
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
    Ok(row(slot.current().state, result))
}

/// The Prepare* state. The markers carry the data's epoch. Only a resumed prepared transaction has a next epoch, and TV1
/// cannot end one.
pub(super) fn prepared(
    stored: &TransactionMetadata,
    state: TransactionState,
    now: Timestamp,
) -> TransactionMetadata {
    TransactionMetadata {
        client_transaction_version: TransactionVersion::V0,
        ..stored.changed(state, now)
    }
}

/// The open transaction with the fencing epoch. It applies before it is logged, so the old epoch cannot end the transaction
/// during the abort. The epoch of a failed fencing append is reused, so that failures do not exhaust epochs (KAFKA-9666).
pub(super) fn fenced(stored: &TransactionMetadata) -> TransactionMetadata {
    let epoch = stored.producer_epoch;
    let raised = if stored.has_failed_epoch_fence {
        epoch
    } else {
        epoch.and_then(ProducerEpoch::next).or(epoch)
    };
    TransactionMetadata {
        producer_epoch: raised,
        last_producer_epoch: None,
        ..stored.clone()
    }
}
