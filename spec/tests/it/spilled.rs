//! Spilling states to disk preserves them.

use super::search::checks;
use fencepost_runs::instrumented::Instrumented;
use fencepost_search::{Options, Storage, run_bfs, run_bfs_stored};
use fencepost_spec::scenario::{RuleSet, find};
use fencepost_spec::system::System;

fn world(name: &str, rules: RuleSet) -> System {
    let entry = find(name).expect("a scenario of the catalogue");
    System::of(entry, rules)
}

/// Together these cover every part of the state: two instances, two brokers, offsets, consumers, a replica, prepared
/// transactions, and faults inside a broker.
const WORLDS: [(&str, RuleSet); 8] = [
    ("smoke", RuleSet::Tv1),
    ("timer-once", RuleSet::Tv2),
    ("offsets-election", RuleSet::Tv2),
    ("reader", RuleSet::Tv2),
    ("failed-fence", RuleSet::Tv2),
    ("two-phase", RuleSet::Tv2),
    ("late-callback", RuleSet::Tv2),
    ("offsets-fail-over", RuleSet::Tv2),
];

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
                        spill: Some(fencepost_runs::spill(&world, keep)),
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
