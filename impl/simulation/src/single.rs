//! A single broker under the clients, settings and faults that a seed selects. Unlike [`crate::simulate`], it also checks every
//! response and journal entry.
//!
//! ```
//! use fencepost_simulation::single::{Plan, simulate};
//!
//! let outcome = simulate(&Plan::new(1), None);
//! assert_eq!(outcome.violations, []);
//! assert!(outcome.coverage.reached().journal_entries.contains(&"TopicCreated"));
//! ```

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::time::Duration;

use fencepost::types::TransactionVersion;

use crate::cluster::{Outcome, Violation};
use crate::epilogue::Epilogue;
use crate::history::Property;
use crate::observer::{NoObserver, SharedObserver};
use crate::shrink::{self, describe, minimise};
use crate::swarm::{Guarantee, Role, Swarm, pick};
use crate::workload::{Brokers, Workload};
use crate::world::World;
use crate::{client, component, panics, plan};

/// The most runs spent on minimising one violation.
const TRIES: usize = 400;

/// The choices of one run.
#[derive(Clone, Debug)]
pub struct Plan {
    workload: plan::Plan,
    swarm: Swarm,
    /// When the disk stops responding, and for how long.
    freezes: Vec<(Duration, Duration)>,
    /// Whether the final audit reads what a restart has recovered.
    restarts: bool,
    epilogue: Epilogue,
    /// Whether the run ends with a corrupt file.
    corrupts: bool,
}

impl Plan {
    /// The plan of a seed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let mut workload = plan::Plan::new(seed);
        let mut swarm = Swarm::new(&mut workload);
        // Such a seed takes as long as 20 others.
        if seed % 200 == 39 {
            swarm.widen();
        }
        let random = &mut workload.random(7);
        let mut chance = |percent| swarm.is_enabled && random.chance(percent);
        let [is_slow, is_frozen, restarts, corrupts] = [10, 20, 60, 40].map(&mut chance);
        if is_slow {
            workload.flush = Duration::from_millis(200);
        }
        let at = Duration::from_millis(random.below(workload.time.as_millis() as u64));
        let freeze = (at, Duration::from_millis(pick(random, &[500, 3000])));
        Self {
            epilogue: Epilogue::new(&mut workload.random(9)),
            workload,
            swarm,
            freezes: is_frozen.then_some(freeze).into_iter().collect(),
            restarts,
            corrupts,
        }
    }

    /// The `transaction.version` with which the broker starts.
    #[must_use]
    pub fn transaction_version(&self) -> TransactionVersion {
        self.workload.transaction_version
    }

    fn parts(&self) -> usize {
        self.swarm.clients.len() + shrink::parts(&self.workload)
    }

    fn without(&self, parts: Range<usize>) -> Self {
        let clients = self.swarm.clients.len();
        let rest = parts.start.saturating_sub(clients)..parts.end.saturating_sub(clients);
        Self {
            workload: shrink::without(&self.workload, rest),
            swarm: self.swarm.without(parts),
            ..self.clone()
        }
    }
}

/// Runs a plan. A panic in the broker is reported as a violation. An observer sees every step of the node, and is meant for the
/// seeds that are multiples of 5: they use only what the protocol model has.
#[must_use]
pub fn simulate(plan: &Plan, observer: Option<SharedObserver>) -> Outcome {
    let mut workload = Workload::new(&plan.workload, &plan.swarm);
    let compacts_topics = observer.is_none() && plan.workload.seed % 4 == 1;
    let observer = observer.unwrap_or_else(|| Rc::new(RefCell::new(NoObserver)));
    let result = panics::caught(|| {
        let mut world = World::new(&plan.workload, &workload, observer);
        world.freeze_disk(&plan.freezes);
        world.exercise(&mut workload, compacts_topics);
        let is_stuck = plan.swarm.is_enabled
            && !world.has_failed()
            && !conclude(plan, &mut workload, &mut world);
        if is_stuck && !world.has_failed() {
            workload.shared.borrow_mut().monitor.violate(
                "no-progress",
                "the scratch topics cannot be read".to_owned(),
            );
        }
        world.outcome()
    });
    let monitor = &mut workload.shared.borrow_mut().monitor;
    let first = monitor
        .violation
        .take()
        .map(|(property, evidence)| Violation { property, evidence });
    let mut outcome = Outcome {
        coverage: monitor.coverage.take(),
        violations: first.into_iter().collect(),
        ..Outcome::default()
    };
    match result {
        Ok(result) => {
            (outcome.history, outcome.counts) = (result.history, result.counts);
            outcome
                .violations
                .extend(result.violations.into_iter().map(Violation::from));
        }
        Err(evidence) => outcome.violations.push(Violation {
            property: Property::Panic.name(),
            evidence,
        }),
    }
    if outcome.violations.is_empty() {
        let result = component::check(plan.workload.seed, &mut outcome.coverage);
        outcome.violations.extend(result.err());
    }
    outcome
}

