//! Recovery at startup: accepts intact logs, and rejects those with invalid or missing files.

use std::collections::{BTreeMap, HashSet};
use std::io;
use std::sync::Arc;

use fencepost::types::{Offset, Timestamp};

use crate::background::{Background, Scope};
use crate::error::OpenError;
use crate::journal::Entry;
use crate::logs::{SharedLog, read, write};
use crate::metadata::{Metadata, PartitionId};
use crate::partition_log::RecoveredPartition;
use crate::segments::{self, LogFiles};

/// Data that the journal deletes. It may or may not still be in segments, because [`Background::free_space`] does not wait for a
/// checkpoint.
#[derive(Debug, Default)]
struct Deleted {
    topics: HashSet<uuid::Uuid>,
    below: BTreeMap<PartitionId, Offset>,
}

impl Background {
    /// Applies the replayed entries and returns the recovered state of every partition.
    pub(crate) fn recover(
        &mut self,
    ) -> Result<BTreeMap<PartitionId, RecoveredPartition>, OpenError> {
        let deleted = self.deleted_by_journal();
        for (at, log) in self.logs.all() {
            if !deleted.topics.contains(&at.topic) {
                let below = deleted.below.get(&at).copied().unwrap_or(Offset::ZERO);
                let found = self.look_at_files(at, &log, below);
                found.map_err(|it| self.open_error(at, &it))?;
            }
        }
        let followed = self.follow_journal();
        followed.map_err(|it| OpenError::io(self.logs.disk.as_ref(), segments::DIR, it))?;
        self.count_left();
        self.partitions()
    }

    /// The state of every partition after the entries followed so far.
    pub(crate) fn partitions(
        &self,
    ) -> Result<BTreeMap<PartitionId, RecoveredPartition>, OpenError> {
        let mut recovered = BTreeMap::new();
        for (at, log) in self.logs.all() {
            let found = read(&log).recovered(&self.logs.files(at));
            recovered.insert(at, found.map_err(|it| self.open_error(at, &it))?);
        }
        Ok(recovered)
    }

    fn deleted_by_journal(&self) -> Deleted {
        let mut deleted = Deleted::default();
        for entry in self.chunks.iter().flat_map(|chunk| &chunk.entries) {
            match entry {
                Entry::Metadata(Metadata::TopicDeleted { id }) => {
                    deleted.topics.insert(*id);
                }
                Entry::Metadata(Metadata::LogStart { at, offset }) => {
                    let below = deleted.below.entry(*at).or_insert(*offset);
                    *below = (*below).max(*offset);
                }
                Entry::Metadata(_) | Entry::Batch { .. } => {}
            }
        }
        deleted
    }

    /// Segments below the offset `below` may already be deleted.
    fn look_at_files(&mut self, at: PartitionId, log: &SharedLog, below: Offset) -> io::Result<()> {
        let files = self.logs.files(at);
        let mut log = write(log);
        let stored = log.stored().clone();
        let mut names = files.names()?;
        // The directory may only have been moved or unmounted. A start without it would delete its files when they return.
        // A replica fails the check of its segments below.
        if !self.is_replica && stored.end > below && LogFiles::are_gone(&stored, &names) {
            let dir = self.logs.disk.display(&segments::dir(at));
            let why = format!("the files in {dir} are missing");
            return Err(io::Error::new(io::ErrorKind::NotFound, why));
        }
        if log.stored().segments.iter().any(|it| it.is_swapping) {
            let swapped = self.logs.files(at).swap(log.stored())?;
            log.install(Arc::new(swapped));
            names = files.names()?;
            // The next checkpoint must be written, whatever else has changed.
            self.saved = None;
        }
        files.check(log.stored(), below)?;
        // A crash may have interrupted or undone their removal, and an idle log would keep them forever.
        if LogFiles::unreferenced(log.stored(), &names)
            .next()
            .is_some()
        {
            self.leftovers.logs.insert(at);
        }
        let limits = self.defaults.of(&self.metadata, at).segments();
        files.mend(log.stored(), below, &names, limits.index_interval)?;
        if let Some(repaired) = files.repair_txn_indexes(log.stored(), below)? {
            log.install(Arc::new(repaired));
            self.saved = None;
        }
        Ok(())
    }

    /// Applies all journal entries in memory, with the checkpoints that some of them need.
    pub(crate) fn follow_all(&mut self) -> io::Result<()> {
        while !self.follow()? {
            // There is no clock here, and producers must not expire.
            let now = Timestamp::from_millis(i64::MIN);
            self.store(now, Scope::All)?;
        }
        Ok(())
    }

    fn follow_journal(&mut self) -> io::Result<()> {
        self.follow_all()?;
        for (at, log) in self.logs.all() {
            if self.defaults.of(&self.metadata, at).compacts() {
                // Removes the files of an interrupted compaction.
                self.logs.files(at).tidy(read(&log).stored(), &[])?;
            }
            // Their files may be gone: see `free_space`.
            write(&log).forget_deleted();
        }
        let known: Vec<PartitionId> = self.logs.all().into_iter().map(|(at, _)| at).collect();
        let disk = self.logs.disk.as_ref();
        if segments::remove_others(disk, &known).is_err() {
            // The broker can still start. The next checkpoint retries and reports a failure.
            let topics = segments::partitions(disk)?.into_iter().map(|at| at.topic);
            let is_gone = |topic: &uuid::Uuid| !self.metadata.topics.contains_key(topic);
            self.leftovers.topics.extend(topics.filter(is_gone));
        }
        Ok(())
    }

    /// Names the partition and, if only its files are corrupt, explains how to start without it.
    fn open_error(&self, at: PartitionId, error: &io::Error) -> OpenError {
        let dir = self.logs.disk.display(&segments::dir(at));
        let topic = self.metadata.topics.get(&at.topic);
        let name = topic.map_or_else(|| at.topic.to_string(), |it| it.name.clone());
        let name = format!("{name}-{}", at.partition);
        let description = match segments::is_unusable(error) && !self.is_replica {
            true => format!(
                "the partition {name} cannot be recovered: {error}. Put its files back, restore the \
                 data directory from a backup, or give up the unreadable records with `fencepost \
                 cluster recover --drop-corrupt-records`. To discard all records of {name}, first \
                 move {dir} out of the data directory"
            ),
            false => format!("the partition {name} cannot be opened: {error}"),
        };
        let source = io::Error::new(error.kind(), description);
        OpenError::Io { path: dir, source }
    }
}
