//! The faults of a scenario, each with a total budget that the state holds.

use std::fmt;
use std::hash::{Hash, Hasher};

macro_rules! faults {
    ($($(#[doc = $doc:literal])+ $name:ident $text:literal needs $precondition:literal,)+) => {
        /// A fault. Each use spends one of its budget.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Fault { $($(#[doc = $doc])+ $name),+ }

        impl Fault {
            /// Every fault.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Its name in scenario files and reports.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => $text),+ }
            }

            /// What happens, in one sentence.
            #[doc(hidden)]
            pub fn description(self) -> &'static str {
                match self { $(Self::$name => concat!($($doc),+).trim_start()),+ }
            }

            /// What a run must have for the fault to occur.
            pub(crate) fn precondition(self) -> &'static str {
                match self { $(Self::$name => $precondition),+ }
            }
        }
    };
}

// Append a new fault: digests and checkpoints depend on the order.
faults! {
    /// A client sends a request again although the first copy may still arrive.
    ResendRequest "resent-request" needs "a request of the kind that `resend` allows",
    /// A client sends a batch again although the first copy may still arrive.
    ResendBatch "resent-batch" needs "a write in flight",
    /// A coordinator sends a marker again although the first copy may still arrive.
    ResendMarker "resent-marker" needs "a transaction that ends with a marker",
    /// A marker is lost with its connection.
    LoseMarker "lost-marker" needs "a transaction that ends with a marker",
    /// A marker is written and its response is lost.
    LoseMarkerResponse "lost-marker-answer" needs "a transaction with a record",
    /// A partition has no leader when a marker is to be sent to it.
    Leaderless "leaderless-partition" needs "a transaction that ends with a marker",
    /// An open transaction times out, and the coordinator aborts it.
    Timer "timer" needs "an open transaction that is not two-phase",
    /// A batch's delivery timeout expires, so the producer gives up on it without knowing whether it was written.
    GiveUp "given-up-produce" needs "a write in flight",
    /// Another broker becomes the transaction coordinator, and the old one does not know yet.
    Election "election" needs "a second broker",
    /// The coordinator's broker restarts, and loads its state from the transaction log.
    CoordinatorCrash "coordinator-crash" needs "a longer search",
    /// A producer crashes and never restarts.
    ProducerCrash "producer-crash" needs "a running producer",
    /// An append to the transaction log fails.
    FailedAppend "failed-append" needs "a producer with a transactional ID",
    /// A verification request times out at the partition leader.
    FailedVerification "failed-verification" needs "a transactional write that the leader verifies",
    /// A partition evicts the state of an idle producer.
    Eviction "producer-eviction" needs "a producer that has written and has no open transaction",
    /// A partition writes a snapshot of its producer state.
    Snapshot "snapshot" needs "a record in a data partition",
    /// A partition's leader restarts, and rebuilds its producer state from the log and any snapshot.
    Restart "broker-restart" needs "a longer search",
    /// A partition gets a new leader and loses its unreplicated records.
    FailOver "partition-fail-over" needs "a longer search",
    /// A replica that was out of sync becomes a partition's leader.
    Promotion "promoted-replica" needs "`follower: yes`",
    /// The log cleaner compacts a partition, removing aborted records and obsolete markers.
    Compaction "compaction" needs "an aborted record",
    /// A topic is deleted while a decision is pending.
    TopicDeletion "topic-deletion" needs "a transaction with a record",
    /// The coordinator's clock steps back.
    ClockBack "clock-back" needs "a longer search",
    /// The coordinator expires an idle transactional ID.
    IdExpiry "id-expiry" needs "a producer with a transactional ID",
    /// A consumer group's committed offsets expire.
    OffsetExpiry "offset-expiry" needs "a committed offset",
    /// The consumer group rebalances, and starts a new generation.
    Rebalance "rebalance" needs "a group",
    /// The session of the group member that owns the input expires.
    MemberExpiry "member-expiry" needs "a group",
    /// A member takes over the group.instance.id of the one that owns the input (KIP-345).
    StaticReplacement "static-replacement" needs "a group and a second producer",
    /// The cluster's transaction.version is raised from 1 to 2.
    Upgrade "upgrade" needs "a longer search",
    /// An operator aborts a transaction on one partition, bypassing the coordinator (KIP-664).
    OperatorMarker "operator-marker" needs "a transaction with a record",
    /// An arbitrary client sends any request with any producer ID and epoch.
    ArbitraryClient "stranger" needs "a transactional ID",
    /// The coordinator skips its check whether all markers are written, if a mutant allows that.
    SkippedTest "skipped-test" needs "`rule: markers.test_after_every_ack=off`",
    /// A new coordinator keeps transaction log entries above the high watermark, which a later election may truncate.
    UnreplicatedTail "unreplicated-tail" needs "an election or restart during an append",
    /// A coordinator thread stops where Kafka releases a lock, and other steps run before it resumes.
    PausedHandler "paused-handler" needs "a transaction that ends",
    /// An append or load callback runs after its coordinator epoch has ended.
    LateCallback "late-callback" needs "an election",
    /// The group coordinator moves, and the deposed one may still run.
    OffsetsFailOver "offsets-fail-over" needs "a group",
    /// An append, a marker or a load fails with any error that Kafka can get there.
    UnexpectedError "unexpected-error" needs "an append, a marker or a load",
    /// A broker rejects a client's request with a retriable error, and applies nothing.
    RejectedRequest "rejected-request" needs "a running producer",
}

