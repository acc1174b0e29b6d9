//! What the applications know of a transaction, which several instances may have tried to end (KIP-939).

use crate::actors::producer::{Outcome, Producer};
use crate::protocol::types::{ProducerIndex, TransactionResult};
use crate::system::{System, World};

/// The outcome of transaction `txn` of `producer`, as known to its application or to the instances that took it over.
#[inline]
pub fn outcome(system: &System, state: &impl World, producer: ProducerIndex, txn: u8) -> Outcome {
    if state.producers().all(|it| it.takeover == Outcome::Open) {
        return own_outcome(state, producer, txn);
    }
    outcome_after_takeover(system, state, producer, txn)
}

fn outcome_after_takeover(
    system: &System,
    state: &impl World,
    producer: ProducerIndex,
    txn: u8,
) -> Outcome {
    let own = own_outcome(state, producer, txn);
    let takers = state.producers();
    let takers = takers.filter(|it| taken_over(system, state, it) == Some((producer, txn)));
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
pub fn commit_requested(
    system: &System,
    state: &impl World,
    producer: ProducerIndex,
    txn: u8,
) -> bool {
    is_of_commit(own_outcome(state, producer, txn))
        || is_of_commit(outcome(system, state, producer, txn))
}

fn own_outcome(state: &impl World, producer: ProducerIndex, txn: u8) -> Outcome {
    state.producer(producer).outcome[usize::from(txn)]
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

/// The transaction that `taker` has taken over, if any. It commits only the last one that the manager has committed.
fn taken_over(
    system: &System,
    state: &impl World,
    taker: &Producer,
) -> Option<(ProducerIndex, u8)> {
    if taker.takeover == Outcome::Open {
        return None;
    }
    let predecessor = system.workload(taker.index).takes_over?;
    if !is_of_commit(taker.takeover) {
        return Some((predecessor, state.producer(predecessor).txn));
    }
    let id = system.workload(taker.index).transactional_id;
    let manager = state.manager();
    let mut committed = manager.prepared().filter(|((owner, _), record)| {
        record.decision == Some(TransactionResult::Commit)
            && system.workload(*owner).transactional_id == id
            && (*owner < taker.index || *owner == predecessor)
    });
    committed.next_back().map(|(name, _)| name)
}
