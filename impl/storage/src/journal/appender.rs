//! Writes frames to the end of the journal, rolls its files and fsyncs them.

use std::io;
use std::sync::Arc;

use super::entry::Position;
use super::files::{DIR, FileName, Location, is_spare};
use super::frame::{Frame, SECTOR};
use crate::disk::{Disk, DiskFile};
use crate::options::{Fsync, Options};
use crate::reserve;

/// A frame is closed at this size, so that a long queue is not held in memory twice.
const FRAME_BYTES: usize = 4 << 20;
/// A new file grows by this many zeros at a time, because an fsync is faster if the length does not change.
const FILL_BYTES: u64 = 1 << 20;
/// A frame that will be fsynced is padded to the kernel's unit of writing.
const PAGE: usize = 4096;

/// The open end of the journal. After an error its state is unknown, so it must not be used again.
#[derive(Debug)]
pub(super) struct Appender {
    /// The frame that is being filled.
    pub(super) frame: Frame,
    disk: Arc<dyn Disk>,
    options: Options,
    name: FileName,
    file: Arc<dyn DiskFile>,
    offset: u64,
    /// The file's length.
    filled: u64,
    /// Earlier files with writes that no fsync has covered.
    unsynced: Vec<(FileName, Arc<dyn DiskFile>)>,
    written: Position,
    synced: Position,
    /// Whether the last frame confirms that all before it is durable.
    is_closed: bool,
    /// The file cannot grow, so the next frame goes to the spare file.
    must_roll: bool,
}

impl Appender {
    /// Starts a file for a new term. All entries up to `last` are durable.
    pub(super) fn begin(
        disk: Arc<dyn Disk>,
        options: Options,
        salt: u64,
        term: i32,
        last: Position,
    ) -> io::Result<Self> {
        let name = FileName {
            term,
            first: last.next(),
        };
        let (file, filled) = next_file(disk.as_ref(), name)?;
        let mut frame = Frame::new(salt, disk.buffer_bytes(FRAME_BYTES));
        frame.begin();
        Ok(Self {
            frame,
            disk,
            options,
            name,
            file,
            offset: 0,
            filled,
            unsynced: Vec::new(),
            written: last,
            synced: last,
            is_closed: true,
            must_roll: false,
        })
    }

    pub(super) fn written(&self) -> Position {
        self.written
    }

    /// The size of a frame that needs no new space, because it fits into this file or into the spare one.
    pub(super) fn preallocated(&self) -> u64 {
        let usable = |length: u64| length.min(self.options.journal_file_bytes);
        let names = self.disk.list(DIR).unwrap_or_default();
        let spare = names
            .iter()
            .find(|name| is_spare(name) && self.written >= self.name.first);
        let spare =
            spare.and_then(|name| self.disk.open(&format!("{DIR}/{name}")).ok()?.len().ok());
        usable(self.filled)
            .saturating_sub(self.offset)
            .max(spare.map_or(0, usable))
    }

    pub(super) fn is_synced(&self) -> bool {
        self.synced >= self.written
    }

    /// Where the next frame starts, unless the file rolls first.
    pub(super) fn location(&self) -> Location {
        Location {
            file: self.name,
            offset: self.offset,
        }
    }

    /// Writes the current frame, starts the next one, and returns where the written one is. `None` if the disk is full.
    pub(super) fn write_frame(&mut self) -> io::Result<Option<Location>> {
        match self.try_write_frame() {
            Err(error) if error.kind() == io::ErrorKind::StorageFull => self.undo().map(|()| None),
            result => result.map(Some),
        }
    }

    fn try_write_frame(&mut self) -> io::Result<Location> {
        let align = match self.options.fsync {
            Fsync::Group => PAGE,
            Fsync::Never => SECTOR,
        };
        let first = self.written.next();
        let count = self.frame.count();
        let bytes = self.frame.finish(self.name.term, first, self.synced, align);
        let length = bytes.len() as u64;
        // The successor of a file without entries would have the same name.
        let has_entries = first > self.name.first;
        let is_full = self.must_roll || self.offset + length > self.options.journal_file_bytes;
        if has_entries && is_full {
            let name = FileName { first, ..self.name };
            let (file, filled) = next_file(self.disk.as_ref(), name)?;
            let full = std::mem::replace(&mut self.file, file);
            self.unsynced.push((self.name, full));
            (self.name, self.offset, self.filled) = (name, 0, filled);
        }
        let end = self.offset + length;
        if end > self.filled {
            let available = self.disk.available()?;
            // The remaining space of a full disk must last for many restarts.
            let full = match available < 2 * FILL_BYTES {
                true => end,
                false => end.next_multiple_of(FILL_BYTES),
            };
            self.filled = full.min(self.options.journal_file_bytes).max(end);
            if self.filled > end {
                self.file.write_zeros(end..self.filled)?;
            }
        }
        self.file.write_at(bytes, self.offset)?;
        let location = self.location();
        self.offset = end;
        self.written = Position(self.written.0 + u64::from(count));
        (self.is_closed, self.must_roll) = (false, false);
        self.frame.begin();
        Ok(location)
    }

    /// Discards a frame that the disk had no space for. Unlike a failed fsync, that leaves no doubt about the earlier frames.
    fn undo(&mut self) -> io::Result<()> {
        // The retry may go to another file, so no part of this attempt may survive.
        if self.file.len()? > self.offset {
            self.file.set_len(self.offset)?;
            self.file.sync()?;
        }
        self.frame.begin();
        // A confirmation is not worth a retry.
        (self.filled, self.is_closed) = (self.offset, true);
        self.must_roll |= self.disk.list(DIR)?.iter().any(|name| is_spare(name));
        Ok(())
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        for (_, file) in self.unsynced.drain(..) {
            file.sync()?;
        }
        self.file.sync()?;
        self.synced = self.written;
        Ok(())
    }

    /// Closes the files that a checkpoint has passed, which need no fsync.
    pub(super) fn release_before(&mut self, first_needed: Option<FileName>) {
        self.unsynced
            .retain(|(name, _)| Some(*name) >= first_needed);
    }

    /// Writes an empty frame that confirms all earlier ones as durable, if they are.
    pub(super) fn confirm(&mut self) -> io::Result<()> {
        if !self.is_closed && self.is_synced() {
            self.write_frame()?;
            self.is_closed = true;
        }
        Ok(())
    }

    /// Adds the current file's path to an error.
    pub(super) fn describe(&self, error: &io::Error) -> io::Error {
        let path = self.disk.display(&self.name.path());
        io::Error::new(error.kind(), format!("writing the journal {path}: {error}"))
    }
}

/// Recycles a spare file or creates one, and makes its name durable. Stale frames in a recycled file are recognised by
/// their terms and positions.
fn next_file(disk: &dyn Disk, name: FileName) -> io::Result<(Arc<dyn DiskFile>, u64)> {
    let path = name.path();
    let mut is_reused = false;
    for spare in disk.list(DIR)?.iter().filter(|name| is_spare(name)) {
        match disk.rename(&format!("{DIR}/{spare}"), &path) {
            Ok(()) => is_reused = true,
            // The maintenance thread has removed it.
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
    // A failed fsync must never pass for a lack of space, which is retried.
    disk.sync_dir(DIR).map_err(io::Error::other)?;
    let filled = file.len()?;
    Ok((file, filled))
}
