//! `fencepost find`: the likeliest run that satisfies a condition.

use crate::args::{Find, RulesArg, UserInputs};
use crate::exit::{Exit, Failure};
use crate::model::{self, Model, SCENARIOS, Target};
use crate::numbers::{count, several};
use crate::output::{bold, print_json, print_list, print_text};
use crate::plan::condition::{Plan, Scope};
use crate::reachability::{Found, Match, Outcome, Report, find};
use crate::select::{self, Run};
use crate::traces::text::{self, NAMES};
use crate::{idle, program, warnings};
use fencepost_spec::condition::{Condition, EXAMPLES};
use fencepost_spec::scenario::{self, Entry, Profile};
use fencepost_spec::system::Idle;
use itertools::Itertools;
use serde::Serialize;

/// Runs the command.
pub fn run(args: &Find, json: bool, progress: bool) -> Result<Exit, Failure> {
    let Some(text) = args.condition.as_deref().filter(|_| !args.list) else {
        if args.condition.is_some() || args.mutant.is_some() || args.traces.is_some() {
            eprintln!("warning: --list searches nothing, so the other arguments have no effect");
        }
        return list(json);
    };
    let condition: Condition = text.parse().map_err(Failure::usage)?;
    let plan = plan(args, &condition)?;
    let outcome = find(&plan, &args.limits, progress)?;
    let is_found = outcome.found.is_some();
    let saved = match &outcome.found {
        Some(found) => found.trace.save(args.traces.as_deref())?,
        None => None,
    };
    if json {
        let idle = outcome.idle.into_iter().map(|(target, idle)| IdleInRun {
            run: target.title(),
            idle,
        });
        let output = Output {
            report: outcome.report,
            saved,
            warnings: outcome.warnings,
            not_searched: plan.not_searched.iter().map(|it| it.title()).collect(),
            idle: idle.collect(),
        };
        print_json(is_found, &output)?;
    } else {
        let mut out = describe(&outcome.report, outcome.found.as_ref(), args.verbose);
        out += &caveats(&plan, &outcome);
        out.extend(saved.map(|path| format!("Saved:      {path}, and its HTML page\n")));
        if is_found {
            out += NAMES;
            out += "In a condition, P0 is P's first transaction, and P1 its second.\n";
        }
        print_text(&out)?;
    }
    Ok(Exit::of_report(is_found))
}

/// The warnings and, if nothing was found, what the search has not covered.
pub fn caveats(plan: &Plan, outcome: &Outcome) -> String {
    let mut out = String::new();
    if outcome.found.is_none() {
        out += &scope(&plan.assumed, &plan.not_searched);
        out += &idle::warnings(outcome.idle.iter().map(|(target, it)| (target, it)));
    }
    out + &warnings::text(&outcome.warnings)
}

#[derive(Serialize)]
struct Output {
    #[serde(flatten)]
    report: Report,
    #[serde(skip_serializing_if = "Option::is_none")]
    saved: Option<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    warnings: Vec<String>,
    /// Selected runs that lack something that the condition names.
    not_searched: Vec<String>,
    /// After "never" in a user's scenario: the faults and actors that never acted.
    idle: Vec<IdleInRun>,
}

#[derive(Serialize)]
struct IdleInRun {
    run: String,
    #[serde(flatten)]
    idle: Idle,
}

/// The plan for the named targets, or for those of the default profile to which the mutant and the rule changes apply.
fn plan(args: &Find, condition: &Condition) -> Result<Plan, Failure> {
    let (mut names, mut inputs) = (args.scenarios.clone(), args.inputs.clone());
    model::scenario_files::take_files(&mut names, &mut inputs);
    let named = model::named_targets(&names, &inputs.entries()?, args.rules)?;
    let settings = args.inputs.settings()?;
    let mutant = args.mutant.as_deref().map(model::mutant).transpose()?;
    let modify = |target: &Target| target.with_settings(&settings)?.with_mutant(mutant);
    if !named.is_empty() {
        let targets: Vec<_> = named.iter().map(modify).collect::<Result<_, _>>()?;
        return Plan::new(condition, &targets, Scope::Named);
    }
    let scenarios = SCENARIOS.iter().filter(|it| it.profile == Profile::Default);
    let targets = scenarios.flat_map(|it| Target::all(it, args.rules));
    let targets = Vec::from_iter(targets.filter_map(|target| modify(&target).ok()));
    if targets.is_empty() {
        let error = "no default scenario runs under these rules";
        return Err(Failure::Usage(error.to_owned()));
    }
    Plan::new(condition, &targets, Scope::Default)
}

/// The bounds of what was searched, and what was not.
fn scope(targets: &[Target], not_searched: &[Target]) -> String {
    let bounds = |target: &Target| {
        let bounds = target.model().bounds();
        format!("  Bounds of {}: {}.\n", target.scenario.name, bounds.text)
    };
    let mut lines = Vec::from_iter(targets.iter().map(bounds));
    lines.dedup();
    let text = match lines.len() <= SHOWN {
        true => lines.concat(),
        false => format!("  `{} scenarios` lists the bounds.\n", program::name()),
    };
    let skipped = match not_searched.len() {
        0 => return text,
        1..=SHOWN => not_searched.iter().map(Target::title).join(", "),
        more => several(more, "run"),
    };
    text + &format!("  Not searched, for lack of something that the condition names: {skipped}.\n")
}

/// The named runs of the protocol model, or its default profile.
pub fn runs(scenarios: &[String], rules: RulesArg, own: &UserInputs) -> Result<Vec<Run>, Failure> {
    runs_or(scenarios, rules, own, |it| it.profile == Profile::Default)
}

