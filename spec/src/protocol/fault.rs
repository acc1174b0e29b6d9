//! The faults of a scenario, each with a total budget that the state holds.

use serde::{Deserialize, Serialize};
use std::fmt;

macro_rules! faults {
    ($(#[$about:meta])+ pub enum $kind:ident; $($(#[$doc:meta])* $name:ident $text:literal),+ $(,)?) => {
        $(#[$about])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $kind { $($(#[$doc])* $name),+ }

        impl $kind {
            /// Every fault.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Its name in bounds and reports.
            pub fn name(self) -> &'static str {
                match self { $(Self::$name => $text),+ }
            }
        }
    };
}

faults! {
    /// A fault. Each use spends one of its budget.
    pub enum Fault;

    /// A client sends a request again although the first copy may still arrive.
    ResendRequest "resent-request",
    /// A client sends a batch again although the first copy may still arrive.
    ResendBatch "resent-batch",
    /// A coordinator sends a marker again although the first copy may still arrive.
    ResendMarker "resent-marker",
    /// A marker is lost with its connection.
    LoseMarker "lost-marker",
    /// A marker is written and its response is lost.
    LoseMarkerAnswer "lost-marker-answer",
    /// A partition has no leader when a marker is to be sent to it.
    Leaderless "leaderless-partition",
    /// A transaction times out.
    Timer "timer",
    /// A client gives up on a batch without knowing whether it was written.
    GiveUp "given-up-produce",
    /// The transaction-state partition gets a new leader; the old one does not know.
    Election "election",
    /// The coordinator's broker restarts.
    CoordinatorCrash "coordinator-crash",
    /// A producer crashes and never restarts.
    ProducerCrash "producer-crash",
    /// An append to the transaction-state log fails.
    FailedAppend "failed-append",
    /// A verification request times out at the partition leader.
    FailedVerification "failed-verification",
    /// A partition evicts the state of an idle producer.
    Eviction "producer-eviction",
    /// A partition writes a snapshot of its producer state.
    Snapshot "snapshot",
    /// A partition's broker restarts.
    Restart "broker-restart",
    /// A partition gets a new leader and loses its unreplicated records.
    FailOver "partition-fail-over",
    /// A replica that was out of sync becomes the leader.
    Promotion "promoted-replica",
    /// The cleaner runs.
    Compaction "compaction",
    /// A topic is deleted while a decision is pending.
    TopicDeletion "topic-deletion",
    /// The coordinator's clock steps back.
    ClockBack "clock-back",
    /// A transactional id expires.
    IdExpiry "id-expiry",
    /// A group's offsets expire.
    OffsetExpiry "offset-expiry",
    /// The group rebalances.
    Rebalance "rebalance",
    /// The session of the member that owns the input ends.
    MemberExpiry "member-expiry",
    /// A member takes over the group.instance.id of the one that owns the input (KIP-345).
    StaticReplacement "static-replacement",
    /// The finalized transaction.version is raised.
    Upgrade "upgrade",
    /// An operator aborts a transaction on one partition.
    OperatorMarker "operator-marker",
    /// An arbitrary client sends any request with any producer ID and epoch.
    Stranger "stranger",
    /// A completion test is skipped (only where a mutant allows it).
    SkippedTest "skipped-test",
}

faults! {
    /// A fault that the released [`Fault`] cannot hold. [`crate::extended`] injects it.
    #[non_exhaustive]
    pub enum ExtendedFault;

    /// An election keeps records above the high watermark, and a later one may truncate them.
    UnreplicatedTail "unreplicated-tail",
    /// A coordinator thread stops where Kafka releases a lock, and other steps run before it resumes.
    PausedHandler "paused-handler",
    /// An append or load callback runs after its coordinator epoch has ended.
    LateCallback "late-callback",
    /// The group coordinator moves, and the deposed one may still run.
    OffsetsFailOver "offsets-fail-over",
    /// An append, a marker or a load fails with any error that Kafka can get there.
    UnexpectedError "unexpected-error",
}

/// The remaining budget of each [`ExtendedFault`].
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct ExtendedBudgets([u8; ExtendedFault::ALL.len()]);

impl ExtendedBudgets {
    /// Whether any of `fault` is left.
    pub fn has(&self, fault: ExtendedFault) -> bool {
        self.0[fault as usize] > 0
    }

    pub(crate) fn left(&self, fault: ExtendedFault) -> u8 {
        self.0[fault as usize]
    }

    pub(crate) fn set(&mut self, fault: ExtendedFault, count: u8) {
        self.0[fault as usize] = count;
    }

    /// Spends one; false where nothing is left.
    pub(crate) fn spend(&mut self, fault: ExtendedFault) -> bool {
        let left = &mut self.0[fault as usize];
        left.checked_sub(1).map(|rest| *left = rest).is_some()
    }

    /// The faults with a budget.
    pub fn iter(&self) -> impl Iterator<Item = (ExtendedFault, u8)> {
        let all = ExtendedFault::ALL.iter().copied().zip(self.0);
        all.filter(|(_, count)| *count > 0)
    }
}

/// The remaining budget of each fault.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Budgets([u8; 30]);

impl Budgets {
    /// How much of `fault` is left.
    pub fn left(&self, fault: Fault) -> u8 {
        self.0[fault as usize]
    }

    /// Whether the step `LoseMarker` is no fault, but a coordinator that discards a marker that it has not yet sent.
    ///
    /// While the fault has a budget, the step spends it and can lose any marker, which includes the unsent ones.
    #[doc(hidden)]
    pub fn loses_only_unsent_markers(&self) -> bool {
        self.left(Fault::LoseMarker) == 0
    }

    /// These budgets with that of `fault` set to `n`.
    pub fn with(mut self, fault: Fault, n: u8) -> Self {
        self.0[fault as usize] = n;
        self
    }

    /// Spends one; false where nothing is left.
    pub fn spend(&mut self, fault: Fault) -> bool {
        let left = &mut self.0[fault as usize];
        if *left == 0 {
            return false;
        }
        *left -= 1;
        true
    }

    /// The faults with a budget.
    pub fn iter(&self) -> impl Iterator<Item = (Fault, u8)> {
        Fault::ALL
            .iter()
            .map(|f| (*f, self.left(*f)))
            .filter(|(_, n)| *n > 0)
    }
}

impl fmt::Display for Budgets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        AllBudgets::from(*self).fmt(f)
    }
}

