//! Deterministic simulation of a [`single`] broker or a [`cluster`], on simulated disks, clocks and networks. One seed determines a run.
//!
//! [`Node`](fencepost_broker::node::Node) and [`Storage`](fencepost_storage::Storage) are the production code. The clients are
//! transactional producers, consume-transform-produce applications and consumers. They record a [`history`], which
//! [`history::check`] searches for anomalies. [`simulate`] runs only these; the two modules add further clients and checks.
//!
//! ```
//! let outcome = fencepost_simulation::simulate(&fencepost_simulation::Plan::new(1));
//! assert_eq!(outcome.violations, []);
//! assert!(outcome.counts.commits_acknowledged > 0);
//! ```

mod broker;
mod client;
pub mod cluster;
mod component;
mod corruption;
mod coverage;
mod data_directory;
mod epilogue;
mod event_queue;
pub mod history;
mod leaders;
mod monitor;
mod network;
mod observer;
mod panics;
mod plan;
mod reference;
mod report;
mod shrink;
pub mod single;
mod swarm;
mod threads;
mod topology;
mod workload;
mod world;

use std::cell::RefCell;
use std::rc::Rc;

use fencepost_broker::test_support::requests;
use history::{Property, Violation};

pub use coverage::{Coverage, CoverageItems};
pub use observer::{Observer, SharedObserver};
pub use plan::{Batch, End, Fault, FaultKind, Plan, Processor, Producer, Transaction};
pub use report::Counts;
#[doc(hidden)]
pub use shrink::minimise;
pub use shrink::{Counterexample, shrink};
pub use world::Outcome;

/// Runs a plan. A panic in the broker is reported as a violation. One seed in four uses compacted topics.
#[must_use]
pub fn simulate(plan: &Plan) -> Outcome {
    run(
        plan,
        Rc::new(RefCell::new(observer::NoObserver)),
        plan.seed % 4 == 1,
    )
}

/// Like [`simulate`], with an observer that may report further violations. Only internal topics are compacted, because
/// the model treats a gap in a Fetch response as lost data.
#[must_use]
pub fn simulate_watched(plan: &Plan, observer: SharedObserver) -> Outcome {
    run(plan, observer, false)
}

fn run(plan: &Plan, observer: SharedObserver, compacts_topics: bool) -> Outcome {
    let mut workload = workload::Workload::new(plan, &swarm::Swarm::default());
    workload.shared.borrow_mut().monitor.is_off = true;
    panics::caught(|| {
        let mut world = world::World::new(plan, &workload, observer);
        world.exercise(&mut workload, compacts_topics);
        world.outcome()
    })
    .unwrap_or_else(|description| Outcome {
        violations: vec![Violation {
            property: Property::Panic,
            description,
        }],
        ..Outcome::default()
    })
}

// As in the binary: the simulator spends much of its time allocating.
#[cfg(test)]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_determines_the_history() {
        for seed in 0..5 {
            let plan = Plan::new(seed);
            let [first, second] = [simulate(&plan), simulate(&plan)];
            assert!(!first.history.is_empty(), "seed {seed}");
            assert_eq!(
                history::lines(&first.history),
                history::lines(&second.history)
            );
            assert_eq!(first.counts, second.counts);
        }
    }

    #[test]
    fn groups_commit_offsets_under_classic_consumer_and_mixed_protocols() {
        use history::{Kind, What};
        let (mut processed, mut runs) = ([0, 0, 0], [0, 0, 0]);
        for seed in 0..150 {
            let plan = Plan::new(seed);
            let committed = simulate(&plan).history.into_iter().filter(|event| {
                let is_processed =
                    |it: &What| matches!(it, What::Txn(it) if !it.offsets.is_empty());
                event.kind == Kind::Ok && is_processed(&event.what)
            });
            let kind = match (plan.changes_protocol, plan.by_consumer_protocol) {
                (false, false) => 0,
                (false, true) => 1,
                (true, _) => 2,
            };
            processed[kind] += committed.count();
            runs[kind] += usize::from(plan.processors.len() > 1);
        }
        let is_enough = processed.iter().all(|it| *it > 100);
        assert!(is_enough, "{processed:?} in {runs:?} runs with several");
    }

    #[test]
    fn every_kind_of_fault_is_injected_without_a_violation() {
        let mut counts = Counts::default();
        for seed in 0..40 {
            let outcome = simulate(&Plan::new(seed));
            assert_eq!(outcome.violations, [], "seed {seed}");
            counts += outcome.counts;
        }
        assert!(counts.commits_acknowledged > 200, "{counts:?}");
        let wrong = [
            counts.crashes,
            counts.power_losses,
            counts.io_errors,
            counts.full_disks,
            counts.clock_steps,
            counts.cuts,
        ];
        assert!(wrong.iter().all(|it| *it > 0), "{counts:?}");
    }
}
