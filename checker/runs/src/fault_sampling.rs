//! Random walks with fault sampling: each walk enables a few faults, preferring combinations not yet covered.
//!
//! If all faults are enabled, a long walk injects nearly all of them. It then finds violations that a single fault causes, which
//! mask the effects of the others. Each walk therefore has a budget for at most [`AT_ONCE`] faults.

use fencepost_search::{
    Hit, HitPlace, Options, Random, Simulation, TooManyProperties, Trace, run_simulation,
};
use fencepost_spec::system::{Action, Budgets, Fault, State, System};
use fencepost_spec_models::scenarios::pairs::Faults;
use stateright::Model;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, Mutex, PoisonError};

use crate::checks::Found;
use crate::instrumented::{self, Instrumented};
use crate::sum::Sum;

/// The maximum number of distinct faults in a walk.
pub const AT_ONCE: usize = 5;

/// The budget of each fault. A larger one makes walks longer and counterexamples hard to minimise.
const FAULT_BUDGET: u8 = 3;

/// The number of candidate fault sets per walk. The one that adds the most coverage is chosen, as in the covering array
/// construction of Cohen et al. (1997).
const DRAWS: usize = 32;

/// The score of an uncovered fault combination. It decreases with each walk that enabled the combination without injecting it.
const UNCOVERED_SCORE: u64 = 1_000;

/// The fault combinations that have been injected within a single walk.
#[derive(Clone, Debug)]
pub struct FaultCoverage {
    faults: Faults,
    injected: HashSet<Faults>,
    misses: HashMap<Faults, u64>,
}

impl FaultCoverage {
    fn none(faults: Faults) -> Self {
        Self {
            faults,
            injected: HashSet::new(),
            misses: HashMap::new(),
        }
    }

    /// The number of covered fault combinations of this size, and the total number.
    pub fn count(&self, size: usize) -> (usize, usize) {
        let injected = self.injected.iter().filter(|set| set.count() == size);
        (injected.count(), self.faults.subsets(size).len())
    }

    /// Chooses the faults of the next walk.
    fn choose(&self, random: &mut Random) -> Faults {
        let drawn = (0..DRAWS).map(|_| self.draw(random));
        let chosen = drawn.max_by_key(|set| self.score(*set));
        chosen.unwrap_or(self.faults)
    }

    fn draw(&self, random: &mut Random) -> Faults {
        // The run's rules determine the upgrade, so it is always included.
        let (mut drawn, mut left): (Vec<_>, Vec<_>) =
            self.faults.members().partition(|it| *it == Fault::Upgrade);
        while drawn.len() < AT_ONCE
            && let Some(at) = random.below(left.len())
        {
            drawn.push(left.swap_remove(at));
        }
        Faults::from_iter(drawn)
    }

    fn score(&self, chosen: Faults) -> u64 {
        let sets = several(chosen).filter(|set| !self.injected.contains(set));
        sets.map(|set| UNCOVERED_SCORE / (1 + self.misses.get(&set).unwrap_or(&0)))
            .sum()
    }

    /// Records a finished walk, in which the `chosen` faults were enabled and the `struck` ones were injected.
    fn note(&mut self, chosen: Faults, injected: Faults) {
        for set in several(chosen) {
            if injected.include(set) {
                self.injected.insert(set);
            } else {
                *self.misses.entry(set).or_default() += 1;
            }
        }
    }
}

/// All subsets of at least two of these faults.
fn several(faults: Faults) -> impl Iterator<Item = Faults> {
    (2..=faults.count()).flat_map(move |size| faults.subsets(size))
}

/// A counterexample, and the world of its walk.
struct Counterexample {
    /// Whether the walk's faults are known to violate the property.
    known: bool,
    world: System,
    hit: Hit<State, Action>,
}

impl Instrumented {
    /// Whether the scenario enables more faults than one walk should have.
    pub fn has_many_faults(&self) -> bool {
        self.world.scenario.budgets.faults().count() > AT_ONCE
    }

