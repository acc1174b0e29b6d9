//! Facts about what consumers receive and skip.

use crate::actors::consumer::{ConsumerStep, read_committed_view};
use crate::actors::partition::{Partition, Record, RecordKind, decided};
use crate::condition::{Fact, Txn};
use crate::system::Action;
use crate::system::{Actors, System, World};
use crate::types::{IsolationLevel, Offset};
use std::ops::Range;

/// The scenario's consumers that a name stands for: `a consumer` is any that is read_committed.
pub fn named(world: &System, who: Option<u8>) -> impl Iterator<Item = u8> {
    let consumers = (0..).zip(&world.scenario.consumers);
    consumers.filter_map(move |(n, subscription)| {
        let is_read_committed = subscription.isolation == IsolationLevel::ReadCommitted;
        who.map_or(is_read_committed, |who| who == n).then_some(n)
    })
}

/// Whether the step completes a fetch that makes the fact true.
pub(super) fn in_fetch(world: &System, from: &Actors, action: &Action, fact: Fact) -> bool {
    let (Fact::Skipped(who, _) | Fact::Received(who, _)) = fact else {
        return false;
    };
    let Action::Consume(n, ConsumerStep::Respond(limit)) = *action else {
        return false;
    };
    let Some(delivery) = world.delivery(from, n, limit) else {
        return false;
    };
    let partition = from.partition(from.consumers[usize::from(n)].partition);
    named(world, who).any(|it| it == n)
        && holds(world, fact, partition, delivery.passed, &delivery.records)
}

/// Whether the fact is true of a new read_committed consumer that reads every data partition now.
pub(super) fn in_log(world: &System, state: &Actors, fact: Fact) -> bool {
    let mut data = state.partitions[..usize::from(world.scenario.partitions)].iter();
    data.any(|partition| in_partition(world, partition, partition.log_end, fact))
}

/// The same for one partition, whose records are durable below `durable_end`. A broker returns no others, and so no transaction
/// whose marker is among them.
pub fn in_partition(
    world: &System,
    partition: &Partition,
    durable_end: Offset,
    fact: Fact,
) -> bool {
    let level = IsolationLevel::ReadCommitted;
    let Some(bound) = partition.upper_bound(&world.rules.fetch, level) else {
        return false;
    };
    let mut end = bound.upper;
    if durable_end < partition.log_end {
        let durable = &partition.log[..partition.log.partition_point(|it| it.offset < durable_end)];
        let mut data = durable.iter().filter(|it| it.kind == RecordKind::Data);
        let undecided = data.find(|record| decided(durable, record).is_none());
        end = end.min(undecided.map_or(durable_end, |record| record.offset));
    }
    read(world, fact, partition, end, level)
}

/// Whether the fact is true of the log below consumer `n`'s position, for a model that does not expose its fetches.
pub fn below_position(world: &System, state: &Actors, n: u8, fact: Fact) -> bool {
    let consumer = &state.consumers[usize::from(n)];
    let partition = &state.partitions[usize::from(consumer.partition.0)];
    read(
        world,
        fact,
        partition,
        consumer.position,
        consumer.isolation,
    )
}

fn read(
    world: &System,
    fact: Fact,
    partition: &Partition,
    end: Offset,
    level: IsolationLevel,
) -> bool {
    let aborted = match level {
        IsolationLevel::ReadCommitted => &partition.aborted[..],
        IsolationLevel::ReadUncommitted => &[],
    };
    let delivered = read_committed_view(partition.log.iter().filter(|it| it.offset < end), aborted);
    holds(world, fact, partition, Offset(0)..end, &delivered)
}

/// Whether a fetch of `range` that delivered these records received, or skipped, a record of the fact's transaction.
fn holds(
    world: &System,
    fact: Fact,
    partition: &Partition,
    range: Range<Offset>,
    delivered: &[Record],
) -> bool {
    let (Fact::Skipped(_, txn) | Fact::Received(_, txn)) = fact else {
        return false;
    };
    partition.log.iter().any(|record| {
        record.kind == RecordKind::Data
            && (range.contains(&record.offset) || delivered.contains(record))
            && is_of(world, txn, record)
            && delivered.contains(record) == matches!(fact, Fact::Received(..))
    })
}

/// Whether the record belongs to the transaction.
pub(super) fn is_of(world: &System, txn: Txn, record: &Record) -> bool {
    let owner = record.ghost.ghost_reveal(world.scenario.ghost_key);
    owner.is_some_and(|(producer, number)| txn == Txn::Of(producer, number))
}
