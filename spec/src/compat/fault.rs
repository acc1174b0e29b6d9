//! The released forms of [`system::Fault`] and its budgets.

use crate::scenario::Entry;
use crate::scenario::pairs::Faults;
use crate::system;
use serde::{Deserialize, Serialize};

pub use crate::system::Budgets;

macro_rules! released {
    ($(#[$attribute:meta])+ $kind:ident: $($name:ident),+) => {
        $(#[$attribute])+
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $kind { $(#[doc = concat!("[`system::Fault::", stringify!($name), "`].")] $name),+ }

        impl $kind {
            /// Every fault of this type.
            pub const ALL: &'static [Self] = &[$(Self::$name),+];

            /// Its name in bounds and reports.
            pub fn name(self) -> &'static str {
                system::Fault::from(self).name()
            }
        }

        impl From<$kind> for system::Fault {
            fn from(fault: $kind) -> Self {
                match fault { $($kind::$name => Self::$name),+ }
            }
        }
    };
}

released! {
    /// The faults of [`World`](super::world::World).
    Fault:
    ResendRequest, ResendBatch, ResendMarker, LoseMarker, LoseMarkerAnswer, Leaderless, Timer, GiveUp, Election, CoordinatorCrash,
    ProducerCrash, FailedAppend, FailedVerification, Eviction, Snapshot, Restart, FailOver, Promotion, Compaction, TopicDeletion,
    ClockBack, IdExpiry, OffsetExpiry, Rebalance, MemberExpiry, StaticReplacement, Upgrade, OperatorMarker, Stranger, SkippedTest
}

released! {
    /// The faults that [`ExtendedWorld`](super::extended::ExtendedWorld) adds.
    #[non_exhaustive]
    ExtendedFault:
    UnreplicatedTail, PausedHandler, LateCallback, OffsetsFailOver, UnexpectedError
}

/// The remaining budget of each [`ExtendedFault`].
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct ExtendedBudgets([u8; system::Fault::ALL.len() - Fault::ALL.len()]);

impl ExtendedBudgets {
    /// Whether any of `fault` is left.
    pub fn has(&self, fault: ExtendedFault) -> bool {
        self.0[fault as usize] > 0
    }

    /// The faults with a budget.
    pub fn iter(&self) -> impl Iterator<Item = (ExtendedFault, u8)> {
        let all = ExtendedFault::ALL.iter().copied().zip(self.0);
        all.filter(|(_, count)| *count > 0)
    }

    /// Moves them out of `budgets`.
    pub(super) fn take(budgets: &mut Budgets) -> Self {
        Self(std::mem::take(&mut budgets.variations))
    }

    /// Replaces those of `budgets`.
    pub(super) fn put(self, budgets: &mut Budgets) {
        budgets.variations = self.0;
    }
}

impl Budgets {
    /// Each [`Fault`] with a budget. [`Self::faults`] lists every fault.
    pub fn iter(&self) -> impl Iterator<Item = (Fault, u8)> {
        let all = Fault::ALL.iter().map(|fault| (*fault, self.left(*fault)));
        all.filter(|(_, count)| *count > 0)
    }
}

impl Faults {
    /// These faults, in any order.
    pub fn of(faults: impl IntoIterator<Item = Fault>) -> Self {
        faults.into_iter().map(system::Fault::from).collect()
    }

    /// Every set of `size` [`Fault`]s.
    pub fn sets(size: usize) -> Vec<Self> {
        Self::of(Fault::ALL.iter().copied()).subsets(size)
    }

    /// Each [`Fault`] of the set. [`Self::members`] lists every fault.
    pub fn iter(self) -> impl Iterator<Item = Fault> {
        let all = Fault::ALL.iter().copied();
        all.filter(move |fault| self.contains(*fault))
    }

    /// Whether this fault is among them.
    pub fn contains(self, fault: Fault) -> bool {
        self.has(fault.into())
    }
}

impl Entry {
    /// This scenario with its budget of each [`Fault`] replaced. [`Self::with_budgets`] replaces every budget.
    pub fn with_faults(&'static self, mut budgets: Budgets) -> &'static Self {
        let mut own = self.scenario(crate::scenario::RuleSet::Tv2).budgets;
        ExtendedBudgets::take(&mut own).put(&mut budgets);
        self.with_budgets(budgets)
    }
}

/// The position in [`VERBS`](crate::trace::vocabulary::VERBS) of a fault's verb; `None` for the arbitrary client, which has many.
pub fn fault_verb(fault: Fault) -> Option<usize> {
    crate::trace::verb_of_fault(fault.into())
}
