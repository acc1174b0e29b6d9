//! The replicated form of groups, and their application to storage once committed.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use crate::background::Background;
use crate::codec::{FormatError, finish};
use crate::journal::{Chunk, Entry, Group, Location, Position, StoredEnds};
use crate::logs::{Logs, read};
use crate::metadata::Metadata;
use crate::segments;

/// Consecutive journal entries: the payload of one Raft entry.
#[derive(Clone, PartialEq, Eq)]
pub struct EncodedGroup {
    /// The position before the first entry.
    pub previous: Position,
    /// The position of the last entry.
    pub last: Position,
    /// The entries.
    pub bytes: Bytes,
}

impl EncodedGroup {
    /// Encodes a group in parts, each of which ends with the entry that reaches `max_bytes`.
    pub fn split(group: Group, max_bytes: usize) -> impl Iterator<Item = Self> {
        let mut last = Position(group.first.0 - 1);
        let mut entries = group.entries.into_iter();
        std::iter::from_fn(move || {
            let (previous, mut bytes) = (last, Vec::new());
            while bytes.len() < max_bytes.max(1)
                && let Some(entry) = entries.next()
            {
                entry.put(&mut bytes);
                last = last.next();
            }
            (last > previous).then(|| Self {
                previous,
                last,
                bytes: bytes.into(),
            })
        })
    }

    /// A group of one metadata record.
    pub fn of_metadata(previous: Position, record: Metadata) -> Self {
        let mut bytes = Vec::new();
        Entry::Metadata(record).put(&mut bytes);
        Self {
            previous,
            last: previous.next(),
            bytes: bytes.into(),
        }
    }

    pub(super) fn decode(&self) -> Result<Vec<Entry>, FormatError> {
        let mut bytes = self.bytes.clone();
        let entries = (self.previous.0..self.last.0).map(|_| Entry::take(&mut bytes));
        let entries = entries.collect::<Result<_, _>>()?;
        finish(&bytes).map(|()| entries)
    }
}

/// Omits the contents, which may include credentials.
impl fmt::Display for EncodedGroup {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "({}, {}]", self.previous.0, self.last.0)
    }
}

impl fmt::Debug for EncodedGroup {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

/// One measurement of the disk, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Space {
    /// What the file system reports as free.
    pub available: u64,
    /// The applied batches that are not in segments yet.
    pub backlog: u64,
    /// The size of a journal file.
    pub journal_file: u64,
}

/// Queues committed entries for the maintenance thread, without reading or writing a file.
#[derive(Debug)]
pub struct Applier {
    logs: Arc<Logs>,
    applied: Position,
    stored: StoredEnds,
    journal_file_bytes: u64,
    /// A replica's checkpoints refer to the journal by position alone, so this never changes.
    location: Location,
    /// Some logs of a checkpoint are ahead of its position, so replay can bring back a `cleanup.policy` that is older than
    /// their records. Compaction therefore waits until the replica has caught up.
    pin: Option<Arc<()>>,
}

impl Applier {
    pub(super) fn new(storage: &Background) -> Self {
        Self {
            logs: storage.logs.clone(),
            applied: storage.journal.applied,
            stored: StoredEnds::new(storage.logs.ends().into_iter().collect()),
            location: storage.journal.at,
            journal_file_bytes: storage.defaults.options.journal_file_bytes,
            pin: Some(storage.pin.clone()),
        }
    }

    /// Applies the entries that storage does not have yet, and shows each to `observe`.
    pub fn apply(
        &mut self,
        group: &EncodedGroup,
        observe: impl FnMut(&Entry),
    ) -> Result<(), FormatError> {
        if group.last <= self.applied {
            return Ok(());
        }
        let known = self.applied.0.checked_sub(group.previous.0);
        let known = known.ok_or(FormatError::Field(
            "checkpoint: it is older than the journal",
        ))?;
        let entries = self
            .stored
            .leave_out(group.decode()?.into_iter().skip(known as usize));
        entries.iter().for_each(observe);
        self.logs.backlog.push(Chunk {
            start: self.location,
            next: self.applied.next(),
            applied: self.applied,
            entries: entries.into(),
            end: self.location,
        });
        self.applied = group.last;
        Ok(())
    }

    /// Records that everything that the cluster had committed at some time since the start is applied.
    pub fn caught_up(&mut self) {
        self.pin = None;
    }

    /// The position up to which the durable checkpoint holds everything.
    pub fn checkpointed(&self) -> Position {
        *read(&self.logs.checkpointed)
    }

    /// The corruption that has made a read fail, if any.
    pub fn corruption(&self) -> Option<String> {
        self.logs.corruption.get().cloned()
    }

    /// Whether applying must wait for a checkpoint, to bound memory.
    pub fn is_full(&self) -> bool {
        self.logs.backlog.is_full()
    }

    /// The directory of a partition whose segments cannot be written, if any. No checkpoint frees that partition's backlog.
    pub fn unwritable_partition(&self) -> Option<String> {
        let at = *read(&self.logs.stuck).first()?;
        Some(self.logs.disk.display(&segments::dir(at)))
    }

    /// The position up to which storage has everything, in its segments or in its backlog.
    pub fn applied(&self) -> Position {
        self.applied
    }

    /// Measures the disk.
    pub fn space(&self) -> Space {
        Space {
            // The maintenance thread reports the error.
            available: self.logs.disk.available().unwrap_or(u64::MAX),
            backlog: self.logs.backlog.bytes() as u64,
            journal_file: self.journal_file_bytes,
        }
    }
}
