//! Responses for the released [`Observable::happens_in`](super::Observable::happens_in), which has no model to take a step with,
//! and so infers them from the decision-table cell. Searches read the [messages](super::responses) instead.

use crate::actors::partition::ParkedRequest;
use crate::protocol::base_action::BaseAction;
use crate::protocol::coverage::{Cell, CellRequest};
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::Message;
use crate::protocol::types::ProducerIndex;
use crate::system::Actors;

pub(super) fn decides(
    (who, request, error): (Option<ProducerIndex>, Option<&str>, ErrorCode),
    from: &Actors,
    action: &BaseAction,
    cell: Cell,
) -> bool {
    cell.answer == error
        && who.is_none_or(|who| asker(from, action) == Some(who))
        && request.is_none_or(|word| word == request_of(cell.request))
}

/// The sender of the request that a step delivers, or resumes after verification.
fn asker(from: &Actors, action: &BaseAction) -> Option<ProducerIndex> {
    let (BaseAction::Deliver { message, .. } | BaseAction::FailVerification(message)) = action
    else {
        return None;
    };
    match message {
        Message::InitProducerId(m) => Some(m.correlation.producer),
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => {
            Some(m.correlation.producer)
        }
        Message::EndTxn(m) => Some(m.correlation.producer),
        Message::Produce(m) => Some(m.correlation.producer),
        Message::TxnOffsetCommit(m) => Some(m.correlation.producer),
        Message::OffsetFetch(m) => Some(m.producer),
        Message::VerifyAnswer {
            partition,
            identity,
            sequence,
            ..
        } => {
            let parked = &from.partitions[usize::from(partition.0)].parked;
            let mut requests = parked.iter().map(|it| it.request);
            match requests.find(|it| (it.identity(), it.sequence()) == (*identity, *sequence))? {
                ParkedRequest::Produce(m) => Some(m.correlation.producer),
                ParkedRequest::TxnOffsetCommit(m) => Some(m.correlation.producer),
            }
        }
        Message::VerifyPartition(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorAnswer(_)
        | Message::ProduceAnswer { .. }
        | Message::TxnOffsetCommitAnswer { .. }
        | Message::OffsetFetchAnswer { .. }
        | Message::WriteTxnMarkersAnswer(_)
        | Message::AppendTxnRecordAnswer(_) => None,
    }
}

/// The request's keyword in a trace.
fn request_of(request: CellRequest) -> &'static str {
    match request {
        CellRequest::InitProducerId
        | CellRequest::InitProducerIdExpected
        | CellRequest::InitProducerIdKeepPrepared => "init_producer_id",
        CellRequest::AddPartitionsToTxn => "add_partitions_to_txn",
        CellRequest::AddOffsetsToTxn => "add_offsets_to_txn",
        CellRequest::VerifyPartition | CellRequest::AddPartitionByBroker => "verify_partition",
        CellRequest::EndTxnTv1Commit
        | CellRequest::EndTxnTv1Abort
        | CellRequest::EndTxnTv2Commit
        | CellRequest::EndTxnTv2Abort => "end_txn",
        CellRequest::Produce => "produce",
        CellRequest::WriteTxnMarkersTv1 | CellRequest::WriteTxnMarkersTv2 => "write_txn_markers",
        CellRequest::TxnOffsetCommit => "txn_offset_commit",
        CellRequest::OffsetFetch => "offset_fetch",
    }
}
