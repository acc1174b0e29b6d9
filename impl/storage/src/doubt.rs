//! Tracks failed renames and directory fsyncs, after which either the old or the new names may be on disk.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

/// Set permanently by the first failure, because a later fsync can report success without making the change durable.
#[derive(Debug, Default)]
pub(crate) struct Doubt(AtomicBool);

impl Doubt {
    /// Passes through the result of a rename or directory fsync, and sets the flag on error.
    pub(crate) fn unless_done<T>(&self, done: io::Result<T>) -> io::Result<T> {
        done.inspect_err(|_| self.0.store(true, Ordering::Relaxed))
    }

    pub(crate) fn is_there(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
