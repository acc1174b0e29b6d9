//! `fencepost replay --list`: the built-in traces.

use super::replay_impl::trace_file;
use fencepost_conformance::suite;
use fencepost_model::builtin_traces;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::output::print_report;
use fencepost_model::traces::Trace;
use serde::Serialize;
use std::path::Path;

#[derive(Serialize)]
struct Report {
    traces: Vec<Row>,
}

#[derive(Serialize)]
struct Row {
    trace: &'static str,
    story: String,
    /// Whether clients can cause every step, so that `--bootstrap` accepts it.
    drivable: bool,
}

/// Runs the command.
pub(super) fn run(json: bool) -> Result<Exit, Failure> {
    let names = builtin_traces::file_names();
    let report = Report {
        traces: names.map(row).collect::<Result<_, _>>()?,
    };
    print_report(json, true, &report, text)
}

fn row(trace: &'static str) -> Result<Row, Failure> {
    let file = Trace::read(Path::new(trace))?;
    Ok(Row {
        trace,
        drivable: trace_file(&file).is_some_and(|it| suite::plan(&it).is_ok()),
        story: file.description,
    })
}

fn text(report: &Report) -> String {
    let lines = report.traces.iter().map(|row| {
        let mark = if row.drivable { "*" } else { " " };
        format!("{mark} {}  {}\n", row.trace, row.story)
    });
    let lines: String = lines.collect();
    format!("{lines}* also runs against a broker: --bootstrap HOST:PORT\n")
}
