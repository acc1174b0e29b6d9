//! Writes groups, on a thread of its own.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use super::backlog::{Backlog, Chunk};
use super::entry::{Entry, Group, Position};
use super::files::{DIR, FileName, Location, is_spare};
use super::flush_policy::FlushPolicy;
use super::frame::{Frame, SECTOR};
use crate::disk::{Disk, DiskFile, Lock};
use crate::issued::Issued;

use crate::metadata::{Metadata, MetadataImage};
use crate::options::{Fsync, Options};
use crate::reserve;
use crate::settings::Defaults;

/// A frame is closed once it has this many bytes, so that a long queue does not need its size in memory again.
const FRAME_BYTES: usize = 4 << 20;
/// A new file grows by this much at a time, filled with zeros: a flush is quicker where the file keeps its length.
const FILL_BYTES: u64 = 1 << 20;
/// What a flushed frame is padded to: the page that the kernel writes, whatever is in it.
const PAGE: usize = 4096;

/// The end of the journal.
#[derive(Debug)]
pub struct Writer {
    options: Options,
    /// With the term that this writer writes under.
    issued: Issued,
    name: FileName,
    file: Arc<dyn DiskFile>,
    offset: u64,
    /// The file's length.
    filled: u64,
    /// Files before this one that hold something which no flush has covered. Those that a checkpoint has passed need none:
    /// they are let go of when the next file begins.
    unsynced: Vec<(FileName, Arc<dyn DiskFile>)>,
    written: Position,
    synced: Position,
    /// How often what was written has been flushed.
    flushes: u64,
    /// Whether the last frame says that all before it is durable.
    is_closed: bool,
    frame: Frame,
    policy: FlushPolicy,
    disk: Arc<dyn Disk>,
    backlog: Arc<Backlog>,
    _lock: Arc<Lock>,
    /// Set by the first error: what is on the disk is not known from then on.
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
        let name = FileName {
            term: issued.term,
            first: last.next(),
        };
        let (file, filled) = next_file(disk.as_ref(), name)?;
        Ok(Self {
            options: defaults.options,
            policy: FlushPolicy::new(defaults),
            issued,
            name,
            file,
            offset: 0,
            filled,
            unsynced: Vec::new(),
            written: last,
            synced: last,
            flushes: 0,
            is_closed: true,
            frame: Frame::new(salt),
            disk,
            backlog,
            _lock: lock,
            has_failed: false,
        })
    }

    /// Writes the groups that have queued, in order, and flushes them together. Answers with the place up to which
    /// everything is now as durable as [`Fsync`] promises.
    ///
    /// # Errors
    /// Those of the disk. There is no second try: what the disk holds after a failed write or flush is unknown, so the
    /// process has to end and read it again. Every later call fails too.
    ///
    /// # Panics
    /// When a group is missing between the last one and these.
    pub fn write(&mut self, groups: &[Group]) -> io::Result<Position> {
        if groups.is_empty() && !self.has_failed {
            return Ok(self.written);
        }
        let (start, applied) = (self.location(), self.written);
        let durable = self.guarded(|writer| writer.write_groups(groups))?;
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
        Ok(durable)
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
        self.guarded(|writer| match writer.synced < writer.written {
            true => writer.sync(),
            false => Ok(()),
        })
    }

    /// The number of fsyncs so far.
    #[must_use]
    pub fn flushes(&self) -> u64 {
        self.flushes
    }

    /// Called once nothing has come for a moment: notes in the journal that all of it is durable. Without that, damage to
    /// the last group that was answered could later not be told from a write that a power cut has torn.
    ///
    /// # Errors
    /// As [`Self::write`].
    pub fn rest(&mut self) -> io::Result<()> {
        self.guarded(|writer| {
            if writer.is_closed || writer.synced < writer.written {
                return Ok(());
            }
            writer.frame.begin();
            writer.write_frame()?;
            writer.is_closed = true;
            Ok(())
        })
    }

    fn guarded<T>(&mut self, write: impl FnOnce(&mut Self) -> io::Result<T>) -> io::Result<T> {
        if self.has_failed {
            return Err(io::Error::other("an earlier journal write failed"));
        }
        write(self).map_err(|error| {
            self.has_failed = true;
            let path = self.disk.display(&self.name.path());
            io::Error::new(error.kind(), format!("writing the journal {path}: {error}"))
        })
    }

    fn write_groups(&mut self, groups: &[Group]) -> io::Result<Position> {
        let mut must_sync = self.options.fsync == Fsync::Group;
        self.frame.begin();
        let (mut last, mut next_producer_id) = (self.written, 0);
        for group in groups {
            assert_eq!(group.first, last.next(), "a group is missing");
            last = group.last();
            for entry in &group.entries {
                must_sync |= self.policy.record(entry);
                if let Entry::Metadata(Metadata::NextProducerId(next)) = entry {
                    next_producer_id = next_producer_id.max(*next);
                }
                self.frame.push(entry);
                if self.frame.len() >= FRAME_BYTES {
                    self.write_frame()?;
                    self.frame.begin();
                }
            }
        }
        if self.frame.count() > 0 {
            self.write_frame()?;
        }
        if must_sync {
            self.sync()?;
        }
        self.issued.raise(self.disk.as_ref(), next_producer_id)?;
        Ok(self.written)
    }

    fn write_frame(&mut self) -> io::Result<()> {
        let align = match self.options.fsync {
            Fsync::Group => PAGE,
            Fsync::Never => SECTOR,
        };
        let first = self.written.next();
        let count = self.frame.count();
        let bytes = self
            .frame
            .finish(self.issued.term, first, self.synced, align);
        let length = bytes.len() as u64;
        // A file without entries would get a follower of its own name.
        let has_entries = first > self.name.first;
        if has_entries && self.offset + length > self.options.journal_file_bytes {
            let name = FileName {
                term: self.issued.term,
                first,
            };
            let (file, filled) = next_file(self.disk.as_ref(), name)?;
            // A checkpoint may take long, and whoever makes it looks only before and after. What cannot be asked is not known.
            let _ = self.backlog.is_low_on_space(self.disk.as_ref());
            let full = std::mem::replace(&mut self.file, file);
            self.unsynced.push((self.name, full));
            let first_needed = self.backlog.first_needed();
            self.unsynced
                .retain(|(name, _)| Some(*name) >= first_needed);
            (self.name, self.offset, self.filled) = (name, 0, filled);
        }
        let end = self.offset + length;
        if end > self.filled {
            let room = self.disk.available()?;
            // The last room of a full disk has to do for many starts.
            let full = match room < 2 * FILL_BYTES {
                true => end,
                false => end.next_multiple_of(FILL_BYTES),
            };
            self.filled = full.min(self.options.journal_file_bytes).max(end);
            bytes.resize((self.filled - self.offset) as usize, 0);
        }
        self.file.write_at(bytes, self.offset)?;
        self.offset = end;
        self.written = Position(self.written.0 + u64::from(count));
        self.is_closed = false;
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        for (_, file) in self.unsynced.drain(..) {
            file.sync()?;
        }
        self.file.sync()?;
        self.synced = self.written;
        self.flushes += 1;
        self.policy.flushed();
        Ok(())
    }

    /// Where the next frame begins, unless a new file begins before it.
    pub(crate) fn location(&self) -> Location {
        Location {
            file: self.name,
            offset: self.offset,
        }
    }
}

/// Takes a file that waits to be written over, or makes one; its name is durable before anything is in it. What a file of
/// an earlier life still holds is told by its term and places.
fn next_file(disk: &dyn Disk, name: FileName) -> io::Result<(Arc<dyn DiskFile>, u64)> {
    let path = name.path();
    let mut is_reused = false;
    for spare in disk.list(DIR)?.iter().filter(|name| is_spare(name)) {
        match disk.rename(&format!("{DIR}/{spare}"), &path) {
            Ok(()) => is_reused = true,
            // Whoever tidies up was quicker.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => return Err(error),
        }
        break;
    }
    let file = if is_reused {
        disk.open(&path)?
    } else {
        if disk.available()? < FILL_BYTES {
            reserve::give(disk)?;
        }
        disk.create(&path)?
    };
    disk.sync_dir(DIR)?;
    let filled = file.len()?;
    Ok((file, filled))
}
