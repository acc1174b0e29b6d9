//! Has stateright's checker search the actor model of small runs, and compares its verdicts with our engine's.

use super::actor_search::{CrossCheck, Verdict};
use super::report::RunReport;
use crate::actor_model;
use crate::args::{Check, CheckProfile, Engine, Mode};
use crate::exit::Failure;
use crate::numbers::{count, several};
use crate::parallel::in_order;
use crate::wrap;
use fencepost_spec::scenario::{Scenario, overflow};
use fencepost_spec::system::Fault;
use itertools::Itertools;

/// Beside those that [`REQUIRED`] selects, the runs have at most one in this many of the states that our engine generated. Without
/// reductions they have several times as many, and each costs much more.
const SHARE: u64 = 160;

type Test = fn(&RunReport, &Scenario) -> bool;

/// What stateright must check, with a test of a run for each. Every run has producers, coordinators, a log and a partition.
const REQUIRED: [(&str, Test); 6] = [
    ("a consumer", |_, it| {
        it.consumers.iter().any(|it| it.member.is_none())
    }),
    ("a polling group member", |_, it| {
        it.consumers.iter().any(|it| it.member.is_some())
    }),
    ("a rebalance", |_, it| it.budgets.has(Fault::Rebalance)),
    ("an election", |_, it| it.budgets.has(Fault::Election)),
    ("two-phase commit", |_, it| {
        it.workloads.iter().any(|it| it.two_phase)
    }),
    ("epoch overflow", |run, _| {
        overflow::all().any(|it| it.name == run.scenario)
    }),
];

/// stateright's search stops at this multiple of the states that our engine generated for the run.
const MAX_GROWTH: u64 = 50;

/// Cross-checks small runs of the default profile. A run on which the engines disagree fails.
pub(super) fn apply(args: &Check, runs: &mut [RunReport]) -> Result<(), Failure> {
    let is_default = args.is_of_all()
        && args.profile == CheckProfile::Default
        && args.engine == Engine::Fencepost
        && args.mode() == Mode::Bfs
        && !args.limits.bound_anything();
    if !is_default {
        return Ok(());
    }
    let selected = select(runs);
    let search = |at: usize| -> Result<_, Failure> {
        let run = &runs[selected[at]];
        let violated = Vec::from_iter(run.violations.iter().map(|it| it.found.property));
        let system = actor_model::system(&run.target)?;
        let limit = run.stats.generated * MAX_GROWTH;
        Ok(CrossCheck::of(&system, &violated, limit))
    };
    let threads = args.limits.thread_count();
    let results = in_order(threads, selected.len(), search, |_| Ok(()))?;
    for (at, result) in selected.into_iter().zip(results) {
        runs[at].ok &= result.verdict != Verdict::Disagrees;
        runs[at].stateright = Some(result);
    }
    Ok(())
}

/// The indexes of the runs to cross-check, the largest first. State counts select them, so every machine selects the same.
fn select(runs: &[RunReport]) -> Vec<usize> {
    let mut candidates = Vec::new();
    for (at, run) in runs.iter().enumerate() {
        let has_actors = run.target.entry().is_some() && !run.target.fair;
        // A changed rule may multiply the states that only the actors have.
        let is_unchanged = run.target.modification().is_none();
        if has_actors && is_unchanged && run.stats.incomplete.is_none() {
            candidates.push((run.stats.generated, at));
        }
    }
    candidates.sort_unstable();
    let mut selected = Vec::new();
    for (_, has_it) in REQUIRED {
        let smallest = candidates.iter().find(|(_, at)| passes(&runs[*at], has_it));
        selected.extend(smallest);
    }
    let mut budget = runs.iter().map(|run| run.stats.generated).sum::<u64>() / SHARE;
    for &(generated, at) in &candidates {
        if generated > budget {
            break;
        }
        budget -= generated;
        selected.push((generated, at));
    }
    let largest_first = selected.into_iter().sorted().rev().dedup();
    largest_first.map(|(_, at)| at).collect()
}

fn passes(run: &RunReport, test: Test) -> bool {
    let entry = run.target.entry();
    entry.is_some_and(|(entry, rules)| test(run, &entry.scenario(rules)))
}

/// A paragraph that counts the verdicts, and says what they cover; `None` if no run was cross-checked.
pub(super) fn summary(runs: &[RunReport]) -> Option<String> {
    let with = |verdict| {
        let has_it = move |it: &CrossCheck| it.verdict == verdict;
        runs.iter()
            .filter(move |run| run.stateright.iter().any(has_it))
    };
    let searched = runs.iter().filter(|run| run.stateright.is_some()).count();
    if searched == 0 {
        return None;
    }
    let agreed = || with(Verdict::Agrees);
    let states = agreed().map(|run| run.stats.distinct).sum::<u64>();
    let all_states = runs.iter().map(|run| run.stats.distinct).sum::<u64>();
    let covered = REQUIRED
        .iter()
        .filter(|(_, test)| agreed().any(|run| passes(run, *test)));
    let mut text = format!(
        "stateright's checker agrees on {} of {}, which have {} of the states ({:.1}%).",
        agreed().count(),
        several(searched, "small run"),
        count(states),
        100.0 * states as f64 / all_states as f64,
    );
    match covered.map(|(name, _)| name).join(", ") {
        names if names.is_empty() => {}
        names => text += &format!(" They include: {names}."),
    }
    match with(Verdict::Inconclusive).count() {
        0 => {}
        stopped => text += &format!(" It reached its limit in {stopped}."),
    }
    Some(format!("\n{}", wrap::after("", &text)))
}
