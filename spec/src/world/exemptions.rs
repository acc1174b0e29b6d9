//! When S7 allows a producer's request to be rejected. This is decided from the log and the faults so far, never by the
//! guards that are being checked.

use super::{State, World};
use crate::client::{Outcome, Phase, Producer};
use crate::coordinator::{TransactionMetadata, TransactionState};
use crate::fault::Fault;
use crate::types::*;

/// S7: whether the producer was stopped or made to abort without a cause.
pub(crate) fn is_rejected_without_cause(world: &World, state: &State, producer: &Producer) -> bool {
    // A partition that forgot the producer may refuse its next batch; that is no reason to stop it.
    let may_refuse = producer.ghost_gave_up || spent(world, state, Fault::Eviction);
    let refused = (0..8)
        .filter(|txn| producer.ghost_refused & (1 << txn) != 0 && !may_refuse)
        .any(|txn| !excused(world, state, producer, txn));
    let stopped = producer.phase == Phase::Fatal && !may_stop(world, state, producer);
    refused || stopped
}

/// Whether this producer may be told to stop. What may refuse it is no reason as long as the id is still its own: then it
/// has to hear an error after which it goes on, at once or after an abort.
fn may_stop(world: &World, state: &State, producer: &Producer) -> bool {
    let is_lost = was_replaced(world, state, producer) || is_late(world, state, producer);
    is_lost || excused(world, state, producer, producer.txn) && !owns_id(world, state, producer)
}

/// Whether this producer can go on, whatever it is told now: its id is its own, and at version 1 the timer has not taken its
/// epoch away.
pub(crate) fn can_go_on(world: &World, state: &State, producer: &Producer) -> bool {
    let old_version = producer.version == TransactionVersion::Tv1;
    let is_fenced = old_version && timed_out(world, state, producer.index, producer.txn);
    !is_fenced && !was_replaced(world, state, producer) && owns_id(world, state, producer)
}

/// Whether the timer has ended the transaction before its producer asked for anything but an abort. Version 1 takes the
/// epoch away, and Kafka's clients stop at version 2's answers too (docs/DEVIATIONS.md).
fn is_late(world: &World, state: &State, producer: &Producer) -> bool {
    let asked = producer.outcome.get(usize::from(producer.txn));
    let aborts = producer.version == TransactionVersion::Tv2 && asked == Some(&Outcome::AbortAsked);
    !aborts && timed_out(world, state, producer.index, producer.txn)
}

/// Whether something happened that may fence or refuse this producer in its transaction `txn`: a newer instance of
/// its id, an expired id, a deleted topic, an operator, a late copy of its own first InitProducerId, or the timer, if
/// it was this transaction that it ended.
pub fn excused(world: &World, state: &State, producer: &Producer, txn: u8) -> bool {
    let blamed = [Fault::IdExpiry, Fault::TopicDeletion, Fault::OperatorMarker];
    was_replaced(world, state, producer)
        || blamed.into_iter().any(|f| spent(world, state, f))
        || timed_out(world, state, producer.index, txn)
}

/// Whether a newer instance of its id, or a late copy of its own first InitProducerId, may have fenced this one.
pub(super) fn was_replaced(world: &World, state: &State, producer: &Producer) -> bool {
    let id = world.workload(producer.index).transactional_id;
    let mine = producer.first_identity;
    let other = state.producers.iter().any(|q| {
        let same_id = id.is_some() && world.workload(q.index).transactional_id == id;
        // An instance without an identity may have been given one that is still on its way.
        let newer = || match (id, q.first_identity, mine) {
            (Some(id), Some(theirs), Some(mine)) => world.issued_after(state, id, theirs, mine),
            (_, _, _) => true,
        };
        q.index != producer.index && q.is_started() && same_id && (newer() || q.ghost_resent_init)
    });
    other || producer.ghost_resent_init
}

/// Whether the timer has ended this transaction.
pub(super) fn timed_out(world: &World, state: &State, producer: ProducerIndex, txn: u8) -> bool {
    let mut ended = state.coordinators.iter().flat_map(|c| &c.ghost_timed_out);
    ended.any(|ghost| ghost.ghost_reveal(world.scenario.ghost_key) == Some((producer, txn)))
}

/// Whether a fault has happened.
pub(super) fn spent(world: &World, state: &State, fault: Fault) -> bool {
    state.budgets.left(fault) < world.scenario.budgets.left(fault)
}

/// Whether its id still belongs to this instance, so that it may go on, at most after an abort: its identity is the logged
/// one, the one after the decision that is carried out, or under version 2 the one before the last decision.
fn owns_id(world: &World, state: &State, producer: &Producer) -> bool {
    let id = world.workload(producer.index).transactional_id;
    let logged = id.and_then(|id| state.log.committed[usize::from(id.0)].as_ref());
    let (Some(held), Some(logged)) = (producer.identity, logged) else {
        return false;
    };
    held == logged.client_identity()
        || logged.next == Some(held)
        || producer.version == TransactionVersion::Tv2 && is_before_decision(held, logged)
}

/// Whether the last decision, one of version 2, has given the owner of this identity the next one.
fn is_before_decision(held: Identity, logged: &TransactionMetadata) -> bool {
    let bumped = logged.producer_id == held.producer_id
        && logged.producer_epoch == held.producer_epoch.next();
    let rotated = logged.prev_producer_id == held.producer_id
        && held.producer_epoch.is_exhausted()
        && logged.producer_epoch == ProducerEpoch::FIRST;
    let decided = !matches!(
        logged.state,
        TransactionState::Empty | TransactionState::Ongoing
    );
    decided && logged.client_version == TransactionVersion::Tv2 && (bumped || rotated)
}
