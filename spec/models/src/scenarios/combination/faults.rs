//! The set of faults injected in one run: one, a pair, or more.

use fencepost_spec::system::Fault;
use std::cmp::Ordering;
use std::fmt;

/// A set of faults, as in `timer.election`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Faults(u64);

impl FromIterator<Fault> for Faults {
    fn from_iter<I: IntoIterator<Item = Fault>>(faults: I) -> Self {
        Self(faults.into_iter().fold(0, |set, fault| set | bit(fault)))
    }
}

fn bit(fault: Fault) -> u64 {
    1 << fault as u8
}

impl Faults {
    /// Every fault of the protocol model.
    pub fn every() -> Self {
        Fault::ALL.iter().copied().collect()
    }

    /// Its faults, in the order of [`Fault::ALL`].
    pub fn members(self) -> impl Iterator<Item = Fault> {
        Fault::ALL
            .iter()
            .copied()
            .filter(move |fault| self.has(*fault))
    }

    /// Whether this fault is among them.
    pub fn has(self, fault: Fault) -> bool {
        self.0 & bit(fault) != 0
    }

    /// Every subset of `size` faults.
    pub fn subsets(self, size: usize) -> Vec<Self> {
        let mut sets = vec![Self(0)];
        for _ in 0..size {
            let after = |set: Self| {
                let later = self.members().map(bit).filter(move |bit| *bit > set.0);
                later.map(move |bit| Self(set.0 | bit))
            };
            sets = sets.into_iter().flat_map(after).collect();
        }
        sets
    }

    /// Whether one of them is a [variation](Fault::is_variation).
    pub(crate) fn has_variation(self) -> bool {
        self.members().any(Fault::is_variation)
    }

    /// The number of faults.
    pub fn count(self) -> usize {
        self.0.count_ones() as usize
    }

    /// Whether all of these are among them.
    pub fn include(self, others: Self) -> bool {
        self.0 & others.0 == others.0
    }

    /// Parses fault names separated by dots or spaces.
    pub fn parse(text: &str) -> Option<Self> {
        let faults: Vec<_> = text
            .split(['.', ' '])
            .map(Fault::parse)
            .collect::<Option<_>>()?;
        let set = Self::from_iter(faults.iter().copied());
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
        let names: Vec<_> = self.members().map(Fault::name).collect();
        f.write_str(&names.join("."))
    }
}
