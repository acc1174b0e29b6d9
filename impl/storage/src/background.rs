//! Checkpoints: moves journal entries into segments, so that their memory and journal files can be reused.
//!
//! Nothing that the last checkpoint references is changed or removed before the next one is durable, so interrupted work
//! is simply repeated.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use fencepost::types::{Offset, Timestamp};
use uuid::Uuid;

use crate::bounds::Bounds;
use crate::checkpoint::Checkpoint;
use crate::cleaner_state::CleanerState;
use crate::downtime::Downtime;
use crate::failure::Failure;
use crate::findings::Finding;
use crate::journal::{Chunk, Entry, Position, Start};
use crate::lagging::{Candidate, Lagging};
use crate::leftovers::Leftovers;
use crate::logs::{Logs, SharedLog, read, write};
use crate::metadata::{Metadata, MetadataImage, PartitionId, remove_topic};
use crate::reserve;
use crate::segments::{self, StoredLog};
use crate::settings::{Defaults, METADATA_TOPIC_ID};
use crate::transfer::Export;

/// Which dirty logs a checkpoint stores.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Scope {
    All,
    /// As many as [`Bounds`] allow.
    Step,
}

type Changed = BTreeMap<PartitionId, Arc<StoredLog>>;

/// Writes segments and checkpoints.
#[derive(Debug)]
pub struct Background {
    pub(crate) logs: Arc<Logs>,
    pub(crate) defaults: Defaults,
    pub(crate) metadata: MetadataImage,
    pub(crate) chunks: VecDeque<Chunk>,
    /// The journal position after the entries applied in memory.
    pub(crate) journal: Start,
    /// The value of `journal` at the last checkpoint; `None` forces a new checkpoint.
    pub(crate) saved: Option<Start>,
    /// Segments hold everything up to here, except for the `lagging` logs.
    pub(crate) stored_to: Start,
    pub(crate) lagging: Lagging,
    /// The current series of steps ends when every log is stored up to here.
    step_target: Position,
    pub(crate) bounds: Bounds,
    /// The position of the last truncation, or before the last return of a deleted topic.
    pub(crate) last_cut: Position,
    /// A checkpoint must precede the next entry, because segments were truncated or a topic is `returning`.
    pub(crate) must_store: bool,
    /// The number of such checkpoints.
    pub(crate) cuts: u64,
    /// A deleted topic that the next entry creates again under the same ID, as a recovered controller does.
    returning: Option<Uuid>,
    /// Counts the removals of files that an export may still need.
    pub(crate) forced_removals: Arc<AtomicU64>,
    pub(crate) leftovers: Leftovers,
    /// Progress that the caller has not received yet.
    stored: Stored,
    pub(crate) cleaner: CleanerState,
    /// A replica's journal belongs to Raft, and is replayed only after recovery.
    pub(crate) is_replica: bool,
    /// While a clone exists, no log is compacted.
    pub(crate) pin: Arc<()>,
}

/// Progress since the previous result of [`Background::checkpoint`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Stored {
    /// For each changed partition, the offset below which segments hold everything. The node may evict those batches
    /// and read them through [`crate::Reader::read`].
    pub below: BTreeMap<PartitionId, Offset>,
}

