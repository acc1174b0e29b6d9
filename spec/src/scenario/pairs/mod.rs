//! Every pair of faults, and each fault alone, as small scenarios made by construction.
//!
//! Nobody chooses which two things may go wrong at once: for each pair and each [`Cast`] that it can strike there is a
//! scenario, `two.timer.election`, with a budget of one each. What a search of it finds stands in [`found`], and why
//! Kafka's own rules break something there in [`reasons`]. More faults at once are made when somebody names them.

mod apart;
pub mod found;
pub mod reasons;
mod square;

pub use super::combination::{Cast, Faults, Strike};
pub use apart::{APART, Apart, apart};
pub use square::{News, Square};

use super::entry::{Build, Entry, Profile, RuleSet};
use crate::fault::Fault;
use crate::property_id::Id;
use std::collections::BTreeMap;
use std::sync::{LazyLock, Mutex, PoisonError};

impl Strike {
    /// Under which rules it runs.
    fn rules(self) -> &'static [RuleSet] {
        match self.faults.contains(Fault::Upgrade) {
            true => &[RuleSet::Upgrade],
            false => &[RuleSet::Tv1, RuleSet::Tv2],
        }
    }

    fn entry(self) -> Entry {
        let breaks = |set: &RuleSet| -> (RuleSet, &'static [Id]) {
            (*set, found::breaks(self, *set).leak())
        };
        let runs: Vec<_> = self.rules().iter().map(breaks).collect();
        let faults: Vec<_> = self.faults.iter().map(Fault::name).collect();
        let says = format!("{}: {}.", self.cast.says(), faults.join(" and "));
        Entry {
            name: self.to_string().leak(),
            says: says.leak(),
            profile: Profile::Named,
            runs: runs.leak(),
            build: Build::Strike(self),
        }
    }
}

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let mut sets = [Faults::sets(1), Faults::sets(2)].concat();
    sets.sort();
    let strikes = sets.into_iter().flat_map(strikes);
    strikes.map(Strike::entry).collect()
});

/// The scenarios of every pair, and of each fault alone.
pub fn all() -> &'static [Entry] {
    &ENTRIES
}

/// The scenarios of every set of so many faults that can meet as far as their pairs tell.
pub fn sets(size: usize) -> Vec<&'static Entry> {
    let apart = |faults: &Faults| APART.iter().any(|it| it.separates(*faults));
    let sets = Faults::sets(size).into_iter().filter(|it| !apart(it));
    sets.flat_map(strikes).map(made).collect()
}

/// These faults in every cast that they can strike.
fn strikes(faults: Faults) -> impl Iterator<Item = Strike> {
    let struck = Cast::ALL.into_iter();
    let struck = struck.filter(move |cast| cast.is_struck(faults));
    struck.map(move |cast| Strike { cast, faults })
}

/// The scenarios of this name: `two.timer.election`, or with `timer.election` those of every cast. The faults may stand in
/// any order.
pub fn named(name: &str) -> Vec<&'static Entry> {
    let (first, rest) = name.split_once('.').unwrap_or((name, ""));
    let cast = Cast::ALL
        .into_iter()
        .find(|cast| cast.name().eq_ignore_ascii_case(first));
    let Some(faults) = Faults::parse(if cast.is_some() { rest } else { name }) else {
        return Vec::new();
    };
    let wanted = strikes(faults).filter(|it| cast.is_none_or(|cast| cast == it.cast));
    wanted.map(made).collect()
}

/// More than two faults at once, each set made once and kept: whoever holds a scenario holds it for ever.
static MORE: Mutex<BTreeMap<Strike, &'static Entry>> = Mutex::new(BTreeMap::new());

fn made(strike: Strike) -> &'static Entry {
    if strike.faults.count() <= 2 {
        let known = all().iter().find(|entry| entry.strike() == Some(strike));
        return known.expect("every pair has its scenarios");
    }
    let mut more = MORE.lock().unwrap_or_else(PoisonError::into_inner);
    more.entry(strike)
        .or_insert_with(|| Box::leak(Box::new(strike.entry())))
}

#[cfg(test)]
mod tests;
