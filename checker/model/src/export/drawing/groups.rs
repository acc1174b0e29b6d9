//! The scenes of the two models of a consumer group: its members, their input, and the group coordinator.

use super::scene::{Cell, Client, Fate, Log, Scene, Shape, Status, Transaction, Write};
use crate::export::palette::Label;
use crate::notation::{Actor, nth_transaction, partition_list as partitions};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::types::TransactionResult::{Abort, Commit};
use fencepost_spec::types::{Offset, PartitionIndex, ProducerIndex};
use fencepost_spec::view::Object;
use fencepost_spec_models::{consumer_group, offsets};

/// A group with one member, whose input topics may be deleted.
pub(super) fn classic(model: &offsets::Group, state: &offsets::State) -> Scene {
    let (mut scene, mut group) = (Scene::default(), Vec::new());
    let (member, producer) = (&state.member, ProducerIndex(0));
    let mut clauses = Vec::new();
    for (index, topic) in (0..model.scenario.topics).zip(state.topics) {
        let at = usize::from(index);
        let committed = state.offsets.committed[at].map(|it| it.offset);
        let is_processed = |offset| state.ghost_processed.contains(&(index, topic.id, offset));
        let (records, note) = match topic.exists {
            true => (model.scenario.inputs, format!("topic ID {}", topic.id)),
            false => (0, "topic deleted".to_owned()),
        };
        scene.logs.push(Log {
            title: format!("Input topic {index}"),
            notes: vec![note],
            ..input(index, records, committed, is_processed)
        });
        clauses.push(format!(
            "at offset {} of topic {index} (topic ID {})",
            member.position[at], member.reads[at]
        ));
        group.push(match committed {
            Some(offset) => format!("committed offset {offset} of topic {index}"),
            None => format!("no committed offset of topic {index}"),
        });
    }
    for pending in &state.offsets.staged {
        let (offset, topic) = (pending.commit.offset, pending.topic);
        group.push(format!("pending offset {offset} of topic {topic}"));
    }
    scene.others = vec![Status::new(Object::Group, Actor::Group, group)];
    scene.logs.push(Log {
        object: Some(Object::Partition(PartitionIndex(model.scenario.topics))),
        key: Actor::Group.to_string(),
        title: "Consumer offsets".to_owned(),
        cells: (0..).zip(&state.log).map(offset_cell).collect(),
        ..Log::default()
    });
    let mut transactions = Vec::new();
    match member.phase {
        offsets::Phase::Reading => clauses = vec!["must fetch its offsets".to_owned()],
        offsets::Phase::Done => clauses = vec!["stopped".to_owned()],
        offsets::Phase::Begun | offsets::Phase::Sent | offsets::Phase::Failed => {
            let outputs = member
                .processed
                .iter()
                .map(|it| output(&format!("topic {}", it.topic), it.number));
            transactions.push(Transaction {
                label: Some(Label(member.transaction.into())),
                name: nth_transaction(producer, member.transaction),
                ..open_transaction(producer, outputs.collect())
            });
        }
    }
    if member.phase == offsets::Phase::Failed {
        clauses.push("must abort".to_owned());
    }
    let status = Status::new(producer, Actor::Producer(producer), clauses);
    scene.clients.push(Client {
        status,
        transactions,
    });
    scene
}

fn offset_cell((offset, record): (u8, &offsets::Record)) -> Cell {
    let of_topic = |topic, value| (Shape::Record, vec![value, format!("topic {topic}")]);
    let (shape, lines) = match record.kind {
        offsets::Kind::Offset(topic, commit) => {
            of_topic(topic, format!("offset {}", commit.offset))
        }
        offsets::Kind::Tombstone(topic) => of_topic(topic, "tombstone".to_owned()),
        offsets::Kind::Marker(Commit) => (Shape::Marker(Commit), vec!["✓ commit".to_owned()]),
        offsets::Kind::Marker(Abort) => (Shape::Marker(Abort), vec!["✗ abort".to_owned()]),
    };
    let label = record.transaction.map(|number| Label(number.into()));
    Cell {
        shape,
        offset: Some(offset),
        label,
        lines,
        ..Cell::default()
    }
}

