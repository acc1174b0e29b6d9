//! The producer's error handling, by request and error code.

use crate::error_code::ErrorCode;

/// A request that a transactional producer sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Api {
    /// FindCoordinator, for the transaction or for a group.
    FindCoordinator,
    /// InitProducerId.
    InitProducerId,
    /// AddPartitionsToTxn.
    AddPartitionsToTxn,
    /// AddOffsetsToTxn.
    AddOffsetsToTxn,
    /// TxnOffsetCommit.
    TxnOffsetCommit,
    /// EndTxn.
    EndTxn,
    /// Produce.
    Produce,
}

impl Api {
    /// Every request.
    pub const ALL: [Self; 7] = [
        Self::FindCoordinator,
        Self::InitProducerId,
        Self::AddPartitionsToTxn,
        Self::AddOffsetsToTxn,
        Self::TxnOffsetCommit,
        Self::EndTxn,
        Self::Produce,
    ];
}

/// How the producer handles a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// The request succeeded.
    Success,
    /// Retry on the same broker.
    Retry,
    /// Find the coordinator, then retry.
    FindAndRetry,
    /// The transaction can only be aborted.
    Abortable,
    /// Abortable where the epoch can be bumped, fatal where it cannot.
    AbortableWithBump,
    /// A sequence is not the one that the broker expects: wait for the batches before it, or else abort.
    OutOfOrder,
    /// The producer must be closed.
    Fatal,
}

/// A category of error codes that every table below treats alike.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Meaning {
    Nothing,
    /// Retriable.
    Passes,
    /// Retriable, but the coordinator may have moved.
    Moved,
    TimedOut,
    ProducerFenced,
    OldEpoch,
    WrongState,
    WrongMapping,
    UnknownProducer,
    Abort,
    TransactionDenied,
    GroupDenied,
    TopicDenied,
    ClusterDenied,
    NotInGroup,
    Gap,
    AlreadyThere,
    OldVersion,
    OldFormat,
    Unexpected,
}

const fn meaning(code: ErrorCode) -> Meaning {
    match code {
        ErrorCode::None => Meaning::Nothing,
        ErrorCode::CoordinatorNotAvailable | ErrorCode::NotCoordinator => Meaning::Moved,
        ErrorCode::RequestTimedOut => Meaning::TimedOut,
        // The `RetriableException`s of the Java client.
        ErrorCode::CoordinatorLoadInProgress
        | ErrorCode::ConcurrentTransactions
        | ErrorCode::UnknownTopicOrPartition
        | ErrorCode::NotLeaderOrFollower
        | ErrorCode::LeaderNotAvailable
        | ErrorCode::NetworkException
        | ErrorCode::NotEnoughReplicas
        | ErrorCode::NotEnoughReplicasAfterAppend
        | ErrorCode::KafkaStorageError
        | ErrorCode::FencedLeaderEpoch
        | ErrorCode::UnknownLeaderEpoch
        | ErrorCode::UnstableOffsetCommit
        | ErrorCode::CorruptMessage => Meaning::Passes,
        ErrorCode::ProducerFenced => Meaning::ProducerFenced,
        ErrorCode::InvalidProducerEpoch => Meaning::OldEpoch,
        ErrorCode::InvalidTxnState => Meaning::WrongState,
        ErrorCode::InvalidProducerIdMapping => Meaning::WrongMapping,
        ErrorCode::UnknownProducerId => Meaning::UnknownProducer,
        ErrorCode::TransactionAbortable => Meaning::Abort,
        ErrorCode::TransactionalIdAuthorizationFailed => Meaning::TransactionDenied,
        ErrorCode::GroupAuthorizationFailed => Meaning::GroupDenied,
        ErrorCode::TopicAuthorizationFailed => Meaning::TopicDenied,
        ErrorCode::ClusterAuthorizationFailed => Meaning::ClusterDenied,
        ErrorCode::UnknownMemberId
        | ErrorCode::IllegalGeneration
        | ErrorCode::StaleMemberEpoch
        | ErrorCode::FencedInstanceId => Meaning::NotInGroup,
        ErrorCode::OutOfOrderSequenceNumber => Meaning::Gap,
        ErrorCode::DuplicateSequenceNumber => Meaning::AlreadyThere,
        ErrorCode::UnsupportedVersion => Meaning::OldVersion,
        ErrorCode::UnsupportedForMessageFormat => Meaning::OldFormat,
        ErrorCode::UnknownServerError
        | ErrorCode::OffsetOutOfRange
        | ErrorCode::OffsetMetadataTooLarge
        | ErrorCode::InconsistentGroupProtocol
        | ErrorCode::InvalidGroupId
        | ErrorCode::InvalidSessionTimeout
        | ErrorCode::RebalanceInProgress
        | ErrorCode::InvalidRequest
        | ErrorCode::InvalidTransactionTimeout
        | ErrorCode::TransactionCoordinatorFenced
        | ErrorCode::MemberIdRequired
        | ErrorCode::OperationNotAttempted
        | ErrorCode::MessageTooLarge
        | ErrorCode::RecordListTooLarge
        | ErrorCode::InvalidTimestamp
        | ErrorCode::InvalidRecord
        | ErrorCode::InvalidRequiredAcks
        | ErrorCode::TransactionalIdNotFound => Meaning::Unexpected,
    }
}

