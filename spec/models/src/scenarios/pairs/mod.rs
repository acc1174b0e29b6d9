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

use fencepost_spec::scenario::{Entry, Profile, RuleSet};
use fencepost_spec::system::Fault;
use fencepost_spec::types::ShortList;

impl FaultCombination {
    /// The rule sets that it runs under.
    fn rules(self) -> &'static [RuleSet] {
        match self.faults.has(Fault::Upgrade) {
            true => &[RuleSet::Upgrade],
            false => &[RuleSet::Tv1, RuleSet::Tv2],
        }
    }

    fn entry(self) -> Entry {
        let run = |set: &RuleSet| (*set, found::known_violations(self, *set));
        let faults: Vec<_> = self.faults.members().map(Fault::name).collect();
        let description = format!("{}: {}.", self.cast.description(), faults.join(" and "));
        let mut entry = Entry::new(self.to_string(), description, self.scenario());
        entry.runs = self.rules().iter().map(run).collect();
        entry.into_built_in(Profile::Named)
    }
}

/// Every fault alone, and every pair.
fn singles_and_pairs() -> Vec<Faults> {
    let mut sets = [1, 2].map(|size| Faults::every().subsets(size)).concat();
    sets.sort_short();
    sets
}

/// The scenarios of every pair, and of each fault alone.
pub fn scenarios() -> impl Iterator<Item = Entry> {
    singles_and_pairs()
        .into_iter()
        .flat_map(combinations_of)
        .map(FaultCombination::entry)
}

/// The scenarios for every set of `size` faults, except sets with a pair that never interacts.
pub fn scenarios_of(size: usize) -> impl Iterator<Item = Entry> {
    let sets = Faults::every()
        .subsets(size)
        .into_iter()
        .filter(|faults| apart(*faults).is_none());
    sets.flat_map(combinations_of).map(FaultCombination::entry)
}

/// These faults with every cast that they apply to.
fn combinations_of(faults: Faults) -> impl Iterator<Item = FaultCombination> {
    let client_sets = ClientSet::ALL.into_iter();
    let client_sets = client_sets.filter(move |cast| cast.is_affected_by(faults));
    client_sets.map(move |cast| FaultCombination { cast, faults })
}

/// The scenarios with this name: `two.timer.election` for one cast, or `timer.election` for all. The faults may be in
/// any order.
pub fn named(name: &str) -> Vec<Entry> {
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
