//! The invariants of a single state, one function each. They compare the logs with what the applications requested and were told.
//!
//! S5, S10, S12, S13 and S17 constrain steps, and so do parts of some others. `system/monitor.rs` has those.

use super::Id;
use super::exactly_once::{input_is_committed_twice, lost_input, out_of_order};
use super::logs::{DataRecord, Logs, deciding_marker};
use super::outcome::{commit_requested, outcome};
use crate::actors::consumer::read_committed_view;
use crate::actors::coordinator::{Role, TransactionLog, TransactionMetadata};
use crate::actors::partition::{Partition, Record, RecordKind, decided};
use crate::actors::producer::{Held, Item, Outcome, Producer};
use crate::actors::transaction_log::tail::{as_loaded, has_tail};
use crate::protocol::message::Message;
use crate::protocol::types::*;
use crate::scenario::seed::Seed;
use crate::system::exemptions::is_rejected_without_cause;
use crate::system::{System, World};

pub(super) fn check(id: Id, holds: bool) -> u32 {
    if holds { 0 } else { id.bit() }
}

/// The invariants that the partitions' logs violate.
pub(super) fn violated_by_logs(system: &System, state: &impl World) -> u32 {
    let logs = &mut Logs::default();
    logs.read(system, state);
    check(Id::S1, no_lost_commit(system, state, logs))
        | check(Id::S2, no_aborted_read(system, state, logs))
        | check(Id::S3, atomicity(logs))
        | check(Id::S4, markers_end_their_own_transaction(logs))
        | check(Id::S6, exactly_once_and_in_order(system, state, logs))
        | check(Id::S7, errors_are_definite(system, state, logs))
        | check(Id::S11, bounded_last_stable_offset(state, logs))
        | check(Id::S16, one_outcome_with_the_database(state, logs))
        | check(Id::S18, one_transaction_for_each_epoch(system, logs))
}

/// The invariants that the producers violate.
pub(super) fn violated_by_producers(system: &System, state: &impl World) -> u32 {
    check(Id::S7, rejections_have_causes(system, state))
        | check(Id::S8, unique_producer_epochs(state))
        | check(Id::S8, producer_ids_have_one_owner(system, state))
        | check(Id::S14, last_epoch_is_reserved(state))
}

/// The invariants that the coordinators violate.
pub(super) fn violated_by_coordinators(system: &System, state: &impl World) -> u32 {
    check(Id::S8, no_cached_epoch_overflows(state))
        | check(Id::S9, state_matches_the_log(system, state))
        | check(Id::S15, transitions_are_valid(system, state))
}

/// The invariants that a message in flight violates.
#[inline]
pub(super) fn violated_by_message(state: &impl World, message: &Message) -> u32 {
    check(Id::S8, !carries_foreign_producer_epoch(state, message))
}

/// S1: consumers receive every committed record below the last stable offset, and whatever was acknowledged is in the log and
/// not aborted.
fn no_lost_commit(system: &System, state: &impl World, logs: &Logs<'_>) -> bool {
    let is_hidden =
        |data: &DataRecord<'_>| data.is_committed() && data.is_stable && !data.is_visible;
    let is_lost = |(producer, txn)| {
        logs.has_aborted((producer, txn)) || something_is_missing(system, state, producer, txn)
    };
    let loses_idempotent_write = |producer: &Producer| {
        system.workload(producer.index).transactional_id.is_none()
            && acked_is_missing(system, state, producer)
    };
    !logs.records().any(is_hidden)
        && !any_transaction(system, state, Outcome::CommitAcknowledged, is_lost)
        && !state
            .producers()
            .any(|producer| loses_idempotent_write(producer))
}

/// S2: consumers receive only committed records, and a record or offset is committed only at its application's request.
fn no_aborted_read(system: &System, state: &impl World, logs: &Logs<'_>) -> bool {
    let is_requested = |(producer, txn)| commit_requested(system, state, producer, txn);
    let is_legitimate = |data: &DataRecord<'_>| match data.is_committed() {
        true => data.transaction.is_none_or(is_requested),
        false => !data.is_visible,
    };
    let offsets = state
        .group()
        .into_iter()
        .flat_map(|group| &group.ghost_published);
    let mut owners = offsets.filter_map(|ghost| ghost.ghost_reveal(system.scenario.ghost_key));
    logs.records().all(is_legitimate)
        && owners.all(is_requested)
        && !state
            .partitions()
            .any(|partition| exposes_uncommitted(system, partition))
}

