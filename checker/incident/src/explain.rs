//! `fencepost explain`: finds a model trace that explains a recording or Kafka tool output.

use crate::args::Explain;
use crate::causes::{Cause, Causes, causes};
use crate::evidence::{Anomalies, Evidence, Open, Query, Rejection, printable};
use fencepost_model::commands::find::{result_text, runs};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::numbers::{count, several};
use fencepost_model::output::{bold, print_json, print_text};
use fencepost_model::reachability::Report;
use fencepost_spec::condition::Condition;
use fencepost_spec::system::Fault;
use serde::Serialize;
use std::fmt::Write;

/// The default state limit per scenario: the traces of real incidents are short.
const STATES: u64 = 50_000;
/// How many alternative causes are printed.
const OTHERS: usize = 4;

#[derive(Default, Serialize)]
struct Explained {
    file: String,
    /// The open transactions that the file shows.
    open: Vec<Open>,
    /// The requests that failed with a non-retriable error.
    refused: Vec<String>,
    #[serde(flatten)]
    anomalies: Anomalies,
    /// The numbers of the lines that could not be parsed.
    skipped_lines: Vec<usize>,
    /// The mapping from the model's names to those in the file.
    names: Vec<String>,
    /// The number of IDs and partitions omitted from the query in favour of more severe ones.
    left_out: usize,
    /// The most likely trace for each rule set, if any.
    ways: Vec<Explanation>,
    /// Notes on the model's limitations.
    notes: Vec<String>,
    /// The state limit of each run.
    max_states: Option<u64>,
}

#[derive(Serialize)]
struct Explanation {
    #[serde(flatten)]
    report: Report,
    /// The faults in the trace.
    faults: Vec<&'static str>,
    /// Alternative causes.
    others: Vec<Other>,
}

#[derive(Serialize)]
struct Other {
    faults: Vec<&'static str>,
    /// A human-readable description of the faults.
    #[serde(skip)]
    faults_text: String,
    scenario: String,
    steps: usize,
    #[serde(rename = "says")]
    description: String,
}

const OVERDUE: &str = "The transaction is past its timeout. A coordinator normally aborts it within seconds: check the \
                       coordinator's log.";
const STUCK: &str = "Check what may block the brokers: a partition without a leader, an unresponsive broker, a full disk.";
const NOT_FOUND: &str =
    "None of the searched scenarios reaches this state. Other workloads or more faults may.";
const INCONCLUSIVE: &str =
    "Inconclusive: no trace was found, but a search stopped at its limit or no scenario applies.";

/// Runs the command.
pub fn run(args: &Explain, json: bool, progress: bool) -> Result<Exit, Failure> {
    let evidence = Evidence::read(&args.file)?;
    let mut text = evidence.text();
    let mut report = Explained {
        file: args.file.display().to_string(),
        notes: evidence.notes(),
        anomalies: evidence.anomalies,
        open: evidence.open,
        refused: evidence.refused.iter().map(Rejection::text).collect(),
        skipped_lines: evidence.skipped,
        ..Explained::default()
    };
    let notes = report
        .notes
        .iter()
        .fold(String::new(), |all, it| all + it + "\n");
    text += &notes;
    let exit = match evidence.query {
        Ok(query) => {
            search(args, &query, progress, &mut report, &mut text)?;
            conclude(&query, &mut report, &mut text)
        }
        Err(all_clear) => {
            text = format!("{}{all_clear}\n{notes}", report.anomalies.text());
            report.notes.push(all_clear);
            report.anomalies.exit().unwrap_or(Exit::AsExpected)
        }
    };
    match json {
        true => print_json(exit == Exit::AsExpected, &report)?,
        false => print_text(&text)?,
    }
    Ok(exit)
}

