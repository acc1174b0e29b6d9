//! Journal file names, and locations within the files.

use std::io;

use super::entry::Position;
use crate::disk::Disk;

/// The directory of the journal.
pub(crate) const DIR: &str = "journal";
const SUFFIX: &str = ".wal";
const SPARE: &str = "spare-";

/// The name of a journal file: its term and first position. Names sort in write order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileName {
    /// The term in which the file was written.
    pub(crate) term: i32,
    /// The position of its first entry.
    pub(crate) first: Position,
}

impl FileName {
    pub(crate) fn path(self) -> String {
        format!("{DIR}/{:010}-{:020}{SUFFIX}", self.term, self.first.0)
    }

    pub(crate) fn parse(name: &str) -> Option<Self> {
        let (term, first) = name.strip_suffix(SUFFIX)?.split_once('-')?;
        Some(Self {
            term: term.parse().ok()?,
            first: Position(first.parse().ok()?),
        })
    }

    /// The name of this file as a spare, awaiting reuse.
    pub(crate) fn spare_path(self) -> String {
        format!("{DIR}/{SPARE}{:010}-{:020}", self.term, self.first.0)
    }
}

/// Whether this is the name of a spare file.
pub(crate) fn is_spare(name: &str) -> bool {
    name.starts_with(SPARE)
}

/// Where a frame begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Location {
    /// The file.
    pub(crate) file: FileName,
    /// Bytes from its start.
    pub(crate) offset: u64,
}

/// Where replay starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Start {
    /// A frame.
    pub(crate) at: Location,
    /// The position of the frame's first entry.
    pub(crate) next: Position,
    /// Entries up to this position are skipped, because a checkpoint covers them.
    pub(crate) applied: Position,
}

impl Start {
    /// The start of the very first journal file.
    pub(super) fn of(file: FileName) -> Self {
        Self {
            at: Location { file, offset: 0 },
            next: Position(1),
            applied: Position(0),
        }
    }
}

/// The minimum size of a spare file: enough to record deletions.
const SPARE_BYTES: u64 = 1 << 20;

/// Releases the files before this one. Keeps one as a spare, or creates a spare, so that the journal can continue when the disk
/// is full.
pub(crate) fn reuse(disk: &dyn Disk, first_needed: FileName, file_bytes: u64) -> io::Result<()> {
    let names = disk.list(DIR)?;
    let mut has_spare = names.iter().any(|name| is_spare(name));
    for name in names.iter().filter_map(|name| FileName::parse(name)) {
        if name >= first_needed {
            continue;
        }
        let is_large = disk.open(&name.path())?.len()? >= SPARE_BYTES.min(file_bytes);
        if has_spare || !is_large {
            disk.remove(&name.path())?;
        } else {
            disk.rename(&name.path(), &name.spare_path())?;
            has_spare = true;
        }
    }
    if has_spare {
        return Ok(());
    }
    let unfinished = format!("{DIR}/unfinished");
    let file = disk.create(&unfinished)?;
    let zeros = vec![0; SPARE_BYTES.min(file_bytes) as usize];
    match file.write_at(&zeros, 0).and_then(|()| file.sync()) {
        Ok(()) => disk.rename(&unfinished, &first_needed.spare_path()),
        // There is no space for a spare until something is deleted.
        Err(error) if error.kind() == io::ErrorKind::StorageFull => disk.remove(&unfinished),
        Err(error) => Err(error),
    }
}
