//! `fencepost replay --bootstrap`: sends a trace's requests to a broker, and checks the responses.

use super::conform_broker::{add_command_config, endpoint, failure, print_raw_json};
use super::replay_verdict::Violation;
use crate::args::ClientArgs;
use fencepost_conformance::suite::{self, CaseResult, NotDrivable, Options, Report};
use fencepost_junit::{Case, Outcome, Verdict};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_text;
use fencepost_model::reports::{self, Destination};
use fencepost_model::{interrupt, traces, wrap};
use fencepost_spec_models::trace_file::TraceFile;
use std::path::Path;

const COMMAND: &str = "fencepost replay";

#[derive(serde::Serialize)]
struct Json {
    #[serde(flatten)]
    report: Report,
    violation: Violation,
}

pub(super) fn run(
    path: &Path,
    trace: &traces::Trace,
    file: &TraceFile,
    bootstrap: &str,
    client: &ClientArgs,
    json: bool,
) -> Result<Exit, Failure> {
    let commands = match suite::plan(file) {
        Ok(commands) => commands,
        Err(reason) => return not_drivable(path, &reason, json),
    };
    let address = endpoint(bootstrap, client)?;
    interrupt::report_leftovers(suite::leftovers_at_exit);
    let (mut report, observation) =
        suite::observe_replay(&address, file, commands, &Options::default(), |_| {})
            .map_err(failure)?;
    for case in &mut report.cases {
        // A trace is not a case of the suite, so it is reproduced from its file.
        case.reproduce = format!("fencepost replay {} --bootstrap {address}", path.display());
    }
    add_command_config(&mut report, client);
    let on_model = traces::replay(trace)?;
    let finding = Violation::find(trace, &on_model, observation.as_ref());
    let cases = report.cases.iter().map(CaseResult::judged);
    let outcome = Outcome::new(COMMAND, cases.chain([finding.case()]).collect());
    if json {
        report.ok = outcome.is_ok();
        let violation = finding.violation;
        // Whether the violation occurred is a further case, which must not be missing from a count that explains the exit code.
        report.inconclusive += usize::from(matches!(violation, Violation::Inconclusive));
        print_raw_json(&outcome.after(&Json { report, violation }))?;
    } else {
        print_text(&(responses(&report, observation.is_some()) + &finding.text(&on_model)))?;
    }
    Ok(Exit::from(&outcome))
}

/// How the responses compare with the model's.
fn responses(report: &Report, has_agreed: bool) -> String {
    if !has_agreed {
        let lines = report.cases.iter().map(|case| format!("{}\n", case.line()));
        return lines.collect::<String>() + &report.told();
    }
    format!(
        "The broker gave {} responses, all of which the model allows.\n{}",
        report.steps,
        wrap::lines(&report.leftovers())
    )
}

/// A trace with a step that no client can cause is inconclusive.
fn not_drivable(path: &Path, reason: &NotDrivable, json: bool) -> Result<Exit, Failure> {
    let (name, why) = (path.display().to_string(), reason.to_string());
    let outcome = Outcome::new(COMMAND, vec![Case::new(&name, Verdict::Inconclusive, &why)]);
    let fields = serde_json::json!({ "trace": path, "not_drivable": why, "step": reason.step });
    reports::publish(&outcome, Destination::stdout(json), &fields, || {
        Ok(format!(
            "{name}: {why}\nInconclusive: nothing was checked. `fencepost replay --list` marks the traces that run against a broker.\n"
        ))
    })
}
