//! The log cleaner. It shares a thread with checkpoints, which continue between its steps.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use fencepost::types::{Offset, Timestamp};

use crate::background::{Background, Scope};
use crate::failure::Failure;
use crate::logs::{SharedLog, read, write};
use crate::metadata::PartitionId;
use crate::segments::{self, Compaction, CompactionLimits, LogFiles, Step, StoredLog};

/// Runs between two steps and returns whether to continue. It may write checkpoints.
type Between<'a> = dyn FnMut(&mut Background) -> bool + 'a;

impl Background {
    /// Sets `log.cleaner.dedupe.buffer.size`: the memory for keys in one compaction pass.
    pub fn set_dedupe_buffer_bytes(&mut self, bytes: usize) {
        self.key_bytes = bytes;
    }

    /// Compacts every log that is due. Writes checkpoints meanwhile if the backlog grows.
    ///
    /// # Errors
    /// As [`Self::checkpoint`]. Failures of individual logs are returned once, after all other logs are compacted. An
    /// unreadable log is skipped until restart; one that lacked a resource is retried by the next call.
    pub fn compact(&mut self, now: Timestamp) -> io::Result<()> {
        self.store_or_make_room(now, Scope::All)?;
        let mut failed = Ok(());
        let compacted = self.compact_while(now, |disk| {
            if disk.new_bytes() as u64 >= disk.defaults.options.journal_file_bytes {
                failed = disk.store_or_make_room(now, Scope::Step);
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
        self.compact_below(now, &|stable| stable, &mut between)
    }

    /// Compacts up to what `below` makes of the last stable offset.
    pub(crate) fn compact_below(
        &mut self,
        now: Timestamp,
        below: &dyn Fn(Offset) -> Offset,
        between: &mut Between<'_>,
    ) -> io::Result<()> {
        // Records that the swaps of an earlier pass are complete.
        self.store_or_make_room(now, Scope::Step)?;
        if self.request_rolls(now) {
            self.store_or_make_room(now, Scope::Step)?;
        }
        let mut result = Ok(());
        for (at, log) in self.logs.all() {
            let settings = self.defaults.of(&self.metadata, at);
            let is_lagging = self.lagging.stuck.contains_key(&at);
            let cannot = is_lagging || self.cleaner_failures.get(&at) == Some(&Failure::Permanent);
            if !settings.compacts() || cannot {
                continue;
            }
            let limits = settings.compaction(now, self.key_bytes);
            match self.compact_log(at, &log, limits, (below, between)) {
                Ok(true) => {
                    self.cleaner_failures.remove(&at);
                }
                Ok(false) => break,
                // That was no fault of this log.
                Err(error) if !self.is_settled() => return combine(result, error),
                Err(error) => {
                    let failure = Failure::of(&error);
                    if self.cleaner_failures.insert(at, failure) != Some(failure) {
                        result = combine(result, self.describe(at, failure, &error));
                    }
                }
            }
        }
        result
    }

    /// Marks the active segments that are overdue for compaction. Returns whether there are any.
    fn request_rolls(&self, now: Timestamp) -> bool {
        let mut has_any = false;
        for (at, log) in self.logs.all() {
            let settings = self.defaults.of(&self.metadata, at);
            if settings.compacts()
                && segments::must_roll(
                    read(&log).stored(),
                    &settings.compaction(now, self.key_bytes),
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
    fn has_room_for(&self, bytes: u64) -> io::Result<bool> {
        let needed = self.waiting_bytes() as u64 + self.defaults.options.journal_file_bytes + bytes;
        Ok(self.logs.disk.available()? >= needed)
    }

    fn describe(&self, at: PartitionId, failure: Failure, error: &io::Error) -> io::Error {
        let dir = self.logs.disk.display(&segments::dir(at));
        let what = match failure {
            Failure::Permanent => "will not be compacted until the broker restarts",
            Failure::Transient => "cannot be compacted now and will be retried",
        };
        io::Error::new(error.kind(), format!("{dir} {what}: {error}"))
    }

    /// Returns whether to continue with other logs. Removes its temporary files after an error.
    fn compact_log(
        &mut self,
        at: PartitionId,
        log: &SharedLog,
        limits: CompactionLimits,
        how: (&dyn Fn(Offset) -> Offset, &mut Between<'_>),
    ) -> io::Result<bool> {
        let logs = self.logs.clone();
        let files = logs.files(at);
        let done = self.compact_in_steps((at, log), &files, limits, how);
        if done.is_err() && !self.is_in_doubt() {
            // What cannot be removed now goes with the log's next change.
            let _ = files.tidy(read(log).stored());
        }
        done
    }

    fn compact_in_steps(
        &mut self,
        (at, log): (PartitionId, &SharedLog),
        files: &LogFiles<'_>,
        limits: CompactionLimits,
        (below, between): (&dyn Fn(Offset) -> Offset, &mut Between<'_>),
    ) -> io::Result<bool> {
        let mut stored = read(log).stored().clone();
        if !stored.has_dirty_segment() {
            return Ok(true);
        }
        let below = below(files.stable_offset(&stored)?);
        let Some(mut compaction) = Compaction::begin(files, &stored, below, limits)? else {
            return Ok(true);
        };
        let cuts = self.cuts;
        loop {
            let bytes = compaction.next_bytes(&stored);
            if bytes > 0 && !self.has_room_for(bytes)? {
                let why = format!("not enough free disk space to rewrite {bytes} bytes");
                return Err(io::Error::new(ErrorKind::StorageFull, why));
            }
            match compaction.step(files, &stored)? {
                Step::Indexed => {}
                Step::Written(new, emptied) => self.swap((at, log), files, new, emptied)?,
                Step::Done => return Ok(true),
            }
            if !between(self) || !self.is_settled() {
                return Ok(false);
            }
            // The offset map stays valid unless the log is truncated.
            let is_lagging = self.lagging.stuck.contains_key(&at);
            if self.cuts != cuts || is_lagging || self.logs.get(at).is_none() {
                return Ok(true);
            }
            stored = read(log).stored().clone();
        }
    }

    /// Replaces segments by their compacted versions. `emptied` has the marker offsets of the aborted transactions that
    /// lose their last record.
    fn swap(
        &mut self,
        (at, log): (PartitionId, &SharedLog),
        files: &LogFiles<'_>,
        new: StoredLog,
        emptied: Vec<Offset>,
    ) -> io::Result<()> {
        assert!(
            self.is_settled(),
            "the checkpoint would skip entries that no segment holds"
        );
        self.saved = None;
        self.save(&[(at, Arc::new(new.clone()))].into())?;
        {
            // Readers are excluded during the renames.
            let mut log = write(log);
            let swapped = files.swap(&new);
            log.install_compacted(self.logs.doubt.unless_done(swapped)?);
            // Published before any reader sees the new files.
            self.logs.emptied.add(at, emptied);
        }
        // Otherwise recovery would swap in a later pass's unfinished files.
        self.saved = None;
        self.save(&BTreeMap::new())?;
        files.tidy(read(log).stored())
    }
}

/// Appends an error to an earlier one.
fn combine(result: io::Result<()>, error: io::Error) -> io::Result<()> {
    Err(match result {
        Ok(()) => error,
        Err(first) => io::Error::new(first.kind(), format!("{first}; {error}")),
    })
}
