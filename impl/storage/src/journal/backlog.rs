//! Entries that are durable in the journal but not yet written to segments.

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
    /// The location of the first frame, and the position of its first entry.
    pub(crate) start: Location,
    pub(crate) next: Position,
    /// The position just before the first of `entries`.
    pub(crate) applied: Position,
    pub(crate) entries: VecDeque<Entry>,
    /// The location of the next frame.
    pub(crate) end: Location,
}

impl Chunk {
    /// A chunk of replayed entries; the journal continues at `end`.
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

    /// The total size of its batches, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let batch_bytes = |entry: &Entry| match entry {
            Entry::Batch { batch, .. } => batch.bytes().len(),
            Entry::Metadata(_) => 0,
        };
        self.entries.iter().map(batch_bytes).sum()
    }

    /// Where replay must start to recover the rest of this chunk and all later entries.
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

/// The backlog size, in journal files, from which producers wait. The rest of the limit takes the requests that have passed by then.
const WAITING_FILES: u64 = 3;
/// The backlog size, in journal files, at which writes are rejected.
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
    /// The total size of the batches in `chunks`.
    bytes: usize,
    /// The total size of the batches that were dequeued but are not yet in segments.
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

    /// Records how many dequeued bytes are not yet in segments.
    pub(crate) fn left(&self, bytes: usize) {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.taken_bytes = bytes;
    }

    /// Visits the queued chunks, oldest first.
    pub(crate) fn peek(&self, visit: impl FnMut(&Chunk)) {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.chunks.iter().for_each(visit);
    }

    pub(crate) fn is_empty(&self) -> bool {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.chunks.is_empty()
    }

    /// Records that a checkpoint covers all journal files before `first_needed`.
    pub(crate) fn pass(&self, first_needed: FileName) {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.first_needed = Some(first_needed);
    }

    /// The first journal file that recovery would read, if this process has written a checkpoint.
    pub(crate) fn first_needed(&self) -> Option<FileName> {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.first_needed
    }

    /// The total size of the batches not yet in segments, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.bytes + queue.taken_bytes
    }

    /// The batch bytes queued since the maintenance thread last drained the queue.
    pub(crate) fn new_bytes(&self) -> usize {
        let queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        queue.bytes
    }

    pub(crate) fn is_nearly_full(&self) -> bool {
        self.bytes() as u64 >= WAITING_FILES * self.journal_file_bytes
    }

    /// Whether to reject writes. The whole backlog is held in memory, and recovery would load it again.
    pub(crate) fn is_full(&self) -> bool {
        self.bytes() as u64 >= MOST_FILES * self.journal_file_bytes
    }

    /// Checks whether the disk lacks space for the backlog and two more journal files.
    pub(crate) fn is_low_on_space(&self, disk: &dyn Disk) -> io::Result<bool> {
        let is_low = disk.available()? < self.bytes() as u64 + 2 * self.journal_file_bytes;
        self.was_low_on_space.store(is_low, Ordering::Relaxed);
        Ok(is_low)
    }

    /// Whether less than twice the space of [`Self::is_low_on_space`] is left.
    pub(crate) fn is_nearly_low_on_space(&self, disk: &dyn Disk) -> io::Result<bool> {
        Ok(disk.available()? / 2 < self.bytes() as u64 + 2 * self.journal_file_bytes)
    }

    /// The last result of [`Self::is_low_on_space`].
    pub(crate) fn was_low_on_space(&self) -> bool {
        self.was_low_on_space.load(Ordering::Relaxed)
    }
}
