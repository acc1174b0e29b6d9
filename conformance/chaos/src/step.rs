//! The requests at which faults are injected.

use fencepost_broker::testing::InjectedError;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::ApiKey;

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

    pub(crate) fn retriable_error(self) -> Option<ResponseError> {
        Some(match self {
            Self::Produce => ResponseError::NotEnoughReplicas,
            Self::TxnOffsetCommit => ResponseError::NotCoordinator,
            Self::AddPartitionsToTxn => ResponseError::ConcurrentTransactions,
            Self::EndTxn | Self::AddOffsetsToTxn | Self::InitProducerId | Self::OffsetCommit => {
                ResponseError::CoordinatorLoadInProgress
            }
            Self::Fetch => return None,
        })
    }

    /// Kafka returns these while an ACL is being replaced. Unlike TRANSACTION_ABORTABLE, they exist in every request version.
    pub(crate) fn abortable_error(self) -> Option<ResponseError> {
        Some(match self {
            Self::Produce | Self::AddPartitionsToTxn => ResponseError::TopicAuthorizationFailed,
            Self::TxnOffsetCommit | Self::AddOffsetsToTxn => {
                ResponseError::GroupAuthorizationFailed
            }
            Self::EndTxn | Self::InitProducerId | Self::OffsetCommit | Self::Fetch => return None,
        })
    }

    /// Makes the broker reject the next such request.
    pub(crate) fn rejection(self, code: ResponseError) -> Option<InjectedError> {
        let api = match self {
            Self::Produce => ApiKey::Produce,
            Self::EndTxn => ApiKey::EndTxn,
            Self::TxnOffsetCommit => ApiKey::TxnOffsetCommit,
            Self::AddOffsetsToTxn => ApiKey::AddOffsetsToTxn,
            Self::AddPartitionsToTxn => ApiKey::AddPartitionsToTxn,
            Self::InitProducerId => ApiKey::InitProducerId,
            Self::OffsetCommit => ApiKey::OffsetCommit,
            Self::Fetch => return None,
        };
        Some(InjectedError::numbered(api as i16, code.code()))
    }
}
