//! Generated scenarios for every fault and every pair of faults.
//!
//! Each pair has a scenario for each [`ClientSet`] that it applies to, such as `two.timer.election`, with a budget of one per
//! fault. [`found`] records their violations and [`reasons`] explains them. Larger combinations are built on demand.

pub mod found;
mod independent;
mod matrix;
pub mod reasons;

pub use super::combination::{ClientSet, FaultCombination, Faults};
pub use independent::{APART, Apart, apart};
pub use matrix::{News, Square};

// The released names.
pub use self::{ClientSet as Cast, FaultCombination as Strike};

use super::entry::{Definition, Entry, RuleSet};
use crate::fault::Fault;
use std::sync::LazyLock;

impl FaultCombination {
    /// The rule sets that it runs under.
    fn rules(self) -> &'static [RuleSet] {
        match self.faults.contains(Fault::Upgrade) {
            true => &[RuleSet::Upgrade],
            false => &[RuleSet::Tv1, RuleSet::Tv2],
        }
    }

    fn entry(self) -> &'static Entry {
        let run = |set: &RuleSet| {
            (
                *set,
                found::breaks(self, *set)
                    .into_iter()
                    .map(Into::into)
                    .collect(),
            )
        };
        let faults: Vec<_> = self.faults.iter().map(Fault::name).collect();
        let definition = Definition {
            key: self.to_string(),
            name: self.to_string(),
            description: format!("{}: {}.", self.cast.says(), faults.join(" and ")),
            runs: self.rules().iter().map(run).collect(),
            scenario: self.scenario(),
            extended_faults: Default::default(),
            variant: super::fixes::Variant::Release,
            sender_pauses: false,
            settings: Vec::new(),
            like: None,
            combination: Some(self),
        };
        definition.intern()
    }
}

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let mut sets = [Faults::sets(1), Faults::sets(2)].concat();
    sets.sort();
    let combinations_of = sets.into_iter().flat_map(combinations_of);
    combinations_of
        .map(FaultCombination::entry)
        .copied()
        .collect()
});

/// The scenarios of every pair, and of each fault alone.
pub fn all() -> &'static [Entry] {
    &ENTRIES
}

/// The scenarios for every set of `size` faults, except sets with a pair that never interacts.
pub fn sets(size: usize) -> Vec<&'static Entry> {
    let apart = |faults: &Faults| APART.iter().any(|it| it.separates(*faults));
    let sets = Faults::sets(size).into_iter().filter(|it| !apart(it));
    sets.flat_map(combinations_of)
        .map(FaultCombination::entry)
        .collect()
}

/// These faults with every cast that they apply to.
fn combinations_of(faults: Faults) -> impl Iterator<Item = FaultCombination> {
    let client_sets = ClientSet::ALL.into_iter();
    let client_sets = client_sets.filter(move |cast| cast.is_affected_by(faults));
    client_sets.map(move |cast| FaultCombination { cast, faults })
}

/// The scenarios with this name: `two.timer.election` for one cast, or `timer.election` for all. The faults may be in
/// any order.
pub fn named(name: &str) -> Vec<&'static Entry> {
    let (first, rest) = name.split_once('.').unwrap_or((name, ""));
    let cast = ClientSet::ALL
        .into_iter()
        .find(|cast| cast.name().eq_ignore_ascii_case(first));
    let Some(faults) = Faults::parse(if cast.is_some() { rest } else { name }) else {
        return Vec::new();
    };
    let wanted = combinations_of(faults).filter(|it| cast.is_none_or(|cast| cast == it.cast));
    wanted.map(FaultCombination::entry).collect()
}

#[cfg(test)]
mod tests;
