//! The set of faults injected in one run: one, a pair, or more.

use crate::protocol::fault::{AllBudgets, AnyFault, ExtendedBudgets, Fault};
use std::cmp::Ordering;
use std::fmt;

/// A set of faults, as in `timer.election`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Faults(u64);

impl Faults {
    /// These faults, in any order.
    pub fn of(faults: impl IntoIterator<Item = Fault>) -> Self {
        Self::of_any(faults.into_iter().map(AnyFault::from))
    }

    #[doc(hidden)]
    pub fn of_any(faults: impl IntoIterator<Item = AnyFault>) -> Self {
        Self(
            faults
                .into_iter()
                .fold(0, |set, fault| set | 1 << fault.index()),
        )
    }

    /// Every fault of the protocol model.
    #[doc(hidden)]
    pub fn every() -> Self {
        Self::of_any(AnyFault::all())
    }

    /// Its faults, including those that [`Self::iter`] cannot name.
    #[doc(hidden)]
    pub fn members(self) -> impl Iterator<Item = AnyFault> {
        AnyFault::all().filter(move |fault| self.has(*fault))
    }

    #[doc(hidden)]
    pub fn has(self, fault: impl Into<AnyFault>) -> bool {
        self.0 & 1 << fault.into().index() != 0
    }

    /// Every set of `size` [`Fault`]s.
    pub fn sets(size: usize) -> Vec<Self> {
        Self::of(Fault::ALL.iter().copied()).subsets(size)
    }

    /// Every subset of `size` faults.
    pub fn subsets(self, size: usize) -> Vec<Self> {
        let mut sets = vec![Self(0)];
        for _ in 0..size {
            let after = |set: Self| {
                let later = self
                    .members()
                    .map(|fault| 1 << fault.index())
                    .filter(move |bit| *bit > set.0);
                later.map(move |bit| Self(set.0 | bit))
            };
            sets = sets.into_iter().flat_map(after).collect();
        }
        sets
    }

    /// The faults, in the order of [`Fault::ALL`].
    pub fn iter(self) -> impl Iterator<Item = Fault> {
        Fault::ALL
            .iter()
            .copied()
            .filter(move |fault| self.contains(*fault))
    }

    /// A budget of one for each fault that `World` lacks.
    pub(crate) fn extended(self) -> ExtendedBudgets {
        self.members()
            .fold(AllBudgets::default(), |budgets, fault| {
                budgets.with(fault, 1)
            })
            .extended
    }

    pub(crate) fn is_extended(self) -> bool {
        self.0 >> Fault::ALL.len() != 0
    }

    /// The number of faults.
    pub fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Whether this fault is among them.
    pub fn contains(self, fault: Fault) -> bool {
        self.has(fault)
    }

    /// Whether all of these are among them.
    pub fn include(self, others: Self) -> bool {
        self.0 & others.0 == others.0
    }

    /// Parses fault names separated by dots or spaces.
    pub fn parse(text: &str) -> Option<Self> {
        let faults: Vec<_> = text
            .split(['.', ' '])
            .map(AnyFault::parse)
            .collect::<Option<_>>()?;
        let set = Self::of_any(faults.iter().copied());
        (set.count() == faults.len()).then_some(set)
    }
}

/// By the first fault, then by the next.
impl Ord for Faults {
    fn cmp(&self, other: &Self) -> Ordering {
        self.members().cmp(other.members())
    }
}

impl PartialOrd for Faults {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self.members().map(AnyFault::name).collect();
        f.write_str(&names.join("."))
    }
}
