//! What goes on when the disk is full: deletion.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::logs::{Logs, read, write};
use crate::{Background, Reader, reserve};

/// What is left of the disk, as whoever asked last has found it.
#[derive(Debug, Default)]
pub(crate) struct Space {
    is_low: AtomicBool,
}

impl Logs {
    /// Asks the disk. `journal_file_bytes` is what a file of the journal takes.
    pub(crate) fn is_low_on_space(&self, journal_file_bytes: u64) -> io::Result<bool> {
        let needed = self.backlog.bytes() as u64 + 2 * journal_file_bytes;
        let is_low = self.disk.available()? < needed;
        self.space.is_low.store(is_low, Ordering::Relaxed);
        Ok(is_low)
    }
}

impl Reader {
    /// Whether the disk was nearly full when it was last asked: by [`Background::is_low_on_space`], or as a file of the journal
    /// began, since a checkpoint may take long.
    #[must_use]
    pub fn is_low_on_space(&self) -> bool {
        self.logs.space.is_low.load(Ordering::Relaxed)
    }
}

impl Background {
    /// Whether so little space is left that the node should refuse what clients write. What it needs to start again and to
    /// delete topics and records is kept back.
    ///
    /// # Errors
    /// Those of the disk.
    pub fn is_low_on_space(&self) -> io::Result<bool> {
        self.logs
            .is_low_on_space(self.defaults.options.journal_file_bytes)
    }

    /// Whether this much more can be written, and the journal has room for its next file all the same. Compaction may take some
    /// of what clients may not, since it frees more.
    pub(crate) fn has_room_for(&self, bytes: u64) -> io::Result<bool> {
        let waiting = self.waiting_bytes() as u64;
        let needed = waiting + self.defaults.options.journal_file_bytes + bytes;
        Ok(self.logs.disk.available()? >= needed)
    }

    /// Removes the files of what is deleted before a checkpoint says so: there may be no room for one. The journal has the
    /// deletion, and it is followed to there before anybody looks for these files. What the round that found no room has
    /// written behind the ends of logs goes too, or it would fill the disk for nothing.
    pub(crate) fn make_room(&mut self) -> io::Result<()> {
        if self.must_store {
            // A cut log would be written to at the next start, with all others, before their deletion is reached.
            return Ok(());
        }
        for (at, log) in self.logs.all() {
            write(&log).forget_deleted();
            self.logs.files(at).cut_back(read(&log).stored())?;
            self.leftovers.logs.insert(at);
        }
        // What stays is told by the round that comes to it again.
        let _ = self.remove_deleted();
        Ok(())
    }

    /// Lets a checkpoint have what is kept for it.
    pub(crate) fn make_room_of_reserve(&mut self) -> io::Result<()> {
        self.make_room()?;
        reserve::give(self.logs.disk.as_ref())
    }
}
