//! Classifies I/O errors by whether a retry can succeed.

use std::error::Error;
use std::io::{self, ErrorKind};
use std::iter::successors;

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
        let error = root_cause(error);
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

/// Whether the error is due to the machine or to permissions, and so is no evidence against the files' contents.
#[doc(hidden)]
#[must_use]
pub fn is_environmental(error: &io::Error) -> bool {
    Failure::of(error) == Failure::Transient
        || root_cause(error).kind() == ErrorKind::PermissionDenied
}

/// The innermost I/O error. Adding a path or advice to an error hides its kind.
fn root_cause(error: &io::Error) -> &io::Error {
    let inner = error.get_ref().map(|inner| inner as &dyn Error);
    let mut causes = successors(inner, |cause| (*cause).source());
    causes
        .find_map(|cause| cause.downcast_ref())
        .map_or(error, root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{OpenError, SimDisk};

    #[test]
    fn context_does_not_hide_the_cause() {
        for (errno, expected) in [
            (Errno::MFILE, true),
            (Errno::NOSPC, true),
            (Errno::ACCESS, true),
            (Errno::NOENT, false),
            (Errno::IO, false),
        ] {
            let opening = OpenError::io(&SimDisk::new(0), "file", errno.into());
            let wrapped = io::Error::other(io::Error::other(opening));
            assert_eq!(is_environmental(&wrapped), expected, "{errno}");
        }
    }
}
