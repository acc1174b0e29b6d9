//! Why a member of a consumer group is refused, with Kafka's numbers.

use thiserror::Error;

use crate::error_code::ErrorCode;

/// Why a member of a consumer group is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
#[non_exhaustive]
pub enum ConsumerGroupError {
    /// A refusal that other requests know too.
    #[error("{0:?}")]
    Refused(ErrorCode),
    /// The request makes no sense.
    #[error("{0}")]
    InvalidRequest(&'static str),
    /// There is no such group.
    #[error("the consumer group does not exist")]
    NotFound,
    /// The group speaks the classic protocol, and does not change to this one.
    #[error("the group uses the classic protocol: {0}")]
    SpeaksClassic(&'static str),
    /// The group has as many members as it may.
    #[error("the group has reached its maximum size")]
    GroupMaxSizeReached,
    /// The member has to give everything up and join again.
    #[error("the member epoch is fenced: the member must revoke its partitions and rejoin")]
    FencedMemberEpoch,
    /// Another member has the static id, and has not left.
    #[error("the instance ID is in use by another member")]
    UnreleasedInstanceId,
    /// There is no such assignor here.
    #[error("the assignor is not supported")]
    UnsupportedAssignor,
    /// The member is at another epoch by now, and comes again with that.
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
