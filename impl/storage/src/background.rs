//! Moves what the journal holds into segments, on a thread of its own, so that the journal can be written over.
//!
//! Nothing that the last checkpoint speaks of is changed or removed before the next one is durable. Whatever is broken off
//! in between is done again.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;

use fencepost::types::{Offset, Timestamp};

use crate::backlog::Chunk;
use crate::checkpoint::Checkpoint;
use crate::cleaner::{KEY_BYTES, Trouble};
use crate::journal::{Entry, Position, Start};
use crate::lagging::Lagging;
use crate::leftovers::Leftovers;
use crate::logs::{Logs, SharedLog, read, write};
use crate::metadata::{Metadata, MetadataImage, PartitionId};
use crate::reserve;
use crate::segments::{self, StoredLog};
use crate::settings::Defaults;

/// Writes segments and checkpoints.
#[derive(Debug)]
pub struct Background {
    pub(crate) logs: Arc<Logs>,
    pub(crate) defaults: Defaults,
    pub(crate) metadata: MetadataImage,
    pub(crate) chunks: VecDeque<Chunk>,
    /// Where the journal goes on after what was followed.
    pub(crate) journal: Start,
    /// The same of the last checkpoint.
    pub(crate) saved: Option<Start>,
    /// Up to here the journal is in segments, but for what is missing in the logs of `lagging`.
    pub(crate) stored_to: Start,
    pub(crate) lagging: Lagging,
    /// The place of the last entry that has cut a log's end off.
    pub(crate) last_cut: Position,
    /// Segments were cut, and no checkpoint says so yet.
    pub(crate) must_store: bool,
    /// How often segments were cut.
    pub(crate) cuts: u64,
    pub(crate) leftovers: Leftovers,
    /// What segments have got since the last answer of [`Self::checkpoint`].
    stored: Stored,
    /// Logs that were not compacted, as they should have been.
    pub(crate) troubles: BTreeMap<PartitionId, Trouble>,
    /// See [`KEY_BYTES`].
    pub(crate) key_bytes: usize,
}

/// What has been done since the last answer of [`Background::checkpoint`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    /// The partitions whose segments have grown, with the offset below which segments hold everything: the node may let go
    /// of those batches, and reads them by [`crate::Reader::read`] from now on.
    pub below: BTreeMap<PartitionId, Offset>,
}

impl Background {
    pub(crate) fn new(
        logs: Arc<Logs>,
        defaults: Defaults,
        metadata: MetadataImage,
        saved: Option<Start>,
        replayed: Chunk,
    ) -> Self {
        Self {
            logs,
            defaults,
            saved,
            metadata,
            journal: replayed.begins(),
            stored_to: replayed.begins(),
            lagging: Lagging::new(),
            last_cut: Position(0),
            chunks: [replayed].into(),
            must_store: false,
            cuts: 0,
            leftovers: Leftovers::default(),
            stored: Stored::default(),
            troubles: BTreeMap::new(),
            key_bytes: KEY_BYTES,
        }
    }

    pub(crate) fn metadata(&self) -> &MetadataImage {
        &self.metadata
    }

