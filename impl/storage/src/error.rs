//! Errors from opening a data directory.

use std::io;

use thiserror::Error;

use crate::disk::Disk;

/// An error from opening a data directory. Each message names the file and the remedy.
#[derive(Debug, Error)]
pub enum OpenError {
    /// An I/O operation failed.
    #[error("{path}: {source}")]
    Io {
        /// The path being read or written.
        path: String,
        /// The underlying error.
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
    /// The directory contains unrelated files.
    #[error(
        "{path} contains {found:?} and is not a Fencepost data directory. Choose an empty directory"
    )]
    NotOurs {
        /// The directory.
        path: String,
        /// One of its entries.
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
        /// The version in the file.
        found: u32,
        /// The version that this release writes.
        known: u32,
    },
    /// The journal's salt differs from the format file's, so they come from different data directories.
    #[error(
        "{path} belongs to a different data directory than {format}. Restore the whole data directory from a single backup"
    )]
    Foreign {
        /// The journal file.
        path: String,
        /// The format file, which holds the salt.
        format: String,
    },
    /// Fsynced data is corrupt.
    #[error(
        "{path} is corrupt at byte {offset}: fsynced data is unreadable. Restore the data directory from a backup. To \
         discard this write and all later ones, run `truncate -s {offset} {path}` and delete the files after it in the \
         same directory"
    )]
    Damaged {
        /// The file.
        path: String,
        /// The byte offset of the corruption.
        offset: u64,
    },
    /// A small file that must be read in full is corrupt.
    #[error("{path} is corrupt. Restore the data directory from a backup")]
    DamagedWhole {
        /// The file.
        path: String,
    },
    /// A file that was durable is missing.
    #[error("{path} is missing. Restore the data directory from a backup")]
    Missing {
        /// The file.
        path: String,
    },
    /// The checkpoint is missing, and the journal alone is not enough to recover the logs.
    #[error(
        "{path} is missing, and the journal alone is not enough to recover the logs. \
         Restore {path}, or the whole data directory, from a backup. To start over, choose an empty directory"
    )]
    MissingCheckpoint {
        /// The checkpoint.
        path: String,
    },
    /// Data with a valid checksum has invalid contents.
    #[error("{path}, byte {offset}: {why}. The checksum is valid; start the release that wrote it")]
    Unreadable {
        /// The file.
        path: String,
        /// The byte offset of the invalid data.
        offset: u64,
        /// A description of the problem.
        why: String,
    },
}

impl OpenError {
    pub(crate) fn io(disk: &dyn Disk, path: &str, source: io::Error) -> Self {
        let path = disk.display(path);
        Self::Io { path, source }
    }

    pub(crate) fn corrupt(disk: &dyn Disk, path: &str, offset: u64) -> Self {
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
