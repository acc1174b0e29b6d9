//! The summary that ends `fencepost check`: what holds, the known defects or one counterexample, and the verdict.

use super::defect_list::{self, properties};
use super::report::{Report, RunReport, Violation};
use super::subject::{self, Subject};
use super::{cross_check, faults, guarantees, hidden_defects, invariants, repair, text};
use crate::args::{Check, Mode, RulesArg};
use crate::defects::{Defect, Summary};
use crate::exit::Failure;
use crate::model::{Model, Mutant, Target};
use crate::numbers::{count, seconds, several};
use crate::output::bold;
use crate::regression::baseline;
use crate::traces::Cause;
use crate::{idle, warnings, wrap};
use fencepost_junit::Outcome;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec_models::scenarios::pairs::{FaultCombination, Faults};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// How many further violations are listed after the one that is shown.
const LISTED: usize = 6;

pub(super) fn of(args: &Check, report: &Report, outcome: &Outcome) -> Result<String, Failure> {
    let mut out = opening(args, report);
    if let Some((first, others)) = shown(args, report).split_first() {
        let counterexample = text::counterexample(first, false)?;
        out += &format!("\n{counterexample}{}", list(others, first.defect));
    }
    Ok(out + &details(args, report, outcome)? + &conclusion(args, report, outcome))
}

/// The mutant that every run has.
fn mutant_of(report: &Report) -> Option<&'static Mutant> {
    let mutant = report.runs.first()?.target.mutant;
    mutant.filter(|it| report.runs.iter().all(|run| run.mutant == Some(it.id)))
}

/// What was searched, and how many runs had each result.
pub(super) fn opening(args: &Check, report: &Report) -> String {
    let mutant = mutant_of(report);
    let mut out = format!("{}\n\n", bold(&title(args, mutant, report)));
    if args.is_of_all() {
        out += &guarantees::table(args, report);
        if !report.runs_of(Subject::Fencepost).is_empty() {
            out += &defect_list::limits(args.verbose);
        }
        if mutant.is_none() && args.inputs.changes.is_empty() {
            out += &defect_list::of(args, report);
        }
        out += &other_runs(report);
    } else {
        out.extend(report.by_rules().iter().map(|runs| tally(runs)));
    }
    out.extend(engine_note(report));
    out.extend(cross_check::summary(&report.runs));
    out.extend(report.note.map(|note| format!("\n{note}\n")));
    out += &fault_coverage(report);
    out.extend(report.runs.iter().map(|run| faults::summary(&run.together)));
    out
}

/// The number of fault combinations that interacted in some run.
fn fault_coverage(report: &Report) -> String {
    let mut sets: BTreeMap<Faults, bool> = BTreeMap::new();
    for run in &report.runs {
        if let Some(combination) = run.target.scenario.entry().and_then(FaultCombination::of) {
            let met = run.met.as_ref().is_some_and(|met| met.states > 0);
            *sets.entry(combination.faults).or_default() |= met;
        }
    }
    let mut text = String::new();
    for (size, label) in [
        (1, "single faults were injected"),
        (2, "fault pairs interacted"),
        (3, "fault triples interacted"),
    ] {
        let of_size = sets.iter().filter(|(faults, _)| faults.count() == size);
        let met = of_size.clone().filter(|(_, met)| **met).count();
        if let all @ 1.. = of_size.count() {
            text += &format!("  {met} of {all} {label}\n");
        }
    }
    text
}

/// The violations to show, the most important first.
pub(super) fn shown<'a>(args: &Check, report: &'a Report) -> Vec<&'a Violation> {
    let mut shown = Vec::new();
    for run in &report.runs {
        shown.extend(run.violations.iter().map(|it| (run, it)));
    }
    shown.retain(|(_, it)| !it.known || !args.is_of_all());
    shown.sort_by_key(|(_, it)| {
        (
            it.known,
            !it.is_new(),
            // Its author has asked about it.
            !it.found.property.is_invariant(),
            it.requested.unwrap_or(usize::MAX),
            !it.kills_mutant(),
            Defect::rank(it.target(), it.found.property),
            // An application only observes the consequences of these, which other properties describe.
            matches!(it.found.property, Id::S4 | Id::S9),
            // Harm to data comes before an error.
            matches!(it.found.property, Id::S7 | Id::S15),
            it.path.steps,
        )
    });
    let mut seen = BTreeSet::new();
    shown.retain(|(run, it)| seen.insert((it.property, run.target.title())));
    shown.into_iter().map(|(_, violation)| violation).collect()
}

