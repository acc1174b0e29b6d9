//! `fencepost check`: searches targets and compares their violations with the known ones.

mod fault_coverage;
mod fault_interaction;
mod fault_sampling;
mod repair;
mod report;
mod summary;
mod text;
mod thread_allocation;

use crate::args::{Check, CheckProfile, Engine, Mode};
use crate::exit::{Exit, Failure};
use crate::model::{self, SCENARIOS, Scenario, Source, Target};
use crate::modes::{How, Plan};
use crate::output::{print_json, print_text};
use crate::parallel::in_order;
use crate::regression::{Comparison, baseline};
use crate::search::search;
use crate::{actor_model, idle, run, traces};
use fencepost_junit as junit;
use fencepost_search::StorageError;
use fencepost_spec::scenario::{Profile, pairs};
use report::{Report, RunReport};
use std::time::Instant;
use thread_allocation::ThreadAllocation;

pub(super) fn run(args: &Check, json: bool, progress: bool) -> Result<Exit, Failure> {
    let started = Instant::now();
    let mut selected = select(args)?;
    if let Some(shard) = args.shard {
        selected = shard.select(selected)?;
    }
    let (selected, baselines): (Vec<_>, Vec<_>) = selected.into_iter().unzip();
    let titles: Vec<_> = selected
        .iter()
        .map(|target| target.checkpoint_name())
        .collect();
    let plan = Plan::of(args, &titles)?;
    let allocation = ThreadAllocation::of(args, &selected);
    let with_liveness = |(it, baseline): (Target, Target)| {
        let on_cycles = it.on_fair_cycles().or_else(|| retrying(it, &plan));
        [Some(it), on_cycles.filter(|_| plan.checks_liveness())].map(|it| Some((it?, baseline)))
    };
    let targets: Vec<_> = selected
        .into_iter()
        .zip(baselines)
        .flat_map(with_liveness)
        .flatten()
        .collect();
    let check = |at: usize| {
        let (mut target, baseline) = targets[at];
        if let Some(run) = target.protocol().filter(|_| {
            !target.fair && args.mode() != Mode::Simulate && args.engine == Engine::Fencepost
        }) {
            run::warn_if_large(run, &args.limits);
        }
        let options = run::options(
            &target.title(),
            &args.limits,
            allocation.threads_each,
            progress,
        );
        let mut searched = match args.engine {
            Engine::Fencepost => match search(target, Some(&plan), &options) {
                Err(
                    failure @ Failure::Checkpoint {
                        source: StorageError::OtherModel { .. },
                        ..
                    },
                ) => {
                    target = target.with_released_producer().ok_or(failure)?;
                    search(target, Some(&plan), &options)?
                }
                result => result?,
            },
            Engine::Stateright => {
                let mut searched = actor_model::search(target, &options)?;
                if !args.is_of_all() {
                    // With its reductions, our engine covers at least as much in as many states.
                    let mut options = options.clone();
                    options.max_states = Some(searched.stats.generated + 1);
                    searched.observed.idle = idle::search(target, &options)?;
                }
                searched
            }
        };
        // A scenario that is sampled or checkpointed may be too large to search in memory.
        let in_memory = matches!(plan.how, How::Bfs(None) | How::Dfs).then_some(&options);
        let comparison = Comparison::of(target, baseline, &mut searched, in_memory)?;
        let report = RunReport::of(args, &plan, target, searched, comparison)?;
        Ok(repair::apply(args, report))
    };
    let print = |run: &RunReport| match args.verbose && !json {
        true => print_text(&text::of_run(run, !args.is_of_all())?),
        false => Ok(()),
    };
    let runs = in_order(allocation.at_once, targets.len(), check, print)?;
    let report = Report::of(runs, started.elapsed());
    if let Some(path) = &args.junit {
        let cases: Vec<_> = report.runs.iter().map(RunReport::junit_case).collect();
        traces::write(path, &junit::report("fencepost check", &cases, None))?;
    }
    if json {
        print_json(report.is_ok(), &report)?;
    } else {
        if let Some(never) = report
            .never
            .as_ref()
            .filter(|_| args.verbose && args.is_of_all() && args.shard.is_none())
        {
            print_text(&text::uncovered(never))?;
        }
        print_text(&summary::of(args, &report)?)?;
    }
    Ok(Exit::of_report(report.is_ok()))
}

/// With `retriable: sent`, a livelock in a user's scenario reaches no terminal state, and only a search for cycles finds it. That
/// search is in memory, so it is left out if the user expects to need checkpoints.
fn retrying(target: Target, plan: &Plan) -> Option<Target> {
    let (entry, rules) = target.protocol()?;
    let retries = entry.has_line("retriable") && !entry.scenario(rules).blocking;
    (retries && plan.how == How::Bfs(None)).then_some(Target {
        fair: true,
        ..target
    })
}

/// The named targets, or those of the profile to which the mutant and the rule changes apply; each with its baseline.
fn select(args: &Check) -> Result<Vec<(Target, Target)>, Failure> {
    let named = model::named_targets(&args.scenarios, &args.inputs.entries()?, args.rules)?;
    let settings = args.inputs.settings()?;
    let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
    let modify = |target: Target| -> Result<_, Failure> {
        let modified = target.with_settings(&settings)?.with_mutant(mutant)?;
        Ok((modified, baseline(target)))
    };
    if !args.is_of_all() {
        return named.into_iter().map(modify).collect();
    }
    let targets = profile(args.profile)
        .into_iter()
        .filter(|it| args.engine == Engine::Fencepost || it.protocol().is_some())
        .flat_map(|it| Target::all(it, args.rules));
    let mut targets: Vec<_> = targets.filter_map(|target| modify(target).ok()).collect();
    // Under `tv2-fixed`, a scenario and its `-fixed` successor in the catalogue are the same run.
    targets.dedup_by_key(|(target, _)| target.title());
    if targets.is_empty() {
        return Err(Failure::Usage(
            "no scenario of this profile runs under these rules".to_owned(),
        ));
    }
    Ok(targets)
}

fn profile(profile: CheckProfile) -> Vec<Scenario> {
    let up_to = |largest| {
        SCENARIOS
            .iter()
            .copied()
            .filter(|it| it.profile <= largest)
            .collect()
    };
    let generated = |entry| Source::Protocol(entry).into();
    match profile {
        CheckProfile::Default => up_to(Profile::Default),
        CheckProfile::Nightly => up_to(Profile::Nightly),
        CheckProfile::Pairs => pairs::all().iter().map(generated).collect(),
        CheckProfile::Triples => pairs::sets(3).into_iter().map(generated).collect(),
    }
}
