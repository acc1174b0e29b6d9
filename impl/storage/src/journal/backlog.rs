//! What the journal has made durable and segments do not hold yet.

use std::collections::VecDeque;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use super::entry::{Entry, Position};
use super::files::{FileName, Location, Start};
use crate::disk::Disk;

/// Entries that were written together.
#[derive(Debug)]
pub(crate) struct Chunk {
    /// Where the first of their frames begins, and the place of the first entry there.
    pub(crate) start: Location,
    pub(crate) next: Position,
    /// The place before the first of `entries`.
    pub(crate) applied: Position,
    pub(crate) entries: VecDeque<Entry>,
    /// Where the frame after them begins.
    pub(crate) end: Location,
}

impl Chunk {
    /// What was read back; the journal goes on at `end`.
    pub(crate) fn replayed(
        start: Option<Start>,
        entries: VecDeque<Entry>,
        last: Position,
        end: Location,
    ) -> Self {
        Self {
            start: start.map_or(end, |start| start.at),
            next: start.map_or(Position(1), |start| start.next),
            applied: Position(last.0 - entries.len() as u64),
            entries,
            end,
        }
    }

    /// Bytes of its batches.
    pub(crate) fn bytes(&self) -> usize {
        let batch_bytes = |entry: &Entry| match entry {
            Entry::Batch { batch, .. } => batch.bytes().len(),
            Entry::Metadata(_) => 0,
        };
        self.entries.iter().map(batch_bytes).sum()
    }

    /// Where reading the journal has to begin, with what is left of this chunk and all that comes after it.
    pub(crate) fn begins(&self) -> Start {
        if self.entries.is_empty() {
            return Start {
                at: self.end,
                next: self.applied.next(),
                applied: self.applied,
            };
        }
        Start {
            at: self.start,
            next: self.next,
            applied: self.applied,
        }
    }
}

/// How many files of the journal may wait to be moved into segments before clients have to wait with more.
const MOST_FILES: u64 = 4;

#[derive(Debug)]
pub(crate) struct Backlog {
    queue: Mutex<Queue>,
    journal_file_bytes: u64,
    was_low_on_space: AtomicBool,
}

#[derive(Debug, Default)]
struct Queue {
    chunks: Vec<Chunk>,
    /// Of the batches in `chunks`.
    bytes: usize,
    /// Of those that were taken, and that segments do not hold yet.
    taken_bytes: usize,
    first_needed: Option<FileName>,
}

impl Backlog {
    pub(crate) fn new(journal_file_bytes: u64) -> Self {
        Self {
            queue: Mutex::default(),
            journal_file_bytes,
            was_low_on_space: AtomicBool::new(false),
        }
    }

    pub(crate) fn push(&self, chunk: Chunk) {
        let bytes = chunk.bytes();
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.bytes += bytes;
        queue.chunks.push(chunk);
    }

    pub(crate) fn take(&self) -> Vec<Chunk> {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.taken_bytes += std::mem::take(&mut queue.bytes);
        std::mem::take(&mut queue.chunks)
    }

    /// Says how much of what was taken is in no segment.
    pub(crate) fn left(&self, bytes: usize) {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.taken_bytes = bytes;
    }

    pub(crate) fn is_empty(&self) -> bool {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.chunks.is_empty()
    }

    /// Says that a checkpoint holds all that files of the journal have before this one.
    pub(crate) fn pass(&self, first_needed: FileName) {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.first_needed = Some(first_needed);
    }

    /// The first file of the journal that a start would read, where a checkpoint of this process says so.
    pub(crate) fn first_needed(&self) -> Option<FileName> {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.first_needed
    }

    /// Bytes of the batches that no segment holds yet.
    pub(crate) fn bytes(&self) -> usize {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.bytes + queue.taken_bytes
    }

    /// Those that came since somebody began to move them.
    pub(crate) fn new_bytes(&self) -> usize {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.bytes
    }

    /// Whether more should wait to come, since all of this is in memory, and a start would have it there again.
    pub(crate) fn is_full(&self) -> bool {
        self.bytes() as u64 >= MOST_FILES * self.journal_file_bytes
    }

    /// Checks whether the disk lacks space for the backlog and two more journal files.
    pub(crate) fn is_low_on_space(&self, disk: &dyn Disk) -> io::Result<bool> {
        let is_low = disk.available()? < self.bytes() as u64 + 2 * self.journal_file_bytes;
        self.was_low_on_space.store(is_low, Ordering::Relaxed);
        Ok(is_low)
    }

    /// The last result of [`Self::is_low_on_space`].
    pub(crate) fn was_low_on_space(&self) -> bool {
        self.was_low_on_space.load(Ordering::Relaxed)
    }
}