/// Searches each rule set for the first of the conditions that it can reach.
fn search(
    args: &Explain,
    query: &Query,
    progress: bool,
    report: &mut Explained,
    text: &mut String,
) -> Result<(), Failure> {
    let conditions = query.conditions()?;
    let mut limits = args.limits.clone();
    if !limits.bound_anything() {
        limits.max_states = Some(STATES);
    }
    report.max_states = limits.max_states;
    report.names = query.names();
    report.left_out = query.left_out();
    let _ = writeln!(text, "\n{}", bold("Possible causes in the model"));
    text.extend(report.names.iter().map(|it| printable(it) + "\n"));
    if report.left_out > 0 {
        let _ = writeln!(
            text,
            "Further IDs and partitions, not searched for: {}",
            report.left_out
        );
    }
    let all = runs(&args.scenarios, args.rules, &args.inputs)?;
    for set in args.rules.sets() {
        let runs = all.iter().filter(|(_, rules)| *rules == set).cloned();
        if runs.clone().next().is_none() {
            continue;
        }
        let find = |condition| causes(condition, runs.clone(), query.seen(), &limits, progress);
        let (mut condition, mut found) = (&conditions[0], find(&conditions[0])?);
        for narrower in &conditions[1..] {
            if found.causes.is_empty()
                && let partial = find(narrower)?
                && !partial.causes.is_empty()
            {
                (condition, found) = (narrower, partial);
                let note = format!(
                    "No {} trace was found for all facts together; this one explains a part.",
                    set.name()
                );
                let _ = writeln!(text, "\n{note}");
                report.notes.push(note);
            }
        }
        let _ = write!(text, "\n{}: ", set.name());
        report
            .ways
            .push(explanation(condition, found, args.verbose, text));
    }
    Ok(())
}

fn conclude(query: &Query, report: &mut Explained, text: &mut String) -> Exit {
    let any = |test: fn(&Report) -> bool| {
        report
            .ways
            .iter()
            .any(|explanation| test(&explanation.report))
    };
    let (exit, verdict) = if any(|it| it.steps.is_some()) {
        (Exit::AsExpected, None)
    } else if any(|it| !it.incomplete.is_empty()) || !any(|it| it.searched > 0) {
        (Exit::Usage, Some(INCONCLUSIVE))
    } else {
        (Exit::Finding, Some(NOT_FOUND))
    };
    let stuck = (verdict.is_some() && query.lasts()).then_some(STUCK);
    for note in [query.is_overdue().then_some(OVERDUE), verdict, stuck]
        .into_iter()
        .flatten()
    {
        let _ = writeln!(text, "\n{note}");
        report.notes.push(note.to_owned());
    }
    if let Some(states) = report.max_states {
        let _ = writeln!(
            text,
            "\nEach search was limited to {} states; --max-states N raises the limit.",
            count(states)
        );
    }
    exit
}

/// Appends the most likely trace to `text`, and returns it with the alternative causes.
fn explanation(
    condition: &Condition,
    all: Causes,
    verbose: bool,
    text: &mut String,
) -> Explanation {
    let mut causes = all.causes.into_iter();
    let first = causes.next();
    let others: Vec<Other> = causes.map(|it| other(&it)).collect();
    let faults = first.as_ref().map_or_else(Vec::new, |it| names(&it.faults));
    let faults_text = first.as_ref().map(faults_text);
    let (found, report) = match first {
        Some(first) => (Some(first.found), first.report),
        None => (None, Report::empty(condition)),
    };
    let report = Report {
        searched: all.searched,
        distinct: all.distinct,
        incomplete: all.incomplete,
        ..report
    };
    *text += &result_text(&report, found.as_ref(), verbose);
    if let Some(faults_text) = faults_text {
        let _ = writeln!(text, "  Faults:  {faults_text}");
    }
    for it in others.iter().take(OTHERS) {
        let _ = writeln!(
            text,
            "      or:  {} ({}, {}: {})",
            it.faults_text,
            it.scenario,
            several(it.steps, "step"),
            it.description
        );
    }
    Explanation {
        report,
        faults,
        others,
    }
}

fn names(faults: &[Fault]) -> Vec<&'static str> {
    faults.iter().map(|it| it.name()).collect()
}

/// Describes the faults in a trace.
fn faults_text(cause: &Cause) -> String {
    const SECOND_INSTANCE: &str = "another instance takes over the transactional ID";
    let faults = names(&cause.faults).join(", ");
    match (faults.is_empty(), cause.has_second_instance) {
        (true, true) => format!("none; {SECOND_INSTANCE}"),
        (true, false) => "none; normal operation reaches this state".to_owned(),
        (false, true) => format!("{faults}, and {SECOND_INSTANCE}"),
        (false, false) => faults,
    }
}

fn other(cause: &Cause) -> Other {
    let scenario = &cause.found.run.0;
    Other {
        faults: names(&cause.faults),
        faults_text: faults_text(cause),
        scenario: scenario.name.clone(),
        steps: cause.found.actions.len(),
        description: scenario.description.clone(),
    }
}
