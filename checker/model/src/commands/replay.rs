//! `fencepost replay`: runs a trace on the model and compares the result with its header.

use crate::exit::{Exit, Failure};
use crate::output::{bold, print_list, property_names};
use crate::plan::properties::omitted;
use crate::reports::{self, Destination};
use crate::traces::{NotEnabled, Replay, Trace, replay, text};
use crate::{builtin_traces, names, wrap};
use fencepost_junit::{Case, Outcome, Verdict};
use fencepost_spec_models::trace_file::Expect;
use serde::Serialize;
use std::path::Path;

#[derive(Serialize)]
struct Report<'a> {
    trace: String,
    on: &'static str,
    story: &'a str,
    scenario: String,
    rules: &'static str,
    mutant: Option<&'static str>,
    expected: String,
    steps: usize,
    violations: Vec<&'static str>,
    not_enabled: Option<&'a NotEnabled>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    skipped: Vec<&'static str>,
}

fn expectation(Trace { expect, target, .. }: &Trace) -> String {
    match expect {
        Expect::Holds => "holds".to_owned(),
        Expect::Violates(ids) => {
            format!("violates {}", target.labels(ids.iter().map(|id| id.name())))
        }
        Expect::Witness(id) => format!("a witness of {}", property_names([id.name()])),
        Expect::Lasso(id, step) => format!(
            "violates {} in a cycle after step {step}",
            property_names([id.name()])
        ),
    }
}

pub fn run(path: &Path, json: bool) -> Result<Exit, Failure> {
    let trace = names::trace(path)?;
    let replayed = replay(&trace);
    let violated = replayed.iter().flat_map(|it| &it.execution.violated);
    let report = Report {
        trace: path.display().to_string(),
        on: "spec",
        story: &trace.description,
        scenario: trace.target.scenario.name.clone(),
        rules: trace.target.rules_name(),
        mutant: trace.target.mutant_id(),
        expected: trace.expect.to_string(),
        steps: trace.lines.len(),
        violations: violated.map(|id| id.name()).collect(),
        not_enabled: replayed.as_ref().err(),
        skipped: Vec::from_iter(omitted(&trace.target, None)),
    };
    let expected = expectation(&trace);
    let (verdict, reason) = match &replayed {
        Err(error) => (Verdict::Differs, error.to_string()),
        Ok(run) if !run.as_expected => (Verdict::Differs, format!("expected: {expected}")),
        Ok(run) if run.violation(&trace).is_some() => (Verdict::Known, expected),
        Ok(_) => (Verdict::Held, String::new()),
    };
    let case = Case::new(&report.trace, verdict, &reason);
    let outcome = Outcome::new("fencepost replay", vec![case]);
    reports::publish(&outcome, Destination::stdout(json), &report, || {
        let body = match &replayed {
            Err(error) => format!(
                "{error}\n  Enabled there:\n    {}\n",
                error.enabled.join("\n    ")
            ),
            Ok(run) => {
                let steps = text::all_steps(&run.execution, trace.loop_start());
                steps + &text::differences(&trace) + &conclusion(&trace, run)
            }
        };
        let (heading, title) = (bold(&wrap::lines(report.story)), trace.subject().title());
        Ok(format!(
            "{heading}\n  {title}, {} steps\n{body}",
            report.steps
        ))
    })
}

/// Whether the run is as its header claims, and the cause and harm of its violation.
fn conclusion(trace: &Trace, replay: &Replay) -> String {
    let run = &replay.execution;
    let violated = match replay.violated(trace).as_slice() {
        [] => "nothing".to_owned(),
        ids => trace.target.labels(ids.iter().map(|id| id.name())),
    };
    let verdict = if replay.as_expected {
        "as expected"
    } else {
        "NOT AS EXPECTED"
    };
    let mut text = text::ending(trace, false).map_or_else(String::new, |it| format!("  {it}\n"));
    text += &wrap::after("  Violated at the end: ", &format!("{violated}."));
    text += &format!("  Expected: {}: {verdict}.\n", expectation(trace));
    if let Some(omitted) = omitted(&trace.target, None) {
        text += &wrap::after("  Not checked: ", &format!("{omitted}."));
    }
    if let Some(id) = replay.violation(trace) {
        text.extend(replay.cause.as_ref().map(text::cause));
        text += &text::harm(run, id);
    }
    text
}

#[derive(Serialize)]
struct Listed {
    trace: &'static str,
    story: String,
    /// Whether clients can cause every step, so that `--bootstrap` accepts it.
    #[serde(skip_serializing_if = "Option::is_none")]
    drivable: Option<bool>,
}

/// Lists the built-in traces. A binary that can replay on a broker passes its test of a trace.
pub fn list(json: bool, is_drivable: Option<fn(&Trace) -> bool>) -> Result<Exit, Failure> {
    let (mut traces, mut text) = (Vec::new(), String::new());
    for trace in builtin_traces::file_names() {
        let file = Trace::read(Path::new(trace))?;
        let (drivable, story) = (is_drivable.map(|test| test(&file)), file.description);
        text.extend(drivable.map(|is| if is { "* " } else { "  " }));
        text += &format!("{trace}  {story}\n");
        traces.push(Listed {
            trace,
            story,
            drivable,
        });
    }
    text.extend(is_drivable.map(|_| "* also runs against a broker: --bootstrap HOST:PORT\n"));
    print_list(json, true, "traces", &traces, |_| text)
}
