//! `fencepost simulate`: the broker's own code on a simulated disk, clock and network.

mod coverage;
mod history;
pub(crate) mod validation;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::rc::Rc;
use std::sync::{Mutex, PoisonError};

use fencepost_simulation::cluster::{self, Outcome, ReplicationCounts};
use fencepost_simulation::history::lines;
use fencepost_simulation::single::{self, Plan, simulate};
use fencepost_simulation::{Counts, Coverage, CoverageItems};
use serde::Serialize;

use crate::args::{ProfileArg, Simulate};
use fencepost_junit::{Case, Verdict};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::interrupt;
use fencepost_model::numbers::count;
use fencepost_model::output::{bold, print_report};
use fencepost_model::parallel::{cores, in_order};
use fencepost_model::progress::Pace;
use validation::{ModelValidation, ValidationStats};

/// The number of seeds per profile. The nightly profile takes about an hour on two CPU cores.
const DEFAULT: u64 = 1000;
const NIGHTLY: u64 = 600_000;
const CLUSTER_DEFAULT: u64 = 100;
const CLUSTER_NIGHTLY: u64 = 30_000;

/// One seed in this many is also validated against the model, which takes longer than the simulation itself. It is a multiple
/// of 5, because only those seeds stay within the model.
const VALIDATE_EVERY: u64 = 10;

#[derive(Clone, Copy, Serialize)]
struct Size {
    /// In each shard.
    nodes: u8,
    shards: u8,
}

impl Size {
    fn is_cluster(self) -> bool {
        self.nodes > 1 || self.shards > 1
    }

    /// `None` for a single broker.
    fn plan(self, seed: u64) -> Option<cluster::Plan> {
        self.is_cluster()
            .then(|| cluster::Plan::sharded(seed, self.shards, self.nodes))
    }

    fn flags(self) -> String {
        let mut flags = String::new();
        for (name, value) in [("shards", self.shards), ("nodes", self.nodes)] {
            if value > 1 {
                flags += &format!(" --{name} {value}");
            }
        }
        flags
    }
}

#[derive(Serialize)]
struct Report {
    seeds: u64,
    #[serde(flatten)]
    counts: Counts,
    #[serde(flatten)]
    size: Size,
    #[serde(flatten)]
    replication: ReplicationCounts,
    /// Statistics of the validation against the model.
    model: ValidationStats,
    /// The API versions, journal entry types, faults and behaviours that occurred in some seed, and those that did not.
    reached: CoverageItems,
    missed: CoverageItems,
    violations: Vec<Violation>,
}

#[derive(Serialize)]
struct Violation {
    seed: u64,
    property: &'static str,
    /// The minimised trace for a property's first violation; otherwise the observation alone.
    steps: Vec<String>,
}

/// Runs the command.
pub(super) fn run(args: &Simulate, json: bool, progress: bool) -> Result<Exit, Failure> {
    if let Some(path) = &args.judge {
        return history::run(path, json);
    }
    let size = Size {
        nodes: args.nodes,
        shards: args.shards,
    };
    let first = args.seed.unwrap_or(0);
    let seeds = args.seeds.unwrap_or(match (args.seed, args.profile) {
        (Some(_), _) => 1,
        (None, ProfileArg::Default) if size.is_cluster() => CLUSTER_DEFAULT,
        (None, ProfileArg::Nightly) if size.is_cluster() => {
            CLUSTER_NIGHTLY / u64::from(size.shards)
        }
        (None, ProfileArg::Default) => DEFAULT,
        (None, ProfileArg::Nightly) => NIGHTLY,
    });
    if first.checked_add(seeds).is_none() {
        return Err(Failure::Usage(format!(
            "{seeds} seeds starting at {first} exceed the largest seed"
        )));
    }
    if size.is_cluster() && args.events.is_some() {
        return Err(Failure::Usage(
            "--events records a single broker; for a cluster use --history".to_owned(),
        ));
    }
    if let Some(path) = &args.history {
        let history = match size.plan(first) {
            None => simulate(&Plan::new(first), None).history,
            Some(plan) => cluster::simulate(&plan).history,
        };
        write(path, &lines(&history))?;
    }
    if let Some(path) = &args.events {
        let plan = fencepost_simulation::Plan::new(first);
        let model = Rc::new(RefCell::new(ModelValidation::keeping(
            plan.transaction_version,
        )));
        let _ = fencepost_simulation::simulate_watched(&plan, model.clone());
        write(path, &model.borrow().recording())?;
    }
    let report = report(first, seeds, size, Pace::of(progress))?;
    let ok = report.violations.is_empty();
    print_report(json, ok, &report, text)
}

fn write(path: &Path, text: &str) -> Result<(), Failure> {
    fs::write(path, text).map_err(|source| Failure::writing(path, source))
}

