//! `fencepost replay --on impl` for a trace of the shards model, which runs on real shard leaders.

use super::conform_plan::require_replay;
use super::replay_impl::outcome;
use fencepost_conformance::journal_replay::replay_shards_trace;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::{Catalogued, Variant};
use fencepost_model::output::bold;
use fencepost_model::reports::{self, Destination};
use fencepost_model::traces::{self, Trace};
use fencepost_spec_models::shards::{Entry, Shards};
use serde::Serialize;
use std::path::Path;

/// The fields are those for a trace of the protocol model.
#[derive(Serialize)]
struct Report<'a> {
    trace: String,
    on: &'static str,
    story: &'a str,
    scenario: &'static str,
    rules: &'static str,
    mutant: Option<&'static str>,
    steps: usize,
    agreed: usize,
    happened: String,
}

/// A mutant's trace must diverge, and any other must agree.
pub(super) fn run(
    path: &Path,
    trace: &Trace,
    entry: &'static Entry,
    json: bool,
) -> Result<Exit, Failure> {
    require_replay(&trace.target.scenario)?;
    let (model, mutant, steps) = (
        Shards::build(entry, &trace.target),
        trace.target.mutant_id(),
        trace.lines.len(),
    );
    let on_brokers = |run: traces::Replay| {
        let actions = run.actions.iter().map(Shards::action).copied();
        replay_shards_trace(&model, &Vec::from_iter(actions))
    };
    let (is_expected, agreed, happened) = match traces::replay(trace).map(on_brokers) {
        Ok(Ok(())) => (
            mutant.is_none(),
            steps,
            "The brokers match the model at every step.".to_owned(),
        ),
        Ok(Err((agreed, difference))) => (
            mutant.is_some(),
            agreed,
            format!("The brokers diverge: {difference}."),
        ),
        Err(error) => (false, 0, format!("The model rejects the trace: {error}.")),
    };
    let report = Report {
        trace: path.display().to_string(),
        on: "impl",
        story: &trace.description,
        scenario: entry.name,
        rules: trace.target.rules_name(),
        mutant,
        steps,
        agreed,
        happened,
    };
    let outcome = outcome(&report.trace, is_expected, &report.happened);
    reports::publish(&outcome, Destination::stdout(json), &report, || {
        let lines = (1..=agreed + 1)
            .zip(&trace.lines)
            .map(|(number, (_, line))| format!("  {number:>3}. {line}\n"));
        Ok(format!(
            "{}\n  {}, on the leaders of two shards\n{}  {agreed} of {steps} steps agree. {}\n  {}\n",
            bold(&trace.description),
            trace.target.title(),
            String::from_iter(lines),
            report.happened,
            if outcome.is_ok() {
                "As expected."
            } else {
                "NOT AS EXPECTED."
            }
        ))
    })
}
