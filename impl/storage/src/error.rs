//! Why a data directory cannot be opened.

use std::io;

use thiserror::Error;

use crate::disk::Disk;

/// Why a data directory cannot be opened. Each message names the file and says what to do.
#[derive(Debug, Error)]
pub enum OpenError {
    /// The operating system refused.
    #[error("{path}: {source}")]
    Io {
        /// What was read or written.
        path: String,
        /// What it said.
        source: io::Error,
    },
    /// Another process uses the directory.
    #[error(
        "{path} is locked: another process uses this data directory. Stop it, or choose another directory"
    )]
    Locked {
        /// The lock file.
        path: String,
    },
    /// The directory holds something else.
    #[error(
        "{path} contains {found:?} and is not a Fencepost data directory. Choose an empty directory"
    )]
    NotOurs {
        /// The directory.
        path: String,
        /// One of the names in it.
        found: String,
    },
    /// A later release wrote the directory.
    #[error(
        "{path}: this data directory has version {found}, and this release reads versions up to {known}. \
         Start the release that wrote it, or a later one"
    )]
    Newer {
        /// The file that holds the format's version.
        path: String,
        /// What it says.
        found: u32,
        /// What this release writes.
        known: u32,
    },
    /// The journal and the file that names its salt are not of one directory.
    #[error(
        "{path} belongs to a different data directory than {format}. Restore the whole data directory from a single backup"
    )]
    Foreign {
        /// The file of the journal.
        path: String,
        /// The file that names the salt.
        format: String,
    },
    /// Bytes that were once known to be durable cannot be read.
    #[error(
        "{path} is corrupt at byte {offset}: fsynced data is unreadable. Restore the data directory from a backup. To \
         discard this write and all later ones, run `truncate -s {offset} {path}` and delete the files after it in the \
         same directory"
    )]
    Damaged {
        /// The file.
        path: String,
        /// Where.
        offset: u64,
    },
    /// A small file that is needed as a whole cannot be read.
    #[error("{path} is corrupt. Restore the data directory from a backup")]
    DamagedWhole {
        /// The file.
        path: String,
    },
    /// A file that was once known to be durable is gone.
    #[error("{path} is missing. Restore the data directory from a backup")]
    Missing {
        /// The file.
        path: String,
    },
    /// There is no checkpoint, and the journal alone does not tell what the logs hold.
    #[error(
        "{path} is missing, and the journal alone is not enough to recover the logs. \
         Restore {path}, or the whole data directory, from a backup. To start over, choose an empty directory"
    )]
    MissingCheckpoint {
        /// The checkpoint.
        path: String,
    },
    /// Bytes whose checksum is right say something that cannot be.
    #[error("{path}, byte {offset}: {why}. The checksum is valid; start the release that wrote it")]
    Unreadable {
        /// The file.
        path: String,
        /// Where.
        offset: u64,
        /// What is wrong.
        why: String,
    },
}

impl OpenError {
    pub(crate) fn io(disk: &dyn Disk, path: &str, source: io::Error) -> Self {
        let path = disk.display(path);
        Self::Io { path, source }
    }

    pub(crate) fn damaged(disk: &dyn Disk, path: &str, offset: u64) -> Self {
        let path = disk.display(path);
        Self::Damaged { path, offset }
    }

    pub(crate) fn missing(disk: &dyn Disk, path: &str) -> Self {
        let path = disk.display(path);
        Self::Missing { path }
    }

    pub(crate) fn unreadable(disk: &dyn Disk, path: &str, offset: u64, why: String) -> Self {
        let path = disk.display(path);
        Self::Unreadable { path, offset, why }
    }
}
