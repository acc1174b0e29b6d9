//! Strips ghost variables, which no actor can observe, from messages.

use fencepost_spec::message::*;
use fencepost_spec::types::Ghost;

/// The message with its ghost variables cleared, as an implementation would send it.
pub fn without_ghost(message: Message) -> Message {
    let ghost = Ghost::NONE;
    match message {
        Message::AddPartitionsToTxn(m) => {
            Message::AddPartitionsToTxn(AddPartitionsToTxn { ghost, ..m })
        }
        Message::AddOffsetsToTxn(m) => Message::AddOffsetsToTxn(AddPartitionsToTxn { ghost, ..m }),
        Message::EndTxn(m) => Message::EndTxn(EndTxn { ghost, ..m }),
        Message::Produce(m) => Message::Produce(Produce { ghost, ..m }),
        Message::TxnOffsetCommit(m) => Message::TxnOffsetCommit(TxnOffsetCommit { ghost, ..m }),
        Message::VerifyPartition(m) => Message::VerifyPartition(VerifyPartition { ghost, ..m }),
        Message::WriteTxnMarkers(m) => Message::WriteTxnMarkers(WriteTxnMarkers { ghost, ..m }),
        Message::AppendTxnRecord(mut m) => {
            if let Some(value) = m.value.as_mut() {
                value.ghost = ghost;
            }
            Message::AppendTxnRecord(m)
        }
        Message::InitProducerId(_)
        | Message::OffsetFetch(_)
        | Message::CoordinatorResponse(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. }
        | Message::VerifyResponse { .. }
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecordResponse(_) => message,
    }
}
