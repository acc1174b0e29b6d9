//! Why an admin request failed, and whether a retry can help.

use fencepost_conformance::suite::wire::{ErrorCode, WireError};
use kafka_protocol::error::ResponseError;

use fencepost_model::exit::Failure;

pub type Result<T, E = Error> = std::result::Result<T, E>;

#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// The connection failed, or the response could not be decoded.
    #[error("{0}")]
    Connection(String),
    #[error("the partition has no leader")]
    NoLeader,
    #[error("it lists a transactional ID that the metadata assigns to another broker")]
    CoordinatorMoved,
    /// The API's name and the error code of its response.
    #[error("{0} returned {code}", code = ErrorCode(.1.code()))]
    Rejected(&'static str, ResponseError),
    /// Rejected credentials, an unsupported API or a corrupt log.
    #[error("{0}")]
    Permanent(String),
}

/// Turns the error code of a response into a result.
pub fn check(api: &'static str, code: i16) -> Result<()> {
    ResponseError::try_from_code(code).map_or(Ok(()), |error| Err(Error::Rejected(api, error)))
}

impl Error {
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Connection(_) | Self::NoLeader | Self::CoordinatorMoved => true,
            Self::Rejected(_, ResponseError::ConcurrentTransactions) => true,
            Self::Rejected(_, error) => error.is_retriable(),
            Self::Permanent(_) => false,
        }
    }

    pub fn is(&self, expected: ResponseError) -> bool {
        matches!(self, Self::Rejected(_, error) if *error == expected)
    }

    /// The failure of a command, with the subject of the request in front.
    pub fn about(&self, subject: &str) -> Failure {
        self.failure(format!("{subject}: {self}"))
    }

    fn failure(&self, message: String) -> Failure {
        match self {
            Self::Connection(_) | Self::NoLeader | Self::CoordinatorMoved => {
                Failure::Unreachable(message)
            }
            Self::Rejected(..) | Self::Permanent(_) => Failure::Usage(message),
        }
    }
}

impl From<WireError> for Error {
    fn from(error: WireError) -> Self {
        match error {
            WireError::Unencodable(reason) => Self::Permanent(reason),
            WireError::Io(error) if error.kind() == std::io::ErrorKind::UnexpectedEof => {
                Self::Connection("the broker closed the connection".to_owned())
            }
            WireError::Io(error) if error.kind() == std::io::ErrorKind::PermissionDenied => {
                Self::Permanent(error.to_string())
            }
            WireError::Io(_) | WireError::Malformed(_) => Self::Connection(error.to_string()),
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        error.failure(error.to_string())
    }
}
