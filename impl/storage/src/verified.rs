//! Where verified batches are stored, so that a socket can take them from the page cache without another copy.
//!
//! The batches in memory remain the reference. The file stands in for them only while it is unchanged and was read a moment ago.

use std::fs::{self, File, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fencepost::batch::RecordBatch;

/// Later, the pages may have left the cache, and the disk could return other bytes than those that were verified.
const MAX_AGE: Duration = Duration::from_millis(250);

/// The result of a read.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Verified {
    /// The batches.
    pub batches: Vec<RecordBatch>,
    /// `None` unless they are from a file of the operating system.
    pub range: Option<FileRange>,
}

/// A file as it was just before a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileVersion {
    path: PathBuf,
    stamp: Stamp,
    taken: Instant,
}

/// The inode, the length and the time of the last change.
pub(crate) type Stamp = (u64, u64, i64, i64);

pub(crate) fn stamp(file: &Metadata) -> Stamp {
    (file.ino(), file.len(), file.ctime(), file.ctime_nsec())
}

impl FileVersion {
    pub(crate) fn of(path: PathBuf) -> Option<Self> {
        Some(Self {
            stamp: stamp(&fs::metadata(&path).ok()?),
            path,
            taken: Instant::now(),
        })
    }

    /// The range at `position` that was read into one buffer, of which `parts` are consecutive slices.
    pub fn range<'a>(
        self,
        position: u64,
        mut parts: impl Iterator<Item = &'a Bytes>,
    ) -> Option<FileRange> {
        let first = parts.next()?.clone();
        Some(FileRange {
            length: first.len() + parts.map(Bytes::len).sum::<usize>(),
            first,
            position,
            file: self,
        })
    }
}

/// A read buffer and its place in a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileRange {
    file: FileVersion,
    position: u64,
    /// The start of the buffer. It keeps the buffer allocated, so no other data can have these addresses.
    first: Bytes,
    length: usize,
}

impl FileRange {
    /// The file position of a slice of the buffer. A batch that was repaired or copied after the read is elsewhere, and has none.
    #[must_use]
    pub fn position_of(&self, slice: &[u8]) -> Option<u64> {
        let start = slice
            .as_ptr()
            .addr()
            .checked_sub(self.first.as_ptr().addr())?;
        (start + slice.len() <= self.length).then(|| self.position + start as u64)
    }

    /// The file, if it can still stand in for the buffer. Responses hold no descriptor, because stalled consumers would use all up.
    #[must_use]
    pub fn open(&self, now: Instant) -> Option<File> {
        if now.saturating_duration_since(self.file.taken) > MAX_AGE {
            return None;
        }
        let file = File::open(&self.file.path).ok()?;
        (stamp(&file.metadata().ok()?) == self.file.stamp).then_some(file)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_stands_in_only_for_its_own_buffer_while_it_is_fresh_and_unchanged() {
        let directory = tempfile::tempdir().unwrap();
        let [path, other] = ["segment", "compacted"].map(|it| directory.path().join(it));
        let buffer = Bytes::from(b"cdef".to_vec());
        // The change time may be coarse.
        let overwrite = || {
            std::thread::sleep(Duration::from_millis(50));
            fs::write(&path, "abcXef")
        };
        let changes: [&dyn Fn() -> std::io::Result<()>; 4] = [
            &overwrite,
            &|| fs::write(&path, "abc"),
            &|| fs::write(&other, "uvwxyz").and_then(|()| fs::rename(&other, &path)),
            &|| fs::remove_file(&path),
        ];
        for change in changes {
            fs::write(&path, "abcdef").unwrap();
            let parts = [buffer.slice(..1), buffer.slice(1..3)];
            let file = FileVersion::of(path.clone()).unwrap();
            let (taken, range) = (file.taken, file.range(2, parts.iter()).unwrap());
            let positions = [&parts[1][..], &buffer[1..], b"de"].map(|it| range.position_of(it));
            assert_eq!(positions, [Some(3), None, None]);
            assert!(range.open(taken).is_some() && range.open(taken + 2 * MAX_AGE).is_none());
            change().unwrap();
            assert!(range.open(taken).is_none());
        }
    }
}
