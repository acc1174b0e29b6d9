//! The scene of the connections model: the producer's transactions, and the requests in flight on each connection.

use super::scene::{Cell, Client, Fate, Log, Scene, Status, Transaction, Write};
use crate::export::palette::Label;
use crate::notation::{Actor, nth_transaction};
use fencepost_spec::types::{BrokerId, ProducerIndex};
use fencepost_spec::view::Object;
use fencepost_spec_models::connections::{
    Api, Connection, Connections, MAX_BATCHES, Request, State, record,
};

const PRODUCER: ProducerIndex = ProducerIndex(0);

pub(super) fn scene(model: &Connections, state: &State) -> Scene {
    let (log, count) = (&state.log, model.scenario.transactions);
    let activity = match state.is_rejected() {
        true => "stopped",
        false if state.transaction() == count => "finished",
        false => "running",
    };
    let clauses = vec![format!("epoch {}", state.epoch()), activity.to_owned()];
    let begun = 0..count.min(state.transaction() + 1);
    let client = Client {
        status: Status::new(PRODUCER, Actor::Producer(PRODUCER), clauses),
        transactions: begun.map(|number| transaction(state, number)).collect(),
    };
    let open = if log.is_ongoing() {
        "a transaction is Ongoing"
    } else {
        "no transaction is open"
    };
    let coordinator = vec![
        format!("on {}", state.leader(0)),
        format!("epoch {}", log.epoch),
        open.to_owned(),
    ];
    let mut group = vec![format!("committed offset {}", log.committed_offset)];
    if let Some(offset) = log.pending_offset {
        group.push(format!("pending offset {offset}"));
    }
    Scene {
        clients: vec![client],
        logs: state.connections.iter().map(connection).collect(),
        others: vec![
            Status::new(BrokerId(0), Actor::Coordinator(None), coordinator),
            Status::new(Object::Group, Actor::Group, group),
        ],
    }
}

fn transaction(state: &State, number: u8) -> Transaction {
    let mut writes = Vec::new();
    // The model does not retain an aborted record.
    for batch in 0..MAX_BATCHES {
        let fate = if state.log.committed_records & record(number, batch) != 0 {
            Fate::committed("delivered")
        } else if state.log.pending_records & record(number, batch) != 0 {
            Fate::undecided("open")
        } else {
            continue;
        };
        writes.push(Write {
            object: None,
            name: format!("batch {batch}"),
            fate,
        });
    }
    Transaction {
        object: Object::Transaction(PRODUCER, number),
        label: Some(Label(number.into())),
        name: nth_transaction(PRODUCER, number),
        told: Fate::of_outcome(&state.outcome(number).into()),
        writes,
    }
}

fn connection(connection: &Connection) -> Log {
    let mut notes = vec![connection.describe()];
    if connection.is_abandoned() {
        notes.push(format!("{PRODUCER} has left it"));
    }
    Log {
        key: format!("connection {}", connection.id),
        title: format!("Connection {}", connection.id),
        notes,
        cells: connection.in_flight.iter().map(request).collect(),
        ..Log::default()
    }
}

fn request(request: &Request) -> Cell {
    let mut details = format!("epoch {}", request.epoch);
    if request.api == Api::Produce {
        let batch = request.batch;
        details += &format!(" p{} seq {}", batch.partition, batch.sequence);
    }
    Cell {
        label: Some(Label(request.transaction.into())),
        lines: vec![request.api.name().to_owned(), details],
        fate: Some(Fate::undecided("in flight")),
        ..Cell::default()
    }
}
