//! The simulation detects every storage and broker fault that `seeds.txt` does not list as a survivor. The output has that file's
//! columns, followed by the violation.
//!
//! `FAULT=NAME,NAME` selects faults, and prints their whole violations. `SEEDS=N` limits the search, and `FENCEPOST_PERCENT`
//! shortens it for survivors. `--ignored fresh` measures what the routine seeds find without `seeds.txt`.

use std::env;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use fencepost::fault::{self, Fault};
use fencepost_simulation::{Plan, cluster, simulate, single};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs a seed, and returns its first violation.
type Run = fn(u64) -> Option<String>;

fn first(violations: &[impl ToString]) -> Option<String> {
    violations.first().map(ToString::to_string)
}

/// A seed's swarm may leave out most of its basic workload, so that runs too.
fn on_one_node(seed: u64) -> Option<String> {
    first(&single::simulate(&single::Plan::new(seed), None).violations)
        .or_else(|| first(&simulate(&Plan::new(seed)).violations))
}

#[test]
fn node_faults_are_found() {
    find_all(Fault::NODE.to_vec(), 20_000, on_one_node);
}

#[test]
fn without_a_fault_nothing_is_found() {
    for seed in 0..100 {
        assert_eq!(on_one_node(seed), None, "seed {seed}");
    }
}

#[test]
#[ignore = "a nightly part"]
fn replication_faults_are_found() {
    find_all(Fault::CLUSTER.to_vec(), 1000, |seed| {
        let plans = [cluster::Plan::new(seed, 3), cluster::Plan::basic(seed, 3)];
        (plans.iter()).find_map(|it| first(&cluster::simulate(it).violations))
    });
}

/// Selects faults by their heading in `shards.txt`.
fn shard_faults(has_heading: fn(&str) -> bool) -> Vec<Fault> {
    let faults = Fault::SHARDS.iter().copied();
    faults.filter(|it| has_heading(it.kind())).collect()
}

/// Shards of one node run several times as fast, and a restart begins a new term too.
fn mostly_single_nodes(seed: u64) -> cluster::Plan {
    cluster::Plan::sharded(seed, 2, if seed % 7 == 6 { 3 } else { 1 })
}

#[test]
#[ignore = "a nightly part"]
fn shard_faults_are_found_under_load() {
    let faults = shard_faults(|it| !it.starts_with("Procedures"));
    find_all(faults, 5000, |seed| {
        first(&cluster::simulate(&mostly_single_nodes(seed)).violations)
    });
}

#[test]
#[ignore = "a nightly part"]
fn shard_faults_are_found_in_procedures() {
    let faults = shard_faults(|it| it.starts_with("Procedures") && !it.contains("with followers"));
    find_all(faults, 5000, |seed| {
        first(cluster::simulate_procedures(&mostly_single_nodes(seed)).as_slice())
    });
}

#[test]
#[ignore = "a nightly part"]
fn shard_faults_are_found_with_followers() {
    let faults = shard_faults(|it| it.contains("with followers"));
    find_all(faults, 2000, |seed| {
        first(cluster::simulate_procedures(&cluster::Plan::sharded(seed, 2, 3)).as_slice())
    });
}

/// A new bug has no recorded seed. `FIRST_SEED` moves the ranges of `.ci/run` and `.ci/nightly long`.
#[test]
#[ignore = "a measurement"]
fn fresh_seeds_find_a_share() {
    use cluster::Plan;
    fn on_cluster(plan: &Plan) -> Option<String> {
        first(&cluster::simulate(plan).violations)
    }
    let runs: [(&[Fault], u64, Run); 5] = [
        (Fault::NODE, 1000, |seed| {
            first(&single::simulate(&single::Plan::new(seed), None).violations)
        }),
        (Fault::CLUSTER, 100, |seed| on_cluster(&Plan::new(seed, 3))),
        (Fault::CLUSTER, 20, |seed| on_cluster(&Plan::new(seed, 5))),
        (Fault::SHARDS, 50, |seed| on_cluster(&Plan::sharded(seed, 3, 1))),
        (Fault::SHARDS, 20, |seed| on_cluster(&Plan::sharded(seed, 2, 3))),
    ];
    let mut missed = selected([Fault::NODE, Fault::CLUSTER, Fault::SHARDS].concat());
    let (all, first_seed) = (missed.len(), number("FIRST_SEED").unwrap_or(0));
    for (faults, seeds, run) in runs {
        let candidates = missed.extract_if(.., |fault| faults.contains(fault));
        let mut search = Search::new(run, candidates.collect());
        (first_seed..first_seed + seeds).for_each(|seed| search.try_missed(seed));
        assert_eq!(search.failing_seeds, [0; 0], "these fail without a fault");
        missed.extend(search.missed);
    }
    println!("found {} of {all}, and missed {missed:?}", all - missed.len());
}

