//! The file `format`: the data directory's format version, and the salt that identifies its journal.
//!
//! ```text
//! fencepost data 4
//! salt 0123456789abcdef
//! ```

use std::io;

use crate::disk::Disk;
use crate::error::OpenError;

pub(crate) const NAME: &str = "format";
pub(crate) const UNFINISHED: &str = "format.tmp";
/// The prefix of the version number. The first line has the same form in every version, so that any release can parse it.
const TITLE: &str = "fencepost data ";
const SALT: &str = "salt ";
/// The read limit in bytes, which exceeds the file's size in any version.
const LONGEST: u64 = 256;

/// The contents of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Format {
    pub(crate) version: u32,
    /// Stored in each journal frame header and unknown to clients, so that record data cannot be mistaken for a frame.
    pub(crate) salt: u64,
}

impl Format {
    /// The format of a new directory.
    pub(crate) fn new(disk: &dyn Disk, version: u32) -> Self {
        Self {
            version,
            salt: disk.random(),
        }
    }

    /// Reads the file, accepting format versions up to `known`.
    pub(crate) fn read_up_to(disk: &dyn Disk, known: u32) -> Result<Self, OpenError> {
        let read = || {
            let file = disk.open(NAME)?;
            let mut bytes = vec![0; file.len()?.min(LONGEST) as usize];
            file.read_at(&mut bytes, 0)?;
            Ok(bytes)
        };
        let bytes = read().map_err(|it| OpenError::io(disk, NAME, it))?;
        let path = disk.display(NAME);
        let text = String::from_utf8_lossy(&bytes);
        let version = text.lines().next().and_then(|it| it.strip_prefix(TITLE));
        match version.and_then(|it| it.parse().ok()) {
            Some(0) | None => Err(OpenError::DamagedWhole { path }),
            Some(found) if found > known => Err(OpenError::Newer { path, found, known }),
            Some(version) => Self::parse(version, &text).ok_or(OpenError::DamagedWhole { path }),
        }
    }

    fn parse(version: u32, text: &str) -> Option<Self> {
        let salt = text.lines().nth(1)?.strip_prefix(SALT)?;
        let read = Self {
            version,
            salt: u64::from_str_radix(salt, 16).ok()?,
        };
        // Reject numbers in non-canonical form, which this code never writes.
        (read.text() == text).then_some(read)
    }

    fn text(&self) -> String {
        let Self { version, salt } = self;
        format!("{TITLE}{version}\n{SALT}{salt:016x}\n")
    }

    pub(crate) fn write(&self, disk: &dyn Disk) -> io::Result<()> {
        let file = disk.create(UNFINISHED)?;
        file.write_at(self.text().as_bytes(), 0)?;
        file.sync()?;
        disk.rename(UNFINISHED, NAME)?;
        disk.sync_dir("")
    }
}