/// S3: no transaction has both a committed and an aborted record.
fn atomicity(logs: &Logs<'_>) -> bool {
    let committed = logs.records().filter(|data| data.is_committed());
    !committed
        .filter_map(|data| data.transaction)
        .any(|transaction| logs.has_aborted(transaction))
}

/// S4: the marker that decides a record was written for that record's transaction.
fn markers_end_their_own_transaction(logs: &Logs<'_>) -> bool {
    logs.records().all(|data| {
        data.marker
            .is_none_or(|marker| marker.ghost == data.record.ghost)
    })
}

/// S6: each data partition has its committed records once and in order, and each input is processed exactly once.
fn exactly_once_and_in_order(system: &System, state: &impl World, logs: &Logs<'_>) -> bool {
    let is_in_order = |partition: PartitionIndex| {
        let own = logs
            .records()
            .filter(|data| data.partition.index == partition);
        let committed = own.filter(|data| data.is_committed());
        let committed: List<&Record, 6> = committed.map(|data| data.record).collect();
        !out_of_order(system, partition, &committed)
    };
    (0..system.scenario.partitions)
        .map(PartitionIndex)
        .all(is_in_order)
        && !input_is_committed_twice(system, logs)
        && lost_input(system, state).is_none()
}

/// S7: nothing is committed after a definite error.
fn errors_are_definite(system: &System, state: &impl World, logs: &Logs<'_>) -> bool {
    let has_committed = |transaction| logs.has_committed(transaction);
    !any_transaction(system, state, Outcome::DefiniteError, has_committed)
}

/// S7: every rejection has a cause.
fn rejections_have_causes(system: &System, state: &impl World) -> bool {
    let mut producers = state.producers();
    !producers.any(|producer| is_rejected_without_cause(system, state, producer))
}

/// S8: no coordinator's epoch overflows.
fn no_cached_epoch_overflows(state: &impl World) -> bool {
    let slots = state
        .coordinators()
        .flat_map(|coordinator| &coordinator.slots);
    let mut cached = slots.filter_map(|slot| slot.metadata.as_ref());
    cached.all(|metadata| metadata.producer_epoch.0 >= 0)
}

/// S8: no producer's epoch decreases or overflows, and no two instances hold or have held the same one.
fn unique_producer_epochs(state: &impl World) -> bool {
    let is_unique = |at: usize, producer: &Producer| {
        let overflows = producer
            .identity
            .is_some_and(|held| held.producer_epoch.0 < 0);
        let is_shared = state.producers().take(at).any(|other| {
            all_held(producer).any(|mine| all_held(other).any(|theirs| mine.overlaps(&theirs)))
        });
        !(producer.ghost_went_back || overflows || is_shared)
    };
    let mut producers = state.producers().enumerate();
    producers.all(|(at, producer)| is_unique(at, producer))
}

/// S8: only instances of one transactional ID share a producer ID.
fn producer_ids_have_one_owner(system: &System, state: &impl World) -> bool {
    let id_of = |producer: &Producer| system.workload(producer.index).transactional_id;
    state.producers().enumerate().all(|(at, one)| {
        let earlier = state.producers().take(at);
        let others = earlier.filter(|other| id_of(one).is_none() || id_of(one) != id_of(other));
        let mut theirs = others.flat_map(|other| all_held(other));
        !theirs.any(|held| all_held(one).any(|mine| mine.producer_id == held.producer_id))
    })
}

/// S9: unless a transition is under way, the current coordinator's cache equals the log.
fn state_matches_the_log(system: &System, state: &impl World) -> bool {
    // The log that S9 replays is the leader's, which includes the records that it has inherited.
    caches_match(system, state, state.log())
        || has_tail(state.log()) && caches_match(system, state, &as_loaded(state.log()))
}

