//! Why a request failed, and whether a retry can help.

use kafka_protocol::error::ResponseError;

use crate::{ErrorCode, WireError};

/// The failure of a request that was sent through a [`Cluster`](crate::Cluster).
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RequestError {
    /// The connection failed, or the response could not be decoded.
    #[error("{0}")]
    Connection(String),
    /// The partition has no leader, or its leader is offline.
    #[error("the partition has no leader")]
    NoLeader,
    /// A coordinator moved between two requests.
    #[error("it lists a transactional ID that the metadata assigns to another broker")]
    CoordinatorMoved,
    /// The API's name and the error code of its response.
    #[error("{0} returned {code}", code = ErrorCode(.1.code()))]
    Rejected(&'static str, ResponseError),
    /// Rejected credentials, an unsupported API or a corrupt log.
    #[error("{0}")]
    Permanent(String),
}

impl RequestError {
    /// Turns the error code of a response into a result.
    ///
    /// # Errors
    /// [`Self::Rejected`] for every code but 0.
    pub fn check(api: &'static str, code: i16) -> Result<(), Self> {
        ResponseError::try_from_code(code).map_or(Ok(()), |error| Err(Self::Rejected(api, error)))
    }

    /// Whether the right broker was not reached, as opposed to a broker rejecting the request.
    #[must_use]
    pub const fn is_unreachable(&self) -> bool {
        match self {
            Self::Connection(_) | Self::NoLeader | Self::CoordinatorMoved => true,
            Self::Rejected(..) | Self::Permanent(_) => false,
        }
    }

    /// Whether another attempt may succeed.
    #[must_use]
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Connection(_) | Self::NoLeader | Self::CoordinatorMoved => true,
            Self::Rejected(_, ResponseError::ConcurrentTransactions) => true,
            Self::Rejected(_, error) => error.is_retriable(),
            Self::Permanent(_) => false,
        }
    }

    /// Whether the broker returned this error code.
    #[must_use]
    pub fn is(&self, expected: ResponseError) -> bool {
        matches!(self, Self::Rejected(_, error) if *error == expected)
    }
}

impl From<WireError> for RequestError {
    fn from(error: WireError) -> Self {
        match error {
            WireError::Unencodable(reason) => Self::Permanent(reason),
            WireError::Io(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                Self::Connection("the broker closed the connection".to_owned())
            }
            WireError::Io(error) if error.kind() == std::io::ErrorKind::PermissionDenied => {
                Self::Permanent(error.to_string())
            }
            WireError::Io(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
                Self::Connection("the broker did not respond in time".to_owned())
            }
            WireError::Io(_) | WireError::Malformed(_) => Self::Connection(error.to_string()),
        }
    }
}
