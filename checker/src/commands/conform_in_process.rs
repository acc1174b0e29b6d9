//! `fencepost conform` without a broker: runs the production state machines in lockstep with the model.
//!
//! [`run`] gathers the [`Results`] of each part. [`Results::outcome`] turns them into cases, from which the verdict follows.

use super::conform_any_input::AnyInput;
use super::conform_lockstep::{self, Compared};
use super::conform_plan::{Comparison, Outcome as Finished, is_searched_pair, selected};
use super::{
    conform_divergence, conform_journal, conform_scenarios, conform_scope, conform_summary,
};
use crate::args::{Conform, ConformProfile};
use fencepost_conformance::journal_replay::Replay;
use fencepost_conformance::suite::{self, CaseResult, InProcessReport};
use fencepost_junit::{Case, Outcome, Verdict};
use fencepost_lockstep::{self as lockstep, Deviation, Report};
use fencepost_model::args::{RulesArg, Shard};
use fencepost_model::exit::{Exit, Failure};
use fencepost_model::model::Kind;
use fencepost_model::output::print_text;
use fencepost_model::parallel::{cores, in_order};
use fencepost_model::reports::{self, Destination};
use fencepost_model::{interrupt, select, warnings};
use fencepost_spec::scenario::{Entry, overflow};
use fencepost_spec_models::scenarios::pairs;
use serde::Serialize;

/// The number of walks per crowd scenario.
const CROWD_WALKS: u64 = 2;

/// What each part of the command has found.
#[derive(Serialize)]
struct Results {
    runs: Vec<Compared>,
    journal: Vec<Replay>,
    #[serde(skip_serializing_if = "Option::is_none")]
    walks: Option<Walks>,
    /// The wire suite on an in-process broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    cases: Option<InProcessReport>,
    #[serde(flatten)]
    any_input: Option<AnyInput>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
}

#[derive(Serialize)]
struct Json<'a> {
    #[serde(flatten)]
    results: &'a Results,
    claim: String,
}

/// The random walks of a profile.
#[derive(Serialize)]
struct Walks {
    seed: u64,
    steps: u64,
    divergence: Option<lockstep::Divergence>,
}

pub(super) fn run(args: &Conform, json: bool) -> Result<Exit, Failure> {
    let (args, warnings) = conform_scenarios::resolve(args)?;
    let args = &args;
    let comparisons = selected(args)?;
    let any_input = AnyInput::compare(args, json)?;
    let finished = compare_all(args, &comparisons, json)?;
    let (table, established) = summaries(args, &comparisons, &finished, any_input.as_ref());
    let mut results = Results {
        runs: Vec::new(),
        journal: Vec::new(),
        walks: walks(args),
        cases: wire_cases(args)?,
        any_input,
        warnings,
    };
    for run in finished {
        match run {
            Finished::Lockstep(compared) => results.runs.push(*compared),
            Finished::Replayed(replay) => results.journal.push(replay),
        }
    }
    let outcome = results.outcome(args);
    let fields = Json {
        results: &results,
        claim: results.claim(&outcome),
    };
    let junit = args.junit.as_deref();
    reports::publish(&outcome, Destination { json, junit }, &fields, || {
        let parts = results.text();
        Ok(match outcome.is_ok() {
            true => format!(
                "{table}{parts}{established}\nOK: the implementation agrees with the model.\n"
            ),
            false if is_profile(args) => table + &parts + &outcome.text(),
            false => parts + &outcome.text(),
        })
    })
}

impl Results {
    fn outcome(&self, args: &Conform) -> Outcome {
        let mut cases = Vec::from_iter(self.runs.iter().map(|run| run.case(must_be_whole(args))));
        cases.extend(self.runs.iter().filter_map(Compared::remainder));
        cases.extend(self.journal.iter().map(conform_journal::case));
        cases.extend(self.walks.iter().map(Walks::case));
        cases.extend(self.any_input.iter().flat_map(AnyInput::cases));
        if let Some(report) = &self.cases {
            cases.extend(report.bad.iter().map(CaseResult::judged));
        }
        Outcome::new("fencepost conform", cases)
    }

    /// What the results establish, for the JSON field `claim`.
    fn claim(&self, outcome: &Outcome) -> String {
        let lockstep = Report::of(self.runs.iter().map(|it| it.run.clone()).collect());
        if outcome.is_ok() {
            let mut claims = Vec::new();
            if !self.runs.is_empty() {
                claims.extend([lockstep.claim(), conform_lockstep::share(&self.runs)]);
            }
            claims.push(conform_journal::claim(&self.journal));
            return claims.join(" ").trim_end().to_owned();
        }
        if self.walks.iter().any(|it| it.divergence.is_some()) {
            "A random walk diverged.".to_owned()
        } else if let Some(difference) = self.any_input.as_ref().and_then(AnyInput::difference) {
            difference
        } else if self.journal.iter().any(|it| it.divergence.is_some()) {
            "The broker differs from the model.".to_owned()
        } else if !lockstep.ok {
            lockstep.claim()
        } else {
            "Conformance is not established: a case has failed, or is inconclusive.".to_owned()
        }
    }

