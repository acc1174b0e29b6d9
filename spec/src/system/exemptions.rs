//! When S7 allows a producer's request to be rejected. This is decided from the log and the faults so far, never by the
//! guards that are being checked.

use super::{System, World};
use crate::actors::coordinator::{TransactionMetadata, TransactionState};
use crate::actors::producer::{Outcome, Phase, Producer};
use crate::protocol::fault::Fault;
use crate::protocol::types::*;

/// S7: whether the producer got a fatal or abortable error without a cause.
pub fn is_rejected_without_cause(system: &System, state: &impl World, producer: &Producer) -> bool {
    // A partition that evicted the producer may reject its next batch, but not with a fatal error.
    let may_reject = || producer.ghost_gave_up || spent(system, state, Fault::Eviction);
    let rejected = (0..8)
        .filter(|txn| producer.ghost_refused & (1 << txn) != 0 && !may_reject())
        .any(|txn| !excused(system, state, producer, txn));
    let stopped = producer.phase == Phase::Fatal && !may_stop(system, state, producer);
    rejected || stopped
}

/// Whether this producer may get a fatal error. While it still owns its transactional ID, a cause for rejection allows
/// only an error that it can recover from, immediately or after an abort.
fn may_stop(system: &System, state: &impl World, producer: &Producer) -> bool {
    let is_lost = was_replaced(system, state, producer) || is_late(system, state, producer);
    is_lost || excused(system, state, producer, producer.txn) && !owns_id(system, state, producer)
}

/// Whether this producer could continue, regardless of the next response: it owns its transactional ID and, under TV1,
/// no timeout has fenced its epoch.
pub(crate) fn can_go_on(system: &System, state: &impl World, producer: &Producer) -> bool {
    let old_version = producer.version == TransactionVersion::Tv1;
    let is_fenced = old_version && timed_out(system, state, producer.index, producer.txn);
    !is_fenced && !was_replaced(system, state, producer) && owns_id(system, state, producer)
}

/// Whether the transaction timed out, unless its producer is aborting it under TV2. TV1 fences the epoch, and Kafka's
/// clients treat TV2's errors as fatal too (docs/results/kafka-violations.md).
fn is_late(system: &System, state: &impl World, producer: &Producer) -> bool {
    let outcome = producer.outcome.get(usize::from(producer.txn));
    let aborts =
        producer.version == TransactionVersion::Tv2 && outcome == Some(&Outcome::AbortRequested);
    !aborts && timed_out(system, state, producer.index, producer.txn)
}

/// Whether there is a cause to fence or reject this producer in transaction `txn`: a newer instance, an expired
/// transactional ID, a deleted topic, an operator's marker, a late duplicate of its first InitProducerId, or a timeout
/// of this transaction.
pub fn excused(system: &System, state: &impl World, producer: &Producer, txn: u8) -> bool {
    let blamed = [Fault::IdExpiry, Fault::TopicDeletion, Fault::OperatorMarker];
    was_replaced(system, state, producer)
        || blamed.into_iter().any(|f| spent(system, state, f))
        || timed_out(system, state, producer.index, txn)
}

/// Whether a newer instance of its id, or a late copy of its own first InitProducerId, may have fenced this one.
pub(super) fn was_replaced(system: &System, state: &impl World, producer: &Producer) -> bool {
    let id = system.workload(producer.index).transactional_id;
    let mine = producer.first_identity;
    let other = state.producers().any(|q| {
        let same_id = id.is_some() && system.workload(q.index).transactional_id == id;
        // An instance without a producer ID may have been assigned one whose response is still in flight.
        let newer = || match (id, q.first_identity, mine) {
            (Some(id), Some(theirs), Some(mine)) => system.issued_after(state, id, theirs, mine),
            (_, _, _) => true,
        };
        q.index != producer.index && q.is_started() && same_id && (newer() || q.ghost_resent_init)
    });
    other || producer.ghost_resent_init
}

/// Whether this transaction has timed out.
pub(super) fn timed_out(
    system: &System,
    state: &impl World,
    producer: ProducerIndex,
    txn: u8,
) -> bool {
    let mut ended = state.coordinators().flat_map(|c| &c.ghost_timed_out);
    ended.any(|ghost| ghost.ghost_reveal(system.scenario.ghost_key) == Some((producer, txn)))
}

/// Whether a fault has happened.
pub(super) fn spent(system: &System, state: &impl World, fault: Fault) -> bool {
    state.budgets().left(fault) < system.scenario.budgets.left(fault)
}

/// Whether this instance still owns its transactional ID, and so may continue, possibly after an abort. Its producer ID
/// and epoch must be the logged ones, the ones after the completion in progress or, under TV2, the ones before the last
/// decision.
fn owns_id(system: &System, state: &impl World, producer: &Producer) -> bool {
    let id = system.workload(producer.index).transactional_id;
    let logged = id.and_then(|id| state.logged(id));
    let (Some(held), Some(logged)) = (producer.identity, logged) else {
        return false;
    };
    held == logged.client_identity()
        || logged.next == Some(held)
        || producer.version == TransactionVersion::Tv2 && is_before_decision(held, logged)
}

/// Whether the last decision was under TV2 and bumped or rotated `held`.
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