/// Any fault of the protocol model.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AnyFault {
    Base(Fault),
    Extended(ExtendedFault),
}

impl AnyFault {
    pub const COUNT: usize = Fault::ALL.len() + ExtendedFault::ALL.len();

    pub fn all() -> impl Iterator<Item = Self> + Clone {
        let base = Fault::ALL.iter().copied().map(Self::Base);
        base.chain(ExtendedFault::ALL.iter().copied().map(Self::Extended))
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Base(fault) => fault.name(),
            Self::Extended(fault) => fault.name(),
        }
    }

    /// Ignores case.
    pub fn parse(name: &str) -> Option<Self> {
        Self::all().find(|fault| fault.name().eq_ignore_ascii_case(name))
    }

    /// Its position in [`Self::all`].
    pub fn index(self) -> u8 {
        match self {
            Self::Base(fault) => fault as u8,
            Self::Extended(fault) => Fault::ALL.len() as u8 + fault as u8,
        }
    }
}

impl From<Fault> for AnyFault {
    fn from(fault: Fault) -> Self {
        Self::Base(fault)
    }
}

impl From<ExtendedFault> for AnyFault {
    fn from(fault: ExtendedFault) -> Self {
        Self::Extended(fault)
    }
}

/// The budget of each [`AnyFault`].
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AllBudgets {
    pub base: Budgets,
    pub extended: ExtendedBudgets,
}

impl AllBudgets {
    pub fn left(&self, fault: AnyFault) -> u8 {
        match fault {
            AnyFault::Base(fault) => self.base.left(fault),
            AnyFault::Extended(fault) => self.extended.0[fault as usize],
        }
    }

    pub fn with(mut self, fault: AnyFault, count: u8) -> Self {
        match fault {
            AnyFault::Base(fault) => self.base = self.base.with(fault, count),
            AnyFault::Extended(fault) => self.extended.set(fault, count),
        }
        self
    }

    /// The faults with a budget.
    pub fn iter(self) -> impl Iterator<Item = (AnyFault, u8)> {
        let all = AnyFault::all().map(move |fault| (fault, self.left(fault)));
        all.filter(|(_, count)| *count > 0)
    }

    pub fn total(&self) -> u32 {
        self.base
            .0
            .iter()
            .chain(&self.extended.0)
            .copied()
            .map(u32::from)
            .sum()
    }

    /// What a run has spent of these budgets if `left` remains.
    pub fn spent(self, left: Self) -> Self {
        self.iter().fold(self, |spent, (fault, count)| {
            spent.with(fault, count - left.left(fault))
        })
    }
}

impl From<Budgets> for AllBudgets {
    fn from(base: Budgets) -> Self {
        Self {
            base,
            ..Self::default()
        }
    }
}

impl fmt::Display for AllBudgets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let budgets = Vec::from_iter(
            self.iter()
                .map(|(fault, count)| format!("{} {count}", fault.name())),
        );
        match budgets.is_empty() {
            true => f.write_str("none"),
            false => f.write_str(&budgets.join(", ")),
        }
    }
}
