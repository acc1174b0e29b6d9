//! The log cleaner. It shares a thread with checkpoints, which continue between its steps.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind};
use std::sync::Arc;

use fencepost::types::{Offset, Timestamp};

use crate::background::{Background, Scope};
use crate::cleaner_state::{Pass, Round, Throttle};
use crate::failure::Failure;
use crate::logs::{SharedLog, read, write};
use crate::metadata::PartitionId;
use crate::segments::{self, Compaction, Step, StoredLog};

/// Runs between two steps and returns whether to continue. It may write checkpoints.
type Between<'a> = dyn FnMut(&mut Background) -> bool + 'a;

/// A log with compacted segments that have not replaced the originals yet.
struct Rewritten {
    at: PartitionId,
    log: SharedLog,
    new: Arc<StoredLog>,
    /// The marker offsets of the aborted transactions that lose their last record.
    emptied: Vec<Offset>,
}

impl Background {
    /// Sets `log.cleaner.dedupe.buffer.size`: the memory for keys in one compaction pass.
    pub fn set_dedupe_buffer_bytes(&mut self, bytes: usize) {
        self.cleaner.key_bytes = bytes;
    }

    /// Sets `log.cleaner.io.max.bytes.per.second`. Compaction returns early at that limit, and the next call continues.
    pub fn set_cleaner_io_limit(&mut self, bytes_per_second: f64) {
        self.cleaner.throttle = Throttle::new(bytes_per_second);
    }

    /// Compacts every log that is due. Writes checkpoints meanwhile if the backlog grows.
    ///
    /// # Errors
    /// As [`Self::checkpoint`]. Failures of individual logs are returned once, after all other logs are compacted. An
    /// unreadable log is skipped until restart; one that lacked a resource is retried by the next call.
    pub fn compact(&mut self, now: Timestamp) -> io::Result<()> {
        self.store_or_free_space(now, Scope::All)?;
        let mut failed = Ok(());
        let compacted = self.compact_while(now, |disk| {
            if disk.new_bytes() as u64 >= disk.defaults.options.journal_file_bytes {
                failed = disk.store_or_free_space(now, Scope::Step);
            }
            failed.is_ok()
        });
        failed.and(compacted)
    }

    /// Like [`Self::compact`], but calls `between` after each step. It may write checkpoints, and returns whether to
    /// continue. Completed steps stay in effect.
    ///
    /// # Errors
    /// As [`Self::compact`].
    pub fn compact_while(
        &mut self,
        now: Timestamp,
        mut between: impl FnMut(&mut Self) -> bool,
    ) -> io::Result<()> {
        self.compact_due_logs(now, &mut between)
    }

    fn compact_due_logs(&mut self, now: Timestamp, between: &mut Between<'_>) -> io::Result<()> {
        // A stalled backup would otherwise let a compacted log grow until the disk is full.
        self.interrupt_backups_if(|storage, at, kept| {
            let has_rolled = storage
                .logs
                .get(at)
                .is_some_and(|log| read(&log).stored().segments.len() > kept.segments.len());
            has_rolled && storage.defaults.of(&storage.metadata, at).compacts()
        });
        if self.is_pinned() {
            return Ok(());
        }
        // Records that the swaps of an earlier pass are complete.
        self.store_or_free_space(now, Scope::Step)?;
        if self.request_rolls(now) {
            self.store_or_free_space(now, Scope::Step)?;
        }
        self.cleaner.throttle.refill(now);
        let mut round = self.cleaner.paused.take().unwrap_or_else(|| Round {
            waiting: self.logs.all().into_iter().map(|(at, _)| at).collect(),
            passes: Vec::new(),
        });
        let mut errors = Vec::new();
        while !(round.passes.is_empty() && round.waiting.is_empty()) && self.is_settled() {
            // Any checkpoint, also one between two steps, can begin an export.
            if self.cleaner.throttle.is_exhausted() || self.is_pinned() {
                self.cleaner.paused = Some(round);
                break;
            }
            if round.passes.is_empty() {
                for (at, key_bytes) in self.next_logs(&mut round.waiting, now) {
                    match self.begin_pass(at, key_bytes, now) {
                        Ok(pass) => round.passes.extend(pass),
                        Err(error) => errors.extend(self.abandon(at, error)),
                    }
                }
            }
            self.advance(&mut round.passes, now, &mut errors);
            let unfinished = round
                .passes
                .iter()
                .map(|it| (it.at, it.compaction.unfinished_files()));
            self.leftovers.set_unfinished(unfinished);
            if !round.passes.is_empty() && self.is_settled() && !between(self) {
                break;
            }
        }
        if self.cleaner.paused.is_none() {
            self.leftovers.set_unfinished([]);
        }
        let combine =
            |first: io::Error, next| io::Error::new(first.kind(), format!("{first}; {next}"));
        errors.into_iter().reduce(combine).map_or(Ok(()), Err)
    }

