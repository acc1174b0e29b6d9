//! `fencepost conform`: runs the production state machines in lockstep with the model.

use super::conform_plan::{Comparison, Outcome, of_one_producer, selected};
use super::conform_summary::{self, Coverage, Row};
use super::{
    conform_broker, conform_coordinator, conform_divergence, conform_journal, conform_scenarios,
};
use crate::args::{Conform, ConformProfile};
use fencepost_conformance::journal_replay::Replay;
use fencepost_conformance::suite::Format;
use fencepost_conformance::suite::{self as cases, CaseResult, InProcessReport};
use fencepost_junit as junit;
use fencepost_lockstep::{self as lockstep, Deviation, Report, Run};
use fencepost_model::args::Shard;
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::Kind;
use fencepost_model::output::{bold, print_json, print_text};
use fencepost_model::parallel::in_order;
use fencepost_model::reports;
use fencepost_model::select;
use fencepost_model::traces;
use fencepost_spec::scenario::{overflow, pairs};
use serde::Serialize;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use std::thread::available_parallelism;

#[derive(Serialize)]
struct Json<'a> {
    runs: Vec<Compared>,
    journal: Vec<Replay>,
    #[serde(skip_serializing_if = "Option::is_none")]
    walks: Option<Walks>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cases: Option<InProcessReport>,
    #[serde(skip_serializing_if = "Option::is_none")]
    coordinator: Option<fencepost_refinement::equivalence::Summary>,
    claim: String,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    warnings: &'a [String],
}

/// A run, with the size of the model that its `model_states` are a share of.
#[derive(Serialize)]
struct Compared {
    #[serde(flatten)]
    run: Run,
    reachable_states: u64,
    coverage: Coverage,
    /// The rules under which the model ran instead of Kafka's.
    deviations: Vec<Deviation>,
}

impl Compared {
    fn new(run: Run, reachable_states: u64, mut deviations: Vec<Deviation>) -> Self {
        deviations.extend(Deviation::met_in(&run));
        let coverage = if run.complete && deviations.iter().any(Deviation::excludes_steps) {
            Coverage::Excluded
        } else if run.complete && run.model_states == reachable_states {
            Coverage::Complete
        } else {
            Coverage::Partial
        };
        Self {
            run,
            reachable_states,
            coverage,
            deviations,
        }
    }

    fn row(&self, kind: Kind) -> Row<'_> {
        let run = &self.run;
        Row {
            kind,
            scenario: &run.scenario,
            coverage: self.coverage,
            is_bisimilar: self.coverage == Coverage::Complete && run.differing_responses() == 0,
            states: run.model_states,
            reachable_states: self.reachable_states,
            transitions: run.edges,
            crashes: run.crash_points.iter().map(|row| row.count).sum(),
            deviations: &self.deviations,
            exclusions: run.exclusions.iter().map(|row| row.what.as_str()).collect(),
        }
    }
}

/// The random walks of a profile.
#[derive(Serialize)]
struct Walks {
    seed: u64,
    steps: u64,
    divergence: Option<lockstep::Divergence>,
}

/// The number of walks per crowd scenario, and the seed of the first walk.
const WALKS: (u64, u64) = (2, lockstep::WALK_SEED);

/// Runs the command.
pub(super) fn run(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let files = |is_junit| {
        args.report
            .iter()
            .filter(move |file| (file.format == Format::Junit) == is_junit)
            .map(|file| &file.path)
    };
    reports::replacing(
        "conform",
        files(true).chain(&args.junit),
        files(false),
        || dispatch(args, json),
    )
}

