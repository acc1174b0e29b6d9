//! What the drawing of one state contains, whatever the model. A violation's marks find a part by its [`Object`].

use crate::export::palette::Label;
use crate::notation::Actor;
use fencepost_spec::types::{ProducerId, TransactionResult};
use fencepost_spec::view::{Object, Value};
use itertools::Itertools;

#[derive(Default)]
pub(super) struct Scene {
    pub clients: Vec<Client>,
    pub logs: Vec<Log>,
    /// The coordinators and consumers.
    pub others: Vec<Status>,
}

/// An actor, in a line.
pub(super) struct Status {
    pub object: Object,
    pub title: String,
    pub clauses: Vec<String>,
}

pub(super) struct Client {
    pub status: Status,
    pub transactions: Vec<Transaction>,
}

pub(super) struct Transaction {
    pub object: Object,
    pub label: Option<Label>,
    pub name: String,
    /// What its application knows.
    pub told: Fate,
    pub writes: Vec<Write>,
}

/// A record or consumer offset of a transaction.
pub(super) struct Write {
    /// Its cell, if a log has one.
    pub object: Option<Object>,
    pub name: String,
    pub fate: Fate,
}

/// What has become of a write or a transaction.
#[derive(Clone)]
pub(super) struct Fate {
    /// `None` while it is undecided.
    pub result: Option<TransactionResult>,
    pub text: String,
}

/// A row of cells.
#[derive(Default)]
pub(super) struct Log {
    pub object: Option<Object>,
    /// Whether it is a follower's copy of the leader's row above it.
    pub is_follower: bool,
    /// The value of `data-log`.
    pub key: String,
    pub title: String,
    pub notes: Vec<String>,
    pub cells: Vec<Cell>,
    /// Consumers read, or have read, the cells before it.
    pub stable: Option<Bound>,
    pub high_watermark: Option<Bound>,
}

/// A line between two cells: the number of cells before it, and its text.
pub(super) type Bound = (usize, String);

#[derive(Default)]
pub(super) struct Cell {
    pub object: Option<Object>,
    pub shape: Shape,
    pub offset: Option<u8>,
    pub label: Option<Label>,
    pub lines: Vec<String>,
    pub fate: Option<Fate>,
    /// Whether a crash or an election can still remove it.
    pub is_volatile: bool,
    /// NextProducerId, the producer ID and PrevProducerId of a transaction log entry, while its log has more than one ID.
    pub places: Option<Places>,
    /// The step since which its log has had it. Unset in the drawing of a single state.
    pub step: Option<usize>,
}

pub(super) type Places = [Option<(ProducerId, String)>; 3];

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum Shape {
    #[default]
    Record,
    Marker(TransactionResult),
    /// A transaction log entry, with the result if it is a decision.
    Entry(Option<TransactionResult>),
    /// An offset without a record.
    Gap,
}

impl Scene {
    /// Gives each cell the step of the same cell in the previous scene, or else this step.
    pub(super) fn date_cells(&mut self, step: usize, previous: Option<&Self>) {
        for log in &mut self.logs {
            let old = previous.and_then(|scene| scene.logs.iter().find(|it| it.key == log.key));
            for cell in &mut log.cells {
                let mut cells = old.iter().flat_map(|old| &old.cells);
                let same = cells.find(|it| (it.offset, &it.lines) == (cell.offset, &cell.lines));
                cell.step = same.map_or(Some(step), |it| it.step);
            }
        }
    }

    pub(super) fn transactions(&self) -> impl Iterator<Item = &Transaction> {
        self.clients.iter().flat_map(|client| &client.transactions)
    }

    pub(super) fn cells(&self) -> impl Iterator<Item = &Cell> {
        self.logs.iter().flat_map(|log| &log.cells)
    }

    pub(super) fn has(&self, object: Object) -> bool {
        let mut statuses = self.clients.iter().map(|it| &it.status).chain(&self.others);
        statuses.any(|it| it.object == object)
            || self.transactions().any(|it| it.object == object)
            || self.logs.iter().any(|it| it.object == Some(object))
            || self.cells().any(|it| it.object == Some(object))
    }
}

/// The producer IDs in the [`Places`] of these scenes, in order of appearance.
pub(super) fn producer_ids(scenes: &[Scene]) -> Vec<ProducerId> {
    let places = scenes
        .iter()
        .flat_map(Scene::cells)
        .flat_map(|cell| &cell.places);
    let ids = places.flat_map(|places| places.iter().rev().flatten());
    ids.map(|(id, _)| *id).unique().collect()
}

impl Status {
    pub(super) fn new(object: impl Into<Object>, actor: Actor, clauses: Vec<String>) -> Self {
        Self {
            object: object.into(),
            title: actor.title(),
            clauses,
        }
    }
}

impl Fate {
    pub(super) fn committed(text: &str) -> Self {
        Self {
            result: Some(TransactionResult::Commit),
            text: format!("✓ {text}"),
        }
    }

    pub(super) fn aborted(text: &str) -> Self {
        Self {
            result: Some(TransactionResult::Abort),
            text: format!("✗ {text}"),
        }
    }

    pub(super) fn undecided(text: &str) -> Self {
        Self {
            result: None,
            text: format!("… {text}"),
        }
    }

    /// A transaction's `outcome` in the view.
    pub(super) fn of_outcome(outcome: &Value) -> Self {
        match outcome.to_string().as_str() {
            "Open" => Self::undecided("still open"),
            "CommitRequested" => Self::undecided("commit requested"),
            "AbortRequested" => Self::undecided("abort requested"),
            "CommitAcknowledged" => Self::committed("committed"),
            "AbortAcknowledged" => Self::aborted("aborted"),
            "DefiniteError" => Self::aborted("the commit failed"),
            "Unknown" => Self::undecided("the outcome is unknown"),
            other => Self::undecided(other),
        }
    }
}
