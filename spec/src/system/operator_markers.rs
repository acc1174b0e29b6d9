//! The repairs of markers that no coordinator has sent: an operator's abort (KIP-664), or any marker of an arbitrary client.
//!
//! A rejected marker changes nothing, so its step does not occur. The query to the coordinator and the append are one step, because
//! a leader rejects the marker if the producer's state changes in between.

use super::{System, World};
use crate::actors::coordinator::TransactionState;
use crate::actors::partition::Partition;
use crate::protocol::action::Action;
use crate::protocol::message::{Message, WriteTxnMarkers};
use crate::protocol::types::{ProducerId, TransactionResult};

impl System {
    /// Whether the step is such a marker, and a repair rejects it.
    #[inline]
    pub fn rejects_operator_marker(&self, world: &impl World, action: &Action) -> bool {
        let repair = &self.rules.repair;
        match action {
            Action::OperatorMarker(index) if repair.operator_marker_asks_coordinator => {
                let partition = world.partition(*index);
                let open = partition.producers.iter().find(|it| it.open.is_some());
                open.is_some_and(|producer| {
                    splits(
                        world,
                        partition,
                        producer.producer_id,
                        TransactionResult::Abort,
                    )
                })
            }
            Action::ArbitraryRequest {
                message: Message::WriteTxnMarkers(marker),
                ..
            } => {
                let partition = world.partition(marker.partition);
                repair.operator_marker_keeps_epochs && raises_epoch(partition, marker)
                    || repair.operator_marker_asks_coordinator
                        && splits(world, partition, marker.identity.producer_id, marker.result)
            }
            _ => false,
        }
    }
}

fn raises_epoch(partition: &Partition, marker: &WriteTxnMarkers) -> bool {
    let producer = partition.producer(marker.identity.producer_id);
    let coordinator_epoch = producer.and_then(|it| it.coordinator_epoch);
    marker.identity.producer_epoch.0 > producer.map_or(0, |it| it.epoch.0)
        || marker.coordinator_epoch.0 > coordinator_epoch.map_or(0, |epoch| epoch.0)
}

/// Whether the marker would end a transaction in this partition that the coordinator may end differently in the others.
fn splits(
    world: &impl World,
    partition: &Partition,
    producer_id: ProducerId,
    result: TransactionResult,
) -> bool {
    let producer = partition.producer(producer_id);
    if producer.is_none_or(|it| it.open.is_none()) {
        return false;
    }
    let mut logged = world.log().committed.iter().flatten();
    let Some(transaction) =
        logged.find(|it| it.producer_id == producer_id && it.partitions.contains(partition.index))
    else {
        return false;
    };
    match transaction.state {
        TransactionState::Ongoing => true,
        TransactionState::PrepareCommit => result != TransactionResult::Commit,
        TransactionState::PrepareAbort => result != TransactionResult::Abort,
        TransactionState::Empty
        | TransactionState::CompleteCommit
        | TransactionState::CompleteAbort => false,
    }
}