/// What follows the counterexamples: further defects, what has held, the repairs and the warnings.
pub(super) fn details(args: &Check, report: &Report, outcome: &Outcome) -> Result<String, Failure> {
    let mut out = String::new();
    if !args.is_of_all() {
        out += &hidden_defects::text(args, report)?;
        let held = guarantees::held(report);
        out.extend((!held.is_empty()).then(|| format!("\n{held}")));
        out += &invariants::summary(report);
    }
    out += &repair::summary(&report.runs);
    if !args.is_of_all() {
        out += &idle_warnings(report);
        if !report.warnings.is_empty() {
            out += &format!("\n{}", warnings::text(&report.warnings));
        }
    }
    out += &warnings::text(&report.ignored_flags);
    if !report.skipped().is_empty() {
        let skipped = Vec::from_iter(report.skipped()).join("; ");
        out += &format!("\nNot checked: {skipped}.\n");
    }
    let is_modified = |run: &RunReport| run.target.modification().is_some();
    if outcome.is_ok() && !args.is_of_all() && report.runs.iter().any(is_modified) {
        out += &assumptions(report);
    }
    if let Some(directory) = &args.traces
        && report.violations().next().is_some()
    {
        let directory = directory.display();
        out += &format!(
            "\nEach counterexample is saved in {directory}, as a trace and an HTML page.\n"
        );
    }
    Ok(out)
}

/// A line on the runs of a profile that say nothing about the selected rules.
fn other_runs(report: &Report) -> String {
    let count = |subject| report.runs_of(subject).len();
    let parts = [
        (Subject::Hybrid, "of Fencepost's journal, cluster and fence"),
        (Subject::Repair, "of a fix"),
    ];
    let parts = parts.iter().filter(|(subject, _)| count(*subject) > 0);
    let parts = parts.map(|(subject, what)| format!("{} {what}", several(count(*subject), "run")));
    match Vec::from_iter(parts).join("; ") {
        none if none.is_empty() => none,
        parts => wrap::lines(&format!("\nNot Kafka's: {parts}.\n")),
    }
}

/// Whether the result is the expected one, and what it establishes.
pub(super) fn conclusion(args: &Check, report: &Report, outcome: &Outcome) -> String {
    let (states, time) = (count(report.distinct), seconds(report.seconds));
    if !outcome.is_ok() {
        return format!("\nSearched {states} states in {time}.\n{}", outcome.text());
    }
    let modification = mutant_of(report)
        .map(|it| it.id.to_owned())
        .into_iter()
        .chain(args.inputs.title())
        .reduce(|mutant, changes| format!("{mutant} with {changes}"))
        .map(|change| change + &further_changes(args, report));
    let verdict = established(args, modification, report);
    let line = format!("{verdict}. {states} states in {time}");
    format!("\n{}\n", bold(&line))
}

fn title(args: &Check, mutant: Option<&Mutant>, report: &Report) -> String {
    let counted = match args.is_of_all() {
        true => [Subject::Fencepost, Subject::Kafka]
            .map(|it| report.runs_of(it))
            .concat(),
        false => Vec::from_iter(&report.runs),
    };
    let mut runs = several(counted.len(), "run");
    runs.extend(args.shard.map(|shard| format!(" (shard {shard})")));
    let incomplete = counted.iter().filter(|it| it.stats.incomplete.is_some());
    let scope = match (args.mode(), incomplete.count()) {
        (Mode::Simulate, _) => format!("random walks of {runs}"),
        (Mode::Bfs | Mode::Dfs, 0) => format!("every reachable state of {runs}"),
        (Mode::Bfs | Mode::Dfs, stopped) => format!("{stopped} of {runs} stopped early"),
    };
    if let Some(mutant) = mutant {
        let cause = Cause::from(mutant);
        return format!("{}: {cause}\nWith this mutant: {scope}", mutant.id);
    }
    let mut names = args.scenarios.clone();
    names.extend(args.inputs.files.iter().map(|it| it.display().to_string()));
    let mut subject = match names.is_empty() {
        true if subject::is_about_both(args) => "Fencepost and Kafka 4.4.0".to_owned(),
        true if subject::is_about_kafka(args) => "Kafka 4.4.0 transactions".to_owned(),
        true if args.rules == RulesArg::Trunk && args.inputs.changes.is_empty() => {
            "Kafka transactions".to_owned()
        }
        true => "Transactions".to_owned(),
        // The Explorer passes the text of a scenario file as its name.
        false if names[0].contains('\n') => "This scenario".to_owned(),
        false => names.join(", "),
    };
    subject.extend(args.rules.variant().map(|name| format!(" under {name}")));
    subject.extend(args.inputs.title().map(|it| format!(" with {it}")));
    format!("{subject}: {scope}")
}

