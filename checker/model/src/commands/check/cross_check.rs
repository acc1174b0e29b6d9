//! Has stateright's checker search the actor model of the smallest runs, and compares its verdicts with our engine's.

use super::actor_search::{CrossCheck, Verdict};
use super::report::RunReport;
use crate::actor_model;
use crate::args::{Check, CheckProfile, Engine, Mode};
use crate::exit::Failure;
use crate::numbers::several;
use crate::parallel::in_order;
use fencepost_spec::scenario::overflow;

/// The selected runs have at most one in this many of the states that our engine generated. Without reductions they have several times
/// as many, and each costs four times as much, so the cross-check adds less than a fifth to the time.
const SHARE: u64 = 160;

/// stateright's search stops at this multiple of the states that our engine generated for the run.
const MAX_GROWTH: u64 = 50;

/// Cross-checks the smallest runs of the default profile. A run on which the engines disagree fails.
pub(super) fn apply(args: &Check, runs: &mut [RunReport]) -> Result<(), Failure> {
    let is_default = args.is_of_all()
        && args.profile == CheckProfile::Default
        && args.engine == Engine::Fencepost
        && args.mode() == Mode::Bfs
        && !args.limits.bound_anything();
    if !is_default {
        return Ok(());
    }
    let selected = smallest(runs);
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
fn smallest(runs: &[RunReport]) -> Vec<usize> {
    let mut budget = runs.iter().map(|run| run.stats.generated).sum::<u64>() / SHARE;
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
    for (generated, at) in candidates {
        if generated > budget {
            break;
        }
        budget -= generated;
        selected.insert(0, at);
    }
    selected
}

/// One line that counts the verdicts; `None` if no run was cross-checked.
pub(super) fn summary(runs: &[RunReport]) -> Option<String> {
    let with = |verdict| {
        let has_it = move |run: &&RunReport| {
            run.stateright
                .as_ref()
                .is_some_and(|it| it.verdict == verdict)
        };
        runs.iter().filter(has_it)
    };
    let searched = runs.iter().filter(|run| run.stateright.is_some()).count();
    if searched == 0 {
        return None;
    }
    let overflows = |run: &&RunReport| overflow::all().any(|it| it.name == run.scenario);
    let mut line = format!(
        "\nstateright's checker agrees on {} of {} ({} with epoch overflow)",
        with(Verdict::Agrees).count(),
        several(searched, "small run"),
        with(Verdict::Agrees).filter(overflows).count(),
    );
    match with(Verdict::Inconclusive).count() {
        0 => {}
        stopped => line += &format!("; it reached its limit in {stopped}"),
    }
    Some(line + ".\n")
}