fn dispatch(args: &Conform, json: bool) -> Result<Exit, Failure> {
    if let Some(classpath) = &args.kafka_classes {
        return super::conform_classes::run(args, classpath, json);
    }
    if !args.rule.is_empty() {
        let message =
            "--rule needs --kafka-classes; otherwise, add a line `rule: KEY=VALUE` to the scenario";
        return Err(Failure::Usage(message.to_owned()));
    }
    if args.rules == fencepost_model::args::RulesArg::Trunk {
        let message = "Fencepost's broker and the wire suite follow Kafka 4.4.0; --rules trunk applies only to the model";
        return Err(Failure::Usage(message.to_owned()));
    }
    if args.list {
        return conform_broker::list(args, json);
    }
    if let Some(bootstrap) = &args.probe {
        return conform_broker::probe(bootstrap, &args.client, json);
    }
    if let Some(bootstrap) = &args.bootstrap {
        return conform_broker::run_against(args, bootstrap, json);
    }
    if args.client.command_config.is_some() {
        return Err(Failure::Usage(
            "--command-config needs --bootstrap or --probe".to_owned(),
        ));
    }
    if let Some(configuration) = args.kafka {
        return conform_broker::run_against_kafka(args, configuration, json);
    }
    if args.serve {
        return conform_broker::run_against_serve(args, json);
    }
    if args.walk.is_some() {
        let message = "--walk requires --bootstrap HOST:PORT, --serve or --kafka CONFIGURATION";
        return Err(Failure::Usage(message.to_owned()));
    }
    let of_cases = args.level.is_some() || args.known_failures.is_some();
    if of_cases || args.parallel.is_some() || !args.report.is_empty() {
        let message = "--level, --parallel, --known-failures and --report require --bootstrap HOST:PORT, --serve or --kafka";
        return Err(Failure::Usage(message.to_owned()));
    }
    run_in_process(args, json)
}

