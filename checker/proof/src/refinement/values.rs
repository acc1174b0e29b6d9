//! The model's instances, transactions, records and producer IDs as values of the abstract sorts.

use crate::logic::{PHASES, Sort, Value, pair};
use fencepost_spec::actors::partition::Record;
use fencepost_spec::actors::producer::{Item, Outcome, Phase, Producer};
use fencepost_spec::scenario::Seed;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::*;

/// An instance's transactions are numbered below this. No script has as many.
const TXNS: Value = 16;

/// A transaction's records are numbered below this.
const RECORDS: Value = 256;

pub(super) fn of_instance(index: ProducerIndex) -> Value {
    Value::from(index.0) + 1
}

pub(super) fn of_identity(identity: Identity) -> Value {
    pair(identity.producer_id.0, identity.producer_epoch.0)
}

/// An instance's `nth` transaction. Under TV2, it has the instance's `nth` producer ID and epoch.
pub(super) fn nth_txn(index: ProducerIndex, nth: usize) -> Value {
    of_instance(index) * TXNS + nth as Value
}

/// The transaction that a record or request truly belongs to. An instance that takes over a transaction spends its first
/// producer ID and epoch on ending it.
pub(super) fn of_ghost(world: &System, state: &Actors, ghost: Ghost) -> Value {
    let Some((index, txn)) = ghost.ghost_reveal(world.scenario.ghost_key) else {
        return 0;
    };
    let took_over = state.producers[usize::from(index.0)].takeover != Outcome::Open;
    nth_txn(index, usize::from(txn) + usize::from(took_over))
}

pub(super) fn of_result(result: TransactionResult) -> Value {
    (result == TransactionResult::Commit).into()
}

/// The record that item `item` of a transaction's script sends.
pub(super) fn nth_record(txn: Value, item: usize) -> Value {
    txn * RECORDS + item as Value
}

/// The items of an instance's script that send a record or an offset, each with its partition. Offset commits after the first
/// repeat it.
pub(super) fn sends(
    world: &System,
    index: ProducerIndex,
) -> impl Iterator<Item = (usize, PartitionIndex)> {
    let items = match world.scenario.seed {
        // The transaction of the initial state has one record, whatever the script.
        Seed::TakenOver { .. } if index.0 == 0 => &[Item::Send(PartitionIndex(0))],
        _ => &world.scenario.workloads[usize::from(index.0)].items[..],
    };
    items
        .iter()
        .enumerate()
        .filter_map(|(at, item)| match item {
            Item::Send(partition) => Some((at, *partition)),
            Item::CommitOffset if !items[..at].contains(item) => {
                Some((at, PartitionIndex(world.scenario.partitions)))
            }
            Item::CommitOffset | Item::FetchOffset | Item::Poll(_) => None,
        })
}

/// The send that a record of the log stems from, or 0 for a record that its script does not explain.
pub(super) fn of_record(
    world: &System,
    state: &Actors,
    partition: PartitionIndex,
    record: &Record,
) -> Value {
    let Some((index, _)) = record.ghost.ghost_reveal(world.scenario.ghost_key) else {
        return 0;
    };
    let mut items = sends(world, index).filter_map(|(item, to)| (to == partition).then_some(item));
    let is_offset = partition.0 == world.scenario.partitions;
    // The records of one input have equal payloads.
    let item = if is_offset || world.scenario.workloads[usize::from(index.0)].processes_input() {
        // Under TV1 the sequence continues from the previous transaction.
        let mut log = state.partitions[usize::from(partition.0)].log.iter();
        let first = log.find(|it| it.ghost == record.ghost && is_tv1(world));
        items.nth((record.sequence.0 - first.map_or(0, |it| it.sequence.0)) as usize)
    } else {
        items.find(|item| record.payload.is_of_item(*item))
    };
    item.map_or(0, |item| {
        nth_record(of_ghost(world, state, record.ghost), item)
    })
}

