//! Spilling states to disk preserves them.

use super::search::checks;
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
fn neighbours_round_trip_together_in_less_space() {
    for (name, rules) in WORLDS {
        let world = world(name, rules);
        let (mut level, mut slots) = (vec![world.initial()], Vec::new());
        let (mut packed, mut apart, mut all) = (0, Vec::new(), Vec::new());
        while !level.is_empty() {
            let mut bytes = Vec::new();
            State::encode_all(&level.iter().collect::<Vec<_>>(), &mut bytes);
            let count = State::decode_all(&bytes, &mut slots).expect("the states decode");
            assert_eq!(slots[..count], level, "{name}");
            let truncated = &bytes[..bytes.len() - 1];
            assert_eq!(State::decode_all(truncated, &mut slots), None, "{name}");
            packed += bytes.len();
            level.iter().for_each(|it| it.encode(&mut apart));
            let next = level.iter().flat_map(|it| world.enabled(it));
            let next = next.map(|(_, state)| state).take(64).collect();
            all.extend(std::mem::replace(&mut level, next));
        }
        // Enough distinct values that an index takes two bytes.
        let mut bytes = Vec::new();
        State::encode_all(&all.iter().collect::<Vec<_>>(), &mut bytes);
        assert_eq!(State::decode_all(&bytes, &mut slots), Some(all.len()));
        assert!(slots == all, "{name}");
        assert!(packed < apart.len() / 2, "{name}: {packed} bytes");
    }
}

#[test]
fn spilling_the_frontier_does_not_change_the_result() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    for (name, rules) in WORLDS {
        let world = world(name, rules);
        let result = |threads, keep: Option<usize>, is_packed| {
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
                    let checks = match is_packed {
                        true => checks().packing(State::encode_all, State::decode_all),
                        false => checks(),
                    };
                    run_bfs_stored(&world, &checks, &options, &storage)
                        .expect("the search can write its files")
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
            for is_packed in [false, true] {
                let spilled = result(threads, Some(keep), is_packed);
                assert_eq!(spilled, plain, "{name}: {threads}, {keep}, {is_packed}");
            }
        }
    }
}