fn run_in_process(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let (args, warnings) = &conform_scenarios::resolve(args)?;
    let comparisons = selected(args)?;
    let is_profile = args.names.iter().all(|name| overflow::is_selected_by(name));
    let must_be_whole = is_profile && args.profile != ConformProfile::Pairs;
    let is_cut = |it: &Compared| must_be_whole && it.coverage == Coverage::Partial;
    let print = |outcome: &Outcome<Compared>| {
        let (text, passed) = match outcome {
            Outcome::Lockstep(compared) => {
                let saved = save(args.traces.as_deref(), &compared.run)?;
                let text = match &compared.run.divergence {
                    Some(divergence) if !args.verbose => {
                        conform_divergence::text(&compared.run, divergence, saved.as_deref())
                    }
                    _ => text(compared),
                };
                (text, compared.run.is_ok() && !is_cut(compared))
            }
            Outcome::Replayed(replay) => {
                (conform_journal::text(replay), replay.divergence.is_none())
            }
        };
        // A profile, like `overflow`, has too many runs to print those that pass.
        if json || passed && (is_profile || !args.verbose) {
            Ok(())
        } else {
            print_text(&text)
        }
    };
    let threads = available_parallelism().map_or(1, usize::from);
    let work = |at: usize| Ok(compare(comparisons[at]));
    let outcomes = in_order(threads, comparisons.len(), work, print)?;
    let rows = outcomes
        .iter()
        .zip(&comparisons)
        .map(|(outcome, comparison)| match outcome {
            Outcome::Lockstep(compared) => compared.row(comparison.scenario.kind),
            Outcome::Replayed(replay) => conform_journal::row(comparison.scenario.kind, replay),
        });
    let rows = Vec::from_iter(rows);
    let summary = conform_summary::text(&rows, args.verbose);
    let established = conform_summary::established(&rows);
    let (mut compared, mut journal) = (Vec::new(), Vec::new());
    for outcome in outcomes {
        match outcome {
            Outcome::Lockstep(run) => compared.push(run),
            Outcome::Replayed(replay) => journal.push(replay),
        }
    }
    let report = Report::of(compared.iter().map(|it| it.run.clone()).collect());
    let replayed = journal.iter().all(|it| it.divergence.is_none());
    let claim = match (replayed, report.runs.is_empty() && !journal.is_empty()) {
        (false, _) => "The broker differs from the model.".to_owned(),
        (true, true) => conform_journal::claim(&journal),
        (true, false) if report.ok => {
            let claims = [
                report.claim(),
                share(&compared),
                conform_journal::claim(&journal),
            ];
            claims.join(" ").trim_end().to_owned()
        }
        (true, false) => report.claim(),
    };
    let beside = includes_large_scenarios(args) && args.shard.is_none_or(Shard::is_first);
    let walks = walks(args);
    let cases = beside
        .then(|| cases::judge_our_own(&cases::MUTATION))
        .transpose()
        .map_err(|error| Failure::Unreachable(error.to_string()))?;
    let strayed = walks.as_ref().and_then(|it| it.divergence.as_ref());
    let claim = strayed.map_or(claim, |_| "A random walk diverged.".to_owned());
    let passed = cases.as_ref().is_none_or(|it| it.bad.is_empty());
    let ok = report.ok && !compared.iter().any(is_cut) && strayed.is_none() && passed && replayed;
    let coordinator = conform_coordinator::compare(args);
    let differs = coordinator.iter().any(|it| it.difference.is_some());
    let (ok, claim) = if differs {
        (false, "The coordinator differs from the model.".to_owned())
    } else {
        (ok, claim)
    };
    if let Some(path) = &args.junit {
        let mut cases: Vec<_> = compared
            .iter()
            .map(|it| case(&it.run, is_cut(it)))
            .collect();
        let incomplete = compared
            .iter()
            .filter(|it| it.coverage != Coverage::Complete);
        cases.extend(incomplete.map(|it| remainder(&it.run)));
        cases.extend(journal.iter().map(conform_journal::case));
        cases.extend(coordinator.iter().map(conform_coordinator::case));
        if walks.is_some() {
            let failure = strayed.map(ToString::to_string);
            cases.push(junit::Case::new("random walks".to_owned(), 0.0, failure));
        }
        traces::write(path, &junit::report("fencepost conform", &cases, None))?;
    }
    if json {
        print_json(
            ok,
            &Json {
                runs: compared,
                journal,
                claim,
                warnings,
                walks,
                cases,
                coordinator,
            },
        )?;
    } else {
        if ok || is_profile {
            print_text(&summary)?;
        }
        if let Some(walks) = &walks {
            let (seed, steps) = (walks.seed, walks.steps);
            let verdict = strayed.map_or("agree".to_owned(), |found| format!("DIVERGED\n{found}"));
            print_text(&format!(
                "Random walks from seed {seed}, {steps} steps: {verdict}\n"
            ))?;
        }
        if let Some(coordinator) = &coordinator {
            print_text(&conform_coordinator::text(coordinator))?;
        }
        if let Some(cases) = &cases {
            let bad: String = cases.bad.iter().map(CaseResult::story).collect();
            print_text(&format!(
                "in-process broker over TCP: {} cases and walks passed, {} skipped, {} responses checked\n{bad}",
                cases.passed, cases.skipped, cases.exchanges
            ))?;
        }
        let warnings = fencepost_model::warnings::text(warnings);
        let verdict = if ok {
            format!("{established}\nOK: the implementation agrees with the model.")
        } else {
            "\nFAILED: conformance is not established; see the runs above.".to_owned()
        };
        print_text(&format!("{warnings}{verdict}\n"))?;
    }
    Ok(Exit::of_report(ok))
}

fn compare(comparison: Comparison) -> Outcome<Compared> {
    match comparison.run_counted() {
        Outcome::Replayed(replay) => Outcome::Replayed(replay),
        Outcome::Lockstep((run, reachable_states, deviations)) => {
            Outcome::Lockstep(Compared::new(run, reachable_states, deviations))
        }
    }
}

