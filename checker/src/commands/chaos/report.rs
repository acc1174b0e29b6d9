//! The outcome of a test, and its text and JSON.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::Path;
use std::time::Duration;

use fencepost_chaos::{Report, Run, Status, Verdict, Violation, ViolationKind};
use fencepost_junit::{Case, Conclusion, Outcome, Verdict as Judged};
use itertools::Itertools;
use serde_json::{Value, json};

use super::chart;
use crate::args::{Chaos, Compared};
use fencepost_model::numbers::{seconds, several};

/// Longer lists are complete only in JSON.
const LISTED: usize = 6;
/// The lines that are quoted from the end of the application's log.
const LOG_LINES: usize = 4;
/// The runs of a replay whose failure has not recurred.
const BLIND_REPEATS: u32 = 20;

fn runs(report: &Report, status: Status) -> impl Iterator<Item = &Run> {
    report.runs.iter().filter(move |it| it.status == status)
}

/// The names of the untested faults, by reason.
pub(super) fn untested(report: &Report) -> BTreeMap<&str, Vec<&str>> {
    let mut untested = BTreeMap::<_, Vec<_>>::new();
    for run in runs(report, Status::Untested) {
        let reason = run.reason.as_deref().unwrap_or_default();
        untested.entry(reason).or_default().push(name(run));
    }
    untested
}

pub(super) fn name(run: &Run) -> &str {
    run.fault.as_deref().unwrap_or("without a fault")
}

pub(super) fn is_schedule(run: &Run) -> bool {
    name(run).starts_with("schedule:")
}

/// Whether it needs attention.
pub(super) fn is_notable(run: &Run) -> bool {
    !matches!(run.status, Status::Passed | Status::Untested)
}

/// The runs that need attention, with their indices. Failures that are explained and easy to repeat come first.
pub(super) fn notable(report: &Report) -> Vec<(usize, &Run)> {
    let mut runs = Vec::from_iter(report.runs.iter().enumerate());
    runs.retain(|(_, run)| is_notable(run));
    runs.sort_by_key(|(_, it)| {
        (
            it.status != Status::Failed,
            it.status == Status::Hung,
            it.fix.is_none(),
            it.rate.and_then(|it| it.repeats()).unwrap_or(u32::MAX),
        )
    });
    runs
}

pub(super) fn rate(run: &Run) -> Option<String> {
    let rate = run.rate.unwrap_or_default();
    let replay = match rate.repeats() {
        Some(_) => "fails at least 19 times in 20 until the bug is fixed",
        None => "may pass on unchanged code, so it cannot confirm a fix",
    };
    let reruns = match rate.reruns {
        0 => "The test ended before a rerun".to_owned(),
        reruns => format!("Failed again in {} of {reruns} reruns", rate.failures),
    };
    (run.status == Status::Failed).then(|| format!("{reruns}. The replay {replay}."))
}

pub(super) fn text(report: &Report, args: &Chaos) -> String {
    let mut text = String::new();
    let mut shown = Vec::new();
    for (_, run) in notable(report) {
        let finding = (run.status, run.fix.or(run.reason.as_deref()));
        text += &match shown
            .iter()
            .find(|(it, _)| *it == finding && finding.1.is_some())
        {
            Some((_, first)) => format!("{} like {first}: {}\n", status(run.status), name(run)),
            None => format!("{}\n", details(run, args)),
        };
        shown.push((finding, name(run)));
    }
    for (reason, faults) in untested(report) {
        let faults = match faults.len() {
            ..=LISTED if faults.concat().len() < 400 => faults.join(", "),
            many => several(many, "fault"),
        };
        text += &format!("untested: {faults} ({reason})\n");
    }
    if report.verdict == Verdict::ExactlyOnce
        && !args.fault.is_empty()
        && let Some(repeat) = args.repeat
    {
        text += &format!(
            "No violation with --repeat {repeat}. To test every fault again, omit --fault and --repeat.\n"
        );
    } else if report.verdict == Verdict::ExactlyOnce {
        text.extend(report.reached.iter().map(|it| format!("reached: {it}\n")));
        for situation in &report.not_reached {
            text += &format!("not reached: {situation}\n");
        }
    }
    text.extend(report.warnings.iter().map(|it| format!("warning: {it}\n")));
    if args.require_complete && report.verdict == Verdict::Inconclusive {
        let runs = runs(report, Status::Untested);
        let names = Vec::from_iter(runs.filter_map(|it| it.selector.as_deref()));
        if !names.is_empty() {
            let names = quote(&names.join(","));
            text +=
                &format!("--require-complete: to accept the untested faults, add --skip {names}\n");
        }
    }
    text + &format!("{}: {}\n", verdict(report, args), counts(report, args))
}

