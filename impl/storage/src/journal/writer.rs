//! Writes groups of entries on a dedicated thread.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustix::io::Errno;

use super::appender::Appender;
use super::backlog::{Backlog, Chunk};
use super::entry::{Entry, Group, Position};
use super::files::Location;
use super::flush_policy::FlushPolicy;
use crate::disk::{Disk, Lock};
use crate::issued::Issued;
use crate::metadata::{Metadata, MetadataImage};
use crate::options::{Fsync, Options};
use crate::settings::Defaults;

/// The most bytes of batches in a group that [`Writer::is_quick`].
const QUICK_BYTES: u64 = 64 << 10;

/// The end of the journal.
#[derive(Debug)]
pub struct Writer {
    options: Options,
    /// Includes this writer's term.
    issued: Issued,
    appender: Appender,
    /// The number of fsyncs.
    flushes: u64,
    policy: FlushPolicy,
    disk: Arc<dyn Disk>,
    backlog: Arc<Backlog>,
    _lock: Arc<Lock>,
    /// The end of the journal before the groups that wait for disk space. Some of their frames may be written.
    unfinished: Option<(Location, Position)>,
    /// Set by the first error, after which the on-disk state is unknown.
    has_failed: bool,
}

impl Writer {
    /// Begins a file for a new term. All entries up to `last` are durable.
    pub(crate) fn begin(
        disk: Arc<dyn Disk>,
        lock: Arc<Lock>,
        backlog: Arc<Backlog>,
        defaults: Defaults,
        (issued, salt): (Issued, u64),
        last: Position,
    ) -> io::Result<Self> {
        Ok(Self {
            appender: Appender::begin(disk.clone(), defaults.options, salt, issued.term, last)?,
            options: defaults.options,
            policy: FlushPolicy::new(defaults),
            issued,
            flushes: 0,
            disk,
            backlog,
            _lock: lock,
            unfinished: None,
            has_failed: false,
        })
    }

    /// Writes the queued groups in order, with one fsync (group commit). Returns the position up to which the journal is as
    /// durable as [`Fsync`] guarantees.
    ///
    /// # Errors
    /// Any I/O error. There is no retry: the on-disk state after a failed write or fsync is unknown, so the process must exit and
    /// recover. Every later call also fails.
    ///
    /// # Panics
    /// If there is a gap between the previous group and these.
    pub fn write(&mut self, groups: &[Group]) -> io::Result<Position> {
        match self.write_unless_full(groups)? {
            Some(durable) => Ok(durable),
            None => self.guarded(|_| Err(Errno::NOSPC.into())),
        }
    }

    /// As [`Self::write`], but returns `None` if the disk is full. The next call must then have the same groups.
    #[doc(hidden)]
    pub fn write_unless_full(&mut self, groups: &[Group]) -> io::Result<Option<Position>> {
        if groups.is_empty() && !self.has_failed {
            return Ok(Some(self.appender.written()));
        }
        let (start, applied) = self
            .unfinished
            .unwrap_or((self.location(), self.appender.written()));
        let Some(durable) = self.guarded(|writer| writer.write_groups(groups, applied))? else {
            self.unfinished = Some((start, applied));
            return Ok(None);
        };
        self.unfinished = None;
        if durable > applied {
            let entries = groups.iter().flat_map(|group| &group.entries);
            self.backlog.push(Chunk {
                start,
                next: applied.next(),
                applied,
                entries: entries.cloned().collect(),
                end: self.location(),
            });
        }
        Ok(Some(durable))
    }

    /// Whether writing this group is one small write to the page cache: it needs no fsync and no new file.
    #[doc(hidden)]
    #[must_use]
    pub fn is_quick(&self, group: &Group) -> bool {
        let size = |entry: &Entry| match entry {
            Entry::Batch { at, batch } if !self.policy.limits(at.topic) => {
                Some(batch.bytes().len() as u64)
            }
            Entry::Batch { .. } | Entry::Metadata(_) => None,
        };
        let bytes = || group.entries.iter().map(size).sum::<Option<u64>>();
        self.options.fsync == Fsync::Never
            // Headers and padding take less than the batches may.
            && self.location().offset + 2 * QUICK_BYTES <= self.options.journal_file_bytes
            && bytes().is_some_and(|it| it <= QUICK_BYTES)
    }