    /// Marks the active segments that are overdue for compaction. Returns whether there are any.
    fn request_rolls(&self, now: Timestamp) -> bool {
        let mut has_any = false;
        for (at, log) in self.logs.all() {
            let settings = self.defaults.of(&self.metadata, at);
            if settings.compacts()
                && segments::must_roll(
                    read(&log).stored(),
                    &settings.compaction(now, self.cleaner.key_bytes),
                )
            {
                write(&log).request_roll();
                has_any = true;
            }
        }
        has_any
    }

    /// Whether the last checkpoint reflects all applied entries and completed swaps.
    fn is_settled(&self) -> bool {
        self.saved == Some(self.journal) && !self.is_in_doubt()
    }

    /// Compaction may use space that is denied to clients, because it frees more. The journal keeps space for one file.
    fn has_space_for(&self, bytes: u64) -> io::Result<bool> {
        let needed = self.waiting_bytes() as u64 + self.defaults.options.journal_file_bytes + bytes;
        Ok(self.logs.disk.available()? >= needed)
    }

    /// The log, if it may be compacted.
    fn cleanable_log(&self, at: PartitionId) -> Option<SharedLog> {
        let is_cleanable = self.defaults.of(&self.metadata, at).compacts()
            && !self.lagging.stuck.contains_key(&at)
            && self.cleaner.failures.get(&at) != Some(&Failure::Permanent);
        self.logs.get(at).filter(|_| is_cleanable)
    }

    /// Takes one log that is due, or several small ones, each with its share of the dedupe buffer.
    fn next_logs(
        &self,
        waiting: &mut VecDeque<PartitionId>,
        now: Timestamp,
    ) -> Vec<(PartitionId, usize)> {
        let key_bytes = self.cleaner.key_bytes;
        let (mut due, mut total) = (Vec::new(), 0);
        while due.len() < self.bounds.compacted_logs
            && let Some(at) = waiting.pop_front()
        {
            let limits = || {
                self.defaults
                    .of(&self.metadata, at)
                    .compaction(now, key_bytes)
            };
            let stored = self
                .cleanable_log(at)
                .map(|log| read(&log).stored().clone());
            let Some(stored) = stored.filter(|it| segments::may_be_due(it, &limits())) else {
                continue;
            };
            let bytes = stored.bytes().max(1);
            // A key can take several times the size of its record.
            if !due.is_empty() && total + bytes > key_bytes as u64 / 4 {
                waiting.push_front(at);
                break;
            }
            due.push((at, bytes));
            total += bytes;
        }
        let share = |bytes| (key_bytes as u128 * u128::from(bytes) / u128::from(total)) as usize;
        due.into_iter()
            .map(|(at, bytes)| (at, share(bytes)))
            .collect()
    }

    fn begin_pass(
        &self,
        at: PartitionId,
        key_bytes: usize,
        now: Timestamp,
    ) -> io::Result<Option<Pass>> {
        let Some(log) = self.logs.get(at) else {
            return Ok(None);
        };
        let (files, stored) = (self.logs.files(at), read(&log).stored().clone());
        let limits = self
            .defaults
            .of(&self.metadata, at)
            .compaction(now, key_bytes);
        let below = files.stable_offset(&stored)?;
        let compaction = Compaction::begin(&files, &stored, below, limits)?;
        Ok(compaction.map(|compaction| Pass {
            at,
            cuts: self.cuts,
            compaction,
        }))
    }