/// The number of faults whose budget is part of every digest. A later fault counts only while it has a budget, so appending one
/// changes no digest of a scenario without it.
const ALWAYS_HASHED: usize = Fault::RejectedRequest as usize;

/// The first of the faults that [vary](Fault::is_variation) another step.
const FIRST_VARIATION: usize = Fault::UnreplicatedTail as usize;

impl Fault {
    /// Parses a fault's name, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        let mut faults = Self::ALL.iter().copied();
        faults.find(|fault| fault.name().eq_ignore_ascii_case(name))
    }

    /// Whether it changes an ordinary step, as a [`Variation`](super::variation::Variation), instead of having a step of its own.
    pub fn is_variation(self) -> bool {
        self as usize >= FIRST_VARIATION
    }

    /// The faults that are [variations](Self::is_variation).
    pub fn variations() -> impl DoubleEndedIterator<Item = Self> + Clone {
        Self::ALL[FIRST_VARIATION..].iter().copied()
    }
}

/// The remaining budget of each fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Budgets([u8; Fault::ALL.len()]);

impl Hash for Budgets {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let later = self.0[ALWAYS_HASHED..].iter().rposition(|count| *count > 0);
        self.0[..ALWAYS_HASHED + later.map_or(0, |last| last + 1)].hash(hasher);
    }
}

impl Default for Budgets {
    fn default() -> Self {
        Self([0; Fault::ALL.len()])
    }
}

impl Budgets {
    /// How much of `fault` is left.
    #[inline]
    pub fn left(&self, fault: Fault) -> u8 {
        self.0[fault as usize]
    }

    /// The budgets of the faults with a step of their own, and those of the [variations](Fault::is_variation).
    #[inline]
    pub(crate) fn split(&self) -> (&[u8], &[u8]) {
        self.0.split_at(FIRST_VARIATION)
    }

    /// Whether any of `fault` is left.
    #[inline]
    pub fn has(&self, fault: Fault) -> bool {
        self.left(fault) > 0
    }

    /// Whether any fault that is a [variation](Fault::is_variation) is left.
    #[inline]
    pub fn has_variations(&self) -> bool {
        let (_, variations) = self.split();
        variations.iter().any(|count| *count > 0)
    }

    /// Whether the step `LoseMarker` is no fault, but a coordinator that discards a marker that it has not yet sent.
    ///
    /// While the fault has a budget, the step spends it and can lose any marker, which includes the unsent ones.
    #[doc(hidden)]
    pub fn loses_only_unsent_markers(&self) -> bool {
        !self.has(Fault::LoseMarker)
    }

    /// These budgets with that of `fault` set to `n`.
    pub fn with(mut self, fault: Fault, n: u8) -> Self {
        self.0[fault as usize] = n;
        self
    }

    /// Spends one; false where nothing is left.
    #[inline]
    pub fn spend(&mut self, fault: Fault) -> bool {
        let left = &mut self.0[fault as usize];
        if *left == 0 {
            return false;
        }
        *left -= 1;
        true
    }

    /// The faults with a budget.
    pub fn faults(self) -> impl Iterator<Item = (Fault, u8)> {
        let all = Fault::ALL
            .iter()
            .map(move |fault| (*fault, self.left(*fault)));
        all.filter(|(_, count)| *count > 0)
    }

    /// The sum of all budgets.
    pub fn total(&self) -> u32 {
        self.0.into_iter().map(u32::from).sum()
    }

    /// What a run has spent of these budgets if `left` remains.
    pub fn spent(self, left: Self) -> Self {
        self.faults().fold(self, |spent, (fault, count)| {
            spent.with(fault, count - left.left(fault))
        })
    }
}

impl fmt::Display for Budgets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.total() == 0 {
            return f.write_str("none");
        }
        let budgets = self
            .faults()
            .map(|(fault, count)| format!("{} {count}", fault.name()));
        f.write_str(&Vec::from_iter(budgets).join(", "))
    }
}
