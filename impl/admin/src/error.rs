//! Why an administrative operation failed.

use std::time::Duration;

use fencepost_client::{Connection, Endpoint, RequestError};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The failure of an operation, after any retries.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The right broker was not reached in time. A later attempt may succeed.
    #[error("{0}")]
    Unreachable(String),
    /// A broker rejected the request or the credentials, or the request cannot apply to this cluster.
    #[error("{0}")]
    Rejected(String),
}

impl Error {
    /// A failed request, with its subject in front.
    pub fn about(subject: &str, error: &RequestError) -> Self {
        Self::classify(error, format!("{subject}: {error}"))
    }

    fn classify(error: &RequestError, message: String) -> Self {
        match error.is_unreachable() {
            true => Self::Unreachable(message),
            false => Self::Rejected(message),
        }
    }
}

impl From<RequestError> for Error {
    fn from(error: RequestError) -> Self {
        Self::classify(&error, error.to_string())
    }
}

/// Explains a failure: a SASL listener responds to ApiVersions, and closes the connection on any other request.
pub fn check_sasl_is_not_required(endpoint: &Endpoint) -> Result<(), Error> {
    check_sasl_within(endpoint, CONNECT_TIMEOUT)
}

/// As [`check_sasl_is_not_required`], but it finds nothing if that takes longer than `timeout`.
#[doc(hidden)]
pub fn check_sasl_within(endpoint: &Endpoint, timeout: Duration) -> Result<(), Error> {
    let timeout = timeout.min(CONNECT_TIMEOUT);
    let lacks_sasl = !endpoint.config().protocol().starts_with("SASL");
    if lacks_sasl
        && !timeout.is_zero()
        && Connection::connect(endpoint, timeout).is_ok_and(Connection::requires_sasl)
    {
        return Err(Error::Rejected(format!(
            "{endpoint} requires SASL; set security.protocol and the credentials in --command-config"
        )));
    }
    Ok(())
}