    /// The parts that follow the runs, and the warnings.
    fn text(&self) -> String {
        let mut text = String::new();
        if let Some(Walks {
            seed,
            steps,
            divergence,
        }) = &self.walks
        {
            let verdict = divergence
                .as_ref()
                .map_or("agree".to_owned(), |it| format!("DIVERGED\n{it}"));
            text += &format!("Random walks from seed {seed}, {steps} steps: {verdict}\n");
        }
        if let Some(cases) = &self.cases {
            text += &format!(
                "in-process broker over TCP: {} cases and walks passed, {} skipped, {} responses checked\n",
                cases.passed, cases.skipped, cases.exchanges
            );
            text.extend(cases.bad.iter().map(CaseResult::story));
        }
        text + &warnings::text(&self.warnings)
    }
}

impl Walks {
    fn case(&self) -> Case {
        const NAME: &str = "random walks";
        let Some(divergence) = &self.divergence else {
            return Case::held(NAME);
        };
        let reason = conform_divergence::reason(divergence);
        let steps = conform_divergence::steps(None, divergence);
        Case::new(NAME, Verdict::Differs, &reason).with_details(&steps)
    }
}

/// A profile, like `overflow`, has too many runs to print those that pass.
fn is_profile(args: &Conform) -> bool {
    args.names.iter().all(|name| overflow::is_selected_by(name))
}

/// The built-in profiles, apart from the fault pairs, have only runs that lockstep can follow to their end.
fn must_be_whole(args: &Conform) -> bool {
    is_profile(args) && args.profile != ConformProfile::Pairs
}

/// Runs the comparisons in parallel, and prints in order those that need attention.
fn compare_all(
    args: &Conform,
    comparisons: &[Comparison],
    json: bool,
) -> Result<Vec<Finished>, Failure> {
    let work = |at: usize| {
        let finished = comparisons[at].run();
        let case = match &finished {
            Finished::Lockstep(compared) => compared.case(must_be_whole(args)),
            Finished::Replayed(replay) => conform_journal::case(replay),
        };
        let verdict = case.verdict();
        interrupt::finished([case]);
        Ok((finished, verdict))
    };
    let print = |(finished, verdict): &(Finished, Verdict)| {
        let text = match finished {
            Finished::Lockstep(compared) => {
                let saved = conform_divergence::save(args.traces.as_deref(), &compared.run)?;
                match &compared.run.divergence {
                    Some(divergence) if !args.verbose => {
                        conform_divergence::text(&compared.run, divergence, saved.as_deref())
                    }
                    Some(_) | None => conform_lockstep::text(compared),
                }
            }
            Finished::Replayed(replay) => conform_journal::text(replay),
        };
        let is_shown = *verdict != Verdict::Held || args.verbose && !is_profile(args);
        match is_shown && !json {
            true => print_text(&text),
            false => Ok(()),
        }
    };

    let all = in_order(cores(), comparisons.len(), work, print)?;
    Ok(all.into_iter().map(|(finished, _)| finished).collect())
}

/// The table of the runs, and what they establish if all have passed.
fn summaries(
    args: &Conform,
    comparisons: &[Comparison],
    finished: &[Finished],
    any_input: Option<&AnyInput>,
) -> (String, String) {
    let rows = finished
        .iter()
        .zip(comparisons)
        .map(|(run, comparison)| match run {
            Finished::Lockstep(compared) => compared.row(comparison.scenario.kind),
            Finished::Replayed(replay) => conform_journal::row(comparison.scenario.kind, replay),
        });
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_key(|row| (row.kind, row.is_replay));
    let mut established = conform_summary::established(&rows);
    established.extend(any_input.map(AnyInput::established));
    if rows.iter().any(|row| row.kind == Kind::Protocol) {
        established += &match args.own_rules().is_fencepost() {
            true => conform_scope::assumptions(&rows),
            false => conform_scope::WITHOUT_NODE.to_owned(),
        };
    }
    established += conform_scope::LEFT_TO_OTHER_CHECKS;
    let mut built_in = Vec::new();
    if args.own_rules().is_fencepost() {
        built_in.extend(Deviation::of_fencepost());
    }
    let table = conform_summary::text(&rows, &built_in, args.verbose);
    (table, established)
}

/// The mutation profile also runs the wire suite.
fn wire_cases(args: &Conform) -> Result<Option<InProcessReport>, Failure> {
    let is_selected = args.names.is_empty()
        && args.profile == ConformProfile::Mutation
        && args.shard.is_none_or(Shard::is_first);
    let report = is_selected.then(|| suite::run_all_in_process(&suite::MUTATION));
    report
        .transpose()
        .map_err(|error| Failure::Unreachable(error.to_string()))
}

/// Samples the scenarios that the profile does not search.
fn walks(args: &Conform) -> Option<Walks> {
    if !args.names.is_empty() || !args.shard.is_none_or(Shard::is_first) {
        return None;
    }
    let seed = lockstep::WALK_SEED;
    // Without the node's repairs, the walks also bring late requests to the state machines, as with the fence turned off.
    let rules = args.rules.unwrap_or(RulesArg::All);
    let runs = |entry: &Entry| select::runs_of(entry, rules);
    let result = match args.profile {
        ConformProfile::Default => lockstep::sample(runs, lockstep::SAMPLED_STEPS),
        ConformProfile::Nightly => lockstep::sample(runs, 4 * lockstep::SAMPLED_STEPS),
        ConformProfile::Mutation => lockstep::walk_large_scenarios(CROWD_WALKS, seed, true),
        ConformProfile::Pairs => {
            let unsearched = pairs::scenarios().filter(|it| !is_searched_pair(it));
            lockstep::sample_runs(unsearched.flat_map(|it| runs(&it)), lockstep::SAMPLED_STEPS)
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
