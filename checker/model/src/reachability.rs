//! Searches for a short run with few faults that satisfies a condition.

use crate::args::Limits;
use crate::defects::Defect;
use crate::exit::Failure;
use crate::model::{Catalogued, Model, Target};
use crate::plan::condition::{Plan, Scope, Search, Stage};
use crate::select::Run;
use crate::traces::{Replay, Trace, replay, text};
use crate::{address, idle, run, warnings};
use fencepost_runs::Path;
use fencepost_runs::any_model::{self, Variant};
use fencepost_search::{Options, Reason};
use fencepost_spec::condition::Condition;
use fencepost_spec::properties::{Id, WITH_LASSOS};
use fencepost_spec::scenario::{Entry, Seed};
use fencepost_spec::system::{Action, Budgets, Idle, System};
use fencepost_spec_models::query::{QueryModel, key_steps};
use fencepost_spec_models::trace_file::Expect;
use itertools::Itertools;
use serde::Serialize;
use std::collections::BTreeSet;

/// The result of the search.
#[derive(Default, Serialize)]
pub struct Report {
    /// The condition, as it was understood.
    pub condition: String,
    /// The scenario in which the shortest path was found.
    pub scenario: Option<String>,
    pub rules: Option<&'static str>,
    /// The rule overrides, as KEY=VALUE.
    pub changed_rules: Vec<String>,
    pub steps: Option<usize>,
    /// If the run never ends, the step after which its cycle begins.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub loop_start: Option<usize>,
    pub trace: Vec<String>,
    /// The address that opens it while `fencepost explore` runs.
    pub url: Option<String>,
    /// How many runs were searched, and how many of their states.
    pub searched: usize,
    pub distinct: u64,
    /// Runs whose search was incomplete or cannot see a match, each with the reason.
    pub incomplete: Vec<String>,
    /// What a result of "never" rests on, in at least one of the runs.
    pub assumptions: Vec<&'static str>,
}

impl Report {
    /// The report of a search over no runs.
    pub fn empty(condition: &Condition) -> Self {
        Self {
            condition: condition.to_string(),
            ..Self::default()
        }
    }
}

/// A run that satisfies the condition.
pub struct Match {
    pub trace: Trace,
    pub replay: Replay,
    /// If the run never ends, the step after which its cycle begins.
    pub loop_start: Option<usize>,
    /// The arguments with which `find` finds it again.
    pub arguments: String,
}

impl Match {
    /// How the run continues, if it never ends.
    pub fn ending(&self) -> Option<String> {
        Some(text::cycle(self.loop_start?, self.trace.lines.len()))
    }

    /// Lower is likelier: the number of faults, whether it needs an unusual initial state, the number of steps.
    fn cost(&self) -> (usize, bool, usize) {
        let steps = &self.replay.execution.steps;
        let is_seeded = |(entry, rules): (&Entry, _)| entry.scenario(rules).seed != Seed::Fresh;
        let is_seeded = self.trace.target.entry().is_some_and(is_seeded);
        let faults = steps.iter().filter(|it| it.is_fault).count();
        (faults, is_seeded, steps.len())
    }
}

/// The result of a plan.
pub struct Outcome {
    pub report: Report,
    pub found: Option<Match>,
    pub warnings: Vec<String>,
    /// After "never" in a user's scenario: the faults and actors that never acted.
    pub idle: Vec<(Target, Idle)>,
}

/// Executes a plan. Of the matches of its first successful stage, it returns the one with the lowest cost.
pub fn find(plan: &Plan, limits: &Limits, progress: bool) -> Result<Outcome, Failure> {
    let (report, found) = execute(plan, limits, progress)?;
    let mut warnings = match plan.scope {
        Scope::Named => warnings::of_scenarios(plan.written.iter().cloned()),
        Scope::Default => Vec::new(),
    };
    warnings.extend(absent_value_hint(&plan.condition).filter(|_| found.is_none()));
    let mut idle = Vec::new();
    if found.is_none() && report.incomplete.is_empty() && plan.scope == Scope::Named {
        let mut seen = BTreeSet::new();
        for search in &plan.searches {
            let (written, target) = (&search.written, &search.target);
            if idle::is_possible(written) && seen.insert(search.run()) {
                let options =
                    run::options(&target.title(), limits, limits.thread_count(), progress);
                let found = idle::search(target, &options).into_iter().flatten();
                idle.extend(found.map(|it| (written.clone(), it)));
            }
        }
    }
    Ok(Outcome {
        report,
        found,
        warnings,
        idle,
    })
}