pub(super) fn verdict(report: &Report, args: &Chaos) -> &'static str {
    match outcome(report, args).conclusion() {
        Conclusion::Passed if report.is_out_of_time => {
            "Test incomplete, with no violation before --budget expired"
        }
        Conclusion::Passed if runs(report, Status::Hung).count() > 0 => {
            "No violation in the tested runs, but some needed a restart"
        }
        Conclusion::Passed if matches!(args.compare, Some(Compared::Distinct)) => {
            "At least once in every tested run"
        }
        Conclusion::Passed => "Exactly once in every tested run",
        Conclusion::Failed => "Violation found",
        Conclusion::Inconclusive if report.is_out_of_time => {
            "Inconclusive, and incomplete because --budget expired"
        }
        Conclusion::Inconclusive => "Inconclusive",
    }
}

pub(super) fn status(status: Status) -> String {
    format!("{status:?}").to_lowercase()
}

pub(super) fn counts(report: &Report, args: &Chaos) -> String {
    use Status::*;
    let counts = [Passed, Failed, Hung, Inconclusive, Untested]
        .into_iter()
        .map(|it| (runs(report, it).count(), status(it)))
        .filter(|it| it.0 > 0)
        .map(|(count, status)| format!("{count} {status}"))
        .join(", ");
    let facts = [
        (!args.output.is_empty()).then(|| several(report.expected_records, "output record")),
        args.verify.as_ref().map(|_| "--verify".to_owned()),
        Some(seconds(report.seconds)),
    ];
    format!("{counts} ({})", facts.iter().flatten().join(", "))
}

fn details(run: &Run, args: &Chaos) -> String {
    let status = format!("{:?}", run.status).to_uppercase();
    let mut text = format!("{status} {}: {}\n", name(run), run.description);
    text.extend(run.reason.iter().map(|it| format!("  {it}\n")));
    for violation in &run.violations {
        text += &format!("  {}\n", violation.message);
        for record in violation.records.iter().take(LISTED) {
            text += &format!("    {record:.200}\n");
        }
        if violation.records.len() > LISTED {
            text += &format!("    and {} more\n", violation.records.len() - LISTED);
        }
    }
    // No record shows why an application has stopped, but its last error usually does.
    let has_stopped = |it: &Violation| it.kind == ViolationKind::NoProgress;
    if run.violations.iter().any(has_stopped)
        && let Some(log) = run.logs.iter().rfind(|log| !log.is_empty())
    {
        text += "  The application's log ends with:\n";
        for line in log.lines().tail(LOG_LINES) {
            text += &format!("  | {line:.300}\n");
        }
    }
    if run.trail.is_some() {
        text += &format!("\n{}\n", chart::text(run));
    }
    text.extend(run.fix.map(|it| format!("  Usual fix: {it}\n")));
    if let Some(path) = &run.directory {
        text += &format!("  Logs, chart.svg and report.html: {}\n", path.display());
    }
    text.extend(rate(run).map(|it| format!("  {it}\n")));
    text += &format!("  Replay: {}\n", replay(run, args));
    text
}

fn quote(word: &str) -> String {
    // Only NUL cannot be quoted, and no argument contains it.
    shlex::try_quote(word).unwrap_or_default().into_owned()
}

/// The shell command that repeats one run.
pub(super) fn replay(run: &Run, args: &Chaos) -> String {
    let repeats = run.rate.map(|it| it.repeats().unwrap_or(BLIND_REPEATS));
    match &run.selector {
        Some(selector) => command_with(&format!(" --fault {}", quote(selector)), repeats, args),
        None => command_with(&selection(args), repeats, args),
    }
}

