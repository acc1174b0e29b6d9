//! The errors of administrative group requests.

use thiserror::Error;

use crate::error_code::ErrorCode;

/// Why an administrative request about a group is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum GroupError {
    /// An error shared with other requests.
    #[error("{0:?}")]
    Refused(ErrorCode),
    /// There is no such group.
    #[error("GROUP_ID_NOT_FOUND")]
    NotFound,
    /// The group has members.
    #[error("NON_EMPTY_GROUP")]
    NotEmpty,
    /// The group is subscribed to the topic whose offsets were to be deleted.
    #[error("GROUP_SUBSCRIBED_TO_TOPIC")]
    SubscribedToTopic,
}

impl GroupError {
    /// The number on the wire.
    #[must_use]
    pub const fn code(self) -> i16 {
        match self {
            Self::Refused(code) => code.code(),
            Self::NotEmpty => 68,
            Self::NotFound => 69,
            Self::SubscribedToTopic => 86,
        }
    }
}

impl From<ErrorCode> for GroupError {
    fn from(code: ErrorCode) -> Self {
        Self::Refused(code)
    }
}
