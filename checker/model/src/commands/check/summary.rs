//! The summary that ends `fencepost check`: counts, known violations, one counterexample, the verdict.

use super::report::{Report, RunReport, Violation};
use super::{cross_check, fault_coverage, fault_sampling, repair, text};
use crate::args::{Check, CheckProfile, Mode, RulesArg};
use crate::defects::Defect;
use crate::exit::Failure;
use crate::model::{Model, Mutant};
use crate::numbers::{count, seconds, several};
use crate::output::bold;
use crate::regression::baseline;
use crate::traces::Cause;
use crate::{idle, warnings, wrap};
use fencepost_spec::scenario::{RuleSet, overflow};
use fencepost_spec::system::Id;
use std::collections::{BTreeMap, BTreeSet};

/// How many further violations are listed after the one that is shown.
const LISTED: usize = 6;

pub(super) fn of(args: &Check, report: &Report) -> Result<String, Failure> {
    let mutant = report.runs.first().and_then(|run| run.target.mutant);
    let mut out = format!("{}\n\n", bold(&title(args, mutant, report)));
    out.extend(
        RuleSet::ALL
            .into_iter()
            .filter_map(|rules| tally(report, rules)),
    );
    out.extend(engine_note(report));
    out.extend(cross_check::summary(&report.runs));
    out.extend(report.note.map(|note| format!("\n{note}\n")));
    out += &fault_coverage::summary(report);
    out.extend(
        report
            .runs
            .iter()
            .map(|run| fault_sampling::summary(&run.together)),
    );
    let known: Vec<_> = report.violations().filter(|it| it.known).collect();
    if args.is_of_all() && mutant.is_none() && !known.is_empty() {
        out += &match args.profile {
            CheckProfile::Default | CheckProfile::Nightly if args.rules.is_fencepost() => {
                remaining(&known)
            }
            CheckProfile::Default | CheckProfile::Nightly => by_scenario(&known),
            CheckProfile::Pairs | CheckProfile::Triples => by_cause(&known),
        };
    }
    let mut shown: Vec<_> = report
        .violations()
        .filter(|it| !it.known || !args.is_of_all())
        .collect();
    shown.sort_by_key(|it| {
        (
            it.known,
            !kills_mutant(it),
            Defect::rank(it.target(), it.found.property),
            // An application only observes the consequences of S9, which other properties describe.
            it.found.property == Id::S9,
            it.path.steps,
        )
    });
    let mut seen = BTreeSet::new();
    shown.retain(|it| seen.insert((it.property, it.target().title())));
    if let Some((first, others)) = shown.split_first() {
        let has_it = |run: &&RunReport| run.violations.iter().any(|it| std::ptr::eq(it, *first));
        let run = report
            .runs
            .iter()
            .find(has_it)
            .expect("the run of a violation");
        let counterexample = text::counterexample(first, &run.comparison, false)?;
        out += &format!("\n{counterexample}{}", list(others));
    }
    out += &conclusion(args, mutant, report, &shown);
    if shown.is_empty()
        && let Some(example) = known.iter().find(|it| it.target().rules != RuleSet::Tv1)
    {
        out += &format!("See one:  {}\n", example.explore);
    }
    Ok(out)
}

/// The repairs, the warnings and the verdict.
fn conclusion(
    args: &Check,
    mutant: Option<&Mutant>,
    report: &Report,
    shown: &[&Violation],
) -> String {
    let mut out = String::new();
    repair::summary(&mut out, &report.runs);
    for run in report.runs.iter().filter(|run| !run.ok) {
        for problem in run.problems() {
            out += &format!("\n{} {}: {problem}\n", run.scenario, run.rules);
        }
    }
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
    let modification = mutant
        .map(|it| it.id.to_owned())
        .into_iter()
        .chain(args.inputs.title())
        .reduce(|mutant, changes| format!("{mutant} with {changes}"))
        .map(|change| change + &further_changes(args, report));
    let is_modified = |run: &RunReport| run.target.modification().is_some();
    if !args.is_of_all() && report.is_ok() && report.runs.iter().any(is_modified) {
        out += &assumptions(report);
    }
    let verdict = verdict(modification, report, shown);
    let (states, time) = (count(report.distinct), seconds(report.seconds));
    out += &format!(
        "\n{}\n",
        bold(&format!("{verdict}. {states} states in {time}"))
    );
    out
}

