//! The checks that can reject each request, and the order in which Kafka applies them.

/// A check that can reject InitProducerId.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum InitGuard {
    /// Not authorized for the transactional ID or for two-phase commit: TRANSACTIONAL_ID_AUTHORIZATION_FAILED.
    Authorized,
    /// KIP-939: keepPreparedTxn is combined with an expected producer ID and epoch: INVALID_REQUEST.
    KeepsOrExpects,
    /// A timeout out of range: INVALID_TRANSACTION_TIMEOUT.
    TimeoutInRange,
    /// A transition is pending: CONCURRENT_TRANSACTIONS.
    NoPendingTransition,
    /// Another producer id is expected: PRODUCER_FENCED.
    SameProducerId,
    /// The transaction is in PrepareCommit or PrepareAbort: CONCURRENT_TRANSACTIONS.
    NothingDecided,
    /// Another epoch is expected: PRODUCER_FENCED.
    CurrentEpoch,
}

/// Kafka's order.
pub(crate) const INIT_GUARDS: [InitGuard; 7] = [
    InitGuard::Authorized,
    InitGuard::KeepsOrExpects,
    InitGuard::TimeoutInRange,
    InitGuard::NoPendingTransition,
    InitGuard::SameProducerId,
    InitGuard::NothingDecided,
    InitGuard::CurrentEpoch,
];

/// A check that can reject AddPartitionsToTxn and AddOffsetsToTxn.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AddGuard {
    /// A transition is pending: CONCURRENT_TRANSACTIONS. Verification skips this check.
    NoPendingTransition,
    /// No mapping: INVALID_PRODUCER_ID_MAPPING.
    MappingExists,
    /// KIP-939: a client that has taken over the transaction may not add to it: INVALID_TXN_STATE. Verification skips this check.
    NotTakenOver,
    /// Another producer id: INVALID_PRODUCER_ID_MAPPING.
    SameProducerId,
    /// Another epoch, higher or lower: PRODUCER_FENCED.
    CurrentEpoch,
    /// The transaction is in PrepareCommit or PrepareAbort: CONCURRENT_TRANSACTIONS.
    NothingDecided,
}

/// Kafka's order.
pub(crate) const ADD_GUARDS: [AddGuard; 6] = [
    AddGuard::NoPendingTransition,
    AddGuard::MappingExists,
    AddGuard::NotTakenOver,
    AddGuard::SameProducerId,
    AddGuard::CurrentEpoch,
    AddGuard::NothingDecided,
];

/// `add.pending_before_identity=off`.
pub(crate) const ADD_GUARDS_BEFORE_KAFKA_18660: [AddGuard; 6] = [
    AddGuard::MappingExists,
    AddGuard::NotTakenOver,
    AddGuard::SameProducerId,
    AddGuard::CurrentEpoch,
    AddGuard::NoPendingTransition,
    AddGuard::NothingDecided,
];

/// A check that can reject EndTxn. [`crate::rules::groups::EndTxnRules`] has their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum EndTxnGuard {
    /// No mapping: INVALID_PRODUCER_ID_MAPPING.
    MappingExists,
    /// Another producer id: INVALID_PRODUCER_ID_MAPPING.
    SameProducerId,
    /// Another epoch: PRODUCER_FENCED.
    CurrentEpoch,
    /// A transition is pending: CONCURRENT_TRANSACTIONS.
    NoPendingTransition,
}

/// A check that can reject a batch at append.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum ProduceGuard {
    /// The batch is a duplicate: NONE, with its original offset.
    NotWritten,
    /// An older epoch than the last one seen here: INVALID_PRODUCER_EPOCH.
    CurrentEpoch,
    /// The verification was for an earlier transaction: INVALID_TXN_STATE.
    SameTransaction,
    /// A gap: OUT_OF_ORDER_SEQUENCE_NUMBER.
    NextSequence,
    /// A non-transactional batch during a transaction: INVALID_TXN_STATE.
    NotPlain,
}

/// Kafka's order.
pub(crate) const PRODUCE_GUARDS: [ProduceGuard; 5] = [
    ProduceGuard::NotWritten,
    ProduceGuard::CurrentEpoch,
    ProduceGuard::SameTransaction,
    ProduceGuard::NextSequence,
    ProduceGuard::NotPlain,
];

/// A check that can reject TxnOffsetCommit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum StagingGuard {
    /// Another member has taken over the instance id (KIP-345): FENCED_INSTANCE_ID.
    SameInstance,
    /// A member that is not in the group: UNKNOWN_MEMBER_ID.
    KnownMember,
    /// Another generation: ILLEGAL_GENERATION.
    CurrentGeneration,
    /// An older epoch than the last one seen here: INVALID_PRODUCER_EPOCH.
    CurrentEpoch,
    /// The verification was for an earlier transaction: INVALID_TXN_STATE.
    SameTransaction,
}

/// Kafka's order. Older request versions carry no member (KIP-447).
pub(crate) const STAGING_GUARDS: [StagingGuard; 5] = [
    StagingGuard::SameInstance,
    StagingGuard::KnownMember,
    StagingGuard::CurrentGeneration,
    StagingGuard::CurrentEpoch,
    StagingGuard::SameTransaction,
];