/// Classifies a response as Kafka 4.4's Java producer does. INVALID_PRODUCER_ID_MAPPING is fatal, because an expired ID must not
/// readmit a zombie (KAFKA-18019).
#[must_use]
pub const fn classify(api: Api, code: ErrorCode) -> Class {
    let meaning = meaning(code);
    match api {
        Api::FindCoordinator => find_coordinator(meaning),
        Api::InitProducerId => init_producer_id(meaning),
        Api::AddPartitionsToTxn => add_partitions_to_txn(meaning),
        Api::AddOffsetsToTxn => add_offsets_to_txn(meaning),
        Api::TxnOffsetCommit => txn_offset_commit(meaning),
        Api::EndTxn => end_txn(meaning),
        Api::Produce => produce(meaning),
    }
}

const fn find_coordinator(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing => Class::Success,
        Meaning::Passes | Meaning::Moved | Meaning::TimedOut => Class::Retry,
        Meaning::GroupDenied | Meaning::Abort => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::WrongMapping
        | Meaning::UnknownProducer
        | Meaning::TransactionDenied
        | Meaning::TopicDenied
        | Meaning::ClusterDenied
        | Meaning::NotInGroup
        | Meaning::Gap
        | Meaning::AlreadyThere
        | Meaning::OldVersion
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Fatal,
    }
}

const fn init_producer_id(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing => Class::Success,
        Meaning::Passes | Meaning::TimedOut => Class::Retry,
        Meaning::Moved => Class::FindAndRetry,
        Meaning::TransactionDenied | Meaning::ClusterDenied | Meaning::Abort => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::WrongMapping
        | Meaning::UnknownProducer
        | Meaning::GroupDenied
        | Meaning::TopicDenied
        | Meaning::NotInGroup
        | Meaning::Gap
        | Meaning::AlreadyThere
        | Meaning::OldVersion
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Fatal,
    }
}

/// For one partition of the request. An unexpected error is abortable, not fatal.
const fn add_partitions_to_txn(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing => Class::Success,
        Meaning::Passes | Meaning::TimedOut => Class::Retry,
        Meaning::Moved => Class::FindAndRetry,
        Meaning::UnknownProducer => Class::AbortableWithBump,
        Meaning::TopicDenied
        | Meaning::Abort
        | Meaning::GroupDenied
        | Meaning::ClusterDenied
        | Meaning::NotInGroup
        | Meaning::Gap
        | Meaning::AlreadyThere
        | Meaning::OldVersion
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::WrongMapping
        | Meaning::TransactionDenied => Class::Fatal,
    }
}

const fn add_offsets_to_txn(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing => Class::Success,
        Meaning::Passes | Meaning::TimedOut => Class::Retry,
        Meaning::Moved => Class::FindAndRetry,
        Meaning::UnknownProducer => Class::AbortableWithBump,
        Meaning::GroupDenied | Meaning::Abort => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::WrongMapping
        | Meaning::TransactionDenied
        | Meaning::TopicDenied
        | Meaning::ClusterDenied
        | Meaning::NotInGroup
        | Meaning::Gap
        | Meaning::AlreadyThere
        | Meaning::OldVersion
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Fatal,
    }
}

/// For one partition of the request.
const fn txn_offset_commit(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing => Class::Success,
        Meaning::Passes => Class::Retry,
        Meaning::Moved | Meaning::TimedOut => Class::FindAndRetry,
        Meaning::GroupDenied | Meaning::NotInGroup | Meaning::Abort => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::WrongMapping
        | Meaning::UnknownProducer
        | Meaning::TransactionDenied
        | Meaning::TopicDenied
        | Meaning::ClusterDenied
        | Meaning::Gap
        | Meaning::AlreadyThere
        | Meaning::OldVersion
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Fatal,
    }
}

/// For an abort, the caller treats [`Class::Abortable`] as fatal.
const fn end_txn(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing => Class::Success,
        Meaning::Passes | Meaning::TimedOut => Class::Retry,
        Meaning::Moved => Class::FindAndRetry,
        Meaning::UnknownProducer => Class::AbortableWithBump,
        Meaning::Abort => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::WrongMapping
        | Meaning::TransactionDenied
        | Meaning::GroupDenied
        | Meaning::TopicDenied
        | Meaning::ClusterDenied
        | Meaning::NotInGroup
        | Meaning::Gap
        | Meaning::AlreadyThere
        | Meaning::OldVersion
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Fatal,
    }
}

