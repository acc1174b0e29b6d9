//! A short run of the simulator, the wire suite and lockstep, for `cargo mutants`.

use fencepost_conformance::suite::{self, run_all_in_process};
use fencepost_lockstep::{MUTATION, Options, WALK_SEED, run_case, walk_large_scenarios};
use fencepost_simulation::{cluster, single};
use fencepost_spec::scenario::find;

/// It is one test so that it ends at the first failure. The checks that kill the most mutants per second come first.
#[test]
fn the_implementation_passes_every_check() {
    simulate_single_nodes(0..30);
    simulate_clusters(0..3);
    walk_in_lockstep();
    run_the_wire_suite();
    search_in_lockstep();
    simulate_single_nodes(30..300);
    simulate_clusters(3..15);
}

fn simulate_single_nodes(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let outcome = single::simulate(&single::Plan::new(seed), None);
        assert_eq!(outcome.violations, [], "seed {seed}");
    }
}

fn simulate_clusters(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        for plan in [
            cluster::Plan::new(seed, 3),
            cluster::Plan::sharded(seed, 3, 1),
            cluster::Plan::sharded(seed, 2, 3),
        ] {
            assert_eq!(cluster::simulate(&plan).violations, [], "{plan:?}");
        }
    }
}

fn walk_in_lockstep() {
    if let Err(divergence) = walk_large_scenarios(2, WALK_SEED, false) {
        panic!("{}", divergence.differences.join("; "));
    }
}

fn run_the_wire_suite() {
    let report = run_all_in_process(&suite::MUTATION).expect("a free port of 127.0.0.1");
    let failures: Vec<String> = report.bad.iter().map(|case| case.story()).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn search_in_lockstep() {
    for case in MUTATION {
        let entry = find(case.scenario).expect("the profile names scenarios of the catalogue");
        let run = run_case(entry, case.rules, Options::default());
        let divergence = run.divergence.as_ref().map(ToString::to_string);
        assert!(
            run.is_ok(),
            "{case:?}\n{}\n{:?}\n{:?}",
            divergence.unwrap_or_default(),
            run.hidden_reasons,
            run.properties
        );
    }
}
