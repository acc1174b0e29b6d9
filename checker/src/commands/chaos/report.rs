//! The report as text, JSON and JUnit XML.

use std::collections::BTreeMap;
use std::time::Duration;

use fencepost_chaos::{Report, Run, Status, Verdict};
use fencepost_junit as junit;
use serde_json::{Value, json};

use super::chart;
use crate::args::Chaos;
use fencepost_model::numbers::{seconds, several};

/// Longer lists are complete only in JSON.
const LISTED: usize = 6;

fn count(report: &Report, status: Status) -> usize {
    report.runs.iter().filter(|it| it.status == status).count()
}

fn name(run: &Run) -> &str {
    run.fault.as_deref().unwrap_or("without a fault")
}

pub(super) fn text(report: &Report, args: &Chaos) -> String {
    let mut text = String::new();
    let mut untested: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for run in &report.runs {
        match (run.status, &run.reason) {
            (Status::Passed, _) => {}
            (Status::Untested, Some(reason)) => untested.entry(reason).or_default().push(name(run)),
            _ => text += &format!("{}\n", details(run, args)),
        }
    }
    for (reason, faults) in untested {
        let faults = match faults.len() {
            ..=LISTED => faults.join(", "),
            many => several(many, "fault"),
        };
        text += &format!("untested: {faults} ({reason})\n");
    }
    text.extend(report.warnings.iter().map(|it| format!("warning: {it}\n")));
    let verdict = match report.verdict {
        Verdict::ExactlyOnce => "Exactly once in every tested run",
        Verdict::Violation => "Violation found",
        _ => "Inconclusive",
    };
    let counts = [
        Status::Passed,
        Status::Failed,
        Status::Hung,
        Status::Inconclusive,
        Status::Untested,
    ]
    .map(|it| (count(report, it), it));
    let counts = counts
        .iter()
        .filter(|it| it.0 > 0)
        .map(|(count, status)| format!("{count} {status:?}").to_lowercase());
    let (counts, records) = (
        Vec::from_iter(counts).join(", "),
        several(report.expected_records, "output record"),
    );
    text + &format!(
        "{verdict}: {counts} ({records}, {})\n",
        seconds(report.seconds)
    )
}

fn details(run: &Run, args: &Chaos) -> String {
    let status = format!("{:?}", run.status).to_uppercase();
    let mut text = format!("{status} {}: {}\n", name(run), run.description);
    text.extend(run.reason.iter().map(|it| format!("  {it}\n")));
    for violation in &run.violations {
        text += &format!("  {}\n", violation.message);
        text.extend(
            violation
                .records
                .iter()
                .take(LISTED)
                .map(|it| format!("    {it:.200}\n")),
        );
        if violation.records.len() > LISTED {
            text += &format!("    and {} more\n", violation.records.len() - LISTED);
        }
    }
    if let Some(fix) = run.fix {
        text += &format!("\n{}\n  Usual fix: {fix}\n", chart::text(run));
    }
    text.extend(
        run.directory
            .iter()
            .map(|it| format!("  Logs and chart.svg: {}\n", it.display())),
    );
    text + &format!("  Replay: {}\n", replay(run, args))
}

/// The shell command that repeats one run.
fn replay(run: &Run, args: &Chaos) -> String {
    let time = |it: Duration| format!("{}s", it.as_secs());
    let compare = format!("{:?}", args.compare).to_lowercase();
    let options = [
        ("input", Some(args.input.clone())),
        ("output", Some(args.output.join(","))),
        ("group", Some(args.group.clone())),
        ("records", args.records.map(|it| it.to_string())),
        (
            "records-from",
            args.records_from
                .as_ref()
                .map(|it| it.display().to_string()),
        ),
        ("key-separator", args.key_separator.clone()),
        ("partitions", args.partitions.map(|it| it.to_string())),
        ("compare", Some(compare).filter(|it| it != "record")),
        ("compare-with", args.compare_with.clone()),
        ("budget", args.budget.map(time)),
        ("hold", args.hold.map(time)),
        ("stall-timeout", args.stall_timeout.map(time)),
        ("fault", run.fault.clone()),
    ];
    let settings = args.set.iter().map(|it| ("set", Some(it.clone())));
    // Only NUL cannot be quoted, and no argument contains it.
    let quote = |it: &str| shlex::try_quote(it).unwrap_or_default().into_owned();
    let mut line = "fencepost chaos".to_owned();
    for (name, value) in options.into_iter().chain(settings) {
        let separator = |it: &str| if it.starts_with('-') { '=' } else { ' ' };
        line.extend(value.map(|it| format!(" --{name}{}{}", separator(&it), quote(&it))));
    }
    line += " --";
    line.extend(args.command.iter().map(|it| format!(" {}", quote(it))));
    line
}

pub(super) fn json(report: &Report, args: &Chaos) -> Value {
    let mut value = json!(report);
    for (index, run) in report.runs.iter().enumerate() {
        value["runs"][index]["replay"] = replay(run, args).into();
    }
    value
}

pub(super) fn junit(report: &Report, args: &Chaos) -> String {
    let case = |run: &Run| {
        let reason = run.reason.clone();
        let violation = run.violations.first().map(|it| it.message.clone());
        let (status, message, details) = match run.status {
            Status::Passed => (junit::Status::Passed, None, String::new()),
            Status::Untested => (junit::Status::Skipped, reason, String::new()),
            Status::Hung => (junit::Status::Passed, None, details(run, args)),
            Status::Failed => (junit::Status::Failed, violation, details(run, args)),
            _ => (junit::Status::Error, reason, details(run, args)),
        };
        junit::Case {
            status,
            details,
            ..junit::Case::new(name(run).to_owned(), run.seconds, message)
        }
    };
    let cases: Vec<_> = report.runs.iter().map(case).collect();
    junit::report("fencepost chaos", &cases, Some(report.seconds))
}
