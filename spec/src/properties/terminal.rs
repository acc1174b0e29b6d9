//! Liveness checks for terminal states.

use super::Id;
use super::outcome::outcome;
use crate::actors::coordinator::TransactionState;
use crate::actors::partition::{Partition, Record, RecordKind, decided};
use crate::actors::producer::{Item, Outcome, Phase, Producer};
use crate::protocol::message::RequestKind;
use crate::protocol::types::*;
use crate::system::{System, World};

/// The properties that a terminal state violates.
pub(crate) fn violated(system: &System, state: &impl World) -> u32 {
    let mut broken = 0;
    if state.partitions().any(|p| hangs(state, p)) || stays_ongoing(system, state) {
        broken |= Id::L1.bit();
    }
    if decision_is_stuck(state) {
        broken |= Id::L2.bit();
    }
    if offsets_are_stuck(state) {
        broken |= Id::L3.bit();
    }
    if stalled_consumer(system, state).is_some() {
        broken |= Id::L5.bit();
    }
    for producer in state.producers() {
        if !may_rest(system, state, producer) {
            broken |= Id::L4.bit();
        }
        if acknowledged_commit_is_invisible(system, state, producer) {
            broken |= Id::S1.bit();
        }
    }
    broken
}

/// An undecided record whose transaction the coordinator does not have.
fn hangs(state: &impl World, partition: &Partition) -> bool {
    let undecided = |r: &&Record| {
        r.kind == RecordKind::Data && r.transactional && decided(&partition.log, r).is_none()
    };
    let open = partition.producers.iter().any(|e| e.open.is_some());
    let mut records = partition.log.iter().filter(undecided).peekable();
    if records.peek().is_none() {
        return open;
    }
    records.any(|r| !is_ongoing(state, partition.index, r.identity.producer_id))
}

/// Whether the log has an open transaction of this producer id with this partition.
fn is_ongoing(state: &impl World, partition: PartitionIndex, producer_id: ProducerId) -> bool {
    state.log().committed.iter().flatten().any(|m| {
        m.state == TransactionState::Ongoing
            && m.producer_id == producer_id
            && m.partitions.contains(partition)
    })
}

/// Whether a transaction remains Ongoing although it has a timeout. That of a crashed producer must have been aborted. Any
/// other, such as one that a delayed request opened, may have run out of timer budget, but its timer must be running.
fn stays_ongoing(system: &System, state: &impl World) -> bool {
    // L2 covers a missing coordinator and a pending transition.
    let has_no_timer = |id: TransactionalId| {
        state.leader().is_some_and(|leader| {
            leader.slots[usize::from(id.0)].pending.is_none()
                && leader.can_time_out(&system.rules, id).is_none()
        })
    };
    let mut logged = (0..).map(TransactionalId).zip(&state.log().committed);
    logged.any(|(id, metadata)| {
        metadata.is_some_and(|it| it.state == TransactionState::Ongoing && !it.two_phase)
            && (system.is_abandoned(state, id) || has_no_timer(id))
    })
}

fn decision_is_stuck(state: &impl World) -> bool {
    let Some(leader) = state.leader() else {
        return true;
    };
    leader.slots.iter().any(|slot| {
        slot.pending.is_some() || slot.metadata.is_some_and(|m| m.state.prepared().is_some())
    })
}

fn offsets_are_stuck(state: &impl World) -> bool {
    let (Some(group), Some(partition)) = (state.group(), state.offsets_partition()) else {
        return false;
    };
    let staged = group
        .staged
        .iter()
        .any(|s| !is_ongoing(state, partition.index, s.identity.producer_id));
    staged || !group.unapplied.is_empty()
}

/// Whether a producer may stay idle: it has finished, waits for a predecessor to crash before starting, or is a group
/// member without input.
fn may_rest(system: &System, state: &impl World, producer: &Producer) -> bool {
    let waits_for_crash = producer.phase == Phase::Unstarted
        && system
            .workload(producer.index)
            .starts_after_crash_of
            .is_some();
    let waits_for_input = producer.request == Some(RequestKind::OffsetFetch)
        && state.group().is_some_and(|g| g.member != producer.index);
    // L5 requires that its consumer has nothing left to deliver.
    let waits_for_record = producer.is_polling(system.workload(producer.index));
    producer.is_finished() || waits_for_crash || waits_for_input || waits_for_record
}

/// L5: a consumer that has not passed everything that it may read, although its application waits for records.
pub fn stalled_consumer(system: &System, state: &impl World) -> Option<u8> {
    let mut consumers = (0..).zip(state.consumers().zip(&system.scenario.consumers));
    let stalled = consumers.find(|(_, (consumer, subscription))| {
        let partition = state.partition(consumer.partition);
        let end = match consumer.isolation {
            IsolationLevel::ReadCommitted => partition.last_stable_offset(),
            IsolationLevel::ReadUncommitted => partition.high_watermark,
        };
        let is_polled = |member| state.producer(member).is_polling(system.workload(member));
        consumer.position < end && !partition.deleted && subscription.member.is_none_or(is_polled)
    });
    stalled.map(|(index, _)| index)
}

/// S1 in a terminal state: an acknowledged commit must be decided and below the last stable offset, unless an older
/// transaction is still open before it.
fn acknowledged_commit_is_invisible(
    system: &System,
    state: &impl World,
    producer: &Producer,
) -> bool {
    (0..system.workload(producer.index).transactions).any(|txn| {
        let is_acknowledged =
            outcome(system, state, producer.index, txn) == Outcome::CommitAcknowledged;
        let ghost = Ghost::of(producer.index, txn, system.scenario.ghost_key);
        is_acknowledged
            && system.workload(producer.index).items.iter().any(|item| {
                let Item::Send(p) = item else {
                    return false;
                };
                let partition = state.partition(*p);
                partition.log.iter().any(|r| {
                    r.kind == RecordKind::Data
                        && r.ghost == ghost
                        && decided(&partition.log, r).is_none()
                })
            })
    })
}