    /// Takes one step of each pass, and commits what they wrote. Drops the passes that have ended.
    fn advance(&mut self, passes: &mut Vec<Pass>, now: Timestamp, errors: &mut Vec<io::Error>) {
        let mut rewritten = Vec::new();
        passes.retain_mut(|pass| {
            let at = pass.at;
            let Some(log) = self
                .cleanable_log(at)
                .filter(|_| pass.cuts == self.cuts && self.is_settled())
            else {
                return false;
            };
            match self.step(pass, &log) {
                Ok(Step::Continued) => {}
                Ok(Step::Written(new, emptied)) => rewritten.push(Rewritten {
                    at,
                    log,
                    new: Arc::new(new),
                    emptied,
                }),
                Ok(Step::Done) => {
                    self.cleaner.failures.remove(&at);
                    return false;
                }
                Err(error) => {
                    errors.extend(self.abandon(at, error));
                    return false;
                }
            }
            true
        });
        // Unless settled, the checkpoint would skip entries that no segment holds.
        if !rewritten.is_empty() && self.is_settled() {
            errors.extend(self.swap(&mut rewritten, now).err());
        }
        for Rewritten { at, .. } in rewritten {
            if let Err(error) = self.tidy(at) {
                errors.extend(self.abandon(at, error));
            }
        }
    }

    fn step(&mut self, pass: &mut Pass, log: &SharedLog) -> io::Result<Step> {
        let stored = read(log).stored().clone();
        let (reads, writes) = pass
            .compaction
            .next_io(&stored, self.bounds.compacted_bytes);
        if writes > 0 && !self.has_space_for(writes)? {
            let why = format!("not enough free disk space to rewrite {writes} bytes");
            return Err(io::Error::new(ErrorKind::StorageFull, why));
        }
        self.cleaner.throttle.charge(reads + writes);
        pass.compaction.step(
            &self.logs.files(pass.at),
            &stored,
            self.bounds.compacted_bytes,
        )
    }

    /// Replaces segments by their compacted versions.
    fn swap(&mut self, rewritten: &mut [Rewritten], now: Timestamp) -> io::Result<()> {
        self.saved = None;
        self.save(&rewritten.iter().map(|it| (it.at, it.new.clone())).collect())?;
        for it in rewritten {
            // Readers are excluded during the renames.
            let mut log = write(&it.log);
            if let Some(due) = self
                .defaults
                .of(&self.metadata, it.at)
                .file_removal_time(now)
            {
                self.leftovers
                    .delay_files(self.logs.files(it.at).mark_deleted(&it.new, &[]), due);
            }
            let swapped = self.logs.files(it.at).swap(&it.new);
            log.install_compacted(self.logs.sync_failure.record(swapped)?);
            // Published before any reader sees the new files.
            self.logs
                .emptied
                .add(it.at, std::mem::take(&mut it.emptied));
        }
        // Otherwise recovery would swap in a later pass's unfinished files.
        self.saved = None;
        self.save(&BTreeMap::new())
    }

    /// Removes replaced segments and unused `.swap` files. If the disk's state is unknown, recovery does that.
    fn tidy(&self, at: PartitionId) -> io::Result<()> {
        let log = self.logs.get(at).filter(|_| !self.is_in_doubt());
        log.map_or(Ok(()), |log| {
            self.logs.files(at).tidy(read(&log).stored(), &[])
        })
    }

    /// Cleans up after a failed pass. Returns the error to report, unless it is a repeat.
    fn abandon(&mut self, at: PartitionId, error: io::Error) -> Option<io::Error> {
        // The log's next change retries a failed removal.
        let _ = self.tidy(at);
        if !self.is_settled() {
            // The error is not specific to this log.
            return Some(error);
        }
        let failure = Failure::of(&error);
        let dir = self.logs.disk.display(&segments::dir(at));
        let what = match failure {
            Failure::Permanent => "will not be compacted until the broker restarts",
            Failure::Transient => "cannot be compacted now and will be retried",
        };
        let is_new = self.cleaner.failures.insert(at, failure) != Some(failure);
        is_new.then(|| io::Error::new(error.kind(), format!("{dir} {what}: {error}")))
    }
}
