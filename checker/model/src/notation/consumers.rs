//! What a step does to the consumers, as rows.

use super::names::Names;
use super::row::{Meaning, Row};
use fencepost_spec::actors::consumer::{Consumer, ConsumerStep, FetchStage, read_committed_view};
use fencepost_spec::actors::partition::{AbortedTxn, Record};
use fencepost_spec::system::{Action, Actors, System, World};
use fencepost_spec::types::{IsolationLevel, Offset, PartitionIndex};
use std::ops::Range;

/// `action` is `None` for a step of another model, such as the flush that releases a response.
pub(super) fn effects(world: &System, action: Option<&Action>, states: [&Actors; 2]) -> Vec<Row> {
    let [before, after] = states;
    let mut rows = Vec::new();
    for (number, (old, new)) in (0..).zip(before.consumers.iter().zip(&after.consumers)) {
        let is_member = world.scenario.consumers[usize::from(number)]
            .member
            .is_some();
        let rows_of_step = match action {
            Some(&Action::Consume(own, step)) if own == number => match step {
                ConsumerStep::ReadBound | ConsumerStep::ReadData => progress(world, number, new),
                ConsumerStep::Respond(limit) => response(world, before, number, limit),
                ConsumerStep::Seek(_) => Vec::new(),
            },
            _ if (old.is_assigned, old.position) == (new.is_assigned, new.position) => Vec::new(),
            _ if is_member => {
                let text = format!("continues at the committed offset {}", new.position.0);
                vec![world.consumer(number).landmark(text)]
            }
            _ => released_response(world, after, number, old.position..new.position),
        };
        rows.extend(rows_of_step);
    }
    rows
}

fn progress(world: &System, number: u8, consumer: &Consumer) -> Vec<Row> {
    let end = match consumer.fetch.map(|fetch| fetch.stage) {
        Some(FetchStage::Bounded(bound)) => bound.upper,
        Some(FetchStage::HasData(end)) => end,
        Some(FetchStage::Unbounded) | None => return Vec::new(),
    };
    let text = format!(
        "will return the offsets below {} to {}",
        end.0,
        world.consumer(number)
    );
    vec![world.partition(consumer.partition).internal(text)]
}

fn response(world: &System, before: &Actors, number: u8, limit: Option<Offset>) -> Vec<Row> {
    let consumer = &before.consumers[usize::from(number)];
    let (Some(fetch), Some(delivery)) = (consumer.fetch, world.delivery(before, number, limit))
    else {
        return Vec::new();
    };
    let fetched = Fetched {
        partition: consumer.partition,
        offsets: fetch.offset..delivery.response.end,
        aborted: &delivery.response.aborted,
        delivered: &delivery.records,
    };
    fetched.rows(world, number)
}

/// In the journal model, the consumer has no fetch in progress: the broker has held a complete response.
fn released_response(
    world: &System,
    state: &Actors,
    number: u8,
    offsets: Range<Offset>,
) -> Vec<Row> {
    let consumer = &state.consumers[usize::from(number)];
    let partition = state.partition(consumer.partition);
    let mut aborted = partition.aborted_in(offsets.start, offsets.end);
    if consumer.isolation == IsolationLevel::ReadUncommitted {
        aborted.clear();
    }
    let records = partition.log.iter();
    let records = records.filter(|record| offsets.contains(&record.offset));
    let delivered = read_committed_view(records, &aborted);
    let fetched = Fetched {
        partition: consumer.partition,
        offsets,
        aborted: &aborted,
        delivered: &delivered,
    };
    fetched.rows(world, number)
}

/// A Fetch response, and what the consumer delivers of it.
struct Fetched<'a> {
    partition: PartitionIndex,
    offsets: Range<Offset>,
    aborted: &'a [AbortedTxn],
    delivered: &'a [Record],
}

impl Fetched<'_> {
    fn rows(&self, world: &System, number: u8) -> Vec<Row> {
        let (first, end) = (self.offsets.start.0, self.offsets.end.0);
        let mut text = match end.saturating_sub(first) {
            0 => return Vec::new(),
            1 => format!("offset {first}"),
            _ => format!("offsets {first} to {}", end - 1),
        };
        for transaction in self.aborted {
            text += &format!(
                ", aborted: producer ID {} from offset {}",
                transaction.producer_id.0, transaction.first.0
            );
        }
        let consumer = world.consumer(number);
        let meaning = Meaning::Fetched(self.partition, self.delivered.to_vec());
        let leader = world.partition(self.partition);
        let mut rows = vec![Row::message(leader, consumer.clone(), text, meaning)];
        for record in self.delivered {
            let text = format!("delivers offset {}", record.offset.0);
            rows.push(consumer.landmark(text));
        }
        rows
    }
}
