//! The errors that Apache Kafka can return to a well-formed transactional request.
//!
//! It omits those that only versions with topic IDs return: UNKNOWN_TOPIC_ID, GROUP_ID_NOT_FOUND and STALE_MEMBER_EPOCH.

use fencepost::error_code::ErrorCode::{self, *};

use crate::step::Step::{self, *};

/// What else is true when the broker returns an error. A client may rely on it, so the fault makes it true.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    Rejected,
    /// The request has taken effect, as when an append is replicated after it has timed out or its leader has resigned.
    Applied,
    /// The transaction is aborted.
    Aborted,
    /// The consumer has lost its membership.
    Evicted,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Failure {
    pub(crate) code: ErrorCode,
    pub(crate) effect: Effect,
}

const ALL: &[Step] = &[
    EndTxn,
    Produce,
    TxnOffsetCommit,
    AddOffsetsToTxn,
    AddPartitionsToTxn,
    InitProducerId,
];
const IN_TRANSACTION: &[Step] = ALL.split_at(5).0;
const COORDINATED: &[Step] = &[
    EndTxn,
    TxnOffsetCommit,
    AddOffsetsToTxn,
    AddPartitionsToTxn,
    InitProducerId,
];
const REJECTED: &[Effect] = &[Effect::Rejected];
const EITHER: &[Effect] = &[Effect::Rejected, Effect::Applied];

/// Those that reach application code come first.
#[rustfmt::skip]
const TABLE: &[(&[ErrorCode], &[Step], &[Effect])] = &[
    (&[UnknownServerError], ALL, EITHER),
    (&[TransactionAbortable], &[EndTxn, Produce, TxnOffsetCommit], REJECTED),
    (&[IllegalGeneration, UnknownMemberId, FencedInstanceId], &[TxnOffsetCommit], &[Effect::Evicted]),
    (&[ProducerFenced], &[EndTxn, AddOffsetsToTxn, AddPartitionsToTxn], &[Effect::Aborted]),
    (&[InvalidProducerEpoch, InvalidProducerIdMapping], IN_TRANSACTION, &[Effect::Aborted]),
    (&[InvalidTxnState], &[EndTxn, Produce, TxnOffsetCommit], &[Effect::Aborted]),
    (&[OutOfOrderSequenceNumber, UnknownProducerId, MessageTooLarge, RecordListTooLarge, InvalidRecord, InvalidTimestamp, CorruptMessage], &[Produce], REJECTED),
    (&[TransactionalIdAuthorizationFailed], ALL, REJECTED),
    (&[TopicAuthorizationFailed, UnknownTopicOrPartition], &[Produce, TxnOffsetCommit, AddPartitionsToTxn], REJECTED),
    (&[GroupAuthorizationFailed], &[TxnOffsetCommit, AddOffsetsToTxn], REJECTED),
    (&[OffsetMetadataTooLarge], &[TxnOffsetCommit], REJECTED),
    (&[InvalidTransactionTimeout, ProducerFenced, InvalidProducerEpoch], &[InitProducerId], REJECTED),
    (&[RequestTimedOut, NotLeaderOrFollower, KafkaStorageError], &[Produce], EITHER),
    (&[NotEnoughReplicasAfterAppend], &[Produce], &[Effect::Applied]),
    (&[NotEnoughReplicas], &[Produce], REJECTED),
    (&[CoordinatorNotAvailable, NotCoordinator], COORDINATED, EITHER),
    (&[CoordinatorLoadInProgress], COORDINATED, REJECTED),
    (&[ConcurrentTransactions], ALL, REJECTED),
];

impl Failure {
    pub(crate) fn all() -> impl Iterator<Item = (Step, Self)> {
        let cells = TABLE
            .iter()
            .flat_map(|row| itertools::iproduct!(row.0, row.1, row.2));
        cells.map(|(&code, &step, &effect)| (step, Self { code, effect }))
    }

    /// Whether Kafka returns the error to this version of the request.
    pub(crate) fn fits(self, step: Step, version: i16) -> bool {
        match (self.code, step) {
            // KIP-890.
            (TransactionAbortable, Produce) => version >= 11,
            (TransactionAbortable, _) => version >= 4,
            (ConcurrentTransactions, Produce) => version >= 12,
            (ConcurrentTransactions, TxnOffsetCommit) => version >= 5,
            // KIP-588 has replaced one error with the other at the transaction coordinator.
            (ProducerFenced, InitProducerId) => version >= 4,
            (InvalidProducerEpoch, InitProducerId) => version < 4,
            (ProducerFenced, _) => version >= 2,
            (InvalidProducerEpoch, EndTxn | AddOffsetsToTxn | AddPartitionsToTxn) => version < 2,
            // KIP-447.
            _ => self.effect != Effect::Evicted || version >= 3,
        }
    }

    /// Every exception that we know in Kafka's EndTxn handler precedes the decision, so this error is injected only by name.
    pub(crate) fn is_hypothetical(self, step: Step) -> bool {
        (step, self.code, self.effect) == (EndTxn, UnknownServerError, Effect::Applied)
    }

    /// Its part of a fault's name.
    pub(crate) fn name(self) -> String {
        let code = fencepost_codec::ErrorCode(self.code as i16).name();
        let effect = if self.effect == Effect::Applied {
            "applied"
        } else {
            "unapplied"
        };
        format!("{code}:{effect}")
    }
}
