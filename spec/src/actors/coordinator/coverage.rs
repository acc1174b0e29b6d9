//! Records which cell of the coverage table a request to the coordinator takes. No decision reads it.

use super::{Coordinator, Role, TransactionState};
use crate::actors::Out;
use crate::protocol::coverage::{Cell, CellRequest, CellState};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;
use crate::protocol::types::{TransactionResult, TransactionVersion, TransactionalId};

impl Coordinator {
    /// Records a request and the state in which it arrives. It counts as accepted until [`Out::note_error`].
    pub(super) fn open_cell(&self, message: &Message, out: &mut Out) {
        let Some((request, id)) = cell_request(message) else {
            return;
        };
        out.cell = Some(Cell {
            request,
            state: id.map_or(CellState::NoMapping, |id| self.cell_state(id)),
            answer: ErrorCode::None,
        });
    }

    /// Records that the request was rejected because of this broker's role.
    pub(super) fn note_not_serving(&self, error: ErrorCode, out: &mut Out) {
        out.note_error(error);
        if let Some(cell) = &mut out.cell {
            cell.state = match self.role {
                Role::Follower => CellState::NotLeading,
                Role::Loading | Role::Leader => CellState::Loading,
            };
        }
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
