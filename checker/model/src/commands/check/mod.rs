//! `fencepost check`: searches targets and compares their violations with the known ones.

mod actor_search;
mod cross_check;
mod fault_coverage;
mod fault_interaction;
mod fault_sampling;
mod outcome;
mod repair;
mod report;
mod summary;
mod text;
mod thread_allocation;

use crate::args::{Check, CheckProfile, Engine, Mode};
use crate::exit::{Exit, Failure};
use crate::model::scenario_files::is_scenario_file;
use crate::model::{self, SCENARIOS, Scenario, Source, Target};
use crate::modes::Method;
use crate::output::print_text;
use crate::parallel::in_order;
use crate::plan::properties::searches;
use crate::reports::{self, Destination};
use crate::{interrupt, run};
use fencepost_spec::scenario::{Profile, overflow, pairs};
use report::{Report, RunReport};
use std::path::PathBuf;
use std::time::Instant;
use thread_allocation::ThreadAllocation;

pub(super) fn run(args: &Check, json: bool, progress: bool) -> Result<Exit, Failure> {
    let started = Instant::now();
    let mut args = args.clone();
    let files = args.scenarios.extract_if(.., |name| is_scenario_file(name));
    args.inputs.files.extend(files.map(PathBuf::from));
    let args = &args;
    let mut selected = select(args)?;
    if let Some(shard) = args.shard {
        selected = shard.select(selected)?;
    }
    let targets = Vec::from_iter(selected.iter().map(|(_, target)| *target));
    let names = Vec::from_iter(targets.iter().map(|it| it.title()));
    let method = Method::of(args, &names)?;
    let allocation = ThreadAllocation::of(args, &targets);
    let planned = |(written, target)| searches(written, target, &method);
    let searches = Vec::from_iter(selected.into_iter().flat_map(planned));
    let check = |at: usize| {
        let target = searches[at].target;
        if let Some(run) = target.entry().filter(|_| {
            !target.fair && args.mode() != Mode::Simulate && args.engine == Engine::Fencepost
        }) {
            run::warn_if_large(run, &args.limits);
        }
        let threads = allocation.threads_each;
        let options = run::options(&target.title(), &args.limits, threads, progress);
        let report = RunReport::of(args, &method, searches[at].run(&method, &options)?)?;
        let report = repair::apply(args, report);
        interrupt::finished(outcome::cases(&report)?);
        Ok(report)
    };
    let print = |run: &RunReport| match args.verbose && !json {
        true => print_text(&text::of_run(run, !args.is_of_all())?),
        false => Ok(()),
    };
    let mut runs = in_order(allocation.at_once, searches.len(), check, print)?;
    cross_check::apply(args, &mut runs)?;
    let report = Report::of(args, runs, started.elapsed());
    let junit = args.junit.as_deref();
    reports::publish(
        &outcome::of(&report)?,
        Destination { json, junit },
        &report,
        || {
            let lists_uncovered = args.verbose && args.is_of_all() && args.shard.is_none();
            let never = report.never.as_ref().filter(|_| lists_uncovered);
            Ok(never.map_or_else(String::new, text::uncovered) + &summary::of(args, &report)?)
        },
    )
}

/// The named targets, or those of the profile to which the mutant and the rule changes apply; each as written and as changed.
fn select(args: &Check) -> Result<Vec<(Target, Target)>, Failure> {
    let named = model::named_targets(&args.scenarios, &args.inputs.entries()?, args.rules)?;
    let settings = args.inputs.settings()?;
    let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
    let modify = |target: Target| -> Result<_, Failure> {
        let modified = target.with_settings(&settings)?.with_mutant(mutant)?;
        Ok((target, modified))
    };
    if !named.is_empty() {
        return named.into_iter().map(modify).collect();
    }
    let targets = profile(args.profile)
        .into_iter()
        .filter(|it| args.engine == Engine::Fencepost || it.entry().is_some())
        .flat_map(|it| Target::all(it, args.rules));
    let mut targets: Vec<_> = targets.filter_map(|target| modify(target).ok()).collect();
    // Under `tv2-fixed`, a scenario and its `-fixed` successor in the catalogue are the same run.
    targets.dedup_by_key(|(_, target)| target.title());
    if targets.is_empty() {
        return Err(Failure::Usage(
            "no scenario of this profile runs under these rules".to_owned(),
        ));
    }
    Ok(targets)
}

fn profile(profile: CheckProfile) -> Vec<Scenario> {
    let generated = |entry| Source::Protocol(entry).into();
    let up_to = |largest| {
        SCENARIOS
            .iter()
            .copied()
            .filter(|it| it.profile <= largest)
            .chain(overflow::variants().iter().map(generated))
            .collect()
    };
    match profile {
        CheckProfile::Default => up_to(Profile::Default),
        CheckProfile::Nightly => up_to(Profile::Nightly),
        CheckProfile::Pairs => pairs::scenarios().map(generated).collect(),
        CheckProfile::Triples => pairs::scenarios_of(3).map(generated).collect(),
    }
}
