//! A replicated cluster in one thread: each node runs the production Raft engine, storage, commit gate and request routing.
//!
//! ```
//! use fencepost_simulation::cluster::{Plan, simulate};
//!
//! let outcome = simulate(&Plan::new(1, 3));
//! assert_eq!(outcome.violations, []);
//! assert!(outcome.replication.elections >= 3);
//! ```

mod injector;
mod machine;
mod nodes;
mod observe;
mod operator;
mod outcome;
mod peers;
mod plan;
mod procedures;
mod process;
mod run;
mod sharded;
pub(crate) mod testbed;

pub use outcome::{Outcome, ReplicationCounts, Violation};
pub use plan::Plan;
pub use run::simulate;

use crate::shrink::{describe, minimise};

/// The most runs spent on minimising one violation.
const TRIES: usize = 150;

/// The second half of a sharded [`simulate`], which does not depend on the first.
#[doc(hidden)]
#[must_use]
pub fn simulate_procedures(plan: &Plan) -> Option<Violation> {
    procedures::check(plan, &mut Default::default()).err()
}

/// Removes the faults and clients that a violation does not need, and describes the remaining run line by line.
#[must_use]
pub fn explain(plan: &Plan, property: &str) -> Vec<String> {
    // The procedures depend on the seed alone, and their evidence lists them.
    if property == procedures::PROPERTY {
        return Vec::from_iter(
            simulate_procedures(plan)
                .iter()
                .flat_map(|it| it.evidence.lines().map(str::to_owned)),
        );
    }
    let plan = &Plan {
        has_procedures: false,
        ..plan.clone()
    };
    let fails = |plan: &Plan| {
        simulate(plan)
            .violations
            .iter()
            .any(|it| it.property == property)
    };
    let plan = minimise(plan.clone(), TRIES, Plan::parts, Plan::without, fails);
    let outcome = simulate(&plan);
    let version = plan.workload.transaction_version.level();
    let shards = match plan.topology.shards {
        1 => String::new(),
        shards => format!("{shards} shards of "),
    };
    let mut lines = vec![format!(
        "{shards}{} nodes, transaction.version {version}",
        plan.topology.replicas
    )];
    lines.extend(plan.swarm.lines());
    lines.extend(describe(&outcome.history));
    lines.extend(outcome.violations.iter().take(5).map(ToString::to_string));
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_determines_the_run() {
        for (seed, nodes) in [(0, 3), (1, 3), (2, 3), (3, 5)] {
            let [first, second] = [(); 2].map(|()| simulate(&Plan::new(seed, nodes)));
            assert_eq!(first.violations, [], "seed {seed}");
            assert!(first.counts.commits_acknowledged > 0, "seed {seed}");
            assert_eq!(first.history, second.history, "seed {seed}");
        }
    }

    #[test]
    fn a_seed_determines_a_sharded_run() {
        for (seed, shards, nodes) in [(0, 3, 1), (3, 2, 3)] {
            let [first, second] = [(); 2].map(|()| simulate(&Plan::sharded(seed, shards, nodes)));
            assert_eq!(first.violations, [], "seed {seed}");
            assert!(
                first
                    .coverage
                    .reached()
                    .behaviours
                    .contains(&"commit across shards"),
                "seed {seed}"
            );
            assert_eq!(first.history, second.history, "seed {seed}");
        }
    }

    /// Its last client drew the frozen node for five metadata requests in a row.
    #[test]
    fn a_client_leaves_a_leader_whose_disk_is_frozen() {
        assert_eq!(simulate(&Plan::new(8_800_000_093, 3)).violations, []);
    }

    /// API versions, journal entries and the other behaviours do not depend on replication, and a single broker's seeds cover them.
    #[test]
    fn the_default_seeds_reach_every_fault_and_degradation() {
        let mut coverage = crate::Coverage::default();
        let missed = |coverage: &crate::Coverage| {
            let missed = coverage.missed();
            let is_degradation = |name: &&str| {
                *name == run::VOTER_REPLACED || plan::DEGRADATIONS.iter().any(|it| it.name == *name)
            };
            Vec::from_iter(
                missed
                    .faults
                    .into_iter()
                    .chain(missed.behaviours.into_iter().filter(is_degradation)),
            )
        };
        for seed in 0..100 {
            let outcome = simulate(&Plan::new(seed, 3));
            assert_eq!(outcome.violations, [], "seed {seed}");
            coverage += outcome.coverage;
            if missed(&coverage).is_empty() {
                return;
            }
        }
        panic!("no seed reaches {:?}", missed(&coverage));
    }
}