fn title(args: &Check, mutant: Option<&Mutant>, report: &Report) -> String {
    let mut runs = several(report.runs.len(), "run");
    runs.extend(args.shard.map(|shard| format!(" (shard {shard})")));
    let incomplete = report
        .runs
        .iter()
        .filter(|it| it.stats.incomplete.is_some());
    let scope = match (args.mode(), incomplete.count()) {
        (Mode::Simulate, _) => format!("random walks of {runs}"),
        (Mode::Bfs | Mode::Dfs, 0) => format!("every reachable state of {runs}"),
        (Mode::Bfs | Mode::Dfs, stopped) => format!("{stopped} of {runs} stopped early"),
    };
    if let Some(mutant) = mutant {
        return format!(
            "{}: {}\nWith this mutant: {scope}",
            mutant.id,
            Cause::from(mutant)
        );
    }
    let files = args
        .inputs
        .files
        .iter()
        .map(|file| file.display().to_string());
    let names: Vec<_> = args.scenarios.iter().cloned().chain(files).collect();
    let subject = match names.is_empty() {
        true if args.rules.variant().is_some() && args.rules != RulesArg::Tv2Fixed => {
            "Kafka transactions".to_owned()
        }
        true => "Kafka 4.4.0 transactions".to_owned(),
        false => names.join(", "),
    };
    let changes = args.inputs.title().map(|it| format!(" with {it}"));
    let fixed = args
        .rules
        .variant()
        .map_or(String::new(), |name| format!(" under {name}"));
    format!("{subject}{fixed}{}: {scope}", changes.unwrap_or_default())
}

/// The `rule:` lines of the scenarios that decide the verdict. The comparison removes them too, so they share the credit and the blame.
fn further_changes(args: &Check, report: &Report) -> String {
    let given = Vec::from_iter(
        args.inputs
            .settings()
            .iter()
            .flatten()
            .map(ToString::to_string),
    );
    let decides = |run: &&RunReport| !run.ok || report.is_ok() && !run.repaired.is_empty();
    let own = report.runs.iter().filter(decides).flat_map(|run| {
        let compared = baseline(run.target).changed_rules();
        run.target
            .changed_rules()
            .into_iter()
            .filter(move |rule| !compared.contains(rule))
    });
    let own = Vec::from_iter(BTreeSet::from_iter(
        own.filter(|rule| !given.contains(rule)),
    ));
    match own.is_empty() {
        true => String::new(),
        false => format!(" together with the scenario's {}", own.join(", ")),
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
    let runs = || {
        report
            .runs
            .iter()
            .filter_map(|run| Some((run, run.idle.as_ref()?)))
    };
    let warnings =
        idle::warnings(runs().flat_map(|(run, idle)| idle.iter().map(|it| (run.target, it))));
    let is_partial = runs().any(|(run, idle)| !idle.is_empty() && run.stats.incomplete.is_some());
    match (warnings.is_empty(), is_partial) {
        (true, _) => warnings,
        (false, false) => format!("\n{warnings}"),
        (false, true) => {
            format!("\n{warnings}These warnings cover only the states that were searched.\n")
        }
    }
}

/// What a search by stateright covers.
fn engine_note(report: &Report) -> Option<String> {
    let engine = report.runs.first()?.engine?;
    let mut note = format!("\nSearched by {engine}, on the actor model.\n");
    let disabled = report.runs.iter().flat_map(|run| &run.disabled_reductions);
    let disabled = Vec::from_iter(BTreeSet::from_iter(disabled.copied()));
    if !disabled.is_empty() {
        note += &format!("Reductions not applied: {}.\n", disabled.join("; "));
    }
    Some(note)
}

fn tally(report: &Report, rules: RuleSet) -> Option<String> {
    let runs = report.runs.iter().filter(|run| run.target.rules == rules);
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
        + &part("with violations that Kafka allows here", has_only_waived)
        + &part("with new violations", |run| {
            !run.unexpected.is_empty() && !has_only_waived(run)
        })
        + &part("incomplete", |run| run.stats.incomplete.is_some());
    (!parts.is_empty()).then(|| format!("  {:<21}{parts}\n", long_name(rules)))
}

fn long_name(rules: RuleSet) -> &'static str {
    match rules {
        RuleSet::Tv1 => "transaction.version 1",
        RuleSet::Tv2 => "transaction.version 2",
        RuleSet::Upgrade => "upgrade from 1 to 2",
    }
}

