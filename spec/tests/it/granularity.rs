//! Eager delivery changes counts, not verdicts: every small scenario has the same violations and the same terminal
//! states at E0 and at E2. Renumbering ghost state changes nothing.

use super::search::{broken, checks, search, world};
use fencepost_search::{Observer, Options, run_bfs_observed};
use fencepost_spec::scenario::{CATALOGUE, Granularity, RuleSet, Scenario};
use fencepost_spec::system::{State, System};
use fencepost_spec_models::mutants::MUTANTS;
use std::collections::BTreeSet;

/// The scenarios that are small at E0 too.
const SMALL: [&str; 15] = [
    "smoke",
    "zombie",
    "timer",
    "late",
    "failed-append",
    "offsets-late",
    "rebalance",
    "rotation",
    "retry-once",
    "offsets-election",
    "lost-marker",
    "deleted-topic",
    "operator",
    "timer-once",
    "pipeline-verification",
];

/// The terminal states of a run, as text.
#[derive(Default)]
struct Terminals(BTreeSet<String>);

impl Observer<System> for Terminals {
    fn fork(&self) -> Self {
        Self::default()
    }

    fn join(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    fn terminal(&mut self, _world: &System, state: &State) {
        self.0.insert(format!("{state:?}"));
    }
}

fn run(
    scenario: Scenario,
    entry: &fencepost_spec::scenario::Entry,
    set: RuleSet,
) -> (Vec<String>, BTreeSet<String>) {
    let world = System::new(scenario, entry.protocol_rules(set));
    let options = Options::default();
    let (outcome, seen) = run_bfs_observed(&world, &checks(), &options, Terminals::default());
    assert!(outcome.incomplete.is_none());
    (broken(&outcome), seen.0)
}

#[test]
fn eager_delivery_keeps_verdicts_and_terminal_states() {
    for name in SMALL {
        let entry = fencepost_spec::scenario::find(name).expect("a scenario of the catalogue");
        for (set, _) in &entry.runs {
            let at = |granularity| {
                let scenario = Scenario {
                    granularity,
                    ..entry.scenario(*set)
                };
                run(scenario, entry, *set)
            };
            let (e0, e2) = (at(Granularity::E0), at(Granularity::E2));
            assert_eq!(e0.0, e2.0, "{name} under {}", set.name());
            assert_eq!(e0.1.len(), e2.1.len(), "{name} under {}", set.name());
        }
    }
}

/// In a correct protocol, a new coordinator repeats whatever its predecessor has left undone, which would hide a difference.
#[test]
fn eager_delivery_keeps_the_verdicts_of_mutants_across_a_failover() {
    let entry = fencepost_spec::scenario::find("offsets-election").expect("a scenario");
    for mutant in MUTANTS {
        for (set, _) in &entry.runs {
            let [e0, e2] = [Granularity::E0, Granularity::E2].map(|granularity| {
                let (mut scenario, mut rules) = (entry.scenario(*set), entry.protocol_rules(*set));
                scenario.granularity = granularity;
                mutant.apply(&mut rules);
                BTreeSet::from_iter(broken(&search(&System::new(scenario, rules))))
            });
            assert_eq!(e0, e2, "{} under {}", mutant.id, set.name());
        }
    }
}

#[test]
fn eager_delivery_keeps_the_verdicts_of_a_late_callback() {
    let [e0, e2] = ["in steps", "at once"].map(|how| {
        let scenario = format!("like: alone.timer.late-callback;answers: {how}");
        let found = search(&world(&scenario, RuleSet::Tv2));
        BTreeSet::from_iter(found.violations.into_iter().map(|it| it.name))
    });
    assert!(e0.contains("L2"));
    assert_eq!(e0, e2);
}

#[test]
fn pruning_unawaited_messages_keeps_verdicts() {
    for name in SMALL {
        let entry = fencepost_spec::scenario::find(name).expect("a scenario of the catalogue");
        for (set, _) in &entry.runs {
            let with = |prune| {
                let scenario = Scenario {
                    prune,
                    ..entry.scenario(*set)
                };
                search(&System::new(scenario, entry.protocol_rules(*set)))
            };
            let (pruned, whole) = (with(true), with(false));
            assert!(pruned.distinct <= whole.distinct, "{name}");
            let what = format!("{name} under {}", set.name());
            assert_eq!(broken(&pruned), broken(&whole), "{what}");
            assert_eq!(pruned.terminal, whole.terminal, "{what}");
        }
    }
}

#[test]
fn renumbering_ghost_state_changes_no_count_or_verdict() {
    for entry in CATALOGUE
        .iter()
        .filter(|e| SMALL.contains(&e.name.as_str()))
    {
        for (set, _) in &entry.runs {
            let with_key = |ghost_key| {
                let scenario = Scenario {
                    ghost_key,
                    ..entry.scenario(*set)
                };
                search(&System::new(scenario, entry.protocol_rules(*set)))
            };
            let (plain, renamed) = (with_key(0), with_key(0b10_1101));
            assert_eq!(plain.distinct, renamed.distinct, "{}", entry.name);
            assert_eq!(plain.generated, renamed.generated, "{}", entry.name);
            assert_eq!(broken(&plain), broken(&renamed), "{}", entry.name);
        }
    }
}