/// The `rule:` lines of the scenarios that are repaired. The comparison removes them too, so they share the credit.
fn further_changes(args: &Check, report: &Report) -> String {
    let given = args.inputs.settings().unwrap_or_default();
    let mut own = BTreeSet::new();
    for run in report.runs.iter().filter(|run| !run.repaired.is_empty()) {
        let compared = baseline(&run.target);
        let is_own = |rule: &&_| !compared.settings().contains(rule) && !given.contains(rule);
        let rules = run.target.settings().iter().filter(is_own);
        own.extend(rules.map(ToString::to_string));
    }
    match own.is_empty() {
        true => String::new(),
        false => format!(" together with the scenario's {}", own.iter().join(", ")),
    }
}

/// A changed rule may pass only because the scenario assumes away what the rule is for.
fn assumptions(report: &Report) -> String {
    let of = |run: &RunReport| run.target.model().assumptions();
    let all = BTreeSet::from_iter(report.runs.iter().flat_map(of));
    let lines = String::from_iter(all.iter().map(|it| format!("  {it}\n")));
    match lines.is_empty() {
        true => lines,
        false => format!("\nThe change was tested under these assumptions:\n{lines}"),
    }
}

fn idle_warnings(report: &Report) -> String {
    let mut all = Vec::new();
    for run in &report.runs {
        all.extend(run.idle.iter().flatten().map(|it| (run, it)));
    }
    if all.is_empty() {
        return String::new();
    }
    let mut text = idle::warnings(all.iter().map(|(run, it)| (&run.target, *it)));
    if all.iter().any(|(run, _)| run.stats.incomplete.is_some()) {
        text += "These warnings cover only the states that were searched.\n";
    }
    format!("\n{text}")
}

/// What a search by stateright covers.
fn engine_note(report: &Report) -> Option<String> {
    let engine = report.runs.first()?.engine?;
    let mut note = format!("\nSearched by {engine}, on the actor model.\n");
    let disabled = report.runs.iter().flat_map(|run| &run.disabled_reductions);
    let disabled = disabled.sorted().dedup().join("; ");
    if !disabled.is_empty() {
        note += &format!("Reductions not applied: {disabled}.\n");
    }
    Some(note)
}

/// A line for runs that have the same rules.
fn tally(runs: &[&RunReport]) -> String {
    let name = long_name(&runs[0].target);
    let runs = runs.iter().copied();
    let part = |label: &str, test: fn(&&RunReport) -> bool| match runs.clone().filter(test).count()
    {
        0 => String::new(),
        n => format!(" {n:>4} {label}"),
    };
    let parts = part("passed", |run| run.stats.verdict == "holds" && run.ok)
        + &part("with known violations", |run| {
            !run.violations.is_empty() && run.unexpected.is_empty() && !lacks_expected_result(run)
        })
        + &part("without the expected result", lacks_expected_result)
        + &part("with known defects", |run| {
            has_undeclared_defect(run) && !has_new_violation(run)
        })
        + &part("with violations outside the guarantees", |run| {
            !run.unexpected.is_empty() && !has_undeclared_defect(run) && !has_new_violation(run)
        })
        + &part("with new violations", has_new_violation)
        + &part("incomplete", |run| run.stats.incomplete.is_some());
    if parts.is_empty() {
        return parts;
    }
    format!("  {name:<21}{parts}\n")
}