fn caches_match(system: &System, state: &impl World, log: &TransactionLog) -> bool {
    // Kafka 4.4.0 does not log the previous epoch. S7 shows the consequence.
    let logs_last_epoch = system.rules.log.log_last_epoch;
    let comparable = |metadata: TransactionMetadata| TransactionMetadata {
        last_producer_epoch: metadata.last_producer_epoch.filter(|_| logs_last_epoch),
        ..metadata
    };
    let current = state
        .coordinators()
        .filter(|coordinator| coordinator.role == Role::Leader && coordinator.epoch == log.epoch);
    current
        .flat_map(|coordinator| coordinator.slots.iter().zip(&log.committed))
        .filter(|(slot, _)| slot.pending.is_none() && !slot.has_failed_epoch_fence)
        .all(|(slot, logged)| slot.metadata.map(comparable) == logged.map(comparable))
}

/// S11: the last stable offset is at most the high watermark, and every record below it has a replicated outcome.
fn bounded_last_stable_offset(state: &impl World, logs: &Logs<'_>) -> bool {
    let mut serving = state.partitions().filter(|partition| !partition.recovering);
    let has_replicated_outcome = |data: &DataRecord<'_>| {
        let is_replicated = |marker: &Record| marker.offset < data.partition.high_watermark;
        data.result.is_some() && data.marker.is_none_or(is_replicated)
    };
    serving.all(|partition| partition.last_stable_offset() <= partition.high_watermark)
        && logs
            .records()
            .filter(|data| data.is_stable)
            .all(has_replicated_outcome)
}

/// S14: no client holds epoch 32767.
fn last_epoch_is_reserved(state: &impl World) -> bool {
    let mut held = state.producers().filter_map(|producer| producer.identity);
    held.all(|identity| identity.producer_epoch != ProducerEpoch::MAX)
}

/// S15: no handler has begun a transition that `TransactionMetadata.prepareTransitionTo` rejects.
fn transitions_are_valid(system: &System, state: &impl World) -> bool {
    let mut slots = state
        .coordinators()
        .flat_map(|coordinator| &coordinator.slots);
    slots.all(|slot| {
        let to = slot
            .pending
            .as_ref()
            .and_then(|pending| pending.to.as_ref());
        let transition = slot.metadata.as_ref().zip(to);
        transition.is_none_or(|(from, to)| from == to || system.may_follow(from, to))
    })
}

/// S16: the records of a prepared transaction are committed only after the manager's commit, and then none is aborted.
fn one_outcome_with_the_database(state: &impl World, logs: &Logs<'_>) -> bool {
    let manager = state.manager();
    manager
        .prepared()
        .all(|(name, record)| match record.decision {
            Some(TransactionResult::Commit) => !logs.has_aborted(name),
            Some(TransactionResult::Abort) | None => !logs.has_committed(name),
        })
}

/// S18: in a cluster that has TV2 from the start, records with the same producer ID and epoch belong to one transaction.
fn one_transaction_for_each_epoch(system: &System, logs: &Logs<'_>) -> bool {
    let mut of_tv2 = logs.records().filter(|data| {
        let sender = data.transaction.map(|(producer, _)| producer);
        sender.is_some_and(|producer| system.uses_only_tv2(producer))
    });
    of_tv2.all(|one| {
        let mut others = logs.records().filter(|it| it.transaction.is_some());
        !others.any(|it| {
            it.record.identity == one.record.identity && it.transaction != one.transaction
        })
    })
}

/// Whether a transaction that has this outcome, as far as the applications know, passes the test.
#[inline]
fn any_transaction(
    system: &System,
    state: &impl World,
    wanted: Outcome,
    test: impl Fn((ProducerIndex, u8)) -> bool,
) -> bool {
    for producer in state.producers() {
        for txn in 0..system.workload(producer.index).transactions {
            if outcome(system, state, producer.index, txn) == wanted && test((producer.index, txn))
            {
                return true;
            }
        }
    }
    false
}

