//! Spilling states to disk preserves them.

use super::search::checks;
use fencepost_runs::instrumented::Instrumented;
use fencepost_search::{Options, Spill, Storage, run_bfs, run_bfs_stored};
use fencepost_spec::scenario::{RuleSet, find};
use fencepost_spec::system::{State, System};
use std::collections::HashSet;

fn world(name: &str, rules: RuleSet) -> System {
    let entry = find(name).expect("a scenario of the catalogue");
    System::of(entry, rules)
}

/// Together these cover every part of the state: two instances, two brokers, offsets, consumers, a replica and prepared
/// transactions.
const WORLDS: [(&str, RuleSet); 6] = [
    ("smoke", RuleSet::Tv1),
    ("timer-once", RuleSet::Tv2),
    ("offsets-election", RuleSet::Tv2),
    ("reader", RuleSet::Tv2),
    ("failed-fence", RuleSet::Tv2),
    ("two-phase", RuleSet::Tv2),
];

#[test]
fn every_state_round_trips_through_its_encoding() {
    for (name, rules) in WORLDS {
        let world = world(name, rules);
        let mut waiting = vec![world.initial()];
        let mut seen: HashSet<State> = waiting.iter().cloned().collect();
        let mut bytes = Vec::new();
        while let Some(state) = waiting.pop().filter(|_| seen.len() < 20_000) {
            bytes.clear();
            state.encode(&mut bytes);
            let read = State::decode(&bytes).expect("an encoded state decodes");
            assert_eq!(read, state, "{name}");
            // The lookup uses the hash, which depends on the digests of the sealed parts.
            assert!(seen.contains(&read), "{name}");
            assert!(State::decode(&bytes[1..]).is_none_or(|other| other != state));
            bytes.push(0);
            assert_eq!(State::decode(&bytes), None, "{name}");
            for (_, next) in world.enabled(&state) {
                if seen.insert(next.clone()) {
                    waiting.push(next);
                }
            }
        }
        assert!(seen.len() > 100, "{name}: {} states", seen.len());
    }
}

#[test]
fn spilling_the_frontier_does_not_change_the_result() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    for (name, rules) in WORLDS {
        let world = world(name, rules);
        let result = |threads, keep: Option<usize>, is_cached| {
            let options = Options {
                threads,
                share: 1,
                ..Options::default()
            };
            let found = match keep {
                None => run_bfs(&world, &checks(), &options),
                Some(keep) => {
                    let storage = Storage {
                        directory: directory.path().to_owned(),
                        label: name.to_owned(),
                        resume: false,
                        spill: Some(Spill {
                            keep,
                            encode: State::encode,
                            decode: State::decode,
                        }),
                    };
                    let found = if is_cached {
                        Instrumented::new(world.clone()).check_within(&options, &storage, None)
                    } else {
                        run_bfs_stored(&world, &checks(), &options, &storage)
                    };
                    found.expect("the search can write its files")
                }
            };
            let hits = found.violations.iter();
            let traces: Vec<_> = hits
                .map(|hit| (hit.bit, hit.trace.actions.clone()))
                .collect();
            (
                (found.distinct, found.generated, found.levels, found.digest),
                (found.terminal, found.deadlocks, traces),
            )
        };
        let plain = result(1, None, false);
        for (threads, keep) in [(1, 0), (1, 70), (2, 0), (2, 500)] {
            for is_cached in [false, true] {
                let spilled = result(threads, Some(keep), is_cached);
                assert_eq!(spilled, plain, "{name}: {threads}, {keep}, {is_cached}");
            }
        }
    }
}
