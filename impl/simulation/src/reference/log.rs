//! One partition with everything that was ever appended to it.

use std::collections::BTreeMap;

use fencepost_storage::Position;

use super::batch::{Batch, Record};
use super::timeline::Timeline;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Bounds {
    pub start: i64,
    pub stable: i64,
    pub end: i64,
    /// When they were committed.
    pub time: i64,
}

impl Bounds {
    /// The end of what a consumer may read.
    pub(crate) fn readable(&self, is_read_committed: bool) -> i64 {
        if is_read_committed {
            self.stable
        } else {
            self.end
        }
    }
}

#[derive(Debug)]
pub(crate) struct Appended {
    pub batch: Batch,
    pub position: Position,
    /// When the leader proposed it. A checkpoint can date it long before the monitor learns of its commit.
    pub proposed_at: i64,
    /// The monitor's number of the transaction that sent it.
    pub transaction: Option<usize>,
    /// The index of the marker that ended its transaction, and whether that commits.
    pub ended_by: Option<(usize, bool)>,
}

impl Appended {
    pub(crate) fn is_aborted(&self) -> bool {
        matches!(self.ended_by, Some((_, false)))
    }

    /// Whether `read_committed` consumers receive its records.
    pub(crate) fn is_committed_data(&self) -> bool {
        !self.batch.raw.header().is_transactional || matches!(self.ended_by, Some((_, true)))
    }
}

/// What a partition must remember of a producer until it expires.
#[derive(Debug, Default)]
pub(crate) struct ProducerState {
    pub epoch: i16,
    /// The sequence ranges of the batches of that epoch.
    pub sequences: Vec<(i64, i64)>,
    pub last_timestamp: i64,
    /// When its last batch or marker was committed.
    pub last_time: i64,
    /// The indexes of the batches of its open transaction.
    pub open: Vec<usize>,
}

#[derive(Debug)]
pub(crate) struct Log {
    pub created: Position,
    pub batches: Vec<Appended>,
    pub bounds: Timeline<Bounds>,
    pub producers: BTreeMap<i64, ProducerState>,
}

impl Log {
    pub(super) fn new(created: Position) -> Self {
        Self {
            created,
            batches: Vec::new(),
            bounds: Timeline::new(Bounds::default()),
            producers: BTreeMap::new(),
        }
    }

    pub(super) fn append(
        &mut self,
        batch: Batch,
        transaction: Option<usize>,
        position: Position,
        proposed_at: i64,
        time: i64,
    ) {
        let index = self.batches.len();
        if let Some((id, epoch)) = batch.producer() {
            let state = self.producers.entry(id).or_default();
            if std::mem::replace(&mut state.epoch, epoch) != epoch {
                state.sequences.clear();
            }
            (state.last_timestamp, state.last_time) = (batch.max_timestamp(), time);
            if let Some(commits) = batch.marker() {
                for open in state.open.drain(..) {
                    self.batches[open].ended_by = Some((index, commits));
                }
            } else {
                state.sequences.push(batch.sequences());
                state
                    .open
                    .extend(batch.raw.header().is_transactional.then_some(index));
            }
        }
        let (start, end) = (self.bounds.latest().start, batch.next());
        self.batches.push(Appended {
            batch,
            position,
            proposed_at,
            transaction,
            ended_by: None,
        });
        self.set_bounds(start, end, position, time);
    }

    pub(super) fn delete_below(&mut self, start: i64, position: Position, time: i64) {
        self.set_bounds(start, self.bounds.latest().end, position, time);
    }

    fn set_bounds(&mut self, start: i64, end: i64, position: Position, time: i64) {
        let first_open = self.open_transactions().map(|it| it.batch.base()).min();
        let stable = first_open.unwrap_or(end).max(start);
        self.bounds.push(
            position,
            Bounds {
                start,
                stable,
                end,
                time,
            },
        );
    }

    /// The first batch of each open transaction.
    pub(crate) fn open_transactions(&self) -> impl Iterator<Item = &Appended> {
        let first = self.producers.values().filter_map(|it| it.open.first());
        first.map(|it| &self.batches[*it])
    }

    /// The index of the first batch that ends after `offset`.
    pub(crate) fn index_of(&self, offset: i64) -> usize {
        self.batches.partition_point(|it| it.batch.next() <= offset)
    }

    /// The batches that end after `offset`.
    pub(crate) fn from(&self, offset: i64) -> &[Appended] {
        &self.batches[self.index_of(offset)..]
    }

    /// Whether a later committed record has the same key.
    pub(crate) fn is_superseded(&self, record: &Record) -> bool {
        let later = self
            .from(record.offset)
            .iter()
            .filter(|it| it.is_committed_data());
        later
            .flat_map(|it| it.batch.records())
            .any(|it| it.offset > record.offset && it.key == record.key)
    }
}
