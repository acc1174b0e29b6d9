//! The transaction log of one transactional ID as a row of cells, and what each coordinator has in memory.

use super::{Reader, follower_log};
use crate::export::drawing::scene::{Cell, Fate, Log, Places, Shape, Status};
use crate::export::drawing::storage::{Entry, Replica, Storage};
use crate::notation::{Actor, Names};
use fencepost_spec::actors::coordinator::{Role, TransactionMetadata};
use fencepost_spec::types::BrokerId;
use fencepost_spec::view::{Object, Value};

pub(super) fn logs(view: Reader<'_>, storage: &Storage<'_>, id: Object) -> Vec<Log> {
    let values = |entries: &[Entry]| {
        let own = entries.iter().filter(|(key, _)| Object::Id(*key) == id);
        Vec::from_iter(own.map(|(_, value)| *value))
    };
    let durable = values(&storage.durable_entries);
    let volatile = values(&storage.volatile_entries);
    let mut log = Log {
        object: Some(id),
        key: "transactions".to_owned(),
        title: "Transaction log".to_owned(),
        notes: vec!["latest entries".to_owned()],
        high_watermark: Some((durable.len(), "high watermark".to_owned())),
        ..Log::default()
    };
    if view.list(Object::State, "ids").len() > 1 {
        log.key += &format!(" {id}");
        log.notes[0] += &format!(" of {id}");
    }
    let mut all = durable.iter().chain(&volatile).flatten();
    let rotates = all.any(|it| it.next.is_some() || it.prev_producer_id != it.producer_id);
    for (at, value) in durable.iter().chain(&volatile).enumerate() {
        let mut cell = cell(view, *value);
        if rotates {
            cell.places = value.map(places);
        }
        if at >= durable.len() {
            (cell.is_volatile, cell.fate) = (true, Some(Fate::undecided(storage.volatility)));
        }
        log.cells.push(cell);
    }
    let mut logs = vec![log];
    for follower in &storage.followers {
        if let Replica::TransactionLog(entries) = &follower.copy {
            let cells = values(entries).into_iter().map(|value| cell(view, value));
            logs.push(Log {
                cells: cells.collect(),
                ..follower_log(follower, &logs[0].key)
            });
        }
    }
    logs
}

fn cell(view: Reader<'_>, value: Option<TransactionMetadata>) -> Cell {
    let Some(value) = value else {
        return Cell {
            shape: Shape::Entry(None),
            lines: vec!["tombstone".to_owned()],
            ..Cell::default()
        };
    };
    let (entry, decision) = (Object::Entry(value), value.state.prepared());
    let mut details = view.identity(entry).unwrap_or_default();
    if !value.partitions.is_empty() {
        details += &format!(" {}", view.world.partitions(value.partitions));
    }
    Cell {
        shape: Shape::Entry(decision),
        label: view.label(&view.get(entry, "current transaction"), decision),
        lines: vec![view.get(entry, "state").to_string(), details],
        ..Cell::default()
    }
}

fn places(entry: TransactionMetadata) -> Places {
    [
        entry.next.map(|next| (next.producer_id, next.to_string())),
        Some((entry.producer_id, entry.identity().to_string())),
        Some((entry.prev_producer_id, entry.prev_producer_id.0.to_string())),
    ]
}

pub(super) fn status(view: Reader<'_>, broker: BrokerId) -> Status {
    let (object, mut clauses) = (Object::Coordinator(broker), Vec::new());
    let role = view.get(object, "role");
    if role == Value::from(Role::Loading) {
        clauses.push("is loading the log".to_owned());
    } else if role == Value::from(Role::Follower) && broker == view.state.log.leader {
        clauses.push("is elected, and does not know it yet".to_owned());
    } else if role == Value::from(Role::Follower) {
        clauses.push("follower".to_owned());
    } else {
        if view.get(object, "epoch") != view.get(Object::State, "leader epoch") {
            clauses.push("deposed".to_owned());
        }
        for slot in &view.state.coordinators[usize::from(broker.0)].slots {
            clauses.push(match &slot.metadata {
                Some(entry) => format!("in memory: {}", view.world.entry(Some(entry))),
                None => "in memory: nothing".to_owned(),
            });
        }
    }
    Status::new(object, view.world.coordinator(broker), clauses)
}

pub(super) fn group(view: Reader<'_>) -> Option<Status> {
    let generation = view.number(Object::Group, "generation")?;
    let mut clauses = vec![format!("generation {generation}")];
    clauses.push(match view.number(Object::Group, "committed offset") {
        Some(offset) => format!("committed offset {offset}"),
        None => "is loading the log".to_owned(),
    });
    for pending in view.list(Object::Group, "pending offsets") {
        clauses.push(format!("pending {pending}"));
    }
    Some(Status::new(Object::Group, Actor::Group, clauses))
}
