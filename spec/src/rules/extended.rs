//! The rules of steps that only [`crate::extended`] has. The released `Rules` does not hold them: a scenario
//! computes them from its settings.

use super::Rule;

macro_rules! switches {
    ($( $(#[doc = $doc:literal])+ $group:ident.$field:ident = $source:literal, )+) => {
        /// All are off by default.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub(crate) struct ExtendedRules {
            $( $(#[doc = $doc])+ pub $field: bool, )+
        }

        pub(super) const EXTENDED: &[Rule] = &[
            $( Rule {
                key: concat!(stringify!($group), ".", stringify!($field)),
                description: concat!($($doc),+),
                source: $source,
                field: |rules| Box::new(&mut rules.extended.$field),
            }, )+
        ];
    };
}

switches! {
    /// The timeout sweep checks under the lock that the transaction is still the overdue one.
    repair.timeout_rechecks_transaction = "KAFKA-6119",
    /// EndTxn waits for a pending fence, and a thread whose fence is no longer pending aborts nothing.
    repair.fence_is_exclusive = "KAFKA-5231",
    /// A transition is pending from the append of Prepare* until that of Complete*, without a gap.
    repair.prepare_stays_pending = "KAFKA-20785",
    /// A callback or load does nothing once a later coordinator epoch has begun on its broker.
    repair.callbacks_check_epoch = "KAFKA-16352",
    /// Every error of a marker, an append or a load is retriable, and an append that times out stays pending until it is replicated.
    repair.errors_are_retried = "KAFKA-9749",
    /// As `repair.errors_are_retried`, except that a request fails with the error of its own append, and that a marker is not retried after a fencing error.
    repair.internal_errors_are_retried = "KAFKA-9749",
    /// No append to the transaction log fails with MESSAGE_TOO_LARGE.
    repair.log_has_no_size_limit = "KIP-98",
    /// A group coordinator confirms its leadership before it responds to OffsetFetch.
    repair.group_confirms_leadership = "KIP-447",
    /// A transaction coordinator confirms its leadership before it handles a request, so a deposed one handles none.
    repair.coordinator_confirms_leadership = "KAFKA-21181",
    /// A new coordinator loads only once the high watermark has reached the end of its log.
    later.load_waits_for_high_watermark = "KAFKA-21349",
    /// A deposed group coordinator acknowledges writes that the new leader has truncated, as before Kafka 4.4.0.
    earlier.deposed_group_acknowledges = "KAFKA-20634",
    /// No EndTxn arrives after its transaction has finished, and no request adds a partition after the application has ended it.
    assume.no_late_coordinator_request = "KAFKA-17754",
    /// No Produce or TxnOffsetCommit is appended after the application has ended its transaction.
    assume.no_late_write = "KAFKA-12671",
    /// No marker arrives after its transaction has completed.
    assume.no_late_marker = "KIP-890",
    /// A client or partition leader may return to a deposed coordinator after its successor has responded.
    allow.older_coordinator = "KAFKA-21181",
    /// A topic may be deleted at any time, and a client then cannot add its partition to a transaction.
    allow.early_topic_deletion = "KAFKA-20077",
}

impl ExtendedRules {
    /// Whether the coordinator retries an error that it can report to no client.
    pub(crate) fn retries_internal_errors(self) -> bool {
        self.errors_are_retried || self.internal_errors_are_retried
    }

    /// Whether they have an effect without an extended fault.
    pub(crate) fn changes_environment(self) -> bool {
        self.no_late_coordinator_request
            || self.no_late_write
            || self.no_late_marker
            || self.older_coordinator
            || self.early_topic_deletion
    }
}