fn share(runs: &[Compared]) -> String {
    let compared: u64 = runs.iter().map(|it| it.run.model_states).sum();
    let reachable: u64 = runs.iter().map(|it| it.reachable_states).sum();
    let rules = runs.iter().flat_map(|it| &it.deviations).map(|it| it.rule);
    let rules = BTreeSet::from_iter(rules);
    let differing: u64 = runs.iter().map(|it| it.run.differing_responses()).sum();
    let share = match runs
        .iter()
        .filter(|it| it.coverage != Coverage::Complete)
        .count()
    {
        0 if differing == 0 => {
            format!("All {reachable} reachable states were compared, so the two are bisimilar.")
        }
        0 => format!(
            "All {reachable} reachable states were compared, and {differing} responses differed as the exclusions describe."
        ),
        cut => format!(
            "Only {compared} of {reachable} reachable states were compared, because exclusions end paths in {cut} of {} runs.",
            runs.len()
        ),
    };
    if rules.is_empty() {
        return share;
    }
    let rules = Vec::from_iter(rules).join(", ");
    format!("{share} Where Fencepost deliberately differs from Kafka, the model ran with {rules}.")
}

/// The mutation profile also covers scenarios that are too large to search.
fn includes_large_scenarios(args: &Conform) -> bool {
    args.names.is_empty() && args.profile == ConformProfile::Mutation
}

/// Samples the scenarios that the profile does not search.
fn walks(args: &Conform) -> Option<Walks> {
    if !args.names.is_empty() || !args.shard.is_none_or(Shard::is_first) {
        return None;
    }
    let (times, seed) = WALKS;
    let runs = |entry| select::runs_of(entry, args.rules);
    let result = match args.profile {
        ConformProfile::Default => lockstep::sample(runs, lockstep::SAMPLED_STEPS),
        ConformProfile::Nightly => lockstep::sample(runs, 4 * lockstep::SAMPLED_STEPS),
        ConformProfile::Mutation => lockstep::walk_crowds(times, seed, true),
        ConformProfile::Pairs => {
            let unsearched = pairs::scenarios()
                .filter(|it| it.is_extended() || !it.strike().is_some_and(of_one_producer));
            lockstep::sample_runs(unsearched.flat_map(runs), lockstep::SAMPLED_STEPS)
        }
    };
    let (steps, divergence) = match result {
        Ok(steps) => (steps, None),
        Err(found) => (0, Some(*found)),
    };
    Some(Walks {
        seed,
        steps,
        divergence,
    })
}

/// Saves the trace of a run's divergence, if a directory is given.
fn save(directory: Option<&Path>, run: &Run) -> Result<Option<PathBuf>, Failure> {
    let (Some(directory), Some(divergence)) = (directory, &run.divergence) else {
        return Ok(None);
    };
    let name = format!("{}_{}.trace", run.scenario.replace('-', "_"), run.rules);
    let path = directory.join(name);
    traces::write(&path, &divergence.to_string())?;
    Ok(Some(path))
}

fn text(
    Compared {
        run,
        reachable_states,
        coverage,
        deviations,
    }: &Compared,
) -> String {
    let mut text = format!(
        "{} under {}: {}. {} of {reachable_states} model states, {} steps compared, {} rejections as predicted, {} implementation states, {} \
         model states with more than one, {:.1} s\n",
        bold(&run.scenario),
        run.rules,
        match (&run.divergence, run.complete) {
            (Some(_), _) => "DIVERGED",
            (None, true) if *coverage == Coverage::Excluded =>
                "excluded by design, and agrees up to the fault",
            (None, true) => "agrees",
            (None, false) => "incomplete",
        },
        run.model_states,
        run.edges,
        run.refused_actions,
        run.impl_states,
        run.hidden_states,
        run.seconds
    );
    text += &Deviation::describe(deviations);
    let crashes: u64 = run.crash_points.iter().map(|row| row.count).sum();
    let _ = writeln!(
        text,
        "  {crashes} crash points recovered as in the model{}",
        of_kinds(run)
    );
    let properties = &run.properties;
    let _ = writeln!(
        text,
        "  properties checked on {} states and {} steps of the implementation: {} violated{}",
        properties.states,
        properties.steps,
        list(&properties.violated),
        if properties.ok && properties.violated.len() < properties.expected.len() {
            format!(
                ", as expected; Kafka's rules violate {} in the full scenario",
                list(&properties.expected)
            )
        } else if properties.ok {
            ", as expected".to_owned()
        } else {
            format!(", but the scenario declares {}", list(&properties.expected))
        }
    );
    for row in &run.hidden_reasons {
        let _ = writeln!(
            text,
            "  implementation states of one model state differ {} times: {}",
            row.count, row.what
        );
    }
    for row in &run.exclusions {
        let _ = writeln!(
            text,
            "  excluded {} times: {} ({})",
            row.count, row.what, row.reason
        );
    }
    if let Some(divergence) = &run.divergence {
        let _ = writeln!(text, "{divergence}");
    }
    text
}