/// Whether a read_committed fetch passes the last stable offset and returns an uncommitted record, which takes a changed rule.
fn exposes_uncommitted(system: &System, partition: &Partition) -> bool {
    let stable = partition.last_stable_offset();
    if stable >= partition.log_end && !partition.recovering || system.is_offsets(partition.index) {
        return false;
    }
    let bound = partition.upper_bound(&system.rules.fetch, IsolationLevel::ReadCommitted);
    let Some(bound) = bound.filter(|it| it.upper > stable || partition.recovering) else {
        return false;
    };
    let fetched = partition.log.iter().filter(|r| r.offset < bound.upper);
    let received = read_committed_view(fetched, &partition.aborted);
    received
        .iter()
        .any(|it| decided(&partition.log, it) != Some(TransactionResult::Commit))
}

/// Whether a record or offset that the application sent in the transaction is missing.
fn something_is_missing(
    system: &System,
    state: &impl World,
    producer: ProducerIndex,
    txn: u8,
) -> bool {
    let workload = system.workload(producer);
    let ghost = Ghost::of(producer, txn, system.scenario.ghost_key);
    // The transaction of the initial state has one record, whatever the script.
    let items = match system.scenario.seed {
        Seed::TakenOver { .. } if producer.0 == 0 => &[Item::Send(PartitionIndex(0))],
        _ => &workload.items[..],
    };
    items.iter().enumerate().any(|(i, item)| match item {
        Item::Send(p) => {
            let partition = state.partition(*p);
            let log = partition.log.iter();
            let mut own = log.filter(|r| r.kind == RecordKind::Data && r.ghost == ghost);
            let written = match workload.processes_input() {
                // The records of one input are equal.
                true => own.count() >= items.iter().filter(|it| *it == item).count(),
                false => own.any(|r| r.payload.is_of_item(i)),
            };
            !partition.deleted && !written
        }
        Item::CommitOffset => state
            .offsets_partition()
            .is_some_and(|p| !is_published(state, p, ghost)),
        Item::FetchOffset | Item::Poll(_) => false,
    })
}

/// Whether a committed transaction's offset is in the log, and visible once its marker is applied.
fn is_published(state: &impl World, partition: &Partition, ghost: Ghost) -> bool {
    let Some(group) = state.group() else {
        return true;
    };
    if partition.recovering {
        return true;
    }
    let staged = partition
        .log
        .iter()
        .find(|r| r.kind == RecordKind::Data && r.ghost == ghost);
    let Some(record) = staged else {
        return false;
    };
    let applied = deciding_marker(partition, record).is_some()
        && !group
            .unapplied
            .iter()
            .any(|m| m.identity.producer_id == record.identity.producer_id);
    !applied || group.ghost_published.contains(&ghost)
}

fn acked_is_missing(system: &System, state: &impl World, producer: &Producer) -> bool {
    let items = &system.workload(producer.index).items;
    items.iter().enumerate().any(|(i, item)| match item {
        Item::Send(p) => {
            let acked = producer.acked & (1 << i) != 0;
            let partition = state.partition(*p);
            let written = partition.log.iter().any(|r| {
                r.kind == RecordKind::Data
                    && r.payload == Payload(i as u8 + 1)
                    && Some(r.identity.producer_id) == producer.identity.map(|it| it.producer_id)
            });
            acked && !written && !partition.deleted
        }
        Item::FetchOffset | Item::Poll(_) | Item::CommitOffset => false,
    })
}

/// Every producer ID and epoch that an instance has held.
fn all_held(producer: &Producer) -> impl Iterator<Item = Held> {
    producer
        .ghost_former
        .iter()
        .copied()
        .chain(producer.ghost_held())
}

/// S8: whether a response that its producer awaits carries a producer ID and epoch that another instance has held.
fn carries_foreign_producer_epoch(state: &impl World, message: &Message) -> bool {
    let Message::CoordinatorResponse(response) = message else {
        return false;
    };
    let recipient = response.correlation.producer;
    let (Some(identity), Some(producer)) = (response.identity, state.find_producer(recipient))
    else {
        return false;
    };
    let mut others = state.producers().filter(|it| it.index != producer.index);
    producer.awaits(message) && others.any(|it| all_held(it).any(|held| held.contains(identity)))
}
