//! The input and the result of an explanation.

use crate::notation::{Actor, Event, Meaning, Names};
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind, decided};
use fencepost_spec::actors::producer::Outcome;
use fencepost_spec::properties::known_outcome;
use fencepost_spec::system::{Actors, System};
use fencepost_spec::types::{Ghost, ProducerIndex, TransactionResult, TransactionalId};
use fencepost_spec::view::Object;

pub struct Harm {
    /// Whole sentences.
    pub text: String,
    /// For a violation inside a broker, what an application can observe if the run continues.
    pub consequence: Option<String>,
    /// The damaged transactions, which the chart follows. If there are none, it follows all.
    pub(crate) transactions: Vec<Ghost>,
    /// The parts of the last state that show it, each with the few words that the drawing puts beside it.
    pub(crate) marks: Vec<(Object, String)>,
}

impl Harm {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self::to(&[], text.into())
    }

    pub(crate) fn to(transactions: &[Ghost], text: String) -> Self {
        let mut transactions = transactions.to_vec();
        transactions.retain(|ghost| *ghost != Ghost::NONE);
        Self {
            text,
            consequence: None,
            transactions,
            marks: Vec::new(),
        }
    }

    pub(crate) fn mark(mut self, object: impl Into<Object>, text: impl Into<String>) -> Self {
        self.marks.push((object.into(), text.into()));
        self
    }
}

/// A run whose last state violates a property.
pub struct History<'a, S> {
    /// One longer than `events`.
    pub states: &'a [S],
    pub events: Vec<&'a Event>,
    /// The index of the state from which on the property is violated.
    pub since: usize,
}

impl<S> History<'_, S> {
    pub(crate) fn last(&self) -> &S {
        &self.states[self.events.len()]
    }

    /// The states before and after the violating step.
    pub(crate) fn violating_step(&self) -> [&S; 2] {
        [
            &self.states[self.since.saturating_sub(1)],
            &self.states[self.since],
        ]
    }

    /// The same run, as its protocol actors see it.
    pub(crate) fn evidence<'a>(
        &'a self,
        world: &'a System,
        actors: fn(&S) -> Option<&Actors>,
    ) -> Option<Evidence<'a>> {
        let [before, after] = self.violating_step().map(actors);
        Some(Evidence {
            world,
            before: before?,
            after: after?,
            last: actors(self.last())?,
            events: &self.events[..self.since],
        })
    }
}

pub(crate) struct Evidence<'a> {
    pub(super) world: &'a System,
    /// The states around the violating step.
    pub(super) before: &'a Actors,
    pub(super) after: &'a Actors,
    pub(super) last: &'a Actors,
    /// Up to and including the violating step.
    pub(super) events: &'a [&'a Event],
}

/// A record or consumer offset in a log of the last state.
pub(crate) struct Write<'a> {
    pub partition: &'a Partition,
    pub record: &'a Record,
    pub actor: Actor,
    pub result: Option<TransactionResult>,
}

impl From<&Write<'_>> for Object {
    fn from(write: &Write<'_>) -> Self {
        Self::Record(write.partition.index, write.record.offset)
    }
}

impl Write<'_> {
    pub(crate) fn is_committed(&self) -> bool {
        self.result == Some(TransactionResult::Commit)
    }

    pub(super) fn is_consumer_offset(&self) -> bool {
        self.actor == Actor::Group
    }

    /// As in "record at offset 0 of p0".
    pub(crate) fn name(&self) -> String {
        if self.is_consumer_offset() {
            return format!("consumer offset {}", self.record.payload.0);
        }
        let offset = self.record.offset.0;
        format!("record at offset {offset} of {}", self.actor)
    }

    /// A harm to its transaction, with `mark` beside it in the drawing.
    pub(super) fn harm(&self, text: String, mark: &str) -> Harm {
        Harm::to(&[self.record.ghost], text).mark(self, mark)
    }

    /// The marker that decides it.
    pub(super) fn marker(&self) -> Option<&Record> {
        self.partition.log.iter().find(|marker| {
            self.record.transactional
                && marker.offset > self.record.offset
                && marker.identity.producer_id == self.record.identity.producer_id
                && matches!(marker.kind, RecordKind::Marker(_))
        })
    }
}

impl<'a> Evidence<'a> {
    pub(crate) fn writes(&self) -> impl Iterator<Item = Write<'a>> + use<'a> {
        let world = self.world;
        self.last.partitions.iter().flat_map(move |partition| {
            let data = partition
                .log
                .iter()
                .filter(|it| it.kind == RecordKind::Data);
            data.map(move |record| Write {
                partition,
                record,
                actor: world.partition(partition.index),
                result: decided(&partition.log, record),
            })
        })
    }

    pub(crate) fn writes_of(&self, transaction: Ghost) -> impl Iterator<Item = Write<'a>> {
        self.writes()
            .filter(move |write| write.record.ghost == transaction)
    }

    /// What the violating step does.
    pub(super) fn violation(&self) -> impl Iterator<Item = &Meaning> {
        self.events
            .last()
            .into_iter()
            .flat_map(|event| event.meanings())
    }

    pub(super) fn ghost(&self, producer: ProducerIndex, number: u8) -> Ghost {
        Ghost::of(producer, number, self.world.scenario.ghost_key)
    }

    pub(super) fn owner(&self, transaction: Ghost) -> Option<(ProducerIndex, u8)> {
        transaction.ghost_reveal(self.world.scenario.ghost_key)
    }

    /// A transaction as an object of the view, or the whole state if it is no application's.
    pub(crate) fn transaction(&self, ghost: Ghost) -> Object {
        match self.owner(ghost) {
            Some((producer, number)) => Object::Transaction(producer, number),
            None => Object::State,
        }
    }

    /// The transaction log's last replicated entries.
    pub(super) fn entries(&self) -> impl Iterator<Item = (TransactionalId, &TransactionMetadata)> {
        let entries = (0..).map(TransactionalId).zip(&self.last.log.committed);
        entries.filter_map(|(id, entry)| Some((id, entry.as_ref()?)))
    }

    /// What the applications know of a transaction.
    pub(super) fn outcome(&self, transaction: Ghost) -> Option<Outcome> {
        let (producer, number) = self.owner(transaction)?;
        Some(known_outcome(self.world, self.last, producer, number))
    }
}
