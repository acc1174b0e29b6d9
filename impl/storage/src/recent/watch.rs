//! Knows whether a file's cached pages are still those that this process wrote.
//!
//! | Event | Evidence |
//! |---|---|
//! | Someone else changes or replaces the file | Its inode, length or change time |
//! | Someone else reads it, and so may load evicted pages | Its access time, which the reads here leave alone |
//! | A read or write here loads evicted pages | The calling thread's `read_bytes` in `/proc` |

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::verified::{Stamp, stamp};

/// A file that this process is writing, or has written.
#[derive(Debug)]
pub struct FileWatch {
    path: PathBuf,
    accessed: (i64, i64),
    state: Mutex<State>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// As the last write left it.
    Written(Stamp),
    /// The stamp is changing, and proves nothing.
    Writing,
    /// Its pages may have come from the disk. This is final.
    Doubtful,
}

impl FileWatch {
    /// Watches what is written from now on. `None` if the system does not provide the evidence.
    pub(crate) fn begin(path: PathBuf) -> Option<Self> {
        let file = system::open_unnoticed(&path).ok()?;
        if !system::provides_evidence(&file) {
            return None;
        }
        let metadata = file.metadata().ok()?;
        Some(Self {
            path,
            accessed: accessed(&metadata),
            state: Mutex::new(State::Written(stamp(&metadata))),
        })
    }

    /// Whether there is no evidence against the cached pages so far.
    pub(crate) fn is_intact(&self) -> bool {
        self.check(&mut self.lock())
    }

    fn check(&self, state: &mut State) -> bool {
        let is_intact = fs::metadata(&self.path).is_ok_and(|found| match *state {
            State::Written(expected) => {
                stamp(&found) == expected && accessed(&found) == self.accessed
            }
            State::Writing => accessed(&found) == self.accessed,
            State::Doubtful => false,
        });
        if !is_intact {
            *state = State::Doubtful;
        }
        is_intact
    }

    /// Runs one of this process's writes to the file.
    pub(crate) fn write(&self, write: impl FnOnce() -> io::Result<()>) -> io::Result<()> {
        let mut state = self.lock();
        if self.check(&mut state) {
            *state = State::Writing;
        }
        drop(state);
        // Appending to an evicted page first loads its older bytes.
        let written = self.doubt_if_loading(write);
        let mut state = self.lock();
        *state = match (*state, &written, fs::metadata(&self.path)) {
            (State::Writing, Ok(()), Ok(found)) => State::Written(stamp(&found)),
            _ => State::Doubtful,
        };
        written
    }

    /// Runs a read of the file. What it has read is what was written only if the watch [is intact](Self::is_intact) afterwards.
    pub(super) fn read<T>(&self, read: impl FnOnce(&File) -> io::Result<T>) -> io::Result<T> {
        let file = system::open_unnoticed(&self.path).inspect_err(|_| self.doubt())?;
        self.doubt_if_loading(|| read(&file))
    }

    fn doubt_if_loading<T>(&self, work: impl FnOnce() -> T) -> T {
        let before = bytes_loaded();
        let result = work();
        if before.is_none() || bytes_loaded() != before {
            self.doubt();
        }
        result
    }

    pub(super) fn doubt(&self) {
        *self.lock() = State::Doubtful;
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn accessed(file: &Metadata) -> (i64, i64) {
    (file.atime(), file.atime_nsec())
}

/// The bytes that this thread has made the kernel read from any disk.
fn bytes_loaded() -> Option<u64> {
    let counters = fs::read_to_string("/proc/thread-self/io").ok()?;
    let mut lines = counters.lines();
    let count = lines.find_map(|line| line.strip_prefix("read_bytes: "))?;
    count.parse().ok()
}

#[cfg(target_os = "linux")]
mod system {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    use rustix::fs::{Mode, OFlags, StatVfsMountFlags, fstatfs, fstatvfs, open};

    /// The magic numbers of ext4 and XFS, which load pages in the reading thread and count them there.
    const FILE_SYSTEMS: [u32; 2] = [0xef53, 0x5846_5342];

    /// Opens a file so that reading it does not change its access time.
    pub(super) fn open_unnoticed(path: &Path) -> io::Result<File> {
        let flags = OFlags::RDONLY | OFlags::NOATIME | OFlags::CLOEXEC;
        Ok(open(path, flags, Mode::empty())?.into())
    }

    /// The default, `relatime`, suffices: it records the first read after each change.
    pub(super) fn provides_evidence(file: &File) -> bool {
        fstatfs(file).is_ok_and(|it| FILE_SYSTEMS.contains(&(it.f_type as u32)))
            && fstatvfs(file).is_ok_and(|it| !it.f_flag.contains(StatVfsMountFlags::NOATIME))
            && super::bytes_loaded().is_some()
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    pub(super) fn open_unnoticed(_: &Path) -> io::Result<File> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(super) fn provides_evidence(_: &File) -> bool {
        false
    }
}
