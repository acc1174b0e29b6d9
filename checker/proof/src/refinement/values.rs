//! The model's instances, transactions and producer IDs as values of the abstract sorts.

use crate::logic::{PHASES, Sort, Value, pair};
use fencepost_spec::client::{Outcome, Producer};
use fencepost_spec::types::*;
use fencepost_spec::world::{Seed, State, World};

/// An instance's transactions are numbered below this. No script has as many.
const TXNS: Value = 16;

pub(super) fn of_instance(index: ProducerIndex) -> Value {
    Value::from(index.0) + 1
}

pub(super) fn of_identity(identity: Identity) -> Value {
    pair(identity.producer_id.0, identity.producer_epoch.0)
}

/// The transaction that an instance begins with its `nth` producer ID and epoch.
pub(super) fn nth_txn(index: ProducerIndex, nth: usize) -> Value {
    of_instance(index) * TXNS + nth as Value
}

/// The transaction that a record or request truly belongs to. An instance that takes over a transaction spends its first
/// producer ID and epoch on ending it.
pub(super) fn of_ghost(world: &World, state: &State, ghost: Ghost) -> Value {
    let Some((index, txn)) = ghost.ghost_reveal(world.scenario.ghost_key) else {
        return 0;
    };
    let took_over = state.producers[usize::from(index.0)].takeover != Outcome::Open;
    nth_txn(index, usize::from(txn) + usize::from(took_over))
}

/// Every producer ID and epoch that an instance has held, oldest first.
pub(super) fn held_by(world: &World, producer: &Producer) -> impl Iterator<Item = Identity> {
    let seeded = match world.scenario.seed {
        Seed::TakenOver { ongoing, .. } if producer.index == ProducerIndex(0) => Some(ongoing),
        _ => None,
    };
    let ranges = producer.ghost_former.iter().copied();
    let held = ranges.chain(producer.ghost_held()).flat_map(|range| {
        let epochs = range.first.0..=range.last.0;
        epochs.map(move |epoch| Identity::new(range.producer_id, ProducerEpoch(epoch)))
    });
    seeded.into_iter().chain(held).take(TXNS as usize)
}

pub(super) fn current_txn(world: &World, producer: &Producer) -> Value {
    let count = held_by(world, producer).count();
    nth_txn(producer.index, count.saturating_sub(1))
}

/// A value as traces write it. `P#1` is the transaction that instance P begins with its second producer ID and epoch.
pub(super) fn text(sort: Sort, value: Value) -> String {
    match sort {
        Sort::Instance | Sort::Txn | Sort::IdAndEpoch if value == 0 => "unused".to_owned(),
        Sort::Instance => ProducerIndex(value as u8 - 1).to_string(),
        Sort::Txn => format!("{}#{}", text(Sort::Instance, value / TXNS), value % TXNS),
        Sort::Partition => format!("p{value}"),
        Sort::IdAndEpoch => format!("{}/{}", value >> 16, value as i16),
        Sort::Bool => (value != 0).to_string(),
        Sort::Phase => PHASES[value as usize].to_owned(),
        Sort::ProducerId | Sort::Epoch | Sort::Time => value.to_string(),
    }
}
