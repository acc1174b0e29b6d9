//! Error classification in the client: retriable, abortable or fatal.
//!
//! SOURCE: kafka-clients 4.4.0: the response handlers of `TransactionManager`; for Produce, its `canRetry` and
//! `maybeTransitionToErrorState`; for OffsetFetch, the consumer. KAFKA-18019 (a mapping error is fatal).

use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::RequestKind;

/// How a client handles an error code.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ErrorClass {
    /// Success.
    Fine,
    /// Retry.
    Retriable,
    /// Abort, then continue.
    Abortable,
    /// Stop.
    Fatal,
}

/// Classifies the error in a response to `request`; `None` stands for Produce.
///
/// The handlers refine this by the producer's state: for example, an abortable error in response to an abort is fatal.
#[rustfmt::skip]
pub fn classify(request: Option<RequestKind>, error: ErrorCode) -> ErrorClass {
    use ErrorClass::{Abortable as A, Fatal as F, Retriable as R};
    use ErrorCode::*;
    let [produce, init, add_partitions, add_offsets, offset_commit, end_txn, offset_fetch] = match error {
        None => [ErrorClass::Fine; 7],
        CoordinatorLoadInProgress          => [R, R, R, R, R, R, R],
        CoordinatorNotAvailable            => [R, R, R, R, R, R, R],
        NotCoordinator                     => [R, R, R, R, R, R, R],
        UnstableOffsetCommit               => [R, R, R, R, R, R, R],
        ConcurrentTransactions             => [R, R, R, R, R, R, F],
        NotEnoughReplicas                  => [R, R, R, R, R, R, F],
        NotLeaderOrFollower                => [R, R, R, R, R, R, F],
        UnknownTopicOrPartition            => [R, R, R, R, R, R, F],
        KafkaStorageError                  => [R, R, R, R, R, R, F],
        TransactionAbortable               => [A, A, A, A, A, A, F],
        FencedInstanceId                   => [A, F, A, F, A, F, F],
        IllegalGeneration                  => [A, F, A, F, A, F, F],
        UnknownMemberId                    => [A, F, A, F, A, F, F],
        InvalidRequest                     => [A, F, A, F, F, F, F],
        InvalidTransactionTimeout          => [A, F, A, F, F, F, F],
        OutOfOrderSequenceNumber           => [A, F, A, F, F, F, F],
        TransactionCoordinatorFenced       => [A, F, A, F, F, F, F],
        UnknownServerError                 => [A, F, A, F, F, F, F],
        InvalidProducerEpoch               => [A, F, F, F, F, F, F],
        InvalidTxnState                    => [A, F, F, F, F, F, F],
        TransactionalIdAuthorizationFailed => [F, A, F, F, F, F, F],
        UnsupportedVersion                 => [F, F, A, F, F, F, F],
        InvalidProducerIdMapping           => [F, F, F, F, F, F, F],
        ProducerFenced                     => [F, F, F, F, F, F, F],
    };
    request.map_or(produce, |request| match request {
        RequestKind::InitProducerId => init,
        RequestKind::AddPartitionsToTxn => add_partitions,
        RequestKind::AddOffsetsToTxn => add_offsets,
        RequestKind::TxnOffsetCommit => offset_commit,
        RequestKind::EndTxn => end_txn,
        RequestKind::OffsetFetch => offset_fetch,
    })
}