/// The seed that last found the fault, or `survivor`.
fn recorded(fault: Fault) -> Option<&'static str> {
    let name = format!("{fault:?} ");
    let mut lines = include_str!("../../seeds.txt").lines();
    lines.find_map(|line| line.strip_prefix(&name))
}

fn number(variable: &str) -> Option<u64> {
    Some(env::var(variable).ok()?.parse().expect(variable))
}

fn selected(mut faults: Vec<Fault>) -> Vec<Fault> {
    if let Ok(only) = env::var("FAULT") {
        faults.retain(|it| only.split(',').any(|name| name == format!("{it:?}")));
    }
    faults
}

fn find_all(faults: Vec<Fault>, seeds: u64, run: Run) {
    let mut search = Search::new(run, selected(faults));
    for fault in search.missed.clone() {
        if let Some(Ok(seed)) = recorded(fault).map(str::parse) {
            search.try_seed(seed, &[fault]);
        }
    }
    let is_survivor = |fault: &Fault| recorded(*fault) == Some("survivor");
    let seeds = number("SEEDS").unwrap_or(seeds);
    let for_survivors = seeds * number("FENCEPOST_PERCENT").unwrap_or(100) / 100;
    for seed in 0..seeds {
        if seed >= for_survivors && search.missed.iter().all(is_survivor) {
            break;
        }
        search.try_missed(seed);
    }
    for fault in &search.missed {
        println!("{fault:?} survivor");
    }
    assert_eq!(search.failing_seeds, [0; 0], "these fail without a fault");
    search.missed.retain(|it| !is_survivor(it));
    assert_eq!(search.missed, [], "not found, and not listed as survivors");
}

struct Search {
    run: Run,
    missed: Vec<Fault>,
    failing_seeds: Vec<u64>,
}

impl Search {
    fn new(run: Run, missed: Vec<Fault>) -> Self {
        Self {
            run,
            missed,
            failing_seeds: Vec::new(),
        }
    }

    fn try_missed(&mut self, seed: u64) {
        let mut faults = self.missed.clone();
        // The faults of one function take turns.
        faults.sort_by_key(|fault| {
            BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, *fault))
        });
        if !faults.is_empty() {
            self.try_seed(seed, &faults);
        }
    }

    /// Most seeds find nothing, so one run tries all the faults together. A fault counts as found only if the seed fails with
    /// it alone, and passes without it.
    fn try_seed(&mut self, seed: u64, faults: &[Fault]) {
        let Some(violation) = self.violation(seed, faults) else {
            return;
        };
        if let Some(violation) = self.violation(seed, &[]) {
            println!("seed {seed} fails without a fault: {violation}");
            self.failing_seeds.push(seed);
        } else {
            self.bisect(seed, faults, violation);
        }
    }

    fn bisect(&mut self, seed: u64, faults: &[Fault], violation: String) {
        if let [fault] = faults {
            self.missed.retain(|it| it != fault);
            return match env::var_os("FAULT") {
                Some(_) => println!("{fault:?} {seed} {violation}"),
                None => println!("{fault:?} {seed} {:.200}", violation.replace('\n', " ")),
            };
        }
        for half in faults.chunks(faults.len().div_ceil(2)) {
            if let Some(violation) = self.violation(seed, half) {
                self.bisect(seed, half, violation);
            }
        }
    }

    fn violation(&self, seed: u64, faults: &[Fault]) -> Option<String> {
        fault::set(faults.iter().copied());
        let violation = (self.run)(seed);
        fault::set(None);
        violation
    }
}
