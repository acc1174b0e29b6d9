//! The errors of group requests that [`ErrorCode`] lacks.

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

/// Why TxnOffsetCommit version 6 rejects a partition (KIP-1319).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
#[non_exhaustive]
pub enum TxnOffsetCommitError {
    /// An error shared with earlier versions.
    #[error("{0:?}")]
    Refused(ErrorCode),
    /// The request has a generation or member epoch, but there is no such group.
    #[error("GROUP_ID_NOT_FOUND")]
    GroupIdNotFound,
    /// No topic has this ID.
    #[error("UNKNOWN_TOPIC_ID")]
    UnknownTopicId,
    /// The member epoch is not valid for one of the request's partitions.
    #[error("STALE_MEMBER_EPOCH")]
    StaleMemberEpoch,
}

impl TxnOffsetCommitError {
    /// The number on the wire.
    #[must_use]
    pub const fn code(self) -> i16 {
        match self {
            Self::Refused(code) => code.code(),
            Self::GroupIdNotFound => 69,
            Self::UnknownTopicId => 100,
            Self::StaleMemberEpoch => 113,
        }
    }

    /// The error that earlier versions return instead.
    pub(super) const fn before_v6(self) -> ErrorCode {
        match self {
            Self::Refused(code) => code,
            Self::GroupIdNotFound | Self::StaleMemberEpoch => ErrorCode::IllegalGeneration,
            Self::UnknownTopicId => ErrorCode::UnknownTopicOrPartition,
        }
    }
}

impl From<ErrorCode> for TxnOffsetCommitError {
    fn from(code: ErrorCode) -> Self {
        Self::Refused(code)
    }
}