/// A KIP-848 group.
pub(super) fn consumer(
    model: &consumer_group::ConsumerGroup,
    state: &consumer_group::State,
) -> Scene {
    let mut scene = Scene::default();
    let mut group = vec![format!("group epoch {}", state.coordinator.epoch)];
    for (number, client) in (0..model.scenario.members).zip(&state.clients) {
        let producer = ProducerIndex(number);
        scene.clients.push(member(producer, client));
        if let Some(member) = state.coordinator.members[usize::from(number)] {
            let [assigned, revoking] =
                [member.assigned, member.revoking].map(|it| it.map(|epoch| epoch.is_some()));
            let epoch = member.epoch;
            let mut clause = format!("{producer} at epoch {epoch} with {}", partitions(assigned));
            if revoking.contains(&true) {
                clause += &format!(", revoking {}", partitions(revoking));
            }
            group.push(clause);
        }
    }
    scene.others = vec![Status::new(Object::Group, Actor::Group, group)];
    for (at, records) in model.scenario.inputs.into_iter().enumerate() {
        let is_processed = |offset| offset < state.ghost_processed[at];
        let log = input(at as u8, records, Some(state.committed[at]), is_processed);
        scene.logs.push(log);
    }
    scene
}

fn member(producer: ProducerIndex, client: &consumer_group::Client) -> Client {
    let clauses = match client.epoch {
        0 => vec!["not in the group".to_owned()],
        epoch => vec![
            format!("member epoch {epoch}"),
            format!("owns {}", partitions(client.owned)),
        ],
    };
    let transaction = client.transaction.map(|open| {
        let mut writes = vec![output(&format!("p{}", open.partition), open.offset - 1)];
        writes.extend(open.response.map(|response| Write {
            object: None,
            name: format!("consumer offset {}", open.offset),
            fate: response.map_or_else(
                |_| Fate::aborted("rejected"),
                |()| Fate::undecided("pending"),
            ),
        }));
        Transaction {
            name: format!("{producer}'s transaction, at member epoch {}", open.epoch),
            ..open_transaction(producer, writes)
        }
    });
    Client {
        status: Status::new(producer, Actor::Producer(producer), clauses),
        transactions: Vec::from_iter(transaction),
    }
}

/// Neither model retains a transaction that has ended.
fn open_transaction(producer: ProducerIndex, writes: Vec<Write>) -> Transaction {
    let told = Fate::of_outcome(&Outcome::Open.into());
    Transaction {
        object: Object::Transaction(producer, 0),
        label: None,
        name: String::new(),
        told,
        writes,
    }
}

fn output(source: &str, record: u8) -> Write {
    Write {
        object: None,
        name: format!("output for record {record} of {source}"),
        fate: Fate::undecided("open"),
    }
}

fn input(index: u8, records: u8, committed: Option<u8>, is_processed: impl Fn(u8) -> bool) -> Log {
    let cell = |offset| Cell {
        object: Some(Object::Record(PartitionIndex(index), Offset(offset))),
        offset: Some(offset),
        lines: vec!["input".to_owned()],
        fate: Some(match is_processed(offset) {
            true => Fate::committed("processed"),
            false => Fate::undecided("unprocessed"),
        }),
        ..Cell::default()
    };
    let bound = |offset: u8| {
        (
            offset.min(records).into(),
            format!("committed offset {offset}"),
        )
    };
    Log {
        object: Some(Object::Partition(PartitionIndex(index))),
        key: format!("p{index}"),
        title: format!("Input p{index}"),
        cells: (0..records).map(cell).collect(),
        stable: committed.map(bound),
        ..Log::default()
    }
}
