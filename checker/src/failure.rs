//! Maps the errors of `fencepost-admin` to exit codes.

use fencepost_admin::Error;
use fencepost_client::RequestError;
use fencepost_model::exit::Failure;

pub(crate) fn of(error: impl Into<Error>) -> Failure {
    match error.into() {
        Error::Unreachable(message) => Failure::Unreachable(message),
        Error::Rejected(message) => Failure::Usage(message),
    }
}

/// A failed request, with its subject in front.
pub(crate) fn about(subject: &str, error: &RequestError) -> Failure {
    of(Error::about(subject, error))
}