/// The known violations of the newest rule set that has any: TV1 has too many to list by default.
fn by_scenario(known: &[&Violation]) -> String {
    let under = |rules| {
        known
            .iter()
            .copied()
            .filter(move |it| it.target().rules == rules)
    };
    let newest = [RuleSet::Tv2, RuleSet::Upgrade]
        .into_iter()
        .find(|it| under(*it).next().is_some());
    let rules = newest.unwrap_or(RuleSet::Tv1);
    // An overflow variant adds nothing to the line of its original.
    let listed = BTreeSet::from_iter(under(rules).map(|it| it.target().scenario.name));
    let is_repeated =
        |name| overflow::original(name) != name && listed.contains(overflow::original(name));
    let known = Vec::from_iter(under(rules).filter(|it| !is_repeated(it.target().scenario.name)));
    let name = |it: &Violation| it.target().scenario.name;
    let width = known.iter().map(|it| name(it).len()).max().unwrap_or(0);
    let mut out = format!("\nKnown violations under {}:\n", long_name(rules));
    for group in known.chunk_by(|a, b| name(a) == name(b)) {
        out += &wrap::after(&format!("  {:<width$} ", name(group[0])), &cause(group[0]));
    }
    out
}

fn grouped_by_cause<'a>(known: &[&'a Violation]) -> BTreeMap<String, Vec<&'a Violation>> {
    let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for violation in known {
        groups.entry(cause(violation)).or_default().push(*violation);
    }
    groups
}

/// Every cause of our broker's violations, under any rule set.
fn remaining(known: &[&Violation]) -> String {
    let mut out = "\nViolations that our broker has, by cause:\n".to_owned();
    for (cause, group) in grouped_by_cause(known) {
        let scenarios = group.iter().map(|it| it.target().scenario.name);
        let scenarios = Vec::from_iter(BTreeSet::from_iter(scenarios)).join(", ");
        out += &wrap::after("  ", &format!("{cause}."));
        out += &wrap::after("    ", &format!("{scenarios}: {}", properties(&group)));
    }
    out
}

fn by_cause(known: &[&Violation]) -> String {
    let groups = grouped_by_cause(known);
    let mut out = "\nKnown violations, by cause:\n".to_owned();
    for (cause, group) in groups.iter().filter(|(cause, _)| !cause.is_empty()) {
        out += &format!(
            "  {cause}: {} in {}\n",
            properties(group),
            several(group.len(), "counterexample")
        );
    }
    out
}

fn cause(violation: &Violation) -> String {
    let cause = Cause::known(violation.target(), violation.found.property);
    cause.map(|it| it.to_string()).unwrap_or_default()
}

fn properties(violations: &[&Violation]) -> String {
    names(violations.iter().map(|it| it.found.property))
}

/// Each property once, as in "atomicity (S3), fencing (S5)".
fn names(ids: impl IntoIterator<Item = Id>) -> String {
    crate::output::property_names(BTreeSet::from_iter(ids).into_iter().map(Id::name))
}

fn list(others: &[&Violation]) -> String {
    let mut out = others
        .first()
        .map_or(
            "",
            |_| "\nAlso violated (to see one, change the Explorer's --at):\n",
        )
        .to_owned();
    for it in others.iter().take(LISTED) {
        let (scenario, rules) = (it.target().scenario.name, it.target().rules_name());
        out += &format!(
            "  {:<40} {scenario:<18} {rules:<8} {:>3} steps\n",
            properties(&[it]),
            it.path.steps
        );
    }
    if others.len() > LISTED {
        out += &format!(
            "  and {} more, of {} (--verbose)\n",
            others.len() - LISTED,
            properties(&others[LISTED..])
        );
    }
    out
}

