//! `fencepost replay --on impl` for a trace of the shards model, which runs on real shard leaders.

use super::conform_plan::require_replay;
use super::replay_impl::{Report, conclusion};
use fencepost_conformance::journal_replay::replay_shards_trace;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::{Catalogued, Variant};
use fencepost_model::output::bold;
use fencepost_model::reports::{self, Destination};
use fencepost_model::traces::{self, Trace};
use fencepost_spec_models::shards::{Entry, Shards};
use std::path::Path;

/// A mutant's trace must diverge, and any other must agree.
pub(super) fn run(
    path: &Path,
    trace: &Trace,
    entry: &'static Entry,
    json: bool,
) -> Result<Exit, Failure> {
    require_replay(&trace.target.scenario)?;
    let model = Shards::build(entry, &trace.target);
    let mutant = trace.target.mutant_id();
    let on_brokers = |run: traces::Replay| {
        let actions = run.actions.iter().map(Shards::action).copied();
        replay_shards_trace(&model, &Vec::from_iter(actions))
    };
    let (is_expected, agreed, happened) = match traces::replay(trace).map(on_brokers) {
        Ok(Ok(())) => (
            mutant.is_none(),
            trace.lines.len(),
            "The brokers match the model at every step.".to_owned(),
        ),
        Ok(Err((agreed, difference))) => (
            mutant.is_some(),
            agreed,
            format!("The brokers diverge: {difference}."),
        ),
        Err(error) => (false, 0, format!("The model rejects the trace: {error}.")),
    };
    let mut report = Report::new(path, trace, agreed, happened);
    report.rules = trace.target.rules_name();
    let outcome = report.outcome(is_expected);
    reports::publish(&outcome, Destination::stdout(json), &report, || {
        let lines = (1..=agreed + 1)
            .zip(&trace.lines)
            .map(|(number, (_, line))| format!("  {number:>3}. {line}\n"));
        Ok(format!(
            "{}\n  {}, on the leaders of two shards\n{}{}{}",
            bold(&trace.description),
            trace.target.title(),
            String::from_iter(lines),
            report.summary(),
            conclusion(&outcome)
        ))
    })
}
