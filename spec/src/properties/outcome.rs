//! What the applications know of a transaction, which several instances may have tried to end (KIP-939).

use crate::actors::partition::RecordKind;
use crate::actors::producer::{Outcome, Producer};
use crate::protocol::types::ProducerIndex;
use crate::system::{Actors, System};

/// The outcome of transaction `txn` of `producer`, as known to its application or to the instances that took it over.
#[inline]
pub fn outcome(world: &System, state: &Actors, producer: ProducerIndex, txn: u8) -> Outcome {
    if state
        .producers
        .iter()
        .all(|it| it.takeover == Outcome::Open)
    {
        return own_outcome(state, producer, txn);
    }
    outcome_after_takeover(world, state, producer, txn)
}

fn outcome_after_takeover(
    world: &System,
    state: &Actors,
    producer: ProducerIndex,
    txn: u8,
) -> Outcome {
    let own = own_outcome(state, producer, txn);
    let takers = state.producers.iter();
    let takers = takers.filter(|it| taken_over(world, state, it) == Some((producer, txn)));
    // A later instance may commit what an earlier one was fenced from.
    let closest_to_commit = takers.map(|it| it.takeover).max_by_key(|it| match it {
        Outcome::Open => 0,
        Outcome::AbortRequested => 1,
        Outcome::AbortAcknowledged => 2,
        Outcome::DefiniteError => 3,
        Outcome::Unknown => 4,
        Outcome::CommitRequested => 5,
        Outcome::CommitAcknowledged => 6,
    });
    closest_to_commit
        .filter(|_| own != Outcome::CommitAcknowledged)
        .unwrap_or(own)
}

/// Whether an instance entitled to commit the transaction has requested it.
pub fn commit_requested(world: &System, state: &Actors, producer: ProducerIndex, txn: u8) -> bool {
    is_of_commit(own_outcome(state, producer, txn))
        || is_of_commit(outcome(world, state, producer, txn))
}

fn own_outcome(state: &Actors, producer: ProducerIndex, txn: u8) -> Outcome {
    state.producers[usize::from(producer.0)].outcome[usize::from(txn)]
}

fn is_of_commit(outcome: Outcome) -> bool {
    match outcome {
        Outcome::CommitRequested
        | Outcome::CommitAcknowledged
        | Outcome::DefiniteError
        | Outcome::Unknown => true,
        Outcome::Open | Outcome::AbortRequested | Outcome::AbortAcknowledged => false,
    }
}

/// The transaction that `taker` has taken over, if any. It commits only the one that the manager recorded.
fn taken_over(world: &System, state: &Actors, taker: &Producer) -> Option<(ProducerIndex, u8)> {
    if taker.takeover == Outcome::Open {
        return None;
    }
    let predecessor = world.workload(taker.index).takes_over?;
    if !is_of_commit(taker.takeover) {
        return Some((predecessor, state.producers[usize::from(predecessor.0)].txn));
    }
    let mut records = state.partitions.iter().flat_map(|it| &it.log);
    let prepared = records
        .find(|it| it.kind == RecordKind::Data && Some(it.identity) == state.manager.prepared);
    match prepared {
        Some(record) => record.ghost.ghost_reveal(world.scenario.ghost_key),
        // Its records have gone with their topic, and it may have been another producer's.
        None if state.partitions.iter().any(|partition| partition.deleted) => None,
        None => Some((predecessor, 0)),
    }
}