impl Background {
    /// For the simulator: `choose` maps the production value of each internal bound to the one to use.
    #[doc(hidden)]
    pub fn set_bounds(&mut self, choose: impl FnMut(usize) -> usize) {
        self.bounds = Bounds::new(choose);
    }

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
            lagging: Lagging::default(),
            step_target: Position(0),
            bounds: Bounds::new(|production| production),
            last_cut: Position(0),
            chunks: [replayed].into(),
            must_store: false,
            cuts: 0,
            returning: None,
            forced_removals: Arc::default(),
            leftovers: Leftovers::default(),
            stored: Stored::default(),
            cleaner: CleanerState::default(),
            is_replica: false,
            pin: Arc::default(),
        }
    }

    /// Sets `producer.id.expiration.check.interval.ms`. Snapshots keep a producer until such a check has expired it.
    pub fn set_producer_expiry_interval(&mut self, interval: std::time::Duration) {
        self.defaults.producer_check_ms = interval.as_millis().try_into().unwrap_or(i64::MAX);
    }

    pub(crate) fn is_pinned(&self) -> bool {
        Arc::strong_count(&self.pin) > 1 || self.leftovers.exports().next().is_some()
    }

    /// Whether an export waits for a checkpoint.
    #[doc(hidden)]
    #[must_use]
    pub fn has_export_request(&self) -> bool {
        self.logs.export_requests.first_position().is_some()
    }

    /// Begins to export the last checkpoint.
    pub(crate) fn export(&mut self) -> io::Result<Export> {
        let manifest = Arc::new(Checkpoint::read_swapped(self.logs.disk.as_ref())?);
        self.leftovers.keep(&manifest);
        Ok(Export::new(
            self.logs.disk.clone(),
            manifest,
            self.forced_removals.clone(),
            self.bounds.snapshot_files,
        ))
    }

    /// If space is running out and a backup's round keeps deleted records, ends the rounds of all backups. Returns whether it has;
    /// the next checkpoint then frees that space.
    #[doc(hidden)]
    pub fn reclaim_from_backups(&mut self) -> bool {
        self.interrupt_backups_if(|storage, at, kept| {
            let Some(log) = storage.logs.get(at) else {
                return true;
            };
            let start = read(&log).stored().start;
            kept.segments
                .iter()
                .any(|segment| segment.log_bytes > 0 && segment.end <= start)
        })
    }

    /// Ends the rounds of all backups if space is running out, and `is_in_the_way` holds for a log that one of them keeps.
    pub(crate) fn interrupt_backups_if(
        &mut self,
        is_in_the_way: impl Fn(&Self, PartitionId, &StoredLog) -> bool,
    ) -> bool {
        // The scheduler reports a disk whose space cannot be measured.
        let lacks_space = || {
            self.logs
                .backlog
                .is_nearly_low_on_space(self.logs.disk.as_ref())
                .unwrap_or(false)
        };
        let must_yield = self.leftovers.backups().any(|backup| {
            lacks_space()
                && backup
                    .partitions
                    .iter()
                    .any(|(at, log)| is_in_the_way(self, *at, log))
        });
        if must_yield {
            self.forced_removals.fetch_add(1, Ordering::Relaxed);
            self.leftovers.release_backups();
        }
        must_yield
    }

    pub(crate) fn metadata(&self) -> &MetadataImage {
        &self.metadata
    }

    /// Whether a checkpoint has anything to store, remove or report.
    #[must_use]
    pub fn is_waiting(&self) -> bool {
        let is_saved = self.saved == Some(self.journal) && self.lagging.is_empty();
        !(self.logs.backlog.is_empty()
            && is_saved
            && self.leftovers.is_empty()
            && self.stored.below.is_empty())
    }

    /// Bytes of batches that are not in segments yet.
    #[must_use]
    pub fn waiting_bytes(&self) -> usize {
        self.logs.backlog.bytes()
    }

    /// The size of a journal file, which is also the unit of the backlog's limits.
    #[must_use]
    pub fn journal_file_bytes(&self) -> u64 {
        self.defaults.options.journal_file_bytes
    }

    /// The part of [`Self::waiting_bytes`] that no checkpoint has attempted to store.
    #[must_use]
    pub fn new_bytes(&self) -> usize {
        self.logs.backlog.new_bytes() + self.lagging.deferred_bytes
    }

    /// Moves all journal entries into segments, writes a checkpoint and removes obsolete files. A log that cannot be
    /// written is skipped and reported through [`crate::Reader::take_findings`].
    ///
    /// # Errors
    /// An I/O error. The journal still has everything, so the call can be retried unless [`Self::is_in_doubt`].
    pub fn checkpoint(&mut self, now: Timestamp) -> io::Result<Stored> {
        self.store_or_free_space(now, Scope::All)?;
        Ok(std::mem::take(&mut self.stored))
    }

    /// Like [`Self::checkpoint`], for a bounded number of partitions. The others stay in the journal, so it is safe to
    /// shut down after any step.
    ///
    /// # Errors
    /// As [`Self::checkpoint`].
    pub fn checkpoint_step(&mut self, now: Timestamp) -> io::Result<Stored> {
        let is_first = !self.has_more_steps();
        self.store_or_free_space(now, Scope::Step)?;
        if is_first {
            self.step_target = self.journal.applied;
        }
        Ok(std::mem::take(&mut self.stored))
    }

    /// Whether entries from before the first step of the current series are still deferred. Later writes do not prolong it.
    #[must_use]
    pub fn has_more_steps(&self) -> bool {
        self.lagging.has_deferred_before(self.step_target)
    }

    /// Whether the broker should reject writes, to keep the space that it needs to restart and to delete data.
    ///
    /// # Errors
    /// An I/O error.
    pub fn is_low_on_space(&self) -> io::Result<bool> {
        self.logs.backlog.is_low_on_space(self.logs.disk.as_ref())
    }

    /// Whether a rename, directory fsync or bulk sync has failed. A retry could succeed without making anything durable,
    /// so all later checkpoints fail and the process must restart.
    #[must_use]
    pub fn is_in_doubt(&self) -> bool {
        self.logs.sync_failure.has_occurred()
    }

    pub(crate) fn store_or_free_space(&mut self, now: Timestamp, scope: Scope) -> io::Result<()> {
        if self.is_in_doubt() {
            return Err(io::Error::other(
                "the state of the disk is unknown after a failed rename or sync",
            ));
        }
        let mut done = self.catch_up(now, scope);
        if self.is_replica {
            // Its recovery would miss files that were removed ahead of a checkpoint.
            return done;
        }
        for free_space in [Self::free_space, Self::free_reserve] {
            if !self.lacks_space(&done) {
                return done;
            }
            free_space(self)?;
            done = self.catch_up(now, scope);
        }
        if self.lacks_space(&done) {
            // Keeps space for restarts, and for a checkpoint after data is deleted.
            self.free_space()?;
            reserve::keep(
                self.logs.disk.as_ref(),
                self.defaults.options.journal_file_bytes,
            )?;
        }
        done
    }

    /// Whether freeing disk space would let a retry succeed.
    fn lacks_space(&self, done: &io::Result<()>) -> bool {
        let is_full = |error: &io::Error| error.kind() == io::ErrorKind::StorageFull;
        done.as_ref().is_err_and(is_full) && !self.is_in_doubt()
    }

    /// Removes deleted data before a checkpoint records the deletion, which replay applies before it opens those files.
    /// Also truncates what the failed attempt appended.
    fn free_space(&mut self) -> io::Result<()> {
        if self.must_store {
            // After a truncation, recovery writes to all logs before it reaches their deletion.
            return Ok(());
        }
        for (at, log) in self.logs.all() {
            write(&log).forget_deleted();
            self.logs.files(at).cut_back(read(&log).stored())?;
            self.leftovers.logs.insert(at);
        }
        self.leftovers.remove_delayed(&self.logs, None);
        // The next checkpoint retries and reports failures.
        let _ = self.leftovers.remove_deleted(&self.logs);
        Ok(())
    }

    fn free_reserve(&mut self) -> io::Result<()> {
        self.free_space()?;
        reserve::give(self.logs.disk.as_ref())
    }

    fn catch_up(&mut self, now: Timestamp, scope: Scope) -> io::Result<()> {
        loop {
            let is_done = self.follow()?;
            self.store(now, scope)?;
            if is_done {
                return Ok(());
            }
        }
    }

    /// Applies new journal entries in memory. Returns `false` if a checkpoint must precede the rest.
    pub(crate) fn follow(&mut self) -> io::Result<bool> {
        self.chunks.extend(self.logs.backlog.take());
        // A request precedes all entries beyond its position, so it must be read after them.
        let exported = self.logs.export_requests.first_position();
        while !self.must_store
            && let Some(chunk) = self.chunks.front_mut()
        {
            while !self.must_store
                && let Some(entry) = chunk.entries.front()
            {
                if exported == Some(chunk.applied) {
                    self.journal = chunk.begins();
                    return Ok(false);
                }
                // The new logs use the same file names and offsets, so nothing of the old ones may remain, even after a crash.
                if let Entry::Metadata(Metadata::TopicCreated { id, .. }) = entry
                    && self.leftovers.has_topic(*id)
                {
                    self.returning = Some(*id);
                    self.last_cut = chunk.applied;
                    self.must_store = true;
                    self.cuts += 1;
                    break;
                }
                self.must_store = self.logs.apply(entry)?;
                self.cuts += u64::from(self.must_store);
                if let Entry::Metadata(change) = entry {
                    self.metadata.apply(change);
                    if let Metadata::Truncated { .. } = change {
                        self.last_cut = chunk.applied.next();
                    }
                    if let Metadata::TopicDeleted { id } = change {
                        self.leftovers.topic_deleted(*id, chunk.applied.next());
                        remove_topic(&mut self.stored.below, *id);
                        remove_topic(&mut self.cleaner.failures, *id);
                    }
                    if let Metadata::LogStart { at, .. } = change {
                        // The data that compaction failed to read may now be deleted, so allow a retry.
                        self.cleaner.failures.remove(at);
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

    /// Writes segments and one checkpoint, and begins the exports that wait for it.
    pub(crate) fn store(&mut self, now: Timestamp, scope: Scope) -> io::Result<()> {
        let requests = self.logs.export_requests.take_due(self.journal.applied);
        let stored = self.store_logs(
            now,
            if requests.is_empty() {
                scope
            } else {
                Scope::All
            },
        );
        for (position, requester) in requests {
            let export =
                self.export()
                    .and_then(|export| match (export.position() == position, &stored) {
                        (true, _) => Ok(export),
                        (false, Err(error)) => Err(io::Error::new(error.kind(), error.to_string())),
                        (false, Ok(())) => Err(io::Error::other("a partition cannot be written")),
                    });
            if let Ok(export) = &export {
                self.leftovers.mark_as_backup(export.checkpoint());
            }
            // The requester may have given up.
            let _ = requester.try_send(export);
        }
        stored
    }

    fn store_logs(&mut self, now: Timestamp, scope: Scope) -> io::Result<()> {
        let mut logs = self.logs.all();
        logs.retain(|(_, log)| read(log).is_dirty());
        // An attempt that cannot succeed would leave no space for Raft's votes.
        if self.is_replica
            && logs
                .iter()
                .map(|(_, log)| read(log).tail_bytes() as u64)
                .sum::<u64>()
                > self.logs.disk.available()?
        {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let (changed, lagging) = self.write_segments(&logs, now, scope)?;
        let is_saved = self.saved == Some(self.journal) && self.lagging == lagging;
        if changed.is_empty() && is_saved {
            return self.remove_leftovers(now);
        }
        let lagged = std::mem::replace(&mut self.lagging, lagging);
        if let Err(error) = self.save(&changed) {
            // The last checkpoint still needs the journal from there on.
            self.lagging = lagged;
            return Err(error);
        }
        self.must_store = false;
        self.stored_to = self.journal;
        // Before anything can fail: a retry from the old state would overwrite bytes that this checkpoint references.
        for (at, log) in &logs {
            if let Some(new) = changed.get(at) {
                write(log).install(new.clone());
                self.stored.below.insert(*at, new.end);
            }
        }
        *write(&self.logs.stuck) = self.lagging.stuck.keys().copied().collect();
        self.count_left();
        self.leftovers.logs.extend(changed.into_keys());
        if !self.is_replica {
            self.leftovers.journal = Some(self.lagging.needed_from(self.journal).at.file);
        }
        self.remove_leftovers(now)
    }

    /// Makes the tails of dirty logs durable in segments. Returns their new states, and the logs that were left out.
    fn write_segments(
        &self,
        dirty: &[(PartitionId, SharedLog)],
        now: Timestamp,
        scope: Scope,
    ) -> io::Result<(Changed, Lagging)> {
        let is_large = dirty.len() >= self.bounds.bulk_threshold;
        let bulk = is_large
            .then(|| self.logs.disk.bulk_sync(segments::DIR))
            .flatten();
        let limit = match (scope, &bulk) {
            (Scope::All, _) => usize::MAX,
            (Scope::Step, Some(_)) => self.bounds.with_bulk_sync,
            (Scope::Step, None) => self.bounds.with_fsync,
        };
        // Stuck logs are retried in addition to the limit, or they could starve all others.
        let healthy = dirty
            .iter()
            .filter(|(at, _)| !self.lagging.stuck.contains_key(at));
        let candidates = healthy.filter_map(|&(at, ref log)| {
            let (needs, bytes) = (self.replay_start(at)?, read(log).tail_bytes());
            Some(Candidate { at, needs, bytes })
        });
        let mut lagging = Lagging::deferring(candidates.collect(), limit);
        let mut changed = Changed::new();
        for (at, log) in dirty
            .iter()
            .filter(|(at, _)| !lagging.deferred.contains_key(at))
        {
            let limits = self.defaults.of(&self.metadata, *at).segments();
            match read(log).store(self.logs.files(*at), bulk.as_deref(), limits, now) {
                Ok(new) => {
                    changed.insert(*at, Arc::new(new));
                }
                Err(error) => {
                    lagging.stuck.insert(*at, self.leave_behind(*at, error)?);
                }
            }
        }
        if let Some(bulk) = bulk {
            self.logs.sync_failure.record(bulk.sync())?;
        }
        Ok((changed, lagging))
    }

    /// Where replay must start if this log is left out. `None` if that would replay a truncation over newer segments.
    fn replay_start(&self, at: PartitionId) -> Option<Start> {
        let start = self.lagging.get(at).unwrap_or(self.stored_to);
        (self.last_cut <= start.applied).then_some(start)
    }

    /// Lets the checkpoint proceed without a log that cannot be written, unless the error affects all logs.
    fn leave_behind(&self, at: PartitionId, error: io::Error) -> io::Result<Start> {
        let is_local = !self.is_in_doubt() && Failure::of(&error) == Failure::Permanent;
        let Some(start) = self.replay_start(at).filter(|_| is_local) else {
            return Err(error);
        };
        let dir = self.logs.disk.display(&segments::dir(at));
        let message = format!(
            "{dir} cannot be written: {error}. Writes to this partition are rejected and the journal grows until that is \
             fixed. Check the disk, or restart the broker for a diagnosis and recovery steps"
        );
        self.logs.findings.add(Finding::new(at, message));
        Ok(start)
    }

    fn remove_leftovers(&mut self, now: Timestamp) -> io::Result<()> {
        // No further entry can be applied before this, so it cannot wait for an export.
        if let Some(topic) = self.returning.take() {
            // If the removal fails, `follow` asks for it again while old files remain. On a full disk, `free_space` may remove them
            // first, and a remembered request would then remove the new topic's files.
            self.must_store = false;
            self.forced_removals.fetch_add(1, Ordering::Relaxed);
            self.leftovers.remove_topic_now(&self.logs, topic)?;
        }
        let due = |at| self.defaults.of(&self.metadata, at).file_removal_time(now);
        self.leftovers.delay(&self.logs, due);
        let is_urgent = std::mem::take(&mut self.leftovers.is_urgent);
        let has_space = !is_urgent && !self.logs.backlog.was_low_on_space();
        self.leftovers
            .remove_delayed(&self.logs, has_space.then_some(now));
        self.leftovers
            .remove(&self.logs, self.defaults.options.journal_file_bytes)
    }

    /// Updates the size of the backlog.
    pub(crate) fn count_left(&self) {
        let logs = self.logs.all().into_iter();
        let tails: usize = logs.map(|(_, log)| read(&log).tail_bytes()).sum();
        let ahead: usize = self.chunks.iter().map(Chunk::bytes).sum();
        self.logs.backlog.left(tails + ahead);
    }

    /// Writes a checkpoint with the `changed` logs and the current state of all others.
    pub(crate) fn save(&mut self, changed: &Changed) -> io::Result<()> {
        let disk = self.logs.disk.as_ref();
        if !changed.is_empty() {
            self.logs
                .sync_failure
                .record(disk.sync_dir(segments::DIR))?;
        }
        let log = |(at, log): (PartitionId, SharedLog)| {
            let new = changed.get(&at).cloned();
            (at, new.unwrap_or_else(|| read(&log).stored().clone()))
        };
        let checkpoint = Checkpoint {
            journal: self.lagging.needed_from(self.journal),
            metadata: self.metadata.clone(),
            partitions: self.logs.all().into_iter().map(log).collect(),
        };
        checkpoint.write(disk)?;
        self.logs.sync_failure.record(Checkpoint::take_name(disk))?;
        *write(&self.logs.checkpointed) = checkpoint.journal.applied;
        self.leftovers.checkpointed(checkpoint.journal.applied);
        self.saved = Some(self.journal);
        Ok(())
    }

    /// The new log start offsets that retention allows. The node appends [`Metadata::LogStart`] for each, and the next
    /// checkpoint removes the files.
    #[must_use]
    pub fn expired(&self, now: Timestamp) -> Vec<(PartitionId, Offset)> {
        // A config takes effect when it is acknowledged, long before the checkpoint that applies it.
        let mut changed = BTreeMap::new();
        // The offsets of a deleted log must not be applied to a topic that has returned.
        let mut deleted = Vec::new();
        let mut note_changes = |chunk: &Chunk| {
            for entry in &chunk.entries {
                if let Entry::Metadata(Metadata::TopicConfigured { id, config }) = entry {
                    changed.insert(*id, config.clone());
                } else if let Entry::Metadata(Metadata::TopicDeleted { id }) = entry {
                    deleted.push(*id);
                }
            }
        };
        self.chunks.iter().for_each(&mut note_changes);
        self.logs.backlog.peek(note_changes);
        let applied = |id| self.metadata.topics.get(&id).map(|it| &it.config);
        let config = |id| changed.get(&id).or_else(|| applied(id));
        let downtime =
            Downtime::parse(config(METADATA_TOPIC_ID).and_then(|config| config.get(Downtime::KEY)));
        let mut expired = Vec::new();
        for (at, log) in self.logs.all() {
            let settings = self
                .defaults
                .with(config(at.topic), config(METADATA_TOPIC_ID));
            let stored = read(&log).stored().clone();
            if !settings.deletes() || deleted.contains(&at.topic) {
                continue;
            }
            let start = stored.expired(
                now,
                settings.retention_ms(),
                settings.retention_bytes(),
                &downtime,
            );
            expired.extend(start.map(|start| (at, start)));
        }
        expired
    }
}
