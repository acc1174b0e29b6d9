//! The set of faults injected in one run: one, a pair, or more.

use crate::fault::Fault;
use std::cmp::Ordering;
use std::fmt;

/// A set of faults, as in `timer.election`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Faults(u32);

impl Faults {
    /// These faults, in any order.
    pub fn of(faults: impl IntoIterator<Item = Fault>) -> Self {
        Self(
            faults
                .into_iter()
                .fold(0, |set, fault| set | 1 << fault as u32),
        )
    }

    /// Every set of `size` faults.
    pub fn sets(size: usize) -> Vec<Self> {
        Self::of(Fault::ALL.iter().copied()).subsets(size)
    }

    /// Every subset of `size` faults.
    pub fn subsets(self, size: usize) -> Vec<Self> {
        let mut sets = vec![Self(0)];
        for _ in 0..size {
            let after = |set: Self| {
                let later = move |fault: &Fault| set.iter().all(|known| known < *fault);
                let later = self.iter().filter(later);
                later.map(move |fault| Self(set.0 | 1 << fault as u32))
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

    /// The number of faults.
    pub fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Whether this fault is among them.
    pub fn contains(self, fault: Fault) -> bool {
        self.0 & 1 << fault as u32 != 0
    }

    /// Whether all of these are among them.
    pub fn include(self, others: Self) -> bool {
        self.0 & others.0 == others.0
    }

    /// Parses fault names separated by dots or spaces.
    pub fn parse(text: &str) -> Option<Self> {
        let named = |name: &str| {
            let is_it = |fault: &&Fault| fault.name().eq_ignore_ascii_case(name);
            Fault::ALL.iter().find(is_it).copied()
        };
        let faults: Vec<_> = text.split(['.', ' ']).map(named).collect::<Option<_>>()?;
        let set = Self::of(faults.iter().copied());
        (set.count() == faults.len()).then_some(set)
    }
}

/// By the first fault, then by the next.
impl Ord for Faults {
    fn cmp(&self, other: &Self) -> Ordering {
        self.iter().cmp(other.iter())
    }
}

impl PartialOrd for Faults {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Faults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<_> = self.iter().map(Fault::name).collect();
        f.write_str(&names.join("."))
    }
}