fn long_name(target: &Target) -> &'static str {
    match target.rules {
        rules if target.rules_name() != rules.name() => target.rules_name(),
        RuleSet::Tv1 => "transaction.version 1",
        RuleSet::Tv2 => "transaction.version 2",
        RuleSet::Upgrade => "upgrade from 1 to 2",
    }
}

/// Each property once, as in "atomicity (S3), fencing (S5)".
fn names(report: &Report, ids: impl IntoIterator<Item = Id>) -> String {
    // Different scenarios give the same IDs to their invariants.
    let mut all = report.runs.iter().map(|run| run.target.invariants());
    let shared = all.next().filter(|first| all.all(|it| it == *first));
    let ids = BTreeSet::from_iter(ids).into_iter().map(Id::name);
    crate::output::names_among(shared.unwrap_or_default(), ids)
}

/// The violations besides the one that is shown, whose defect is `shown`.
fn list(others: &[&Violation], shown: Option<&Summary>) -> String {
    let mut out = match others.first().map(|it| it.saved.is_some()) {
        None => String::new(),
        Some(true) => "\nAlso violated:\n".to_owned(),
        Some(false) => "\nAlso violated (to see one, change the Explorer's --at):\n".to_owned(),
    };
    for it in others.iter().take(LISTED) {
        let (scenario, rules) = (it.target().scenario.name.as_str(), it.target().rules_name());
        // Another violation of the same run may have another cause.
        let is_other = |defect: &&Summary| shown.is_none_or(|it| it.number != defect.number);
        let (property, steps) = (properties(&[it]), it.path.steps);
        out += &format!("  {property:<40} {scenario:<18} {rules:<8} {steps:>3} steps\n");
        if let Some(defect) = it.defect.filter(is_other) {
            out += &format!("    by {defect}\n");
        }
    }
    if let Some(rest @ [_, ..]) = others.get(LISTED..) {
        let (more, properties) = (rest.len(), properties(rest));
        out += &format!("  and {more} more, of {properties} (--verbose)\n");
    }
    out
}

/// What a check that has passed establishes.
fn established(args: &Check, modification: Option<String>, report: &Report) -> String {
    let repaired = report.runs.iter().flat_map(|run| &run.repaired);
    let repaired = names(report, repaired.filter_map(|id| Id::parse(id)));
    let masked = report.runs.iter().flat_map(|run| &run.comparison.masked);
    let masked = names(report, masked.copied());
    let caveat = match masked.is_empty() {
        true => String::new(),
        false => format!(", unless a known violation of {masked} hides it"),
    };
    let passed = if invariants::is_all_checked(report) {
        "OK"
    } else {
        "PARTIAL"
    };
    let shows_none = args.is_of_all() || report.violations().next().is_none();
    let is_whole = args.scenarios.is_empty() && args.shard.is_none() && passed == "OK";
    let keeps_every_guarantee = is_whole && subject::is_about_both(args);
    match modification {
        change if !repaired.is_empty() => {
            let change = change.as_deref().unwrap_or("this rule set");
            let remaining = match names(report, report.violations().map(|it| it.found.property)) {
                none if none.is_empty() => none,
                remaining => format!(". Still violated: {remaining}"),
            };
            format!(
                "{passed}: {change} repairs {repaired} and causes no new violation here{caveat}{remaining}"
            )
        }
        Some(change) => format!("{passed}: {change} causes no new violation here{caveat}"),
        None if !masked.is_empty() => format!("{passed}: no new violation here{caveat}"),
        None if keeps_every_guarantee => format!("{passed}: Fencepost keeps every guarantee"),
        None if shows_none => format!("{passed}: nothing unexpected"),
        None => format!("{passed}: only known violations"),
    }
}

/// Whether a complete search failed without a new violation: it lacks a known one, or its faults do not interact as declared.
fn lacks_expected_result(run: &&RunReport) -> bool {
    !run.ok && run.unexpected.is_empty() && run.stats.incomplete.is_none()
}

fn has_new_violation(run: &&RunReport) -> bool {
    run.violations.iter().any(Violation::is_new)
}

fn has_undeclared_defect(run: &&RunReport) -> bool {
    let mut violations = run.violations.iter();
    violations.any(|it| !it.known && it.defect.is_some())
}
