//! The repairs of Kafka 4.4.0's defects. The state machines have all of them, and the broker never turns one off.

/// Only a replay of a trace of Kafka's rules turns some off, to follow that trace. Each has a rule in the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ProtocolFixes {
    /// A completion that a deposed coordinator cannot append stays pending, so the producer's next EndTxn gets
    /// CONCURRENT_TRANSACTIONS instead of PRODUCER_FENCED.
    pub completion_stays_pending: bool,
    /// A TV2 write is fenced by its epoch alone, so a marker or batch of an earlier transaction cannot invalidate its
    /// verification.
    pub guard_only_for_tv1: bool,
    /// An epoch bump for an unknown or deleted transactional ID is rejected, because its sender may have been fenced.
    pub bump_needs_mapping: bool,
    /// A fenced instance's epoch bump is rejected before it aborts the open transaction of its successor.
    pub ongoing_compares_epoch: bool,
    /// A batch that continues the producer's sequence is accepted even if a late duplicate awaited verification before it.
    pub sequence_follows_state: bool,
    /// The transaction log has the epoch before the last bump, so a new coordinator recognizes a retry (KAFKA-20357).
    pub log_last_epoch: bool,
    /// A TV1 producer does not inherit the TV2 verification entry of an instance that it has fenced, whose guard would survive
    /// a marker.
    pub entry_version_follows_epoch: bool,
    /// A TV2 commit after a timeout gets TRANSACTION_ABORTABLE, so that its producer can abort and continue.
    pub late_commit_is_abortable: bool,
    /// An epoch bump to 32766, or from there to a new producer ID, can be retried like any other.
    pub last_bump_can_be_retried: bool,
    /// A delayed copy of an epoch bump does not erase the outcome of a TV1 transaction, whose EndTxn may yet be retried.
    pub retried_bump_keeps_outcome: bool,
    /// Under TV1, an epoch bump that has aborted its sender's own transaction can be retried.
    pub aborting_bump_can_be_retried: bool,
    /// A transactional batch that reuses a sequence number of an ended transaction, or of a different batch after an abort, gets
    /// UNKNOWN_PRODUCER_ID. Kafka acknowledges it as a duplicate if it has as many records, so its transaction commits without it.
    pub reused_sequence_is_rejected: bool,
}

impl ProtocolFixes {
    /// The broker's behaviour.
    pub const ALL: Self = Self::all(true);
    /// Kafka's behaviour.
    pub const NONE: Self = Self::all(false);

    const fn all(enabled: bool) -> Self {
        Self {
            completion_stays_pending: enabled,
            guard_only_for_tv1: enabled,
            bump_needs_mapping: enabled,
            ongoing_compares_epoch: enabled,
            sequence_follows_state: enabled,
            log_last_epoch: enabled,
            entry_version_follows_epoch: enabled,
            late_commit_is_abortable: enabled,
            last_bump_can_be_retried: enabled,
            retried_bump_keeps_outcome: enabled,
            aborting_bump_can_be_retried: enabled,
            reused_sequence_is_rejected: enabled,
        }
    }
}
