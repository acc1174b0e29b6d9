//! The consumers, and each producer with its transactions and their writes.

use super::Reader;
use crate::export::drawing::scene::{Client, Fate, Log, Shape, Status, Transaction, Write};
use crate::notation::{Actor, Names};
use fencepost_spec::actors::partition::Record;
use fencepost_spec::actors::producer::{Outcome, Workload};
use fencepost_spec::types::{Ghost, IsolationLevel, ProducerIndex};
use fencepost_spec::view::{Object, Value};
use itertools::Itertools;

pub(super) fn producer(view: Reader<'_>, index: ProducerIndex, logs: &[Log]) -> Client {
    let workload = view.world.workload(index);
    let transactions = match workload.transactional_id {
        Some(_) => (0..workload.transactions)
            .filter_map(|number| transaction(view, index, number, logs))
            .collect(),
        None => Vec::from_iter(sends(view, index, logs)),
    };
    Client {
        status: status(view, index, workload),
        transactions,
    }
}

fn status(view: Reader<'_>, index: ProducerIndex, workload: &Workload) -> Status {
    let object = Object::Producer(index);
    let mut clauses = Vec::from_iter(view.identity(object));
    let newest = workload
        .transactional_id
        .and_then(|id| view.state.ghost_newest[usize::from(id.0)]);
    if let Some(newest) = newest
        && newest != index
        && !clauses.is_empty()
    {
        clauses.push(format!("zombie: replaced by {newest}"));
    }
    let mut awaited = Vec::new();
    if let Value::Name(request) = view.get(object, "request") {
        awaited.push(request.to_owned());
    }
    for batch in view.list(object, "batches") {
        let (partition, sequence) = (view.get(batch, "partition"), view.get(batch, "sequence"));
        awaited.push(format!("Produce to {partition} (seq {sequence})"));
    }
    clauses.push(match view.get(object, "state").to_string().as_str() {
        "Unstarted" => "not started".to_owned(),
        "Done" => "finished".to_owned(),
        "Crashed" => "crashed".to_owned(),
        "Fatal" => "stopped".to_owned(),
        "Prepared" => "prepared, waits for the database".to_owned(),
        _ if awaited.is_empty() => "running".to_owned(),
        _ => format!("waits for {}", awaited.join(", ")),
    });
    Status::new(object, Actor::Producer(index), clauses)
}

/// `None` until it begins.
fn transaction(
    view: Reader<'_>,
    producer: ProducerIndex,
    number: u8,
    logs: &[Log],
) -> Option<Transaction> {
    let object = Object::Transaction(producer, number);
    let ghost = Ghost::of(producer, number, view.world.scenario.ghost_key);
    let writes = writes(view, logs, |record| record.ghost == ghost);
    let outcome = view.get(object, "outcome");
    let is_current = view.get(producer.into(), "current transaction") == Value::Object(object)
        && view.identity(producer.into()).is_some();
    if writes.is_empty() && outcome == Value::from(Outcome::Open) && !is_current {
        return None;
    }
    let mut name = view.world.transaction(ghost);
    if let Value::Name(decision) = view.get(object, "decision") {
        name += &format!(" (database: {})", decision.to_lowercase());
    }
    Some(Transaction {
        object,
        label: view.label(&object.into(), None),
        name,
        told: Fate::of_outcome(&outcome),
        writes,
    })
}

/// The records of a producer without transactions; `None` until it has a producer ID.
fn sends(view: Reader<'_>, index: ProducerIndex, logs: &[Log]) -> Option<Transaction> {
    let producer = &view.state.producers[usize::from(index.0)];
    let id = producer.identity?.producer_id;
    let acknowledged = (0..u8::BITS).filter(|at| producer.acked & (1 << at) != 0);
    let acknowledged = acknowledged.map(|at| format!("#{}", at + 1)).join(", ");
    Some(Transaction {
        object: Object::Transaction(index, 0),
        label: None,
        name: "no transaction".to_owned(),
        told: match acknowledged.is_empty() {
            true => Fate::undecided("nothing yet"),
            false => Fate::committed(&format!("{acknowledged} written")),
        },
        writes: writes(view, logs, |record| record.identity.producer_id == id),
    })
}

fn writes(view: Reader<'_>, logs: &[Log], is_own: impl Fn(&Record) -> bool) -> Vec<Write> {
    let mut writes = Vec::new();
    let cells = logs.iter().flat_map(|log| &log.cells);
    for cell in cells.filter(|cell| cell.shape == Shape::Record) {
        if let (Some(Object::Record(index, offset)), Some(fate)) = (cell.object, &cell.fate)
            && let Some(record) = view.state.partitions[usize::from(index.0)].record_at(offset)
            && is_own(record)
        {
            let name = write_name(view, view.world.partition(index), record);
            writes.push(Write {
                object: cell.object,
                name,
                fate: fate.clone(),
            });
        }
    }
    writes
}

fn write_name(view: Reader<'_>, partition: Actor, record: &Record) -> String {
    let (scenario, value) = (&view.world.scenario, record.payload.0);
    let place = format!("{partition} offset {}", record.offset.0);
    match record.ghost.ghost_reveal(scenario.ghost_key) {
        _ if partition == Actor::Group => format!("consumer offset {value}"),
        None => format!("#{value} at {place}"),
        Some((producer, _)) if view.world.workload(producer).processes_input() => {
            format!("{place} (input {value})")
        }
        Some(_) => place,
    }
}

pub(super) fn consumers(view: Reader<'_>) -> impl Iterator<Item = Status> {
    let consumers = (0..).zip(view.list(Object::State, "consumers"));
    consumers.map(move |(number, consumer)| {
        let partition = view.get(consumer, "partition");
        let mut clauses = vec![match view.number(consumer, "position") {
            Some(position) => format!("at offset {position} of {partition}"),
            None => format!("has no position in {partition} yet"),
        }];
        if view.get(consumer, "isolation level") == Value::from(IsolationLevel::ReadUncommitted) {
            clauses.push("read_uncommitted".to_owned());
        }
        Status::new(consumer, view.world.consumer(number), clauses)
    })
}