pub(super) fn is_tv1(world: &System) -> bool {
    world.rules.transaction_version == TransactionVersion::Tv1
}

/// The producer ID and epoch of each transaction that an instance has begun, oldest first.
pub(super) fn held_by(world: &System, state: &Actors, producer: &Producer) -> List<Identity, 6> {
    if is_tv1(world) {
        return held_under_tv1(world, state, producer);
    }
    let seeded = match world.scenario.seed {
        Seed::TakenOver { ongoing, .. } if producer.index == ProducerIndex(0) => Some(ongoing),
        _ => None,
    };
    let ranges = producer.ghost_former.iter().copied();
    let held = ranges.chain(producer.ghost_held()).flat_map(|range| {
        let epochs = range.first.0..=range.last.0;
        epochs.map(move |epoch| Identity::new(range.producer_id, ProducerEpoch(epoch)))
    });
    seeded.into_iter().chain(held).take(TXNS as usize).collect()
}

/// The instance knows only its first and its latest. The logs show those in between.
fn held_under_tv1(world: &System, state: &Actors, producer: &Producer) -> List<Identity, 6> {
    let (Some(first), Some(latest)) = (producer.first_identity, producer.identity) else {
        return List::new();
    };
    let last = producer.txn - u8::from(producer.phase == Phase::Bumping);
    let scripted = world.scenario.workloads[usize::from(producer.index.0)].transactions;
    let held = |nth: u8| {
        if nth == 0 {
            return first;
        }
        if nth == last || nth + 1 == scripted {
            return latest;
        }
        let decisions = state.log.committed.iter().flatten();
        let records = state.partitions.iter().flat_map(|it| &it.log);
        let mut traces = records
            .map(|it| (it.ghost, it.identity))
            .chain(decisions.map(|it| (it.ghost, it.identity())));
        let ghost = Ghost::of(producer.index, nth, world.scenario.ghost_key);
        traces.find(|it| it.0 == ghost).map_or(latest, |it| it.1)
    };
    (0..=last).map(held).collect()
}

pub(super) fn current_txn(world: &System, state: &Actors, producer: &Producer) -> Value {
    let count = held_by(world, state, producer).len();
    nth_txn(producer.index, count.saturating_sub(1))
}

/// A value as traces write it. `P#1` is the second transaction of instance P,
/// and `P#1.0` is the record that the first item of its script sends.
pub(crate) fn text(sort: Sort, value: Value) -> String {
    match sort {
        Sort::Instance | Sort::Txn | Sort::Record | Sort::IdAndEpoch if value == 0 => {
            "unused".to_owned()
        }
        Sort::Instance => ProducerIndex(value as u8 - 1).to_string(),
        Sort::Txn => format!("{}#{}", text(Sort::Instance, value / TXNS), value % TXNS),
        Sort::Record => format!("{}.{}", text(Sort::Txn, value / RECORDS), value % RECORDS),
        Sort::Partition => format!("p{value}"),
        Sort::IdAndEpoch => format!("{}/{}", value >> 16, value as i16),
        Sort::Bool => (value != 0).to_string(),
        Sort::Phase => PHASES[value as usize].to_owned(),
        Sort::Offset | Sort::ProducerId | Sort::Coordinator | Sort::Epoch | Sort::Time => {
            value.to_string()
        }
    }
}

/// The inverse of [`text`], for the sorts of parameters.
pub(crate) fn parse(sort: Sort, word: &str) -> Option<Value> {
    let numbered = |separator, of, limit| {
        let (whole, part) = word.split_once(separator)?;
        Some(parse(of, whole)? * limit + part.parse::<Value>().ok()?)
    };
    match sort {
        Sort::Txn => numbered('#', Sort::Instance, TXNS),
        Sort::Record => numbered('.', Sort::Txn, RECORDS),
        Sort::IdAndEpoch => numbered('/', Sort::ProducerId, pair(1, 0)),
        _ => (0..4).find(|value| text(sort, *value) == word),
    }
}