/// Audits the scratch topics, runs the epilogue, and then audits what the broker serves from a corrupt file. Returns whether the first audit finished.
fn conclude(plan: &Plan, workload: &mut Workload, world: &mut World) -> bool {
    if plan.restarts {
        world.restart();
    }
    if !workload.run_client(world, client::scratch::audit, 310) {
        return false;
    }
    plan.epilogue.run(workload, world);
    if plan.corrupts {
        let writers = [
            Role::Writer(Guarantee::Transactional),
            Role::Writer(Guarantee::Idempotent),
        ];
        // The journal must have entries that no segment has.
        workload.run_roles(world, &writers, Duration::from_millis(300));
        if world.corrupt() {
            workload.run_roles(world, &writers, Duration::from_millis(1200));
            workload.shared.borrow_mut().until = workload.now() + Duration::from_secs(1);
            workload.run_client(world, client::scratch::audit, 311);
        }
    }
    true
}

/// Removes the faults and clients that a violation does not need, and describes the remaining run line by line. `simulate` runs a
/// plan as the run that found the violation did.
#[must_use]
pub fn explain(plan: &Plan, property: &str, simulate: impl Fn(&Plan) -> Outcome) -> Vec<String> {
    // A component check depends on the seed alone, so there is nothing to remove.
    if property == component::PROPERTY {
        return Vec::from_iter(simulate(plan).violations.iter().map(ToString::to_string));
    }
    let fails = |plan: &Plan| {
        simulate(plan)
            .violations
            .iter()
            .any(|it| it.property == property)
    };
    let plan = minimise(plan.clone(), TRIES, Plan::parts, Plan::without, fails);
    let outcome = simulate(&plan);
    let mut lines = vec![shrink::settings(&plan.workload)];
    lines.extend(plan.swarm.lines());
    lines.extend(describe(&outcome.history));
    lines.extend(outcome.violations.iter().take(5).map(ToString::to_string));
    lines
}

#[cfg(test)]
mod tests {
    use fencepost_broker::node::{Position, Unwatched, Watch};
    use fencepost_storage::Fsync::{Group, Never};

    use super::*;
    use crate::{Coverage, CoverageItems, Fault, FaultKind, Observer};

    #[test]
    fn a_seed_determines_the_run() {
        for seed in 1..5 {
            let [first, second] = [(); 2].map(|()| simulate(&Plan::new(seed), None));
            assert_eq!(
                (first.history, first.coverage),
                (second.history, second.coverage),
                "seed {seed}"
            );
        }
    }

    /// Reports a violation from the start of a process on.
    #[derive(Debug)]
    struct FailsAtStart(u32);

    impl Observer for FailsAtStart {
        fn begins(&mut self, _: Position) -> Box<dyn Watch> {
            self.0 = self.0.saturating_sub(1);
            Box::new(Unwatched)
        }

        fn appended(&mut self, _: Position) {}

        fn written(&mut self, _: Position) {}

        fn refused(&self) -> Option<String> {
            (self.0 == 0).then(String::new)
        }
    }

    #[test]
    fn an_observer_counts_only_until_a_power_loss_without_fsync() {
        for (fsync, start, violations) in [(Never, 1, 1), (Never, 2, 0), (Group, 2, 1)] {
            let mut plan = Plan::new(0);
            plan.workload.fsync = fsync;
            plan.workload.faults = vec![Fault {
                at: Duration::from_millis(500),
                kind: FaultKind::PowerLoss,
            }];
            let outcome = simulate(&plan, Some(Rc::new(RefCell::new(FailsAtStart(start)))));
            assert_eq!(outcome.violations.len(), violations, "{fsync:?} {start}");
        }
    }

    #[test]
    fn the_default_seeds_reach_every_api_version_journal_entry_and_fault() {
        let mut coverage = Coverage::default();
        for seed in 0..1000 {
            let outcome = simulate(&Plan::new(seed), None);
            assert_eq!(outcome.violations, [], "seed {seed}");
            coverage += outcome.coverage;
            if coverage.missed() == CoverageItems::default() {
                break;
            }
        }
        assert_eq!(coverage.missed(), CoverageItems::default());
        assert!(coverage.reached().api_versions.len() > 50);
    }
}
