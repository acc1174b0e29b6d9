//! The two ways in which a request fails: an error code in its response, or a closed connection.
//!
//! [`ResponseError`] is the broker's one type for error codes.

use fencepost::error_code::ErrorCode;
use fencepost_codec::{InvalidRequest, WireError};
use kafka_protocol::ResponseError;
use thiserror::Error;

pub(crate) fn error_from_code(code: i16) -> ResponseError {
    ResponseError::try_from_code(code).unwrap_or(ResponseError::Unknown(code))
}

/// Converts an error of a state machine.
pub(crate) fn response_error(error: ErrorCode) -> ResponseError {
    error_from_code(error.code())
}

/// An error code with the `error_message` that accompanies it.
#[derive(Clone, Debug)]
pub(crate) struct ApiError {
    pub(crate) error: ResponseError,
    pub(crate) message: String,
}

impl ApiError {
    /// Messages quote the request, so they are truncated to stay encodable and to bound the response.
    pub(crate) fn new(error: ResponseError, message: impl AsRef<str>) -> Self {
        const MAX_BYTES: usize = 1024;
        let message = message.as_ref();
        Self {
            error,
            message: message[..message.floor_char_boundary(MAX_BYTES)].to_owned(),
        }
    }
}

impl From<ResponseError> for ApiError {
    fn from(error: ResponseError) -> Self {
        Self::new(error, error.to_string())
    }
}

/// Why the broker closes a connection in place of a response.
#[derive(Debug, Error)]
pub(crate) enum RequestError {
    #[error("unsupported API or version")]
    Unsupported,
    #[error("malformed request: {0}")]
    Malformed(String),
    #[error("request exceeds the limit of {0} {1}")]
    Limit(usize, &'static str),
    #[error("the response cannot be encoded: {0}")]
    Unencodable(String),
    #[error("Produce with acks=0 failed: {0}")]
    UnacknowledgedProduce(ResponseError),
    #[error(
        "too many requests may be late, because their producer has since used another connection or leader (transaction.connection.fence.enable)"
    )]
    RetiredConnection,
    #[error("injected fault")]
    Injected,
}

impl From<InvalidRequest> for RequestError {
    fn from(error: InvalidRequest) -> Self {
        match error {
            InvalidRequest::Limit(limit, unit) => Self::Limit(limit, unit),
            InvalidRequest::Malformed(error) => error.into(),
        }
    }
}

impl From<WireError> for RequestError {
    fn from(error: WireError) -> Self {
        match error {
            WireError::Malformed(cause) => Self::Malformed(cause),
            WireError::Unencodable(cause) => Self::Unencodable(cause),
            WireError::Io(error) => Self::Malformed(error.to_string()),
        }
    }
}
