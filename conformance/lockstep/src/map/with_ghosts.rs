//! Gives production's abstract state the ghost variables that the properties read.

use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::system::{Actors, World};
use fencepost_spec::types::Ghost;

/// Production's state, with the ghost variables (matched by position) and the harness's own fields copied from the model.
/// Producers' `batches` are neither compared nor checked on the offsets partition.
pub(crate) fn with_ghosts(model: &Actors, mut found: Actors) -> Actors {
    let offsets = model.offsets_partition().map(|partition| partition.index);
    for (found, model) in found.partitions.iter_mut().zip(&model.partitions) {
        if offsets == Some(model.index) {
            place_batches(model, found);
        }
        found.known_coordinator = model.known_coordinator;
        found.pace = model.pace;
        found.follower.clone_from(&model.follower);
        place_ghosts(model, found);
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

fn place_batches(model: &Partition, found: &mut Partition) {
    for entry in &mut found.producers {
        if let Some(known) = model.producer(entry.producer_id) {
            entry.batches.clone_from(&known.batches);
        }
    }
}

fn place_ghosts(model: &Partition, found: &mut Partition) {
    for record in &mut found.log {
        let same = model.record_at(record.offset);
        let same =
            same.filter(|other| other.kind == record.kind && other.identity == record.identity);
        record.ghost = same.map_or(Ghost::NONE, |same| same.ghost);
    }
}

fn ghost(metadata: Option<&TransactionMetadata>) -> Ghost {
    metadata.map_or(Ghost::NONE, |metadata| metadata.ghost)
}