/// The named runs of the protocol model, or those of the built-in scenarios that pass a test.
pub(super) fn runs_or(
    scenarios: &[String],
    rules: RulesArg,
    own: &UserInputs,
    is_default: fn(&&Entry) -> bool,
) -> Result<Vec<Run>, Failure> {
    let files = own.entries()?;
    let mut runs = select::runs(scenarios, rules)?;
    for entry in &files {
        runs.extend(select::some_runs_of(entry, rules)?);
    }
    warnings::print(runs.iter().cloned().map(Target::from));
    if scenarios.is_empty() && files.is_empty() {
        let entries = scenario::CATALOGUE.iter().filter(is_default);
        runs.extend(entries.flat_map(|entry| select::runs_of(entry, rules)));
    }
    let settings = own.settings()?;
    let changed = |(entry, rules): Run| (entry.with_settings(&settings), rules);
    Ok(runs.into_iter().map(changed).collect())
}

/// The maximum number of incomplete runs to list.
const SHOWN: usize = 5;

/// The result of a search of the protocol model, as text.
pub fn result_text(report: &Report, found: Option<&Found>, verbose: bool) -> String {
    let mut text = describe(report, found.map(|it| &it.matched), verbose);
    if found.is_none() {
        text += &format!("  `{} scenarios` lists the bounds.\n", program::name());
    }
    text
}

/// The condition, and its run or why there is none.
pub fn describe(report: &Report, found: Option<&Match>, verbose: bool) -> String {
    let mut text = format!("{}\n", bold(&report.condition));
    let (runs, states) = (several(report.searched, "run"), count(report.distinct));
    let within = format!("{runs} and {states} states");
    let Some(found @ Match { trace, replay, .. }) = found else {
        let never = match report.incomplete.as_slice() {
            [] if report.searched == 0 => {
                "No scenario has all the actors and faults in this condition.".to_owned()
            }
            [] => format!("Never, within these bounds: {within}, searched exhaustively."),
            _ => format!("Inconclusive: not found in {within}, but the search is incomplete."),
        };
        text += &format!("  {never}\n");
        for run in report.incomplete.iter().take(SHOWN) {
            text += &format!("  {run}\n");
        }
        if let more @ 1.. = report.incomplete.len().saturating_sub(SHOWN) {
            text += &format!("  and {more} more; --json lists all\n");
        }
        if !report.assumptions.is_empty() {
            text += "  Assumed in at least one run:\n";
        }
        text.extend(report.assumptions.iter().map(|it| format!("    {it}\n")));
        return text;
    };
    let (target, run) = (&trace.target, &replay.execution);
    text += &format!(
        "  {} steps in {} under {}: {}\n\n",
        run.steps.len(),
        target.scenario.name,
        target.rules_name(),
        target.description()
    );
    text.extend(replay.cause.as_ref().map(text::cause));
    let property = replay.violation(trace);
    text += &match verbose {
        true => text::full(run, found.loop_start),
        false => text::brief(run, property),
    };
    text.extend(found.ending().map(|it| format!("  {it}\n")));
    text.extend(property.map(|id| text::harm(run, id)));
    if !verbose {
        let (program, arguments) = (program::name(), &found.arguments);
        text += &format!("\nAll steps:  {program} find {arguments} --verbose\n");
    }
    if let Some(url) = &report.url {
        text += &format!("Explorer:   {} explore, then {url}\n", program::name());
    }
    text
}

#[derive(Serialize)]
struct Example {
    condition: &'static str,
    #[serde(rename = "says")]
    description: &'static str,
    scenario: &'static str,
    found: bool,
}

/// Lists the supported queries.
fn list(json: bool) -> Result<Exit, Failure> {
    let examples = Vec::from_iter(EXAMPLES.iter().map(|it| Example {
        condition: it.asks,
        description: it.description,
        scenario: it.scenario,
        found: it.found,
    }));
    let mut text = format!("{}\n", bold("Example conditions, each with a scenario"));
    for it in EXAMPLES {
        let verdict = if it.found { "found in" } else { "never in" };
        text += &format!("  {}\n", it.asks);
        text += &format!("      {}: {verdict} {}\n", it.description, it.scenario);
    }
    print_list(json, true, "examples", &examples, |_| text + FORMS)
}

const FORMS: &str = "
Conditions are joined by and, or, not and ( ).
  always X      X holds, and held in every state before
  ever X        X holds, or held before
  in the end X  X holds in the last state of the run, or throughout its endless retries; also written X forever
  never X       the run ends, and X did not hold at any point

Numbers    p0 last stable offset, p0 high watermark, p0 log end, id 0 epoch, P epoch, reader/0 position,
           group committed offset, group generation, P ProducerId, id 0 ProducerId, id 0 PrevProducerId,
           id 0 LastProducerEpoch, id 0 NextProducerId, id 0 NextProducerEpoch; with < <= = != >= >
Faults     election happened, timer happened: any that `fencepost scenarios` and `fencepost explain` name
Names      P to S are producers, P0 to P2 the transactions of P, p0, p1, ... the partitions, id 0, id 1, ... the
           transactional IDs; `it` stands for any one transaction, the same throughout the condition
Outcomes   P0's commit is requested, P0's abort is acknowledged, P0 has a definite error, its outcome is unknown
Responses  EndTxn returns INVALID_TXN_STATE, P gets PRODUCER_FENCED: true once the broker has sent it
Models     journal scenarios add power-cut happened and kill happened, and have no response conditions;
           cluster scenarios likewise add stale-request, rejected-proposal and absent-replica;
           shards scenarios add lost-message and early-timeout;
           offsets scenarios have only properties (S6 violated), their faults, and group committed offset
";
