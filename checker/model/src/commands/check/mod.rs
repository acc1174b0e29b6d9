//! `fencepost check`: searches targets and compares their violations with the known ones.

mod actor_search;
mod cross_check;
mod defect_list;
mod exercised;
mod faults;
mod guarantees;
mod hidden_defects;
mod invariant_verdict;
mod invariants;
mod outcome;
mod repair;
mod report;
mod selection;
mod subject;
mod summary;
mod text;
mod thread_allocation;
mod verdict;

use crate::args::{Check, Engine, Mode};
use crate::exit::{Exit, Failure};
use crate::model::Target;
use crate::model::scenario_files::take_files;
use crate::modes::Method;
use crate::output::print_text;
use crate::parallel::in_order;
use crate::plan::properties::searches;
use crate::reports::{self, Destination};
use crate::{interrupt, names, run};
use report::{Report, RunReport};
use selection::Selection;
use serde_json::{Value, json};
use std::time::Instant;

pub use verdict::{Finding, Status, Verdict};

pub(super) fn run(args: &Check, json: bool, progress: bool) -> Result<Exit, Failure> {
    let mut args = args.clone();
    take_files(&mut args.scenarios, &mut args.inputs);
    let args = &args;
    let selection = Selection::of(args, names::examples)?;
    let report = search(args, &selection, selection.targets(args)?, json, progress)?;
    let junit = args.junit.as_deref();
    let outcome = outcome::of(&report)?;
    reports::publish(&outcome, Destination { json, junit }, &report, || {
        let lists_uncovered = args.verbose && args.is_of_all() && args.shard.is_none();
        let summary = summary::of(args, &report, &outcome)?;
        if lists_uncovered && let Some(never) = &report.never {
            return Ok(text::uncovered(never) + &summary);
        }
        Ok(summary)
    })
}

/// Searches the selected targets, each given as written and as changed.
fn search(
    args: &Check,
    selection: &Selection,
    mut selected: Vec<(Target, Target)>,
    json: bool,
    progress: bool,
) -> Result<Report, Failure> {
    let started = Instant::now();
    if let Some(shard) = args.shard {
        selected = shard.select(selected)?;
    }
    let targets = Vec::from_iter(selected.iter().map(|(_, target)| target.clone()));
    let titles = Vec::from_iter(targets.iter().map(|it| it.title()));
    let method = Method::of(args, &titles)?;
    let (at_once, threads) = thread_allocation::of(args, &targets);
    let planned = |(written, target)| searches(&written, &target, &method);
    let searches = Vec::from_iter(selected.into_iter().flat_map(planned));
    interrupt::finished_with([], |fields| {
        *fields = json!({ "distinct": 0, "seconds": 0, "never": null, "runs": [] });
    });
    let check = |at: usize| {
        let target = &searches[at].target;
        if let Some(run) = target.run().filter(|_| {
            !target.fair && args.mode() != Mode::Simulate && args.engine == Engine::Fencepost
        }) {
            run::warn_if_large(&run, &args.limits);
        }
        let options = run::options(&target.title(), &args.limits, threads, progress);
        let mut checked = searches[at].run(&method, &options)?;
        selection.show_defects(&mut checked)?;
        let report = repair::apply(args, RunReport::of(args, &method, selection, checked)?);
        interrupt::finished_with(outcome::cases(&report)?, |fields| add_run(fields, &report));
        Ok(report)
    };
    let print = |run: &RunReport| match args.verbose && !json {
        true => print_text(&text::of_run(run, !args.is_of_all())?),
        false => Ok(()),
    };
    let mut runs = in_order(at_once, searches.len(), check, print)?;
    cross_check::apply(args, &mut runs)?;
    Ok(Report::of(args, runs, started.elapsed()))
}

/// Adds a finished run to the fields of [`Report`] that Ctrl-C prints.
fn add_run(fields: &mut Value, run: &RunReport) {
    let distinct = fields["distinct"].as_u64().unwrap_or(0) + run.stats.distinct;
    fields["distinct"] = distinct.into();
    interrupt::push(&mut fields["runs"], json!(run));
}
