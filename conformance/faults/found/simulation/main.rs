//! The simulation detects every storage and broker fault, and reports how many seeds each took. `FAULT=NAME,NAME` selects faults,
//! and prints their whole violations.
//! `SEEDS=N` limits the search for a cross-shard fault, whose heading in `shards.txt` selects the part of each seed that runs.

use std::env;
use std::sync::Mutex;
use std::thread::{available_parallelism, scope};

use fencepost::fault::{self, Fault};
use fencepost_simulation::{Plan, cluster, simulate, single};

/// Runs a seed in search of a fault, and returns its first violation.
type Run = fn(Fault, u64) -> Option<String>;

/// Returns the number of seeds needed to detect the fault, and the violation.
fn seeds_until_found(fault: Fault, seeds: u64, run: Run) -> Option<(u64, String)> {
    fault::set(Some(fault));
    let found = (0..seeds).find_map(|seed| Some((seed + 1, run(fault, seed)?)));
    fault::set(None);
    // A seed that also fails without the fault is no evidence of detection.
    found.filter(|(count, _)| run(fault, count - 1).is_none())
}

fn first(violations: &[impl ToString]) -> Option<String> {
    violations.first().map(ToString::to_string)
}

/// A seed's swarm may leave out most of its basic workload, so that runs too.
fn on_one_node(seed: u64) -> Option<String> {
    first(&single::simulate(&single::Plan::new(seed), None).violations)
        .or_else(|| first(&simulate(&Plan::new(seed)).violations))
}

#[test]
fn every_fault_is_found() {
    find_all(Fault::NODE, 20_000, |_, seed| on_one_node(seed));
}

#[test]
#[ignore = "a nightly part"]
fn every_replication_fault_is_found() {
    find_all(Fault::CLUSTER, 1000, |_, seed| {
        let plans = [cluster::Plan::new(seed, 3), cluster::Plan::basic(seed, 3)];
        plans.iter().find_map(|it| first(&cluster::simulate(it).violations))
    });
}

#[test]
#[ignore = "a nightly part"]
fn every_shard_fault_is_found() {
    let seeds = env::var("SEEDS").map_or(5000, |it| it.parse().expect("SEEDS is a number"));
    find_all(Fault::SHARDS, seeds, |fault, seed| {
        // Shards of one node run several times as fast, and a restart begins a new term too.
        let has_followers = fault.kind().starts_with("Procedures with followers") || seed % 7 == 6;
        let plan = cluster::Plan::sharded(seed, 2, if has_followers { 3 } else { 1 });
        match fault.kind().starts_with("Procedures") {
            true => first(cluster::simulate_procedures(&plan).as_slice()),
            false => first(&cluster::simulate(&plan).violations),
        }
    });
}

fn find_all(faults: &[Fault], seeds: u64, run: Run) {
    let only = env::var("FAULT").ok();
    let is_sought = |it: &&Fault| only.as_ref().is_none_or(|only| only.split(',').any(|name| name == format!("{it:?}")));
    let sought = Mutex::new(faults.iter().copied().filter(|it| is_sought(&it)));
    let missed = Mutex::new(Vec::new());
    let next = || sought.lock().expect("nobody panics with it").next();
    let seek = || {
        while let Some(fault) = next() {
            match seeds_until_found(fault, seeds, run) {
                Some((seeds, mut violation)) => {
                    if only.is_none() {
                        violation = violation.replace('\n', " ").chars().take(200).collect();
                    }
                    println!("{seeds:>6} seeds  {fault:?}: {violation}");
                }
                None => missed.lock().expect("nobody panics with it").push(fault),
            }
        }
    };
    // Faults are thread-local.
    scope(|threads| {
        for _ in 0..available_parallelism().map_or(1, usize::from) {
            threads.spawn(seek);
        }
    });
    let missed = missed.into_inner().expect("nobody panics with it");
    assert!(missed.is_empty(), "not found: {missed:?}");
}

#[test]
fn without_a_fault_nothing_is_found() {
    for seed in 0..100 {
        assert_eq!(on_one_node(seed), None, "seed {seed}");
    }
}
