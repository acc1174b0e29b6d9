//! A cell of the fault-pair matrix: where two faults interact, and the violations that neither causes alone.

use super::{Apart, ClientSet, FaultCombination, Faults, apart, found, singles_and_pairs};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::Fault;

/// The results for two faults, or for one alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Square {
    /// The faults.
    pub faults: Faults,
    /// The runs in which they interact.
    pub meets: Vec<(ClientSet, RuleSet)>,
    /// The new violations in those runs.
    pub news: Vec<News>,
}

/// The violations in a run that none of its faults causes alone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct News {
    /// The clients.
    pub cast: ClientSet,
    /// The rule set.
    pub rules: RuleSet,
    /// The properties.
    pub breaks: Vec<Id>,
}

impl News {
    /// Its run, for the faults of its square.
    pub fn combination(&self, faults: Faults) -> FaultCombination {
        let cast = self.cast;
        FaultCombination { cast, faults }
    }
}

impl Square {
    fn recorded(faults: Faults) -> Self {
        let (mut meets, mut all) = (Vec::new(), Vec::new());
        let rows = ClientSet::ALL.into_iter().flat_map(|cast| {
            let combination = FaultCombination { cast, faults };
            let known =
                move |rules| Some((combination, rules, found::recorded(combination, rules)?));
            RuleSet::ALL.into_iter().filter_map(known)
        });
        for (combination, rules, found) in rows {
            let cast = combination.cast;
            if found.meet {
                meets.push((cast, rules));
            }
            let alone = breaks_alone(combination, rules);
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
    pub fn grid() -> impl Iterator<Item = Self> {
        singles_and_pairs().into_iter().map(Self::recorded)
    }

    /// Why the two never interact.
    pub fn apart(&self) -> Option<&'static Apart> {
        apart(self.faults)
    }

    /// Its symbol in the matrix: a dot if the pair causes no new violation, otherwise the `transaction.version` under
    /// which it does.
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

/// The violations that each fault of a pair causes alone in the same run.
fn breaks_alone(combination: FaultCombination, rules: RuleSet) -> Vec<Id> {
    if combination.faults.count() == 1 {
        return Vec::new();
    }
    let alone = combination.faults.members().flat_map(|fault| {
        // The upgrade is both a fault and a rule set, so the other fault's baseline is its violations under TV1 and
        // TV2.
        let sets = match (rules, fault) {
            (RuleSet::Upgrade, Fault::Upgrade) => vec![RuleSet::Upgrade],
            (RuleSet::Upgrade, _) => vec![RuleSet::Tv1, RuleSet::Tv2],
            (rules, _) => vec![rules],
        };
        let faults = Faults::from_iter([fault]);
        let known = move |set| {
            found::recorded(
                FaultCombination {
                    faults,
                    ..combination
                },
                set,
            )
        };
        sets.into_iter()
            .filter_map(known)
            .flat_map(|it| it.breaks.clone())
    });
    alone.collect()
}
