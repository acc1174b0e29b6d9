//! What the applications know of a transaction, which several instances may have tried to end (KIP-939).

use crate::actors::producer::{Outcome, Producer};
use crate::protocol::types::{Identity, ProducerIndex, TransactionResult};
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

/// The transaction that `taker` has taken over, if any. That is the last one to begin before `taker` started, and belongs to its
/// predecessor unless a third instance has run in between.
fn taken_over(
    system: &System,
    state: &impl World,
    taker: &Producer,
) -> Option<(ProducerIndex, u8)> {
    if taker.takeover == Outcome::Open {
        return None;
    }
    let script = system.workload(taker.index);
    let (predecessor, start) = (script.takes_over?, taker.first_identity?);
    let is_other_instance = |index| {
        index != taker.index && system.workload(index).transactional_id == script.transactional_id
    };
    if is_of_commit(taker.takeover) {
        let manager = state.manager();
        let committed = manager.prepared().filter(|((owner, _), record)| {
            record.decision == Some(TransactionResult::Commit) && is_other_instance(*owner)
        });
        return last_before(start, committed.map(|(name, it)| (name, it.identity)));
    }
    let writers = state
        .producers()
        .filter(|it| is_other_instance(it.index) && has_begun_own_transactions(it))
        .filter_map(|it| Some((it.index, it.first_identity?)));
    let owner = last_before(start, writers).unwrap_or(predecessor);
    Some((owner, state.producer(owner).txn))
}

/// An instance first ends the transaction that it has taken over.
fn has_begun_own_transactions(instance: &Producer) -> bool {
    matches!(
        instance.takeover,
        Outcome::Open | Outcome::AbortAcknowledged | Outcome::CommitAcknowledged
    )
}

/// The last candidate whose epoch is not after `start`. Another producer ID counts as the one from before an epoch overflow.
fn last_before<T>(start: Identity, candidates: impl Iterator<Item = (T, Identity)>) -> Option<T> {
    let has_same_id = |it: &Identity| it.producer_id == start.producer_id;
    candidates
        .filter(|(_, it)| !has_same_id(it) || it.producer_epoch <= start.producer_epoch)
        .max_by_key(|(_, it)| (has_same_id(it), it.producer_epoch))
        .map(|(candidate, _)| candidate)
}