/// A stale epoch is abortable only here: since Kafka 2.7, partitions also report it to producers that can recover. A duplicate
/// batch is a success.
const fn produce(meaning: Meaning) -> Class {
    match meaning {
        Meaning::Nothing | Meaning::AlreadyThere => Class::Success,
        Meaning::Gap => Class::OutOfOrder,
        Meaning::Passes | Meaning::TimedOut | Meaning::Moved => Class::Retry,
        Meaning::UnknownProducer
        | Meaning::OldEpoch
        | Meaning::WrongState
        | Meaning::Abort
        | Meaning::GroupDenied
        | Meaning::TopicDenied
        | Meaning::NotInGroup
        | Meaning::OldFormat
        | Meaning::Unexpected => Class::Abortable,
        Meaning::ProducerFenced
        | Meaning::WrongMapping
        | Meaning::TransactionDenied
        | Meaning::ClusterDenied
        | Meaning::OldVersion => Class::Fatal,
    }
}

#[cfg(test)]
mod tests {
    use super::{Api, Class, classify};
    use crate::error_code::ErrorCode;

    /// One letter a class: `.` success, `r` retry, `f` find and retry, `a` abortable, `b` abortable with a bump,
    /// `o` out of order, `X` fatal. Columns in the order of `Api::ALL`.
    #[test]
    fn error_classification_by_api() {
        let table = [
            ("UnknownServerError", "XXaXXXa"),
            ("None", "......."),
            ("OffsetOutOfRange", "XXaXXXa"),
            ("CorruptMessage", "rrrrrrr"),
            ("UnknownTopicOrPartition", "rrrrrrr"),
            ("LeaderNotAvailable", "rrrrrrr"),
            ("NotLeaderOrFollower", "rrrrrrr"),
            ("RequestTimedOut", "rrrrfrr"),
            ("MessageTooLarge", "XXaXXXa"),
            ("OffsetMetadataTooLarge", "XXaXXXa"),
            ("NetworkException", "rrrrrrr"),
            ("CoordinatorLoadInProgress", "rrrrrrr"),
            ("CoordinatorNotAvailable", "rfffffr"),
            ("NotCoordinator", "rfffffr"),
            ("RecordListTooLarge", "XXaXXXa"),
            ("NotEnoughReplicas", "rrrrrrr"),
            ("NotEnoughReplicasAfterAppend", "rrrrrrr"),
            ("InvalidRequiredAcks", "XXaXXXa"),
            ("IllegalGeneration", "XXaXaXa"),
            ("InconsistentGroupProtocol", "XXaXXXa"),
            ("InvalidGroupId", "XXaXXXa"),
            ("UnknownMemberId", "XXaXaXa"),
            ("InvalidSessionTimeout", "XXaXXXa"),
            ("RebalanceInProgress", "XXaXXXa"),
            ("TopicAuthorizationFailed", "XXaXXXa"),
            ("GroupAuthorizationFailed", "aXaaaXa"),
            ("ClusterAuthorizationFailed", "XaaXXXX"),
            ("InvalidTimestamp", "XXaXXXa"),
            ("UnsupportedVersion", "XXaXXXX"),
            ("InvalidRequest", "XXaXXXa"),
            ("UnsupportedForMessageFormat", "XXaXXXa"),
            ("OutOfOrderSequenceNumber", "XXaXXXo"),
            ("DuplicateSequenceNumber", "XXaXXX."),
            ("InvalidProducerEpoch", "XXXXXXa"),
            ("InvalidTxnState", "XXXXXXa"),
            ("InvalidProducerIdMapping", "XXXXXXX"),
            ("InvalidTransactionTimeout", "XXaXXXa"),
            ("ConcurrentTransactions", "rrrrrrr"),
            ("TransactionCoordinatorFenced", "XXaXXXa"),
            ("TransactionalIdAuthorizationFailed", "XaXXXXX"),
            ("OperationNotAttempted", "XXaXXXa"),
            ("KafkaStorageError", "rrrrrrr"),
            ("UnknownProducerId", "XXbbXba"),
            ("FencedLeaderEpoch", "rrrrrrr"),
            ("UnknownLeaderEpoch", "rrrrrrr"),
            ("MemberIdRequired", "XXaXXXa"),
            ("FencedInstanceId", "XXaXaXa"),
            ("InvalidRecord", "XXaXXXa"),
            ("UnstableOffsetCommit", "rrrrrrr"),
            ("ProducerFenced", "XXXXXXX"),
            ("TransactionalIdNotFound", "XXaXXXa"),
            ("StaleMemberEpoch", "XXaXaXa"),
            ("TransactionAbortable", "aaaaaaa"),
        ];
        let letter = |class| match class {
            Class::Success => '.',
            Class::Retry => 'r',
            Class::FindAndRetry => 'f',
            Class::Abortable => 'a',
            Class::AbortableWithBump => 'b',
            Class::OutOfOrder => 'o',
            Class::Fatal => 'X',
        };
        let printed: Vec<(String, String)> = ErrorCode::ALL
            .into_iter()
            .map(|code| {
                let row = Api::ALL.map(|api| letter(classify(api, code)));
                (format!("{code:?}"), row.into_iter().collect())
            })
            .collect();
        let expected: Vec<(String, String)> = table
            .into_iter()
            .map(|(code, row)| (code.to_owned(), row.to_owned()))
            .collect();
        assert_eq!(printed, expected);
    }
}
