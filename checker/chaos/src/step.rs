//! The requests at which faults are injected.

use fencepost::client::Api;
use fencepost::error_code::ErrorCode;
use fencepost_broker::testing::InjectedError;

/// A request at which a fault can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    Produce,
    EndTxn,
    OffsetCommit,
    TxnOffsetCommit,
    AddOffsetsToTxn,
    AddPartitionsToTxn,
    InitProducerId,
    /// Its response, when it delivers input.
    Fetch,
}

impl Step {
    pub(crate) const ALL: [Self; 8] = [
        Self::Produce,
        Self::EndTxn,
        Self::OffsetCommit,
        Self::TxnOffsetCommit,
        Self::AddOffsetsToTxn,
        Self::AddPartitionsToTxn,
        Self::InitProducerId,
        Self::Fetch,
    ];

    pub(crate) fn retriable_error(self) -> Option<ErrorCode> {
        Some(match self {
            Self::Produce => ErrorCode::NotEnoughReplicas,
            Self::TxnOffsetCommit => ErrorCode::NotCoordinator,
            Self::AddPartitionsToTxn => ErrorCode::ConcurrentTransactions,
            Self::EndTxn | Self::AddOffsetsToTxn | Self::InitProducerId | Self::OffsetCommit => {
                ErrorCode::CoordinatorLoadInProgress
            }
            Self::Fetch => return None,
        })
    }

    /// Kafka returns these while an ACL is being replaced. Unlike TRANSACTION_ABORTABLE, they exist in every request version.
    pub(crate) fn abortable_error(self) -> Option<ErrorCode> {
        Some(match self {
            Self::Produce | Self::AddPartitionsToTxn => ErrorCode::TopicAuthorizationFailed,
            Self::TxnOffsetCommit | Self::AddOffsetsToTxn => ErrorCode::GroupAuthorizationFailed,
            Self::EndTxn | Self::InitProducerId | Self::OffsetCommit | Self::Fetch => return None,
        })
    }

    /// Makes the broker reject the next such request.
    pub(crate) fn rejection(self, code: ErrorCode) -> Option<InjectedError> {
        let api = match self {
            Self::Produce => Api::Produce,
            Self::EndTxn => Api::EndTxn,
            Self::TxnOffsetCommit => Api::TxnOffsetCommit,
            Self::AddOffsetsToTxn => Api::AddOffsetsToTxn,
            Self::AddPartitionsToTxn => Api::AddPartitionsToTxn,
            Self::InitProducerId => Api::InitProducerId,
            Self::OffsetCommit => return Some(InjectedError::offset_commit(Some(code))),
            Self::Fetch => return None,
        };
        Some(InjectedError::next(api, code))
    }
}
