//! Safety invariants of a single state: compares the logs with the applications' requests and acknowledgements.

use super::Id;
use super::exactly_once::{input_is_lost, out_of_order};
use super::outcome::{commit_requested, outcome};
use crate::client::{Held, Item, Outcome, Producer};
use crate::coordinator::Role;
use crate::message::Message;
use crate::partition::{Partition, Record, RecordKind, decided, read_committed_view};
use crate::types::*;
use crate::world::exemptions::is_rejected_without_cause;
use crate::world::{Seed, State, World};

/// The outcomes of one transaction across all logs.
#[derive(Clone, Copy, Default)]
struct Verdicts {
    committed: bool,
    aborted: bool,
}

/// The safety properties that `state` violates, excluding violations recorded during a step.
pub(super) fn violated(world: &World, state: &State) -> u32 {
    let mut broken = 0;
    let mut verdicts = [[Verdicts::default(); 4]; 4];
    for partition in &state.partitions {
        broken |= log_broken(world, state, partition, &mut verdicts);
    }
    for producer in &state.producers {
        broken |= outcomes_broken(world, state, producer, &verdicts);
        if is_rejected_without_cause(world, state, producer) {
            broken |= Id::S7.bit();
        }
    }
    broken |= published_broken(world, state);
    if input_is_lost(world, state) {
        broken |= Id::S6.bit();
    }
    broken | identities_broken(state) | coordinators_broken(world, state)
}

/// S2 for offsets: every committed offset belongs to a transaction whose commit was requested.
fn published_broken(world: &World, state: &State) -> u32 {
    let unasked = state
        .group
        .iter()
        .flat_map(|g| &g.ghost_published)
        .any(|ghost| {
            ghost
                .ghost_reveal(world.scenario.ghost_key)
                .is_some_and(|(producer, txn)| !commit_requested(world, state, producer, txn))
        });
    if unasked { Id::S2.bit() } else { 0 }
}

/// One log: S1 and S2 by record, S4 by marker, S6 by partition, S11.
fn log_broken(
    world: &World,
    state: &State,
    partition: &Partition,
    verdicts: &mut [[Verdicts; 4]; 4],
) -> u32 {
    let mut broken = 0;
    let key = world.scenario.ghost_key;
    let stable = partition.last_stable_offset();
    let served = !partition.recovering;
    let view = if served {
        let below = partition.log.iter().filter(|r| r.offset < stable);
        read_committed_view(below, &partition.aborted)
    } else {
        List::new()
    };
    if served && stable > partition.high_watermark {
        broken |= Id::S11.bit();
    }
    if exposes_uncommitted(world, partition, stable) {
        broken |= Id::S2.bit();
    }
    let mut committed: List<&Record, 6> = List::new();
    for record in partition.log.iter().filter(|r| r.kind == RecordKind::Data) {
        let marker = deciding_marker(partition, record);
        let verdict = match marker.map(|m| m.kind) {
            Some(RecordKind::Marker(result)) => Some(result),
            Some(RecordKind::Data | RecordKind::Emptied) | None => {
                (!record.transactional).then_some(TransactionResult::Commit)
            }
        };
        if verdict == Some(TransactionResult::Commit) {
            committed.push(record);
        }
        let visible = view.iter().any(|v| v.offset == record.offset);
        if served && record.offset < stable {
            let decided_below =
                verdict.is_some() && marker.is_none_or(|m| m.offset < partition.high_watermark);
            if !decided_below {
                broken |= Id::S11.bit();
            }
            if verdict == Some(TransactionResult::Commit) && !visible {
                broken |= Id::S1.bit();
            }
        }
        if visible && verdict != Some(TransactionResult::Commit) {
            broken |= Id::S2.bit();
        }
        if marker.is_some_and(|m| m.ghost != record.ghost) {
            broken |= Id::S4.bit();
        }
        let Some((producer, txn)) = record.ghost.ghost_reveal(key) else {
            continue;
        };
        let verdict_of = &mut verdicts[usize::from(producer.0)][usize::from(txn)];
        match verdict {
            Some(TransactionResult::Commit) => verdict_of.committed = true,
            Some(TransactionResult::Abort) => {
                verdict_of.aborted |= !repeats_committed(partition, record)
            }
            None => {}
        }
        if verdict == Some(TransactionResult::Commit)
            && !commit_requested(world, state, producer, txn)
        {
            broken |= Id::S2.bit();
        }
    }
    if !world.is_offsets(partition.index) && out_of_order(world, partition.index, &committed) {
        broken |= Id::S6.bit();
    }
    broken
}

