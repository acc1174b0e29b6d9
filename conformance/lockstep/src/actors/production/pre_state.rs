//! Queries on the model's state before a step, limited to what a state machine's driver would know.

use fencepost_spec::actors::coordinator::{Stage, TransactionMetadata};
use fencepost_spec::actors::partition::Partition;
use fencepost_spec::message::*;
use fencepost_spec::system::Actors;
use fencepost_spec::types::*;

/// A partition before the step.
pub(super) fn partition(before: &Actors, index: PartitionIndex) -> &Partition {
    &before.partitions[usize::from(index.0)]
}

/// A broker's metadata for a transactional ID before the step.
pub(super) fn stored(
    before: &Actors,
    broker: Option<BrokerId>,
    id: Option<TransactionalId>,
) -> Option<TransactionMetadata> {
    let coordinator = before.coordinators.get(usize::from(broker?.0))?;
    coordinator.slots.get(usize::from(id?.0))?.metadata
}

/// The completion round that a marker sent now belongs to, which the marker sender tracks.
pub(super) fn round(before: &Actors, broker: BrokerId, id: TransactionalId) -> u8 {
    before.coordinators[usize::from(broker.0)].slots[usize::from(id.0)].round
}

/// The partitions whose markers are outstanding, if the response belongs to the coordinator's current completion.
pub(super) fn awaiting(before: &Actors, response: &MarkerResponse) -> Option<PartitionSet> {
    let coordinator = &before.coordinators[usize::from(response.broker.0)];
    let slot = &coordinator.slots[usize::from(response.transactional_id.0)];
    let current = coordinator.epoch == response.coordinator_epoch && slot.round == response.round;
    match slot.pending.map(|pending| pending.stage) {
        Some(Stage::WritingMarkers { awaiting, .. }) if current => Some(awaiting),
        Some(Stage::WritingMarkers { .. } | Stage::Appending(_) | Stage::Abandoned) | None => None,
    }
}