/// How to correct a condition that was never true because it expects Kafka's -1 for an absent value.
fn absent_value_hint(condition: &Condition) -> Option<String> {
    let term = condition.term_compared_with_negative()?;
    Some(format!(
        "a value that Kafka stores as -1 is unset in the model, and fails every comparison; `{term} is unset` finds it"
    ))
}

fn assumptions(plan: &Plan) -> Vec<&'static str> {
    let of = |target: &Target| target.model().assumptions();
    let mut all = Vec::from_iter(plan.assumed.iter().flat_map(of));
    if plan.condition.names_end_of_run() {
        all.push("A run ends only when no step is enabled, not even a fault, or when it retries for ever.");
    }
    all.into_iter().unique().collect()
}

fn execute(
    plan: &Plan,
    limits: &Limits,
    progress: bool,
) -> Result<(Report, Option<Match>), Failure> {
    let mut report = Report {
        assumptions: assumptions(plan),
        ..Report::empty(&plan.condition)
    };
    let mut searched = BTreeSet::new();
    for stage in plan.stages() {
        searched.extend(stage.iter().map(|search| search.run()));
        report.searched = searched.len();
        let Some(found) = cheapest(stage, limits, progress, &mut report)? else {
            continue;
        };
        let Match { trace, replay, .. } = &found;
        report.scenario = Some(trace.target.scenario.name.clone());
        report.rules = Some(trace.target.rules_name());
        report.changed_rules = trace.target.changed_rules();
        report.steps = Some(trace.lines.len());
        report.loop_start = found.loop_start;
        report.trace = trace.actions();
        report.url = Some(address::url(&address::end_of(trace, &replay.choices)));
        return Ok((report, Some(found)));
    }
    report.incomplete.extend(plan.skipped.iter().cloned());
    Ok((report, None))
}

/// The states per search in the first pass. Most matches are short, and a short one bounds the long searches.
const FIRST_PASS: u64 = 5_000;

/// Finds the shortest match of each search, and returns the one with the lowest cost.
fn cheapest(
    mut open: Vec<&Search>,
    limits: &Limits,
    progress: bool,
    report: &mut Report,
) -> Result<Option<Match>, Failure> {
    let mut best: Option<Match> = None;
    for (pass, bound) in [FIRST_PASS, u64::MAX].into_iter().enumerate() {
        for search in std::mem::take(&mut open) {
            let target = &search.target;
            let most = limits.max_states.or(search.limit).unwrap_or(u64::MAX);
            let states = most.min(bound);
            if let Some(run) = target.run().filter(|_| states == u64::MAX) {
                run::warn_if_large(&run, limits);
            }
            let cost = best.as_ref().map(Match::cost);
            // A match with fewer faults may be longer. Only the cheap first pass looks for one.
            let bound = cost.filter(|(faults, seeded, _)| pass > 0 || *faults == 0 && !seeded);
            let mut options =
                run::options(&search.title(), limits, limits.thread_count(), progress);
            options.max_states = (states < u64::MAX).then_some(states);
            options.stop_at_first = true;
            // A state is known to be terminal only one level later.
            options.max_depth = bound.map(|(.., steps)| steps as u32 + 1);
            let (found, distinct, stopped) = match target.entry() {
                Some((entry, _)) if search.stage == Stage::Cycles => {
                    nearest_cycle(System::build(entry, target), search, &options)
                }
                _ => shortest(search, &options),
            }?;
            match (found, stopped) {
                (Some(found), _) if cost.is_none_or(|cost| found.cost() < cost) => {
                    best = Some(found)
                }
                (Some(_), _) | (None, None | Some(Reason::MaxDepth)) => {}
                (None, Some(_)) if states < most => {
                    open.push(search);
                    continue;
                }
                (None, Some(why)) => report.incomplete.push(format!("{}: {why}", search.title())),
            }
            report.distinct += distinct;
        }
    }
    Ok(best)
}

/// A match, the number of states visited, and why the search stopped early.
type Searched = Result<(Option<Match>, u64, Option<Reason>), Failure>;

