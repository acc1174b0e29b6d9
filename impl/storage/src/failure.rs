//! Classifies I/O errors by whether a retry can succeed.

use std::io::{self, ErrorKind};

use rustix::io::Errno;

/// The kind of an I/O error on one log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The log's own files are at fault.
    Permanent,
    /// The machine ran out of a resource.
    Transient,
}

impl Failure {
    pub(crate) fn of(error: &io::Error) -> Self {
        const EXHAUSTED: [ErrorKind; 4] = [
            ErrorKind::StorageFull,
            ErrorKind::QuotaExceeded,
            ErrorKind::ReadOnlyFilesystem,
            ErrorKind::OutOfMemory,
        ];
        let has_no_files_left = matches!(
            Errno::from_io_error(error),
            Some(Errno::MFILE | Errno::NFILE)
        );
        match has_no_files_left || EXHAUSTED.contains(&error.kind()) {
            true => Self::Transient,
            false => Self::Permanent,
        }
    }
}
