//! A square of the grid of pairs: where two faults meet, and what they break that neither breaks alone.

use super::found;
use super::{Apart, Cast, Faults, Strike, apart};
use crate::fault::Fault;
use crate::property_id::Id;
use crate::scenario::RuleSet;

/// What is known of two faults, or of one alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Square {
    /// The faults.
    pub faults: Faults,
    /// Where they meet.
    pub meets: Vec<(Cast, RuleSet)>,
    /// What they break where they meet.
    pub news: Vec<News>,
}

/// What a run breaks that each of its faults alone does not break there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct News {
    /// Who takes part.
    pub cast: Cast,
    /// Under which rules.
    pub rules: RuleSet,
    /// The properties.
    pub breaks: Vec<Id>,
}

impl News {
    /// Its run, for the faults of its square.
    pub fn strike(&self, faults: Faults) -> Strike {
        let cast = self.cast;
        Strike { cast, faults }
    }
}

impl Square {
    /// The square of these faults.
    pub fn of(faults: Faults) -> Self {
        let (mut meets, mut all) = (Vec::new(), Vec::new());
        let rows = Cast::ALL.into_iter().flat_map(|cast| {
            let strike = Strike { cast, faults };
            let known = move |rules| Some((strike, rules, found::of(strike, rules)?));
            RuleSet::ALL.into_iter().filter_map(known)
        });
        for (strike, rules, found) in rows {
            let cast = strike.cast;
            if found.meet {
                meets.push((cast, rules));
            }
            let alone = breaks_alone(strike, rules);
            let news = found.breaks.iter().filter(|id| !alone.contains(id));
            let breaks: Vec<_> = news.copied().collect();
            if !breaks.is_empty() {
                all.push(News {
                    cast,
                    rules,
                    breaks,
                });
            }
        }
        Self {
            faults,
            meets,
            news: all,
        }
    }

    /// Every square, line by line.
    pub fn all() -> impl Iterator<Item = Self> {
        let mut sets = [Faults::sets(1), Faults::sets(2)].concat();
        sets.sort();
        sets.into_iter().map(Self::of)
    }

    /// Why the two never meet.
    pub fn apart(&self) -> Option<&'static Apart> {
        apart(self.faults)
    }

    /// Its sign in the grid: a dot where nothing breaks that neither breaks alone, the `transaction.version` where
    /// something does.
    pub fn sign(&self) -> char {
        let breaks = |rules: RuleSet| self.news.iter().any(|news| news.rules == rules);
        match RuleSet::ALL.map(breaks) {
            _ if self.meets.is_empty() => '-',
            [true, true, _] => '*',
            [true, false, _] => '1',
            [false, true, _] => '2',
            [false, false, true] => 'u',
            [false, false, false] => '.',
        }
    }
}

/// What the faults of a pair break in the same run when each is alone.
fn breaks_alone(strike: Strike, rules: RuleSet) -> Vec<Id> {
    if strike.faults.count() == 1 {
        return Vec::new();
    }
    let alone = strike.faults.iter().flat_map(|fault| {
        // The upgrade is a fault and a set of rules: beside it stands what the other breaks before and after.
        let sets = match (rules, fault) {
            (RuleSet::Upgrade, Fault::Upgrade) => vec![RuleSet::Upgrade],
            (RuleSet::Upgrade, _) => vec![RuleSet::Tv1, RuleSet::Tv2],
            (rules, _) => vec![rules],
        };
        let faults = Faults::of([fault]);
        let known = move |set| found::of(Strike { faults, ..strike }, set);
        sets.into_iter()
            .filter_map(known)
            .flat_map(|it| it.breaks.clone())
    });
    alone.collect()
}