fn compile<M: Model>(model: M, search: &Search) -> Result<QueryModel<M>, Failure> {
    QueryModel::new(model, &search.condition)
        .ok_or_else(|| Failure::Internal("a planned condition does not apply".to_owned()))
}

fn shortest(search: &Search, options: &Options) -> Searched {
    let query = compile(search.target.model(), search)?;
    let result = any_model::find(&query, options)?;
    let found = result
        .way
        .map(|path| annotated(query.world(), search, &path, None));
    Ok((found.transpose()?, result.distinct, result.incomplete))
}

fn nearest_cycle(world: System, search: &Search, options: &Options) -> Searched {
    let query = compile(world, search)?;
    let may_rest = search.condition.names_liveness_property();
    let mut outcome = fencepost_runs::find_cycle(&query, may_rest, options);
    let Some(lasso) = outcome.violations.pop() else {
        return Ok((None, outcome.distinct, outcome.incomplete));
    };
    let path = Path {
        actions: lasso.trace.actions,
        states: Vec::from_iter(lasso.trace.states.into_iter().map(|it| it.state)),
    };
    // A trace file can state a cycle only as the violation of a property.
    let mut claims = WITH_LASSOS
        .into_iter()
        .map(|id| Expect::Lasso(id, lasso.loop_start));
    let cycle = claims.find(|it| query.world().confirms(it, &path.actions, &path.states));
    let mut found = annotated(query.world(), search, &path, cycle)?;
    found.loop_start = Some(lasso.loop_start);
    Ok((Some(found), outcome.distinct, None))
}

/// A path as a trace, with a note on each step that makes a part of the condition true. `cycle` is what its cycle violates.
fn annotated<M: Model>(
    model: &M,
    search: &Search,
    path: &Path<M::State, M::Action>,
    cycle: Option<Expect>,
) -> Result<Match, Failure> {
    let condition = &search.condition;
    let mut trace = Trace::new::<M>(&search.target, Expect::Holds, &path.actions);
    trace.description = Trace::description_for(condition);
    let mask = model.final_violations(&path.states[path.actions.len()]);
    let mut violated = Vec::from_iter(Id::in_mask(mask));
    // The first one is explained. A defect's own condition need not name a property.
    let of_defect = Defect::found_in(&trace).map(|defect| defect.property);
    violated.sort_by_key(|id| (!condition.names_property(id.bit()), Some(*id) != of_defect));
    if let Some(cycle) = cycle {
        (trace.expect, trace.target.fair) = (cycle, true);
    } else if !violated.is_empty() {
        trace.expect = Expect::Violates(violated);
    }
    let mut replay = replay(&trace)?;
    for turn in key_steps(model, condition, &path.actions) {
        let values = turn.values(model, &path.states);
        let note = match values.is_empty() {
            true => turn.part.to_string(),
            false => format!("{} (now {})", turn.part, values.iter().join(", ")),
        };
        replay.execution.steps[turn.step].satisfies.push(note);
    }
    Ok(Match {
        trace,
        replay,
        loop_start: None,
        arguments: format!("\"{condition}\" {}", search.written.arguments()),
    })
}

/// A match in the protocol model with its actions and faults, which incident analysis inspects.
pub struct Found {
    pub run: Run,
    pub actions: Vec<Action>,
    pub injected: Budgets,
    pub matched: Match,
}

/// [`find`] in the states of these runs of the protocol model.
pub fn search(
    condition: &Condition,
    runs: &[Run],
    limits: &Limits,
    progress: bool,
) -> Result<(Report, Option<Found>), Failure> {
    let targets: Vec<_> = runs.iter().cloned().map(Target::from).collect();
    let (report, matched) = execute(&Plan::of_states(condition, &targets), limits, progress)?;
    let Some(matched) = matched else {
        return Ok((report, None));
    };
    let (target, replay) = (&matched.trace.target, &matched.replay);
    let run = target.run().expect("a run of the protocol model");
    let actions = Vec::from_iter(replay.actions.iter().map(System::action).copied());
    let left = *replay.execution.actors[actions.len()].budgets;
    let injected = run.0.scenario(run.1).budgets.spent(left);
    let found = Found {
        run,
        actions,
        injected,
        matched,
    };
    Ok((report, Some(found)))
}