/// Whether a read_committed fetch passes the last stable offset and returns an uncommitted record, which takes a changed rule.
fn exposes_uncommitted(world: &World, partition: &Partition, stable: Offset) -> bool {
    if stable >= partition.log_end && !partition.recovering || world.is_offsets(partition.index) {
        return false;
    }
    let bound = partition.fetch_bound(&world.rules.fetch, IsolationLevel::ReadCommitted);
    let Some(bound) = bound.filter(|it| it.upper > stable || partition.recovering) else {
        return false;
    };
    let fetched = partition.log.iter().filter(|r| r.offset < bound.upper);
    let received = read_committed_view(fetched, &partition.aborted);
    received
        .iter()
        .any(|it| decided(&partition.log, it) != Some(TransactionResult::Commit))
}

/// Whether a record is a late copy of a committed one. Aborting it loses nothing.
fn repeats_committed(partition: &Partition, record: &Record) -> bool {
    let mut earlier = partition.log.iter().filter(|it| it.offset < record.offset);
    earlier.any(|it| {
        Record {
            offset: record.offset,
            ..*it
        } == *record
            && decided(&partition.log, it) == Some(TransactionResult::Commit)
    })
}

pub(super) fn deciding_marker<'a>(partition: &'a Partition, record: &Record) -> Option<&'a Record> {
    if !record.transactional {
        return None;
    }
    partition.log.iter().find(|r| {
        r.offset > record.offset
            && r.identity.producer_id == record.identity.producer_id
            && matches!(r.kind, RecordKind::Marker(_))
    })
}

/// S1, S3 and S7 for the transactions of one producer.
fn outcomes_broken(
    world: &World,
    state: &State,
    producer: &Producer,
    verdicts: &[[Verdicts; 4]; 4],
) -> u32 {
    let mut broken = 0;
    for txn in 0..world.workload(producer.index).transactions {
        let verdict = verdicts[usize::from(producer.index.0)][usize::from(txn)];
        if verdict.committed && verdict.aborted {
            broken |= Id::S3.bit();
        }
        match outcome(world, state, producer.index, txn) {
            Outcome::CommitTold => {
                if verdict.aborted || something_is_missing(world, state, producer.index, txn) {
                    broken |= Id::S1.bit();
                }
            }
            Outcome::ErrorTold if verdict.committed => broken |= Id::S7.bit(),
            Outcome::ErrorTold
            | Outcome::Open
            | Outcome::CommitAsked
            | Outcome::AbortAsked
            | Outcome::AbortTold
            | Outcome::Unknown => {}
        }
    }
    if world.workload(producer.index).transactional_id.is_none()
        && acked_is_missing(world, state, producer)
    {
        broken |= Id::S1.bit();
    }
    broken
}

/// Whether a record or offset that the application sent in the transaction is missing.
fn something_is_missing(world: &World, state: &State, producer: ProducerIndex, txn: u8) -> bool {
    let workload = world.workload(producer);
    let ghost = Ghost::of(producer, txn, world.scenario.ghost_key);
    // The transaction of the initial state has one record, whatever the script.
    let items = match world.scenario.seed {
        Seed::TakenOver { .. } if producer.0 == 0 => &[Item::Send(PartitionIndex(0))],
        _ => &workload.items[..],
    };
    items.iter().enumerate().any(|(i, item)| match item {
        Item::Send(p) => {
            let partition = &state.partitions[usize::from(p.0)];
            let log = partition.log.iter();
            let mut own = log.filter(|r| r.kind == RecordKind::Data && r.ghost == ghost);
            let written = match workload.processes_input() {
                // The records of one input are equal.
                true => own.count() >= items.iter().filter(|it| *it == item).count(),
                false => own.any(|r| r.payload == Payload(i as u8 + 1)),
            };
            !partition.deleted && !written
        }
        Item::CommitOffset => state
            .offsets_partition()
            .is_some_and(|p| !is_published(state, p, ghost)),
        Item::FetchOffset => false,
    })
}

