//! Names and places of the journal's files.

use std::io;

use super::entry::Position;
use crate::disk::Disk;

/// The directory of the journal.
pub(crate) const DIR: &str = "journal";
const SUFFIX: &str = ".wal";
const SPARE: &str = "spare-";

/// The name of a journal file: who wrote it, and where it begins. Order of names is order of writing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct FileName {
    /// The start of the node that wrote it.
    pub(crate) term: i32,
    /// The place of its first entry.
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

    /// The name of this file while it waits to be written over.
    pub(crate) fn spare_path(self) -> String {
        format!("{DIR}/{SPARE}{:010}-{:020}", self.term, self.first.0)
    }
}

/// Whether a file of this name waits to be written over.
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

/// Where reading begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Start {
    /// A frame.
    pub(crate) at: Location,
    /// The place of the first entry there.
    pub(crate) next: Position,
    /// Entries up to here are passed over: a checkpoint has them.
    pub(crate) applied: Position,
}

impl Start {
    /// At the beginning of the first file that there ever was.
    pub(super) fn of(file: FileName) -> Self {
        Self {
            at: Location { file, offset: 0 },
            next: Position(1),
            applied: Position(0),
        }
    }
}

/// What a spare file has at least: enough to say what is deleted.
const SPARE_BYTES: u64 = 1 << 20;

/// Gives away the files before this one. One of them waits to be written over, or else a new one, so that the journal goes
/// on when the disk is full.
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
        // There is no room for a spare until something is deleted.
        Err(error) if error.kind() == io::ErrorKind::StorageFull => disk.remove(&unfinished),
        Err(error) => Err(error),
    }
}