/// The shell command that repeats the whole test.
pub(super) fn command(args: &Chaos) -> String {
    command_with(&selection(args), args.repeat, args)
}

fn selection(args: &Chaos) -> String {
    let mut selection = String::new();
    for (name, selectors) in [("fault", &args.fault), ("skip", &args.skip)] {
        let names = selectors.iter().map(|it| quote(&it.to_string()));
        selection.extend(names.map(|it| format!(" --{name} {it}")));
    }
    selection.extend(args.jobs.map(|it| format!(" --jobs {it}")));
    selection.extend(args.schedules.map(|it| format!(" --schedules {it}")));
    selection.extend(args.lose_dir.then_some(" --lose-dir"));
    selection.extend(args.keep_going.then_some(" --keep-going"));
    selection
}

/// The shell command that tests the same application on the same input. `selection` has further options.
fn command_with(selection: &str, repeats: Option<u32>, args: &Chaos) -> String {
    let list = |it: &[String]| (!it.is_empty()).then(|| it.join(","));
    let time = |it: Duration| format!("{}s", it.as_secs());
    let path = |it: &Path| it.display().to_string();
    let word = |it: &dyn Debug| format!("{it:?}").to_lowercase();
    let topics = args
        .topic
        .iter()
        .map(|(name, count)| count.map_or(name.clone(), |it| format!("{name}:{it}")));
    let options = [
        ("input", list(&args.input)),
        ("output", list(&args.output)),
        ("topic", list(&Vec::from_iter(topics))),
        ("group", args.group.clone()),
        ("records", args.records.map(|it| it.to_string())),
        ("records-from", args.records_from.as_deref().map(path)),
        ("records-format", args.records_format.map(|it| word(&it))),
        ("key-separator", args.key_separator.clone()),
        ("records-command", args.records_command.clone()),
        ("setup", args.setup.clone()),
        ("verify", args.verify.clone()),
        ("listen", args.listen.map(|it| it.to_string())),
        ("seed", args.seed.map(|it| it.to_string())),
        ("partitions", args.partitions.map(|it| it.to_string())),
        ("compare", args.compare.map(|it| word(&it))),
        ("compare-with", args.compare_with.clone()),
        ("artifacts", args.artifacts.as_deref().map(path)),
        ("budget", args.budget.map(time)),
        ("hold", args.hold.map(time)),
        ("stall-timeout", args.stall_timeout.map(time)),
        ("repeat", repeats.map(|it| it.to_string())),
    ];
    let settings = args.set.iter().map(|it| ("set", Some(it.clone())));
    let mut line = "fencepost chaos".to_owned();
    for (name, value) in options.into_iter().chain(settings) {
        let separator = |it: &str| if it.starts_with('-') { '=' } else { ' ' };
        line.extend(value.map(|it| format!(" --{name}{}{}", separator(&it), quote(&it))));
    }
    // It also sets the default of --hold.
    line.extend(args.require_complete.then_some(" --require-complete"));
    line += &format!("{selection} --");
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

pub(super) fn outcome(report: &Report, args: &Chaos) -> Outcome {
    // Without an inconclusive run, only untested faults can make the test inconclusive, as after Ctrl-C.
    let needs_every_fault = args.require_complete
        || report.verdict == Verdict::Inconclusive
            && runs(report, Status::Inconclusive).count() == 0;
    let case = |run: &Run| {
        let verdict = match run.status {
            Status::Passed | Status::Hung => Judged::Held,
            Status::Failed => Judged::Violated,
            Status::Untested if !needs_every_fault => Judged::Skipped,
            _ => Judged::Inconclusive,
        };
        let reason = match run.violations.first() {
            Some(violation) if run.status == Status::Failed => &violation.message,
            _ => run.reason.as_deref().unwrap_or_default(),
        };
        let case = Case::new(name(run), verdict, reason).with_seconds(run.seconds);
        match is_notable(run) {
            true => case.with_details(&details(run, args)),
            false => case,
        }
    };
    let cases = report.runs.iter().map(case).collect();
    Outcome::new("fencepost chaos", cases).with_seconds(report.seconds)
}
