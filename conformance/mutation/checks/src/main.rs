//! The default runs of `conform`, `simulate` and the wire suite, split into checks that each run in a process of their own.
//! Unlike the commands, a check stops at its first failure and does not minimise a simulation.
//!
//! Without arguments, it lists the checks as `CPU_SECONDS NAME`, with a generous time limit. With a name, it runs that
//! check and prints the failure.

use std::cell::{Cell, RefCell};
use std::fmt::Display;
use std::process::ExitCode;
use std::rc::Rc;

use fencepost_checker::{Comparison, ModelValidation, Outcome};
use fencepost_conformance::suite::{self, InProcessRun, loopback::Tamper};
use fencepost_lockstep as lockstep;
use fencepost_simulation::{Observer, SharedObserver, cluster, single};
use fencepost_spec::scenario;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The number of checks into which the sampled scenarios of `conform` are split.
const SAMPLE_SHARDS: usize = 16;
const CASES_PER_CHECK: usize = 6;

struct Check {
    name: String,
    cpu_seconds: u64,
    /// Returns the failure.
    run: Box<dyn Fn() -> Option<String>>,
}

fn check<F: Display>(
    name: String,
    cpu_seconds: u64,
    run: impl Fn() -> Option<F> + 'static,
) -> Check {
    Check {
        name,
        cpu_seconds,
        run: Box::new(move || run().map(|it| it.to_string())),
    }
}

fn simulation(nodes: u8, seed: u64) -> Check {
    let name = format!("simulate --nodes {nodes} --seed {seed}");
    check(name, 2 * u64::from(nodes), move || {
        let outcome = if nodes == 1 {
            let plan = single::Plan::new(seed);
            let model = seed.is_multiple_of(10).then(|| {
                let model = ModelValidation::keeping(plan.transaction_version());
                Rc::new(RefCell::new(model))
            });
            let outcome = single::simulate(&plan, model.clone().map(|it| -> SharedObserver { it }));
            // `fencepost simulate` has no mutants, so only the check's log can show what the model rejected.
            if let Some(model) = model.filter(|it| it.borrow().refused().is_some()) {
                let model = model.borrow();
                eprintln!("{:?}\n{}", model.stats(), model.recording());
            }
            outcome
        } else {
            cluster::simulate(&cluster::Plan::new(seed, nodes))
        };
        outcome.violations.into_iter().next()
    })
}

fn sharded_simulation(shards: u8, nodes: u8, seed: u64) -> Check {
    let name = format!("simulate --shards {shards} --nodes {nodes} --seed {seed}");
    check(name, 2 * u64::from(shards * nodes), move || {
        let outcome = cluster::simulate(&cluster::Plan::sharded(seed, shards, nodes));
        outcome.violations.into_iter().next()
    })
}

fn wire(name: String, run: InProcessRun) -> Check {
    check(name, 5, move || {
        match suite::run_in_process(&run, Tamper::NONE) {
            Ok(report) => {
                let failed = report.cases.iter().find(|it| it.verdict.is_bad());
                failed.map(|it| format!("{}: {}", it.id, it.reason))
            }
            Err(error) => Some(error.to_string()),
        }
    })
}

fn wire_suite() -> Vec<Check> {
    let mut checks = Vec::new();
    for (index, run) in suite::MUTATION.into_iter().enumerate() {
        let cases = run.cases().expect("the profile selects cases");
        let ids = Vec::from_iter(cases.iter().map(|it| it.id));
        for (part, globs) in ids.chunks(CASES_PER_CHECK).enumerate() {
            let run = InProcessRun {
                // Later cases rely on the first to have made the broker allocate producer IDs.
                globs: [&ids[..1], globs].concat().leak(),
                walked: if part == 0 { run.walked } else { 0 },
                ..run.clone()
            };
            checks.push(wire(format!("suite {index} from {}", globs[0]), run));
        }
    }
    checks
}

fn lockstep_walks() -> impl Iterator<Item = Check> {
    let large = check("conform large scenarios".to_owned(), 30, || {
        lockstep::walk_large_scenarios(2, lockstep::WALK_SEED, false)
            .err()
            .map(|it| it.differences.join("; "))
    });
    let sampled = (0..SAMPLE_SHARDS).map(|shard| {
        check(format!("conform sample {shard}"), 60, move || {
            let index = Cell::new(0);
            let runs_of = |entry: &'static scenario::Entry| {
                let is_selected = index.replace(index.get() + 1) % SAMPLE_SHARDS == shard;
                let runs = entry.runs.iter().filter(move |_| is_selected);
                runs.map(move |(rules, _)| (entry, *rules))
            };
            let divergence = lockstep::sample(runs_of, lockstep::SAMPLED_STEPS).err();
            divergence.map(|it| it.differences.join("; "))
        })
    });
    sampled.chain([large])
}

fn comparison(comparison: Comparison) -> Check {
    let (scenario, rules) = (comparison.scenario.name, comparison.rules.name());
    let failure = move || match comparison.run() {
        Outcome::Replayed(replay) => replay.divergence,
        Outcome::Lockstep(run) => (!run.is_ok()).then(|| match &run.divergence {
            Some(divergence) => divergence.differences.join("; "),
            None => format!("{:?} {:?}", run.hidden_reasons, run.properties),
        }),
    };
    check(format!("conform {scenario} --rules {rules}"), 120, failure)
}

/// Those that kill the most mutants per second come first. The seeds are those of `.ci/run`.
fn checks(includes_suite: bool) -> Vec<Check> {
    let seeds = |nodes, seeds: std::ops::Range<u64>| seeds.map(move |it| simulation(nodes, it));
    seeds(1, 0..100)
        .chain(seeds(3, 0..10))
        // Listing the cases takes longer than most seeds do.
        .chain(includes_suite.then(wire_suite).into_iter().flatten())
        .chain(lockstep_walks())
        .chain(seeds(1, 100..1000))
        .chain(seeds(3, 10..100))
        .chain(seeds(5, 0..20))
        .chain((0..50).map(|seed| sharded_simulation(3, 1, seed)))
        .chain((0..20).map(|seed| sharded_simulation(2, 3, seed)))
        .chain(Comparison::defaults().into_iter().map(comparison))
        .collect()
}

fn main() -> ExitCode {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [name] = arguments.as_slice() else {
        for check in checks(true) {
            println!("{} {}", check.cpu_seconds, check.name);
        }
        return ExitCode::SUCCESS;
    };
    let check = checks(name.starts_with("suite"))
        .into_iter()
        .find(|it| it.name == *name);
    match (check.expect("a listed check").run)() {
        Some(failure) => {
            println!("{failure}");
            ExitCode::FAILURE
        }
        None => ExitCode::SUCCESS,
    }
}
