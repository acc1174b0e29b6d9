//! Tracks failed renames and directory fsyncs, after which either the old or the new names may be on disk.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

/// Set permanently by the first failure, because a later fsync can report success without making the change durable.
#[derive(Debug, Default)]
pub(crate) struct SyncFailure(AtomicBool);

impl SyncFailure {
    /// Passes through the result of a rename or directory fsync, and sets the flag on error.
    pub(crate) fn record<T>(&self, result: io::Result<T>) -> io::Result<T> {
        result.inspect_err(|_| self.0.store(true, Ordering::Relaxed))
    }

    pub(crate) fn has_occurred(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}