    /// Applies the flush configs of the recovered topics.
    pub(crate) fn configure(&mut self, image: &MetadataImage) {
        for (id, topic) in &image.topics {
            self.policy.configure(*id, &topic.config);
        }
    }

    /// Fsyncs if a topic's `flush.ms` has passed. Call it after each write and periodically, with a monotonic clock.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn flush_if_due(&mut self, elapsed: Duration) -> io::Result<()> {
        match self.policy.is_due(elapsed) {
            true => self.flush(),
            false => Ok(()),
        }
    }

    /// Makes everything written so far durable, whatever the [`Fsync`] mode. Call it at shutdown.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn flush(&mut self) -> io::Result<()> {
        self.guarded(|writer| match writer.appender.is_synced() {
            true => Ok(()),
            false => writer.sync(),
        })
    }

    /// The number of fsyncs so far.
    #[must_use]
    pub fn flushes(&self) -> u64 {
        self.flushes
    }

    /// Records in the journal that all entries are durable. Call it when idle. Otherwise recovery could not distinguish
    /// corruption of the last acknowledged group from a torn write.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn rest(&mut self) -> io::Result<()> {
        self.guarded(|writer| writer.appender.confirm())
    }

    fn guarded<T>(&mut self, write: impl FnOnce(&mut Self) -> io::Result<T>) -> io::Result<T> {
        if self.has_failed {
            return Err(io::Error::other("an earlier journal write failed"));
        }
        write(self).map_err(|error| {
            self.has_failed = true;
            self.appender.describe(&error)
        })
    }

    /// The groups follow position `last`.
    fn write_groups(
        &mut self,
        groups: &[Group],
        mut last: Position,
    ) -> io::Result<Option<Position>> {
        let mut must_sync = self.options.fsync == Fsync::Group;
        // An earlier attempt may have met an entry that needs an fsync.
        must_sync |= self.unfinished.is_some();
        let mut next_producer_id = 0;
        for group in groups {
            assert_eq!(group.first, last.next(), "a group is missing");
            last = group.last();
            for (position, entry) in (group.first.0..).zip(&group.entries) {
                if let Entry::Metadata(Metadata::NextProducerId(next)) = entry {
                    next_producer_id = next_producer_id.max(*next);
                }
                if position <= self.appender.written().0 {
                    continue;
                }
                must_sync |= self.policy.record(entry);
                self.appender.frame.push(entry);
                if self.appender.frame.is_full() && !self.write_frame()? {
                    return Ok(None);
                }
            }
        }
        if self.appender.frame.count() > 0 && !self.write_frame()? {
            return Ok(None);
        }
        if must_sync {
            self.sync()?;
        }
        self.issued.raise(self.disk.as_ref(), next_producer_id)?;
        Ok(Some(self.appender.written()))
    }

    /// Returns whether the disk had space for it.
    fn write_frame(&mut self) -> io::Result<bool> {
        let file = self.location().file;
        let Some(written) = self.appender.write_frame()? else {
            return Ok(false);
        };
        if written.file != file {
            // The maintenance thread checks only between checkpoints, which may take long. It also reports any error.
            let _ = self.backlog.is_low_on_space(self.disk.as_ref());
            self.appender.release_before(self.backlog.first_needed());
        }
        Ok(true)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.appender.sync()?;
        self.flushes += 1;
        self.policy.flushed();
        let (file, durable) = (self.location().file, self.appender.written());
        // Once for each file, so that recovery notices its loss.
        if self.issued.durable < file.first.0 && durable >= file.first {
            self.issued.durable = durable.0;
            self.issued.write(self.disk.as_ref())?;
        }
        Ok(())
    }

    /// Where the next frame begins, unless a new file begins before it.
    pub(crate) fn location(&self) -> Location {
        self.appender.location()
    }
}
