//! The log's offset range, and its in-memory tail.

use std::cmp::Ordering;

use im::Vector;

use crate::batch::RecordBatch;
use crate::types::Offset;

/// Batches in offset order. Cheap to clone.
///
/// The start and end offsets are stored separately from the batches, so that a log emptied by retention never reuses
/// offsets.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Log {
    batches: Vector<RecordBatch>,
    start: Offset,
    end: Offset,
    /// Batches below this offset were evicted; `None` if none were.
    let_go_below: Option<Offset>,
}

impl Default for Log {
    fn default() -> Self {
        Self::starting_at(Offset::ZERO)
    }
}

impl Log {
    /// An empty log whose first batch will have this offset.
    #[must_use]
    pub fn starting_at(start: Offset) -> Self {
        Self {
            batches: Vector::new(),
            start,
            end: start,
            let_go_below: None,
        }
    }

    /// A log whose batches are all in segments, before those that end after `replay_from` are read again.
    pub(super) fn in_segments(start: Offset, replay_from: Offset) -> Self {
        Self {
            batches: Vector::new(),
            start,
            // The first batch may start below the replay offset, because DeleteRecords does not split batches.
            end: Offset::ZERO,
            let_go_below: Some(replay_from),
        }
    }

    /// The log start offset.
    #[must_use]
    pub fn start_offset(&self) -> Offset {
        self.start
    }

    /// The offset of the next record.
    #[must_use]
    pub fn end_offset(&self) -> Offset {
        self.end
    }

    /// Batches from this offset on are in memory; earlier ones are only in segments.
    #[must_use]
    pub fn held_from(&self) -> Offset {
        self.let_go_below
            .map_or(self.start, |below| below.max(self.start))
    }

    /// Whether no batch has been evicted.
    pub(super) fn is_whole(&self) -> bool {
        self.let_go_below.is_none()
    }

    /// Whether a batch can be added: one that begins below the log end cannot.
    pub(super) fn takes(&self, batch: &RecordBatch) -> bool {
        batch.base_offset() >= self.end
    }

    /// Adds a batch. Returns `false` if it starts below the log end.
    pub(super) fn append(&mut self, batch: RecordBatch) -> bool {
        if !self.takes(&batch) {
            return false;
        }
        self.end = batch.next_offset();
        self.batches.push_back(batch);
        true
    }

    /// Advances the log end offset past batches that have been removed.
    pub(super) fn extend_to(&mut self, end: Offset) {
        self.end = self.end.max(end);
    }

    /// Drops every batch that holds `to` or a later offset.
    pub(super) fn truncate(&mut self, to: Offset) {
        while let Some(last) = self.batches.back()
            && last.next_offset() > to
        {
            self.batches.pop_back();
        }
        let kept = self.batches.back().map(RecordBatch::next_offset);
        self.end = kept.unwrap_or(self.held_from());
    }

    /// Evicts every batch that ends at or before `below`.
    pub(super) fn forget(&mut self, below: Offset) {
        self.drop_first(below);
        // A batch that holds `below` stays, and so does all that comes after it.
        let first = self.batches.front().map(RecordBatch::base_offset);
        let held_from = first.map_or(below, |base| base.min(below));
        if held_from > self.held_from() {
            self.let_go_below = Some(held_from);
        }
    }

    /// Moves the start forward, and drops the batches that lie below it.
    pub(super) fn advance_start(&mut self, to: Offset) {
        if to <= self.start {
            return;
        }
        self.start = to;
        if let Some(dropped_below) = self.drop_first(to) {
            self.let_go_below = self.let_go_below.max(Some(dropped_below));
        }
    }

    /// Drops the batches that end at or before `below`, and returns the end of the last.
    fn drop_first(&mut self, below: Offset) -> Option<Offset> {
        let mut dropped_below = None;
        while let Some(first) = self.batches.front()
            && first.next_offset() <= below
        {
            dropped_below = Some(first.next_offset());
            self.batches.pop_front();
        }
        dropped_below
    }

    /// How many batches end before `offset`.
    fn place_of(&self, offset: Offset) -> usize {
        // Most lookups want the newest batch, and a binary search would touch cold memory.
        if let Some(last) = self.batches.back()
            && last.base_offset() <= offset
        {
            return self.batches.len() - usize::from(last.last_offset() >= offset);
        }
        // No batch compares equal, so the search returns the insertion point.
        let found = self
            .batches
            .binary_search_by(|batch| match batch.last_offset() < offset {
                true => Ordering::Less,
                false => Ordering::Greater,
            });
        found.unwrap_or_else(|between| between)
    }

    /// The in-memory batches, from the one containing `offset` or the next after a gap. Below [`Self::held_from`], evicted batches
    /// are skipped.
    pub fn batches_from(&self, offset: Offset) -> impl Iterator<Item = &RecordBatch> {
        self.batches
            .focus()
            .narrow(self.place_of(offset)..)
            .into_iter()
    }
}