    /// Runs random walks with fault sampling. `known` returns the bitmask of properties that a fault set is known to violate.
    /// Unexpected counterexamples are preferred, then shorter ones. Each is minimised, and its initial state has budgets only for
    /// the faults that it needs.
    ///
    /// # Errors
    /// Never returns [`TooManyProperties`]: the model is within the limit.
    #[inline(never)]
    pub fn walk_with_few_faults(
        &self,
        options: &Options,
        walks: Simulation,
        known: impl Fn(Faults) -> u32,
    ) -> Result<(Found, FaultCoverage), TooManyProperties> {
        let budgets = self.world.scenario.budgets;
        let mut coverage =
            FaultCoverage::none(Faults::from_iter(budgets.faults().map(|(fault, _)| fault)));
        let mut kept: BTreeMap<u32, Counterexample> = BTreeMap::new();
        let mut sum = Sum::new(options, self.empty_outcome(walks)?);
        for walk in 0..walks.walks {
            let mut random = Random::new(walks.seed, walk);
            let chosen = coverage.choose(&mut random);
            let one = Simulation {
                seed: random.number(),
                walks: 1,
                ..walks
            };
            let world = self.world.clone().with_budgets(only(chosen, budgets));
            let (found, injected) = self.walk_once(&world, &sum.left(), one)?;
            coverage.note(chosen, injected);
            for hit in &found.violations {
                let known = known(chosen) >> hit.bit & 1 == 1;
                let rank = (known, hit.trace.len());
                let is_better = |it: &Counterexample| rank < (it.known, it.hit.trace.len());
                if kept.get(&hit.bit).is_none_or(is_better) {
                    let (world, hit) = (world.clone(), hit.clone());
                    kept.insert(hit.bit, Counterexample { known, world, hit });
                }
            }
            if !sum.add(found) {
                break;
            }
        }
        let mut found = sum.found();
        found.violations = kept
            .into_values()
            .map(Counterexample::shortened)
            .collect::<Result<_, _>>()?;
        found.ways = found.violations.clone();
        Ok((found, coverage))
    }

    /// Runs one walk in another world, and returns its result and the injected faults. Its coverage is merged into `self`.
    fn walk_once(
        &self,
        world: &System,
        options: &Options,
        walk: Simulation,
    ) -> Result<(Found, Faults), TooManyProperties> {
        let budgets = world.scenario.budgets;
        let left = Arc::new(Mutex::new(budgets));
        let noted = Arc::clone(&left);
        let checks = instrumented::checks()?.witnesses(["struck"], move |_, state| {
            // Budgets only fall during a walk.
            let mut left = noted.lock().unwrap_or_else(PoisonError::into_inner);
            *left = (*state.budgets).min(*left);
            0
        })?;
        let watched = Instrumented::new(world.clone());
        let found = run_simulation(&watched, &checks, options, walk);
        self.join(&watched);
        let injected = budgets.spent(*left.lock().unwrap_or_else(PoisonError::into_inner));
        Ok((
            found,
            Faults::from_iter(injected.faults().map(|(fault, _)| fault)),
        ))
    }
}

impl Counterexample {
    /// Minimises the counterexample's steps and fault budgets.
    fn shortened(mut self) -> Result<Hit<State, Action>, TooManyProperties> {
        let checks = instrumented::checks()?;
        self.hit = self
            .hit
            .minimised(&Instrumented::new(self.world.clone()), &checks);
        // Dependent steps, such as a restart and the subsequent recovery, can only be removed together.
        let budgets = self.world.scenario.budgets;
        for (fault, _) in budgets.faults() {
            if let Some(without) = self.without(fault) {
                let world = Instrumented::new(without.world.clone());
                let hit = without.hit.minimised(&world, &checks);
                self = Self { hit, ..without };
            }
        }
        Ok(self.hit)
    }

    /// The counterexample without this fault's steps, if it still violates the property.
    fn without(&self, fault: Fault) -> Option<Self> {
        // The run's rules determine the upgrade, so it cannot be removed.
        if fault == Fault::Upgrade {
            return None;
        }
        let budgets = self.world.scenario.budgets.with(fault, 0);
        let world = self.world.clone().with_budgets(budgets);
        let mut trace = Trace {
            states: world.init_states(),
            actions: Vec::new(),
        };
        for action in &self.hit.trace.actions {
            let state = trace.states.last()?;
            let mut enabled = Vec::new();
            world.actions(state, &mut enabled);
            if let Some(next) = world
                .next_state(state, *action)
                .filter(|_| enabled.contains(action))
            {
                trace.actions.push(*action);
                trace.states.push(next);
            }
        }
        let last = trace.states.last()?;
        let broken = match self.hit.place {
            HitPlace::State => world.violated(last),
            HitPlace::Terminal if world.next_states(last).is_empty() => {
                world.violated_terminally(last)
            }
            HitPlace::Terminal => 0,
        };
        let hit = Hit {
            trace,
            ..self.hit.clone()
        };
        (broken >> hit.bit & 1 == 1).then_some(Self {
            world,
            hit,
            ..*self
        })
    }
}

