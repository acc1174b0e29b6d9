//! Consumer group errors, with Kafka's codes.

use thiserror::Error;

use crate::error_code::ErrorCode;

/// An error of a consumer group request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
#[non_exhaustive]
pub enum ConsumerGroupError {
    /// An error shared with other APIs.
    #[error("{0:?}")]
    Refused(ErrorCode),
    /// The request is invalid.
    #[error("{0}")]
    InvalidRequest(&'static str),
    /// There is no such group.
    #[error("the consumer group does not exist")]
    NotFound,
    /// The group is classic and cannot be upgraded.
    #[error("the group uses the classic protocol: {0}")]
    SpeaksClassic(&'static str),
    /// The group has reached its maximum size.
    #[error("the group has reached its maximum size")]
    GroupMaxSizeReached,
    /// The member must revoke all partitions and rejoin.
    #[error("the member epoch is fenced: the member must revoke its partitions and rejoin")]
    FencedMemberEpoch,
    /// Another member has the instance ID, and has not left.
    #[error("the instance ID is in use by another member")]
    UnreleasedInstanceId,
    /// The assignor is not supported.
    #[error("the assignor is not supported")]
    UnsupportedAssignor,
    /// The member epoch is stale; the member retries with its new one.
    #[error("the member epoch is stale")]
    StaleMemberEpoch,
}

impl ConsumerGroupError {
    /// The number on the wire.
    #[must_use]
    pub const fn code(self) -> i16 {
        match self {
            Self::Refused(code) => code.code(),
            Self::InvalidRequest(_) => ErrorCode::InvalidRequest.code(),
            Self::NotFound | Self::SpeaksClassic(_) => 69,
            Self::GroupMaxSizeReached => 81,
            Self::FencedMemberEpoch => 110,
            Self::UnreleasedInstanceId => 111,
            Self::UnsupportedAssignor => 112,
            Self::StaleMemberEpoch => 113,
        }
    }
}

impl From<ErrorCode> for ConsumerGroupError {
    fn from(code: ErrorCode) -> Self {
        Self::Refused(code)
    }
}
