//! Compacts one log after the other, on the thread that writes checkpoints, and lets that go on in between.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::sync::Arc;

use fencepost::types::{Offset, Timestamp};
use rustix::io::Errno;

use crate::Background;
use crate::logs::{SharedLog, read, write};
use crate::metadata::PartitionId;
use crate::segments::{self, Compaction, CompactionLimits, LogFiles, Step, StoredLog};

/// How much memory the keys of one log may take: `log.cleaner.dedupe.buffer.size`.
pub(crate) const KEY_BYTES: usize = 128 << 20;

/// What compaction asks between two steps: whether to go on. Any round may be made there.
type Between<'a> = dyn FnMut(&mut Background) -> bool + 'a;

/// Why a log was not compacted, which was told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// It cannot be read, or written anew. Another try would go the same way.
    Lasting,
    /// The machine lacked something.
    Passing,
}

impl Trouble {
    pub(crate) fn of(error: &io::Error) -> Self {
        const LACKING: [ErrorKind; 4] = [
            ErrorKind::StorageFull,
            ErrorKind::QuotaExceeded,
            ErrorKind::ReadOnlyFilesystem,
            ErrorKind::OutOfMemory,
        ];
        let has_no_files_left = matches!(
            Errno::from_io_error(error),
            Some(Errno::MFILE | Errno::NFILE)
        );
        match has_no_files_left || LACKING.contains(&error.kind()) {
            true => Self::Passing,
            false => Self::Lasting,
        }
    }
}

impl Background {
    /// Sets `log.cleaner.dedupe.buffer.size`: the memory for keys in one compaction pass.
    pub fn set_dedupe_buffer_bytes(&mut self, bytes: usize) {
        self.key_bytes = bytes;
    }

    /// Compacts the logs whose `cleanup.policy` says so, where enough has gathered. Checkpoints are written meanwhile when
    /// much waits for them.
    ///
    /// # Errors
    /// As [`Self::checkpoint`], and what kept single logs from being compacted, after all others were. Each such log is told
    /// of once. One that cannot be read stays as it is until the directory is opened again; one that lacked room, or
    /// the like, is tried again by the next round.
    pub fn compact(&mut self, now: Timestamp) -> io::Result<()> {
        let mut failed = Ok(());
        let compacted = self.compact_while(now, |disk| {
            if disk.new_bytes() as u64 >= disk.defaults.options.journal_file_bytes {
                failed = disk.store_or_make_room(now);
            }
            failed.is_ok()
        });
        failed.and(compacted)
    }

    /// As [`Self::compact`], for a thread that has more to do: `between` is called again and again, may make any round, and says
    /// whether to go on. What was done until then stays done.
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
        // Files of an earlier compaction have their names, and from here on a checkpoint says so.
        self.store_or_make_room(now)?;
        if self.request_rolls(now) {
            self.store_or_make_room(now)?;
        }
        let mut told = Ok(());
        for (at, log) in self.logs.all() {
            let settings = self.defaults.of(&self.metadata, at);
            let is_lagging = self.lagging.contains_key(&at);
            let cannot = is_lagging || self.troubles.get(&at) == Some(&Trouble::Lasting);
            if !settings.compacts() || cannot {
                continue;
            }
            let limits = settings.compaction(now, self.key_bytes);
            match self.compact_log(at, &log, limits, (below, between)) {
                Ok(true) => {
                    self.troubles.remove(&at);
                }
                Ok(false) => break,
                // That was no fault of this log.
                Err(error) if !self.is_settled() => return tell(told, error),
                Err(error) => {
                    let trouble = Trouble::of(&error);
                    if self.troubles.insert(at, trouble) != Some(trouble) {
                        told = tell(told, self.describe(at, trouble, &error));
                    }
                }
            }
        }
        told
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

    /// Whether the last checkpoint says all that the logs have followed, and which files have their names.
    fn is_settled(&self) -> bool {
        self.saved == Some(self.journal) && !self.is_in_doubt()
    }

    fn describe(&self, at: PartitionId, trouble: Trouble, error: &io::Error) -> io::Error {
        let dir = self.logs.disk.display(&segments::dir(at));
        let what = match trouble {
            Trouble::Lasting => "is not compacted any more until the next start",
            Trouble::Passing => "waits to be compacted",
        };
        io::Error::new(error.kind(), format!("{dir} {what}: {error}"))
    }

    /// Answers whether other logs may follow. What an error has left behind is removed at once.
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
        let below = below(files.stable_offset(&stored)?);
        let Some(mut compaction) = Compaction::begin(files, &stored, below, limits)? else {
            return Ok(true);
        };
        let cuts = self.cuts;
        loop {
            let bytes = compaction.next_bytes(&stored);
            if bytes > 0 && !self.has_room_for(bytes)? {
                let why = format!("there is no room for {bytes} bytes beside the journal");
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
            // What was learned holds as long as a log only grows, or loses its first segments.
            let is_lagging = self.lagging.contains_key(&at);
            if self.cuts != cuts || is_lagging || self.logs.get(at).is_none() {
                return Ok(true);
            }
            stored = read(log).stored().clone();
        }
    }

    /// Puts compacted files in the place of those that they were made from. `emptied` are the markers of the aborted
    /// transactions that have lost their last record by that.
    fn swap(
        &mut self,
        (at, log): (PartitionId, &SharedLog),
        files: &LogFiles<'_>,
        new: StoredLog,
        emptied: Vec<Offset>,
    ) -> io::Result<()> {
        assert!(
            self.is_settled(),
            "a checkpoint would speak of what no segment holds"
        );
        self.saved = None;
        self.save(&[(at, Arc::new(new.clone()))].into())?;
        {
            // Nobody reads while names change.
            let mut log = write(log);
            let swapped = files.swap(&new);
            log.install(Arc::new(self.logs.doubt.unless_done(swapped)?));
            // Whoever reads these files can know of it.
            self.logs.emptied.add(at, emptied);
        }
        // The next checkpoint must be written, whatever else has changed: the last one would have files of a later compaction
        // take these names.
        self.saved = None;
        self.save(&BTreeMap::new())?;
        files.tidy(read(log).stored())
    }
}

/// Adds an error to what is told already.
fn tell(told: io::Result<()>, error: io::Error) -> io::Result<()> {
    Err(match told {
        Ok(()) => error,
        Err(first) => io::Error::new(first.kind(), format!("{first}; {error}")),
    })
}
