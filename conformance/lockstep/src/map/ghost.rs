//! Ghost variables, which only the properties read: removes them from messages, and adds them to production's abstract state.

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::message::*;
use fencepost_spec::system::{Actors, World};
use fencepost_spec::types::Ghost;

/// The message with its ghost variables cleared, as an implementation would send it.
pub(crate) fn without_ghost(message: Message) -> Message {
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

/// Production's state, with the ghost variables (matched by position) and the harness's own fields copied from the model.
/// Producers' `batches` are neither compared nor checked on the offsets partition.
pub(crate) fn with_ghosts(model: &Actors, mut found: Actors) -> Actors {
    let offsets = model.offsets_partition().map(|partition| partition.index);
    for (found, model) in found.partitions.iter_mut().zip(&model.partitions) {
        if offsets == Some(model.index) {
            for entry in &mut found.producers {
                if let Some(known) = model.producer(entry.producer_id) {
                    entry.batches.clone_from(&known.batches);
                }
            }
        }
        found.known_coordinator = model.known_coordinator;
        found.pace = model.pace;
        found.follower.clone_from(&model.follower);
        for record in &mut found.log {
            let same = model.record_at(record.offset);
            let same =
                same.filter(|other| other.kind == record.kind && other.identity == record.identity);
            record.ghost = same.map_or(Ghost::NONE, |same| same.ghost);
        }
    }
    for (found, model) in found.coordinators.iter_mut().zip(&model.coordinators) {
        found.paused.clone_from(&model.paused);
        found.ghost_timed_out.clone_from(&model.ghost_timed_out);
        for (found, model) in found.slots.iter_mut().zip(&model.slots) {
            found.round = model.round;
            if let Some(metadata) = found.metadata.as_mut() {
                metadata.ghost = ghost(model.metadata.as_ref());
                // The abstraction omits the partitions of a decided transaction.
                if let Some(model) = model.metadata
                    && model.state == metadata.state
                    && model.state.prepared().is_some()
                {
                    metadata.partitions = model.partitions;
                }
            }
            let to = model.pending.and_then(|pending| pending.to);
            if let Some(found) = found
                .pending
                .as_mut()
                .and_then(|pending| pending.to.as_mut())
            {
                found.ghost = ghost(to.as_ref());
            }
        }
    }
    if let (Some(found), Some(model)) = (found.group.as_mut(), model.group.as_ref()) {
        found.deposed.clone_from(&model.deposed);
        found.ghost_published.clone_from(&model.ghost_published);
        for staged in &mut found.staged {
            let mut same = model.staged.iter();
            let same = same
                .find(|other| other.identity == staged.identity && other.offset == staged.offset);
            staged.ghost = same.map_or(Ghost::NONE, |same| same.ghost);
        }
    }
    found
}

fn ghost(metadata: Option<&TransactionMetadata>) -> Ghost {
    metadata.map_or(Ghost::NONE, |metadata| metadata.ghost)
}
