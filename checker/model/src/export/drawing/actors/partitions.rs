//! A partition as a row of cells, with its last stable offset and high watermark. Its followers are rows below it.

use super::{Reader, follower_log};
use crate::export::drawing::scene::{Cell, Fate, Log, Shape};
use crate::export::drawing::storage::{Replica, Storage};
use crate::notation::{Actor, Names};
use fencepost_spec::actors::consumer::read_committed_view;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind, decided};
use fencepost_spec::system::World;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Ghost, IsolationLevel, Offset, PartitionIndex};
use fencepost_spec::view::Object;

pub(super) fn logs(view: Reader<'_>, storage: &Storage<'_>, partition: &Partition) -> Vec<Log> {
    let mut logs = vec![leader(view, storage, partition)];
    for follower in &storage.followers {
        if let Replica::Partition(index, records) = &follower.copy
            && *index == partition.index
        {
            // The view shows a partition's leader, so this reads a state in which the follower leads.
            let mut state = view.state.clone();
            state.partitions[usize::from(index.0)].log = records.iter().copied().collect();
            let view = Reader {
                state: &state,
                ..view
            };
            let end = records.last().map_or(0, |last| last.offset.0 + 1);
            let cells = (0..end).map(|offset| cell(view, *index, Offset(offset)));
            logs.push(Log {
                cells: cells.collect(),
                ..follower_log(follower, &logs[0].key)
            });
        }
    }
    logs
}

fn leader(view: Reader<'_>, storage: &Storage<'_>, partition: &Partition) -> Log {
    let (index, object) = (partition.index, Object::Partition(partition.index));
    let name = view.world.partition(index);
    let mut log = Log {
        object: Some(object),
        key: name.to_string(),
        title: name.title(),
        ..Log::default()
    };
    if name == Actor::Group {
        log.title = "Consumer offsets".to_owned();
    }
    for (flag, note) in [
        ("deleted", "topic deleted"),
        ("recovering", "leader is recovering"),
    ] {
        if view.is(object, flag) {
            log.notes.push(note.to_owned());
        }
    }
    let watermark = storage.high_watermarks[usize::from(index.0)];
    if let Some(stable) = view.number(object, "last stable offset") {
        let stable = stable.min(fetch_limit(partition, watermark).0.into());
        log.stable = Some((stable as usize, format!("last stable offset {stable}")));
    }
    let position = usize::from(watermark.0);
    log.high_watermark = Some((position, format!("high watermark {position}")));
    for offset in (0..partition.log_end.0).map(Offset) {
        let mut cell = cell(view, index, offset);
        if let Some(record) = partition.record_at(offset) {
            cell.object = Some(Object::Record(index, offset));
            cell.is_volatile = offset >= watermark || storage.volatile.contains(&(index, offset));
            if record.kind == RecordKind::Data {
                cell.fate = Some(fate(view, partition, record, watermark));
            }
        }
        if cell.is_volatile {
            match &mut cell.fate {
                Some(fate) if fate.result.is_some() => {
                    fate.text += &format!(", {}", storage.volatility)
                }
                fate => *fate = Some(Fate::undecided(storage.volatility)),
            }
        }
        log.cells.push(cell);
    }
    log
}

fn cell(view: Reader<'_>, index: PartitionIndex, offset: Offset) -> Cell {
    let object = Object::Record(index, offset);
    let gap = Cell {
        shape: Shape::Gap,
        offset: Some(offset.0),
        ..Cell::default()
    };
    let Some(record) = view.state.partition(index).record_at(offset) else {
        return Cell {
            lines: vec!["no record".to_owned()],
            ..gap
        };
    };
    let is_consumer_offset = view.world.partition(index) == Actor::Group;
    let (shape, content) = match view.get(object, "type").to_string().as_str() {
        "CommitMarker" => (Shape::Marker(Commit), "✓ commit".to_owned()),
        "AbortMarker" => (Shape::Marker(Abort), "✗ abort".to_owned()),
        "Emptied" => (Shape::Gap, "empty batch".to_owned()),
        _ if is_consumer_offset => (Shape::Record, format!("offset {}", record.payload.0)),
        _ if record.ghost == Ghost::NONE => (Shape::Record, format!("#{}", record.payload.0)),
        _ => (Shape::Record, "record".to_owned()),
    };
    let mut identity = view.identity(object).unwrap_or_default();
    // A consumer offset has no sequence number.
    if let Some(sequence) = view.number(object, "sequence")
        && !is_consumer_offset
    {
        identity += &format!(" seq {sequence}");
    }
    let decision = match shape {
        Shape::Marker(result) => Some(result),
        _ => None,
    };
    Cell {
        shape,
        label: view.label(&view.get(object, "transaction"), decision),
        lines: vec![content, identity],
        ..gap
    }
}

/// The records below the high watermark.
fn replicated(partition: &Partition, watermark: Offset) -> &[Record] {
    &partition.log[..partition.log.partition_point(|it| it.offset < watermark)]
}

/// Our broker's state machine runs ahead of its storage. A fetch gets only what is durable, with a durable outcome.
fn fetch_limit(partition: &Partition, watermark: Offset) -> Offset {
    if watermark == partition.high_watermark {
        return partition.log_end;
    }
    let durable = replicated(partition, watermark);
    let mut data = durable.iter().filter(|it| it.kind == RecordKind::Data);
    let undecided = data.find(|record| decided(durable, record).is_none());
    undecided.map_or(watermark, |record| record.offset)
}

/// For a read_committed consumer or, for a consumer offset, for the next owner of the input.
fn fate(view: Reader<'_>, partition: &Partition, record: &Record, watermark: Offset) -> Fate {
    if partition.deleted {
        return Fate::aborted("deleted");
    }
    let result = match record.offset < watermark {
        true => decided(replicated(partition, watermark), record),
        false => None,
    };
    if let Some(group) = &view.state.group
        && view.world.partition(partition.index) == Actor::Group
    {
        let is_published = group.ghost_published.contains(&record.ghost);
        // A commit that the group has applied ahead of its storage has not taken effect.
        let is_ahead = result != decided(&partition.log, record);
        return match result {
            Some(Abort) => Fate::aborted("discarded"),
            _ if is_published && !is_ahead => Fate::committed("committed"),
            Some(Commit) => Fate::undecided("not applied"),
            None => Fate::undecided("pending"),
        };
    }
    // A fetch decides this, not the marker: a leader whose index of aborted transactions is wrong serves aborted records.
    let bound = partition.upper_bound(&view.world.rules.fetch, IsolationLevel::ReadCommitted);
    let end = bound.map_or(Offset(0), |bound| {
        bound.upper.min(fetch_limit(partition, watermark))
    });
    let fetched = partition.log.iter().filter(|it| it.offset < end);
    match result {
        _ if read_committed_view(fetched, &partition.aborted).contains(record) => {
            Fate::committed("delivered")
        }
        _ if record.offset < end => Fate::aborted("skipped"),
        Some(Commit) => Fate::committed("committed"),
        Some(Abort) => Fate::aborted("aborted"),
        None => Fate::undecided("open"),
    }
}
