//! Request validation: ordered guards, then a decision table.

use super::requests::Claim;
use super::transaction_metadata::Slot;
use crate::error_code::ErrorCode;
use crate::types::{ProducerEpoch, TransactionalId};

/// Rejects with `error` unless `holds`.
pub(super) fn require(holds: bool, error: ErrorCode) -> Result<(), ErrorCode> {
    if holds { Ok(()) } else { Err(error) }
}

/// A request's producer ID and epoch, with the stored metadata.
#[derive(Clone, Copy, Debug)]
pub(super) struct GuardInput<'a> {
    pub(super) slot: &'a Slot,
    pub(super) claim: Claim,
}

/// One precondition. In a list of guards, the first that fails determines the error.
pub(super) type Guard = fn(&GuardInput<'_>) -> Result<(), ErrorCode>;

/// The ID is non-empty and fits in a record key.
pub(super) fn valid_transactional_id(id: &TransactionalId) -> Result<(), ErrorCode> {
    let length = id.as_str().len();
    require(
        length > 0 && i16::try_from(length).is_ok(),
        ErrorCode::InvalidRequest,
    )
}

/// A known transactional ID.
pub(super) fn known(slot: Option<&Slot>) -> Result<&Slot, ErrorCode> {
    slot.ok_or(ErrorCode::InvalidProducerIdMapping)
}

/// No transition is pending.
pub(super) fn no_pending_transition(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    require(
        input.slot.pending().is_none(),
        ErrorCode::ConcurrentTransactions,
    )
}

/// The producer ID is the one in use.
pub(super) fn same_producer_id(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let stored = input.slot.current().producer_id;
    require(
        input.claim.producer_id == Some(stored),
        ErrorCode::InvalidProducerIdMapping,
    )
}

/// The epoch is the one in use: neither older nor newer.
pub(super) fn current_epoch(input: &GuardInput<'_>) -> Result<(), ErrorCode> {
    let stored = input.slot.current().producer_epoch;
    require(
        input.claim.producer_epoch == stored,
        ErrorCode::ProducerFenced,
    )
}

/// Whether `next` is the epoch after `epoch`, where "no epoch" counts as -1 as it does on the wire.
pub(super) fn is_next_epoch(next: Option<ProducerEpoch>, epoch: Option<ProducerEpoch>) -> bool {
    i32::from(ProducerEpoch::to_wire(next)) == i32::from(ProducerEpoch::to_wire(epoch)) + 1
}

/// The epoch after `epoch`; `None` after 32767.
pub(super) fn raised(epoch: Option<ProducerEpoch>) -> Option<ProducerEpoch> {
    epoch.map_or(Some(ProducerEpoch::ZERO), ProducerEpoch::next)
}