    /// Whether the journal has anything that no checkpoint has: batches, a deletion whose files are still there, or what is
    /// left of a round that has failed. The broker's thread makes a round when it has waited for long.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        let is_saved = self.saved == Some(self.journal) && self.lagging.is_empty();
        !(self.logs.backlog.is_empty() && is_saved && self.leftovers.is_empty())
    }

    /// Bytes that wait to be moved into segments, those included that a round has tried to move and could not.
    #[must_use]
    pub fn waiting_bytes(&self) -> usize {
        self.logs.backlog.bytes()
    }

    /// Those that no round has tried to move yet. The broker's thread makes one when they are many.
    #[must_use]
    pub fn new_bytes(&self) -> usize {
        self.logs.backlog.new_bytes()
    }

    /// Moves everything into segments that the journal has made durable, writes a checkpoint, and frees what it no longer
    /// needs. A log whose files cannot be written is told by [`crate::Reader::take_findings`], and keeps no other from that.
    ///
    /// # Errors
    /// Those of the disk. Nothing is lost by one: the journal has everything, and the next round begins where the last one
    /// that succeeded has ended. But see [`Self::is_in_doubt`].
    pub fn checkpoint(&mut self, now: Timestamp) -> io::Result<Stored> {
        self.store_or_make_room(now)?;
        Ok(std::mem::take(&mut self.stored))
    }

    /// Whether a file has failed to take its name, or a directory to be flushed. Nobody knows then what a power cut would
    /// leave, and a second flush would not tell: every later round fails, and the process has to end and read the disk again.
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        self.logs.doubt.is_there()
    }

    pub(crate) fn store_or_make_room(&mut self, now: Timestamp) -> io::Result<()> {
        if self.is_in_doubt() {
            return Err(io::Error::other("a name on the disk is in doubt"));
        }
        let mut done = self.store_all(now);
        for make_room in [Self::make_room, Self::make_room_of_reserve] {
            if !self.lacks_room(&done) {
                return done;
            }
            make_room(self)?;
            done = self.store_all(now);
        }
        if self.lacks_room(&done) {
            // Room for the journal of the next starts, and for a checkpoint once something is deleted.
            self.make_room()?;
            reserve::keep(
                self.logs.disk.as_ref(),
                self.defaults.options.journal_file_bytes,
            )?;
        }
        done
    }

    /// Whether more room would help. A name that was not taken for want of it may be there after all: no second try tells.
    fn lacks_room(&self, done: &io::Result<()>) -> bool {
        let is_full = |error: &io::Error| error.kind() == io::ErrorKind::StorageFull;
        done.as_ref().is_err_and(is_full) && !self.is_in_doubt()
    }

    fn store_all(&mut self, now: Timestamp) -> io::Result<()> {
        loop {
            let is_done = self.follow()?;
            self.store(now)?;
            if is_done {
                return Ok(());
            }
        }
    }

    /// Follows the journal in memory. Answers `false` where a checkpoint must come before the rest.
    pub(crate) fn follow(&mut self) -> io::Result<bool> {
        self.chunks.extend(self.logs.backlog.take());
        while !self.must_store
            && let Some(chunk) = self.chunks.front_mut()
        {
            while !self.must_store
                && let Some(entry) = chunk.entries.front()
            {
                self.must_store = self.logs.apply(entry)?;
                self.cuts += u64::from(self.must_store);
                if let Entry::Metadata(change) = entry {
                    self.metadata.apply(change);
                    if let Metadata::Truncated { .. } = change {
                        self.last_cut = chunk.applied.next();
                    }
                    if let Metadata::TopicDeleted { id } = change {
                        self.leftovers.topics.push(*id);
                        self.stored.below.retain(|at, _| at.topic != *id);
                        self.troubles.retain(|at, _| at.topic != *id);
                    }
                    if let Metadata::LogStart { at, .. } = change {
                        // What could not be read may be gone.
                        self.troubles.remove(at);
                    }
                }
                chunk.entries.pop_front();
                chunk.applied = chunk.applied.next();
            }
            self.journal = chunk.begins();
            if chunk.entries.is_empty() {
                self.chunks.pop_front();
            }
        }
        Ok(!self.must_store)
    }

    pub(crate) fn store(&mut self, now: Timestamp) -> io::Result<()> {
        let (mut changed, mut lagging) = (BTreeMap::new(), Lagging::new());
        let logs = self.logs.all();
        for (at, log) in &logs {
            let limits = self.defaults.of(&self.metadata, *at).segments();
            let stored = read(log).store(self.logs.files(*at), limits, now);
            match stored {
                Ok(new) => changed.extend(new.map(|new| (*at, Arc::new(new)))),
                Err(error) => {
                    lagging.insert(*at, self.leave_behind(*at, error)?);
                }
            }
        }
        let is_saved = self.saved == Some(self.journal) && self.lagging == lagging;
        if changed.is_empty() && is_saved {
            return self.remove_leftovers();
        }
        let lagged = std::mem::replace(&mut self.lagging, lagging);
        if let Err(error) = self.save(&changed) {
            // The last checkpoint still needs the journal from there on.
            self.lagging = lagged;
            return Err(error);
        }
        self.must_store = false;
        self.stored_to = self.journal;
        // First of all: whoever went on from what an earlier checkpoint said would write over what this one speaks of.
        for (at, log) in &logs {
            if let Some(new) = changed.get(at) {
                write(log).install(new.clone());
                self.stored.below.insert(*at, new.end);
            }
        }
        self.logs.stuck.set(&self.lagging);
        self.count_left();
        self.leftovers.logs.extend(changed.into_keys());
        self.leftovers.journal = true;
        self.remove_leftovers()
    }

    /// Counts what was followed and is in no segment.
    pub(crate) fn count_left(&self) {
        let logs = self.logs.all().into_iter();
        let tails: usize = logs.map(|(_, log)| read(&log).tail_bytes()).sum();
        let ahead: usize = self.chunks.iter().map(Chunk::bytes).sum();
        self.logs.backlog.left(tails + ahead);
    }

    /// Writes a checkpoint in which these logs are as they are said to be, and all others as they are.
    pub(crate) fn save(
        &mut self,
        changed: &BTreeMap<PartitionId, Arc<StoredLog>>,
    ) -> io::Result<()> {
        let disk = self.logs.disk.as_ref();
        if !changed.is_empty() {
            self.logs.doubt.unless_done(disk.sync_dir(segments::DIR))?;
        }
        let log = |(at, log): (PartitionId, SharedLog)| {
            let new = changed.get(&at).cloned();
            (at, new.unwrap_or_else(|| read(&log).stored().clone()))
        };
        let checkpoint = Checkpoint {
            journal: self.needed_from(),
            metadata: self.metadata.clone(),
            partitions: self.logs.all().into_iter().map(log).collect(),
        };
        checkpoint.write(disk)?;
        self.logs.doubt.unless_done(Checkpoint::take_name(disk))?;
        self.saved = Some(self.journal);
        Ok(())
    }

    /// Where retention lets a log begin, by time and by size. The node appends [`Metadata::LogStart`] for each, and the
    /// files go with the next checkpoint.
    #[must_use]
    pub fn expired(&self, now: Timestamp) -> Vec<(PartitionId, Offset)> {
        let mut expired = Vec::new();
        for (at, log) in self.logs.all() {
            let settings = self.defaults.of(&self.metadata, at);
            let stored = read(&log).stored().clone();
            if !settings.deletes() {
                continue;
            }
            let start = stored.expired(now, settings.retention_ms(), settings.retention_bytes());
            expired.extend(start.map(|start| (at, start)));
        }
        expired
    }
}
