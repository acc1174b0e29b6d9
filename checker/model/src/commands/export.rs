//! `fencepost export`: converts a trace to a human-readable format or another tool's.

use crate::args::{Export, Format};
use crate::exit::{Exit, Failure};
use crate::export::{Chart, dot, html, itf, json, mermaid, svg};
use crate::names;
use crate::output::print_verbatim;
use crate::traces::replay;

/// Runs the command. A step that is not enabled is a finding, reported on stderr.
pub(super) fn run(args: &Export) -> Result<Exit, Failure> {
    let trace = names::trace(&args.trace)?;
    let replay = match replay(&trace) {
        Ok(run) => run,
        Err(error) => {
            Failure::print_message(&error.to_string());
            return Ok(Exit::Finding);
        }
    };
    let (run, title) = (&replay.execution, &trace.description);
    let chart = || Chart::of(run).with_cycle(trace.loop_start());
    let text = match args.format {
        Format::Html => html::page(&trace, &replay),
        Format::Mermaid => mermaid(&chart(), title),
        Format::Svg => svg(&chart(), title, "chart"),
        Format::Dot => dot(run, title, trace.loop_start()),
        Format::Itf => pretty(&itf(&trace, run))?,
        Format::Json => pretty(&json(&trace, run))?,
    };
    print_verbatim(&text)?;
    Ok(Exit::AsExpected)
}

fn pretty(value: &serde_json::Value) -> Result<String, Failure> {
    serde_json::to_string_pretty(value)
        .map(|text| text + "\n")
        .map_err(|error| Failure::Internal(error.to_string()))
}
