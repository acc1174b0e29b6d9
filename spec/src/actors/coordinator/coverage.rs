//! The cell of the coverage table that a request to the coordinator takes. No decision reads it.

use super::{Coordinator, Role, Stage, Then, TransactionState};
use crate::actors::arrival::Arrival;
use crate::protocol::coverage::{Cell, CellRequest, CellState};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{InitProducerId, Message};
use crate::protocol::types::{TransactionResult, TransactionVersion, TransactionalId};

impl Coordinator {
    /// A request, and the state of its transactional ID.
    pub(super) fn arrival(&self, message: &Message) -> Option<Arrival> {
        let (request, id) = cell_request(message)?;
        let state = id.map_or(CellState::NoMapping, |id| self.cell_state(id));
        Some(Arrival { request, state })
    }

    /// Corrects the cell of a request that the broker's role has decided, or whose error follows later.
    pub(super) fn complete_cell(&self, message: &Message, cell: &mut Cell) {
        match (self.role, cell.answer) {
            (Role::Follower, ErrorCode::NotCoordinator) => cell.state = CellState::NotLeading,
            (Role::Loading, ErrorCode::CoordinatorLoadInProgress) => {
                cell.state = CellState::Loading
            }
            (_, ErrorCode::None) if self.fences_for(message) => {
                cell.answer = ErrorCode::ConcurrentTransactions
            }
            (_, _) => {}
        }
    }

    fn fences_for(&self, message: &Message) -> bool {
        let Message::InitProducerId(InitProducerId {
            transactional_id: Some(id),
            ..
        }) = message
        else {
            return false;
        };
        let stage = self.slots[usize::from(id.0)]
            .pending
            .map(|pending| pending.stage);
        matches!(stage, Some(Stage::Appending(Then::Fence { .. })))
    }

    /// The state in which a request finds the transactional ID.
    fn cell_state(&self, id: TransactionalId) -> CellState {
        let slot = &self.slots[usize::from(id.0)];
        match (slot.metadata, slot.pending) {
            (None, None) => CellState::NoMapping,
            (None, Some(_)) => CellState::Pending(TransactionState::Empty),
            (Some(m), None) => CellState::Settled(m.state),
            (Some(m), Some(_)) => CellState::Pending(m.state),
        }
    }
}

/// A request's row in the coverage table, and its transactional ID.
fn cell_request(message: &Message) -> Option<(CellRequest, Option<TransactionalId>)> {
    use TransactionResult::*;
    use TransactionVersion::*;
    match message {
        Message::InitProducerId(m) => {
            let request = match (m.keep_prepared_txn, m.expected) {
                (true, _) => CellRequest::InitProducerIdKeepPrepared,
                (false, Some(_)) => CellRequest::InitProducerIdExpected,
                (false, None) => CellRequest::InitProducerId,
            };
            Some((request, m.transactional_id))
        }
        Message::AddPartitionsToTxn(m) => {
            Some((CellRequest::AddPartitionsToTxn, Some(m.transactional_id)))
        }
        Message::AddOffsetsToTxn(m) => {
            Some((CellRequest::AddOffsetsToTxn, Some(m.transactional_id)))
        }
        Message::VerifyPartition(m) if m.verify_only => {
            Some((CellRequest::VerifyPartition, Some(m.transactional_id)))
        }
        Message::VerifyPartition(m) => {
            Some((CellRequest::AddPartitionByBroker, Some(m.transactional_id)))
        }
        Message::EndTxn(m) => {
            let request = match (m.version, m.result) {
                (Tv1, Commit) => CellRequest::EndTxnTv1Commit,
                (Tv1, Abort) => CellRequest::EndTxnTv1Abort,
                (Tv2, Commit) => CellRequest::EndTxnTv2Commit,
                (Tv2, Abort) => CellRequest::EndTxnTv2Abort,
            };
            Some((request, Some(m.transactional_id)))
        }
        Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorResponse(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. }
        | Message::VerifyResponse { .. }
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecordResponse(_) => None,
    }
}