fn report(first: u64, seeds: u64, size: Size, pace: Pace) -> Result<Report, Failure> {
    let number = usize::try_from(seeds).map_err(Failure::usage)?;
    let coverage = Mutex::new(Coverage::default());
    let work = |at| {
        let seed = first + at as u64;
        let (mut ran, stats) = one(seed, size);
        let covered = std::mem::take(&mut ran.coverage);
        *coverage.lock().unwrap_or_else(PoisonError::into_inner) += covered;
        pace.report(|| format!("seed {seed}"));
        let (verdict, evidence) = match ran.violations.first() {
            Some(violation) => (Verdict::Violated, &*violation.evidence),
            None => (Verdict::Held, ""),
        };
        interrupt::finished([Case::new(format!("seed {seed}"), verdict, evidence)]);
        Ok::<_, Failure>((ran, stats))
    };
    let ran = in_order(cores(), number, work, |_| Ok(()))?;
    let (mut counts, mut model) = (Counts::default(), ValidationStats::default());
    let mut replication = ReplicationCounts::default();
    let mut violations = Vec::new();
    let mut rendered = BTreeSet::new();
    for (seed, (mut it, stats)) in (first..first + seeds).zip(ran) {
        counts += it.counts;
        model += stats;
        replication += it.replication;
        it.violations.dedup_by_key(|violation| violation.property);
        for violation in it.violations {
            let property = violation.property;
            let steps = if rendered.insert(property) {
                explain(seed, size, property)
            } else {
                vec![violation.evidence]
            };
            violations.push(Violation {
                seed,
                property,
                steps,
            });
        }
    }
    let coverage = coverage
        .into_inner()
        .unwrap_or_else(PoisonError::into_inner);
    Ok(Report {
        reached: coverage.reached(),
        missed: coverage.missed(),
        seeds,
        counts,
        size,
        replication,
        model,
        violations,
    })
}

/// Runs the plan of a seed, or a part of it. Some seeds are also validated against the model.
fn run_plan(seed: u64, plan: &Plan) -> (Outcome, ValidationStats) {
    if !seed.is_multiple_of(VALIDATE_EVERY) {
        return (simulate(plan, None), ValidationStats::default());
    }
    let model = Rc::new(RefCell::new(ModelValidation::new(
        plan.transaction_version(),
    )));
    let outcome = simulate(plan, Some(model.clone()));
    let stats = model.borrow().stats();
    (outcome, stats)
}

/// Runs a seed. The outcome has no history, because those of all seeds are in memory together.
fn one(seed: u64, size: Size) -> (Outcome, ValidationStats) {
    let (mut outcome, stats) = match size.plan(seed) {
        None => run_plan(seed, &Plan::new(seed)),
        Some(plan) => (cluster::simulate(&plan), ValidationStats::default()),
    };
    outcome.history = Vec::new();
    (outcome, stats)
}

/// The minimised run in which a seed violates a property.
fn explain(seed: u64, size: Size, name: &str) -> Vec<String> {
    match size.plan(seed) {
        None => single::explain(&Plan::new(seed), name, |it| run_plan(seed, it).0),
        Some(plan) => cluster::explain(&plan, name),
    }
}

fn text(report: &Report) -> String {
    let mut text = String::new();
    let flags = report.size.flags();
    for violation in &report.violations {
        let (seed, property) = (violation.seed, violation.property);
        text += &format!("{}\n", bold(&format!("seed {seed}: {property}")));
        for step in &violation.steps {
            text += &format!("  {step}\n");
        }
        text += &format!("Reproduce: fencepost simulate{flags} --seed {seed}\n\n");
    }
    let it = &report.counts;
    let truncated = match report.size.is_cluster() {
        false => format!(" ({} truncated from the journal)", count(it.cut_off)),
        true => String::new(),
    };
    let seeds = |number| match number {
        1 => "1 seed".to_owned(),
        _ => format!("{} seeds", count(number)),
    };
    text += &format!(
        "{}: {} commits acknowledged, {} of their records lost, {} violations\n\
         {} crashes, {} power losses, {} torn writes{truncated}, {} I/O errors, {} full disks, \
         {} clock steps, {} dropped connections\n",
        seeds(report.seeds),
        count(it.commits_acknowledged),
        count(it.lost),
        count(report.violations.len() as u64),
        count(it.crashes),
        count(it.power_losses),
        count(it.torn_writes),
        count(it.io_errors),
        count(it.full_disks),
        count(it.clock_steps),
        count(it.cuts),
    );
    let it = &report.replication;
    let nodes = match report.size {
        Size { nodes, shards: 1 } => format!("{nodes} nodes"),
        Size { nodes: 1, shards } => format!("{shards} shards"),
        Size { nodes, shards } => format!("{shards} shards of {nodes} nodes"),
    };
    text += &match report.size.is_cluster() {
        false => format!(
            "{} validated against the model: {} responses, markers and records checked, {} transactional IDs inconclusive\n",
            seeds(report.model.seeds),
            count(report.model.judged),
            count(report.model.given_up)
        ),
        true => format!(
            "{} network partitions, {} pauses, {} corrupted files, {} disks replaced\n\
             {nodes}: {} elections, {} snapshots installed, {} membership changes, {} migrations\n",
            count(it.network_partitions),
            count(it.pauses),
            count(it.corruptions),
            count(it.disks_replaced),
            count(it.elections),
            count(it.snapshots_installed),
            count(it.membership_changes),
            count(it.migrations)
        ),
    };
    text + &coverage::text(&report.reached, &report.missed)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SINGLE: Size = Size {
        nodes: 1,
        shards: 1,
    };

    /// The seed loses acknowledged writes, as `fsync=never` allows. The model has no such step.
    #[test]
    fn validation_ends_at_a_power_loss_without_fsync() {
        let (seed, stats) = one(7_700_000_000, SINGLE);
        assert!(seed.counts.power_losses > 0 && stats.judged > 0);
        assert_eq!(seed.violations, []);
    }

    #[test]
    fn the_text_report_has_the_seeds_and_their_coverage() {
        let report = report(0, 2, SINGLE, Pace::of(false)).expect("the simulation runs");
        let text = text(&report);
        assert!(text.contains("2 seeds: "), "{text}");
        assert!(text.contains("API versions reached: "), "{text}");
    }
}