/// Small budgets for these faults only.
fn only(faults: Faults, budgets: Budgets) -> Budgets {
    let chosen = budgets.faults().filter(|(fault, _)| faults.has(*fault));
    chosen.fold(Budgets::default(), |chosen, (fault, n)| {
        chosen.with(fault, n.min(FAULT_BUDGET))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_spec::scenario::RuleSet;
    use fencepost_spec::system::System;
    use fencepost_spec_models::scenarios::named;

    const WALKS: u64 = 60;

    /// The scenario with this name or inline definition.
    fn watched(scenario: &str, rules: RuleSet) -> Instrumented {
        let entry = named(scenario).expect("a scenario");
        Instrumented::new(System::of(&entry, rules))
    }

    fn walks(walks: u64) -> Simulation {
        Simulation {
            seed: 0,
            walks,
            steps: 300,
        }
    }

    /// The number of fault triples covered when walks select their faults with `choose`.
    fn covered_triples(choose: impl Fn(&FaultCoverage, &mut Random) -> Faults) -> usize {
        let crowd = watched("crowd", RuleSet::Tv2);
        let budgets = crowd.world.scenario.budgets;
        let mut coverage =
            FaultCoverage::none(Faults::from_iter(budgets.faults().map(|(fault, _)| fault)));
        for walk in 0..WALKS {
            let mut random = Random::new(0, walk);
            let chosen = choose(&coverage, &mut random);
            let world = crowd.world.clone().with_budgets(only(chosen, budgets));
            let seed = random.number();
            let one = Simulation { seed, ..walks(1) };
            let (_, injected) = crowd
                .walk_once(&world, &Options::default(), one)
                .expect("the model has at most 64 properties");
            coverage.note(chosen, injected);
        }
        coverage.count(3).0
    }

    #[test]
    fn guided_fault_sampling_covers_more_triples_than_random_sampling() {
        let (leaning, by_lot) = (
            covered_triples(FaultCoverage::choose),
            covered_triples(FaultCoverage::draw),
        );
        assert!(leaning * 10 > by_lot * 11, "{leaning} and {by_lot}");
    }

    #[test]
    fn most_unrestricted_walks_inject_more_faults_than_the_sampling_limit() {
        let crowd = watched("crowd", RuleSet::Tv2);
        let exceeding = (0..100).filter(|walk| {
            let seed = Random::new(0, *walk).number();
            let one = Simulation { seed, ..walks(1) };
            let (_, injected) = crowd
                .walk_once(&crowd.world, &Options::default(), one)
                .expect("the model has at most 64 properties");
            injected.count() > AT_ONCE
        });
        assert_eq!(exceeding.take(51).count(), 51);
    }

    #[test]
    fn fault_sampling_is_deterministic_and_counterexamples_list_their_faults() {
        let scenario = "like: smoke;faults: leaderless-partition, timer, resent-marker, resent-request, resent-batch, \
                        given-up-produce";
        let walked = || {
            let crowd = watched(scenario, RuleSet::Tv1);
            let found = crowd.walk_with_few_faults(&Options::default(), walks(WALKS), |_| 0);
            found.expect("the model has at most 64 properties")
        };
        let ((found, coverage), (again, _)) = (walked(), walked());
        assert_eq!(found.digest, again.digest);
        assert!(!found.violations.is_empty() && coverage.count(2) == (15, 15));
        for (hit, same) in found.violations.iter().zip(&again.violations) {
            assert_eq!(hit.trace, same.trace);
            let states = (hit.trace.first(), hit.trace.last());
            let (Some(first), Some(last)) = states else {
                panic!("a trace has a state");
            };
            let faults = first.world.budgets.faults();
            let needed = |(fault, n): (Fault, u8)| last.world.budgets.left(fault) < n;
            assert!(faults.count() <= AT_ONCE && first.world.budgets.faults().all(needed));
        }
    }
}