/// The crash points by kind of write. Each was tested before, during (torn) and after the write.
fn of_kinds(run: &Run) -> String {
    let mut by_kind: Vec<(&str, u64)> = Vec::new();
    for row in &run.crash_points {
        match by_kind.iter_mut().find(|(kind, _)| *kind == row.write) {
            Some((_, count)) => *count += row.count,
            None => by_kind.push((row.write, row.count)),
        }
    }
    let kinds: Vec<String> = by_kind
        .into_iter()
        .map(|(kind, count)| format!("{count} {kind}"))
        .collect();
    if kinds.is_empty() {
        String::new()
    } else {
        format!(" ({})", kinds.join(", "))
    }
}

fn list(names: &[&str]) -> String {
    if names.is_empty() {
        "none".to_owned()
    } else {
        fencepost_model::output::property_names(names)
    }
}

/// The states of a run that were not compared.
fn remainder(run: &Run) -> junit::Case {
    let name = format!("{} {}, other states", run.scenario, run.rules);
    junit::Case {
        status: junit::Status::Skipped,
        ..junit::Case::new(name, 0.0, Some("not compared".to_owned()))
    }
}

fn case(run: &Run, is_cut: bool) -> junit::Case {
    let failure = match (&run.divergence, run.complete) {
        (Some(divergence), _) => Some(divergence.to_string()),
        (None, true) if !run.properties.ok => Some(format!(
            "both sides violate {}, but the scenario declares {}",
            list(&run.properties.violated),
            list(&run.properties.expected)
        )),
        (None, true) if !run.is_ok() => {
            Some("the implementation has state that the model lacks".to_owned())
        }
        (None, true) => is_cut.then(|| "an exclusion ends a path".to_owned()),
        (None, false) => Some("not every state pair was explored".to_owned()),
    };
    let name = format!("{} {}", run.scenario, run.rules);
    junit::Case::new(name, run.seconds, failure)
}

#[cfg(test)]
mod tests {
    use super::*;
    use fencepost_lockstep::Options;
    use fencepost_spec::scenario::RuleSet;

    #[test]
    fn bisimilarity_is_claimed_only_if_every_state_was_compared_and_no_response_differed() {
        for (scenario, max_pairs, expected) in [
            ("sequence-wrap", None, "bisimilar"),
            ("sequence-wrap", Some(3), "Only"),
            ("two-phase-rotation", None, "bisimilar"),
            ("rebalance", None, "responses differed"),
            (
                "P: send p0;faults: paused-handler",
                None,
                "paused-handler=0",
            ),
        ] {
            let entry = select::scenario(scenario).expect("a scenario");
            let reachable_states = lockstep::reachable_states(entry, RuleSet::Tv2);
            let options = Options {
                max_pairs,
                ..Options::default()
            };
            let run = lockstep::run_case(entry, RuleSet::Tv2, options);
            let claim = share(&[Compared::new(run, reachable_states, Vec::new())]);
            assert!(claim.contains(expected), "{claim}");
            assert_eq!(
                claim.contains("bisimilar"),
                expected == "bisimilar",
                "{claim}"
            );
        }
    }
}