fn verdict(modification: Option<String>, report: &Report, shown: &[&Violation]) -> String {
    let new: Vec<_> = shown.iter().copied().filter(|it| !it.known).collect();
    let repaired = report.runs.iter().flat_map(|run| &run.repaired);
    let (violated, repaired) = (
        properties(&new),
        names(repaired.filter_map(|id| Id::parse(id))),
    );
    let caused = Vec::from_iter(report.runs.iter().flat_map(|run| {
        let is_caused = |violation: &&Violation| {
            !violation.known && !run.comparison.unchanged.contains(&violation.found.property)
        };
        run.violations.iter().filter(is_caused)
    }));
    let masked = report.runs.iter().flat_map(|run| &run.comparison.masked);
    let masked = names(masked.copied());
    let caveat = match masked.is_empty() {
        true => String::new(),
        false => format!(", unless a known violation of {masked} hides it"),
    };
    let passed = if report.skipped().is_empty() {
        "OK"
    } else {
        "PARTIAL"
    };
    match (report.is_ok(), modification) {
        (true, change) if !repaired.is_empty() => {
            let change = change.as_deref().unwrap_or("this rule set");
            let remaining = match names(report.violations().map(|it| it.found.property)) {
                none if none.is_empty() => none,
                remaining => format!(". Still violated: {remaining}"),
            };
            format!(
                "{passed}: {change} repairs {repaired} and causes no new violation here{caveat}{remaining}"
            )
        }
        (true, Some(change)) => format!("{passed}: {change} causes no new violation here{caveat}"),
        (true, None) if !masked.is_empty() => format!("{passed}: no new violation here{caveat}"),
        (true, None) if shown.is_empty() => format!("{passed}: nothing unexpected"),
        (true, None) => format!("{passed}: only known violations"),
        (false, _) if new.is_empty() => {
            match report.runs.iter().any(|it| lacks_expected_result(&it)) {
                true => "FAILED: see above".to_owned(),
                false => "INCONCLUSIVE: see above".to_owned(),
            }
        }
        (false, Some(mutant))
            if new
                .iter()
                .any(|it| kills_mutant(it) && it.target().changed_rules().is_empty()) =>
        {
            format!("FOUND: {mutant} violates {violated}, as expected of this mutant")
        }
        (false, Some(change)) if caused.is_empty() => {
            format!("FOUND: unexpected violation of {violated}, also without {change}")
        }
        (false, Some(change)) => format!("FOUND: {change} violates {}", properties(&caused)),
        (false, None) if new.iter().all(|it| is_waived(it)) => {
            format!(
                "FOUND: violation of {violated}, as expected in this scenario: Kafka does not promise it with these faults and scripts"
            )
        }
        (false, None) => format!("FOUND: unexpected violation of {violated}"),
    }
}

/// Whether a complete search failed without a new violation: it lacks a known one, or its faults do not interact as declared.
fn lacks_expected_result(run: &&RunReport) -> bool {
    !run.ok && run.unexpected.is_empty() && run.stats.incomplete.is_none()
}

fn has_only_waived(run: &&RunReport) -> bool {
    let mut new = run.violations.iter().filter(|it| !it.known);
    !run.unexpected.is_empty() && new.all(is_waived)
}

/// Whether the rules are unchanged, and the scenario has a fault or a script under which Kafka does not promise the property.
fn is_waived(violation: &Violation) -> bool {
    let target = violation.target();
    let run = target.entry().filter(|_| target.modification().is_none());
    run.zip(violation.found.property.released())
        .is_some_and(|((entry, rules), id)| entry.scenario(rules).waiver(id).is_some())
}

/// Whether it is the violation that the mutant's plan expects.
fn kills_mutant(violation: &Violation) -> bool {
    let target = violation.target();
    target.mutant.is_some()
        && target
            .expected_violations()
            .contains(&violation.found.property)
}
