//! The causes of violations, and their usual fixes.
//!
//! A cause alone is no violation: Flink, for one, is exactly-once although it commits offsets outside its transactions.

use crate::violation::{Violation, ViolationKind};

/// What the requests of a failed run show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Cause {
    UnhandledError,
    LocalState,
    RestoresTooLittle,
    ReadsBeforeFencing,
    ReadsAbortedInput,
    ReadsAbortedState,
    IgnoresFailedSend,
    CommitsOnShutdown,
    NoRewind,
    NoRollback,
    IgnoresPendingOffsets,
    NoGeneration,
    ChangingTransactionalId,
    UnfencedWriter,
    SeparateDatabaseWrite,
    RelayRepublishes,
    RelayMarksEarly,
    PlainBesideTransaction,
    NoTransactions,
    OffsetsOutsideTransaction,
    OffByOne,
    NoOffsets,
    ResendsAfterTimeout,
    OffsetsInOtherTransaction,
    CommitsUnfetched,
    StateNotRestored,
    StateInMemory,
    KeepsRevoked,
    CommitsStaleOffsets,
    RetriesWithoutAbort,
    IgnoresFailedOffsets,
    DeliversAbortedInput,
    MissingDeadLetters,
    DropsRetried,
    UncommittedInput,
}

impl Cause {
    pub(super) fn violation(self) -> Option<Violation> {
        let (kind, message) = match self {
            Self::ReadsAbortedInput => (
                ViolationKind::AbortedInput,
                "the input was fetched with read_uncommitted",
            ),
            Self::CommitsOnShutdown | Self::OffsetsOutsideTransaction => (
                ViolationKind::OffsetsOutsideTransaction,
                "offsets were committed outside a transaction",
            ),
            Self::NoRewind | Self::DropsRetried => (
                ViolationKind::OffsetsPastAbortedWork,
                "offsets were committed past aborted work",
            ),
            _ => return None,
        };
        Some(Violation::new(kind, message))
    }

    #[rustfmt::skip]
    pub(super) fn fix(self) -> &'static str {
        match self {
            Self::UnhandledError => "After an abortable error, abort and rewind. After a fatal error, exit, or replace the producer and rewind.",
            Self::LocalState => "The application relies on files under {dir}. Rebuild them from a changelog when they are missing; if {dir} is durable, omit --lose-dir.",
            Self::RestoresTooLittle => "State was restored while the previous owner's commit had no marker yet. Initialize the producer first, and read the topic up to its high watermark, not its last stable offset.",
            Self::ReadsBeforeFencing => "Another instance worked before this one had initialized its producer. Initialize the producer first, and only then read the position and the state.",
            Self::ReadsAbortedInput => "Set isolation.level=read_committed on the consumer.",
            Self::ReadsAbortedState => "The application reads its own topic with read_uncommitted. Restore state with isolation.level=read_committed.",
            Self::IgnoresFailedSend => "The application went on after a rejected Produce. Check the result of every send, and abort or retry.",
            Self::CommitsOnShutdown => "The application sent OffsetCommit after SIGTERM. On shutdown, commit or abort the transaction, and do not commit the consumer's position.",
            Self::NoRewind => "After an abort, seek to the committed offsets (or the beginning) and roll back state derived from the aborted records.",
            Self::NoRollback => "The application went on after an abort. Roll back the state derived from the aborted records, or exit.",
            Self::IgnoresPendingOffsets => "Offsets were fetched without require_stable (KIP-447) while a commit was pending; a commit even returns before its offsets are visible. Fetch them with a read_committed consumer that sets it.",
            Self::NoGeneration => "TxnOffsetCommit had no group generation. Pass the consumer's current group metadata with the offsets (KIP-447). If the client library cannot, upgrade it, or use one transactional.id per input partition.",
            Self::ChangingTransactionalId => "The consumer is in no group and the instances had different transactional IDs, so nothing fenced the old one. Use the same transactional.id for the same partitions, or subscribe and pass the group metadata (KIP-447).",
            Self::CommitsUnfetched => "Offsets were committed past records that the application had not fetched. Start at the committed offset or the earliest, and commit the last processed offset plus one.",
            Self::StateNotRestored => "The application writes a topic besides its output, and did not read it after the restart. If that is its changelog, restore the state from it on assignment.",
            Self::StateInMemory => "Each input has one result, but the values are wrong from the restart on, so the new instance has lost its predecessor's state. Write the state to a changelog in the same transaction, and restore it on assignment.",
            Self::UnfencedWriter => "The partitions were reassigned, and Kafka cannot fence a database write. In each database transaction, check that the stored offset is the one you expect.",
            Self::SeparateDatabaseWrite => "The offsets are stored apart from the external write. Make that write idempotent and finish it first, or store the offsets in the same database transaction.",
            Self::RelayRepublishes => "The relay published rows again. Write its position in the same Kafka transaction; or, if consumers deduplicate, test with --compare distinct.",
            Self::RelayMarksEarly => "Mark a row as sent only after Kafka has acknowledged it, or its transaction has committed. If the missing rows are only leased, raise --stall-timeout instead.",
            Self::PlainBesideTransaction => "Some records were produced outside the transaction. Send them with the transactional producer.",
            Self::NoTransactions => "The output was produced outside a transaction. Write it and the offsets in one transaction; or, if consumers deduplicate, test with --compare distinct.",
            Self::OffsetsOutsideTransaction => "Set enable.auto.commit=false, and commit offsets only with sendOffsetsToTransaction.",
            Self::OffByOne => "Each partition's last record stays uncommitted. Commit the last processed offset plus one.",
            Self::NoOffsets => "The transactions have no offsets. Add them with sendOffsetsToTransaction.",
            Self::KeepsRevoked => "Work from before a rebalance was used after it. On revocation, end the open transaction, and discard the records, position and state of a revoked partition. Take the group metadata when you poll.",
            Self::CommitsStaleOffsets => "A later transaction moved the committed offset back. Commit only the offsets of the records that a transaction has processed.",
            Self::RetriesWithoutAbort => "The record was written twice in one transaction. After a failed send or commit, abort before you retry. If the application does, its client library has not sent the abort.",
            Self::IgnoresFailedOffsets => "The transaction committed although its TxnOffsetCommit was rejected. Abort and rewind if sendOffsetsToTransaction fails.",
            Self::DeliversAbortedInput => "The consumer fetched with read_committed, yet aborted input had an effect. The client must filter aborted records and markers; use a library that does.",
            Self::MissingDeadLetters => "After the abort, offsets were committed with dead letters for only part of the batch. Write one for every aborted record, or rewind.",
            Self::DropsRetried => "The record was fetched again after the abort, but its result was not written again. Roll back the state derived from the aborted records, or exit.",
            Self::UncommittedInput => "Some processed input stays uncommitted. Add the offsets of every topic and partition to the transaction.",
            Self::ResendsAfterTimeout => "A commit that failed or timed out may have succeeded. Retry the commit, or restart from the committed offsets; do not resend.",
            Self::OffsetsInOtherTransaction => "The record and its input's offset were in different transactions. Commit both in the same transaction.",
        }
    }
}