/// Whether a committed transaction's offset is in the log, and visible once its marker is applied.
fn is_published(state: &State, partition: &Partition, ghost: Ghost) -> bool {
    let Some(group) = &state.group else {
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

fn acked_is_missing(world: &World, state: &State, producer: &Producer) -> bool {
    let items = &world.workload(producer.index).items;
    items.iter().enumerate().any(|(i, item)| match item {
        Item::Send(p) => {
            let acked = producer.acked & (1 << i) != 0;
            let partition = &state.partitions[usize::from(p.0)];
            let written = partition.log.iter().any(|r| {
                r.kind == RecordKind::Data
                    && r.payload == Payload(i as u8 + 1)
                    && Some(r.identity.producer_id) == producer.identity.map(|it| it.producer_id)
            });
            acked && !written && !partition.deleted
        }
        Item::FetchOffset | Item::CommitOffset => false,
    })
}

/// S8 and S14 over the producer IDs and epochs that instances hold, have held, or are about to receive.
fn identities_broken(state: &State) -> u32 {
    let mut broken = 0;
    for (i, p) in state.producers.iter().enumerate() {
        if p.identity
            .is_some_and(|id| id.producer_epoch == ProducerEpoch::MAX)
        {
            broken |= Id::S14.bit();
        }
        let overflow = p.identity.is_some_and(|id| id.producer_epoch.0 < 0);
        let shared = state.producers[..i]
            .iter()
            .any(|q| all_held(p).any(|mine| all_held(q).any(|theirs| mine.overlaps(&theirs))));
        if p.ghost_went_back || overflow || shared || receives_foreign_producer_epoch(state, p) {
            broken |= Id::S8.bit();
        }
    }
    broken
}

/// Every producer ID and epoch that an instance has held.
fn all_held(producer: &Producer) -> impl Iterator<Item = Held> {
    producer
        .ghost_former
        .iter()
        .copied()
        .chain(producer.ghost_held())
}

/// Whether a response that `producer` awaits carries a producer ID and epoch that another instance has held.
fn receives_foreign_producer_epoch(state: &State, producer: &Producer) -> bool {
    let given = state.network.iter().filter_map(|message| match message {
        Message::CoordinatorAnswer(m) if m.correlation.producer == producer.index => {
            m.identity.filter(|_| producer.awaits(message))
        }
        _ => None,
    });
    let others = || state.producers.iter().filter(|q| q.index != producer.index);
    given
        .into_iter()
        .any(|identity| others().any(|q| all_held(q).any(|held| held.contains(identity))))
}

/// S8 (overflow) and S9: the leader's settled slots against the log.
fn coordinators_broken(world: &World, state: &State) -> u32 {
    let mut broken = 0;
    for coordinator in &state.coordinators {
        let current = coordinator.role == Role::Leader && coordinator.epoch == state.log.epoch;
        for (slot, logged) in coordinator.slots.iter().zip(&state.log.committed) {
            if slot.metadata.is_some_and(|m| m.producer_epoch.0 < 0) {
                broken |= Id::S8.bit();
            }
            let settled = current && slot.pending.is_none() && !slot.has_failed_epoch_fence;
            let logs_last = world.rules.log.log_last_epoch;
            let live = slot.metadata.map(|m| comparable(m, logs_last));
            if settled && live != logged.map(|m| comparable(m, logs_last)) {
                broken |= Id::S9.bit();
            }
        }
    }
    broken
}

/// A record as S9 compares it. Kafka 4.4.0 does not log the previous epoch; that is a row of
/// docs/results/kafka-violations.md, not of this property.
fn comparable(
    metadata: crate::coordinator::TransactionMetadata,
    logs_last: bool,
) -> crate::coordinator::TransactionMetadata {
    crate::coordinator::TransactionMetadata {
        last_producer_epoch: metadata.last_producer_epoch.filter(|_| logs_last),
        ..metadata
    }
}
