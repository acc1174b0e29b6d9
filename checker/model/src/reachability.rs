//! Searches for a short run with few faults that satisfies a condition.

use crate::address;
use crate::args::Limits;
use crate::exit::Failure;
use crate::model::{Model, Target, with_model};
use crate::run;
use crate::select::Run;
use crate::traces::{Replay, Trace, replay};
use fencepost_search::{Options, Reason};
use fencepost_spec::fault::Fault;
use fencepost_spec::query::{Condition, Query, QueryModel, key_steps};
use fencepost_spec::trace::{Expect, Replayed};
use fencepost_spec::world::{Seed, World};
use serde::Serialize;
use std::collections::BTreeSet;

/// The result of the search.
#[derive(Serialize)]
pub struct Report {
    /// The condition, as it was understood.
    pub condition: String,
    /// The same in Kafka's terms, for text output.
    #[serde(skip)]
    pub heading: String,
    /// The scenario in which the shortest path was found.
    pub scenario: Option<&'static str>,
    pub rules: Option<&'static str>,
    /// The rule overrides, as KEY=VALUE.
    pub changed_rules: Vec<String>,
    pub steps: Option<usize>,
    pub trace: Vec<String>,
    /// The address that opens it while `fencepost explore` runs.
    pub url: Option<String>,
    /// How many runs were searched, and how many of their states.
    pub searched: usize,
    pub distinct: u64,
    /// Runs whose search was incomplete, each with the reason.
    pub incomplete: Vec<String>,
    /// What a result of "never" rests on, in at least one of the runs.
    pub assumptions: Vec<&'static str>,
}

impl Report {
    /// The report of a search over no runs.
    pub fn empty(condition: &Query) -> Self {
        Self {
            condition: condition.to_string(),
            heading: format!("{condition:#}"),
            scenario: None,
            rules: None,
            changed_rules: Vec::new(),
            steps: None,
            trace: Vec::new(),
            url: None,
            searched: 0,
            distinct: 0,
            incomplete: Vec::new(),
            assumptions: Vec::new(),
        }
    }
}

/// A run that satisfies the condition.
pub struct Match {
    pub trace: Trace,
    pub replay: Replay,
}

impl Match {
    /// Lower is likelier: the number of faults, whether it needs an unusual initial state, the number of steps.
    fn cost(&self) -> (usize, bool, usize) {
        let steps = &self.replay.execution.steps;
        let is_seeded = |(entry, rules): Run| entry.scenario(rules).seed != Seed::Fresh;
        let is_seeded = self.trace.target.protocol().is_some_and(is_seeded);
        (
            steps.iter().filter(|it| it.is_fault).count(),
            is_seeded,
            steps.len(),
        )
    }
}

/// Whether a target has everything that the condition refers to.
pub fn applies(condition: &Query, target: Target) -> bool {
    with_model!(target, |model| QueryModel::new(model, condition).is_some())
}

/// The error for a condition that applies to none of the targets.
pub fn inapplicable(condition: &Query, targets: &[Target]) -> Failure {
    const SHOWN: usize = 3;
    let mut reasons: Vec<(String, &str)> = Vec::new();
    for target in targets {
        let actors = target
            .scenario
            .protocol()
            .map(|it| World::build(it, *target));
        let reason = with_model!(*target, |model| condition.obstacle(&model, actors.as_ref()));
        if let Some(reason) = reason.filter(|it| reasons.iter().all(|(known, _)| known != it)) {
            reasons.push((reason, target.scenario.name));
        }
    }
    let shown = reasons.iter().take(SHOWN);
    let shown = shown.map(|(reason, name)| format!("scenario `{name}` {reason}"));
    Failure::Usage(format!(
        "the condition applies to no selected scenario: {}",
        Vec::from_iter(shown).join("; ")
    ))
}

/// How to correct a condition that was never true because it expects Kafka's -1 for an absent value.
pub fn absent_value_hint(condition: &Query) -> Option<String> {
    let term = condition.term_compared_with_negative()?;
    Some(format!(
        "a value that Kafka stores as -1 is absent in the model, and fails every comparison; `not {term} >= 0` finds it"
    ))
}

/// Rejects a condition that only a reduction would make false, if none of the targets can turn that reduction off.
pub fn reject_reduced(condition: &Query, targets: &[Target]) -> Result<(), Failure> {
    let is_reduced = condition.names_retriable_error() || condition.names_immediate_step();
    if is_reduced && targets.iter().all(|it| it.protocol().is_none()) {
        return Err(Failure::Usage(format!(
            "`{condition:#}` names a retriable error or the delivery of a response, \
             which only scenarios of the protocol model can be searched for"
        )));
    }
    Ok(())
}

fn assumptions(condition: &Query, targets: &[Target]) -> Vec<&'static str> {
    let of = |target: &Target| with_model!(*target, |model| Model::assumptions(&model));
    let mut all = Vec::from_iter(targets.iter().flat_map(of));
    if condition.names_end_of_run() {
        all.push("A run ends only when no step is enabled, not even a fault; one that retries for ever has no end.");
    }
    if condition.names_abortable_error() {
        all.push("An application aborts in the step in which it gets an abortable error, unless a request is in flight; \
                  search for the response or for `P0's abort is requested` instead.");
    }
    let mut seen = BTreeSet::new();
    all.retain(|it| seen.insert(*it));
    all
}

/// The states per target in the first pass. Most matches are short, and a short one bounds the long searches.
const FIRST_PASS: u64 = 5_000;

/// Finds the shortest match in each target, and returns the one with the lowest cost.
pub fn find(
    condition: &Query,
    targets: &[Target],
    limits: &Limits,
    progress: bool,
) -> Result<(Report, Option<Match>), Failure> {
    let mut open = targets.to_vec();
    open.retain(|target| applies(condition, *target));
    let mut report = Report {
        searched: open.len(),
        assumptions: assumptions(condition, &open),
        ..Report::empty(condition)
    };
    let most = limits.max_states.unwrap_or(u64::MAX);
    let mut best: Option<Match> = None;
    for (pass, states) in [FIRST_PASS.min(most), most].into_iter().enumerate() {
        for target in std::mem::take(&mut open) {
            if let Some(run) = target.protocol().filter(|_| states == most) {
                run::warn_if_large(run, limits);
            }
            let cost = best.as_ref().map(Match::cost);
            // A match with fewer faults may be longer. Only the cheap first pass looks for one.
            let bound = cost.filter(|(faults, seeded, _)| pass > 0 || *faults == 0 && !seeded);
            let mut options =
                run::options(&target.title(), limits, limits.thread_count(), progress);
            options.max_states = (states < u64::MAX).then_some(states);
            options.stop_at_first = true;
            // A state is known to be terminal only one level later.
            options.max_depth = bound.map(|(.., steps)| steps as u32 + 1);
            let (found, distinct, stopped) =
                with_model!(target, |model| shortest(model, target, condition, &options))?;
            match (found, stopped) {
                (Some(found), _) if cost.is_none_or(|cost| found.cost() < cost) => {
                    best = Some(found)
                }
                (Some(_), _) | (None, None | Some(Reason::MaxDepth)) => {}
                (None, Some(_)) if states < most => {
                    open.push(target);
                    continue;
                }
                (None, Some(why)) => report.incomplete.push(format!("{}: {why}", target.title())),
            }
            report.distinct += distinct;
        }
    }
    if best.is_none() && condition.names_liveness_property() {
        let cyclic = targets
            .iter()
            .filter(|it| may_retry_for_ever(**it) && applies(condition, **it));
        report.incomplete.extend(cyclic.map(|it| {
            format!(
                "{}: `find` does not search endless retries for liveness violations; `check` does",
                it.title()
            )
        }));
    }
    if let Some(Match { trace, replay }) = &best {
        report.scenario = Some(trace.target.scenario.name);
        report.rules = Some(trace.target.rules_name());
        report.changed_rules = trace.target.changed_rules();
        report.steps = Some(trace.lines.len());
        report.trace = trace.actions();
        report.url = Some(address::url(&address::end_of(
            trace.target,
            &replay.choices,
        )));
    }
    Ok((report, best))
}

/// Whether retriable errors are sent, so that a lack of progress can be a cycle instead of a terminal state.
fn may_retry_for_ever(target: Target) -> bool {
    target
        .protocol()
        .is_some_and(|(entry, rules)| !entry.scenario(rules).blocking)
}

/// The shortest match, the number of states visited, and why the search stopped early.
fn shortest<M: Model>(
    model: M,
    target: Target,
    condition: &Query,
    options: &Options,
) -> Result<(Option<Match>, u64, Option<Reason>), Failure> {
    let Some(query) = QueryModel::new(model, condition) else {
        return Ok((None, 0, None));
    };
    let result = M::find(&query, options)?;
    let Some(path) = result.way else {
        return Ok((None, result.distinct, result.incomplete));
    };
    let mut trace = Trace::new::<M>(target, Expect::Holds, &path.actions);
    trace.description = format!("A run in which {condition:#}.");
    let mut replay = replay(&trace)?;
    if !replay.execution.violated.is_empty() {
        trace.expect = Expect::Violates(replay.execution.violated.clone());
    }
    for turn in key_steps(query.world(), condition, &path.actions) {
        let values = turn.part.values(query.world(), &path.states[turn.step + 1]);
        let values = Vec::from_iter(values.iter().map(|(term, it)| format!("{term} is {it}")));
        let note = match values.is_empty() {
            true => format!("{:#}", turn.part),
            false => format!("{:#} (now {})", turn.part, values.join(", ")),
        };
        replay.execution.steps[turn.step].satisfies.push(note);
    }
    Ok((Some(Match { trace, replay }), result.distinct, None))
}

/// A match in the protocol model with its actions and states, which incident analysis inspects.
pub struct Found {
    pub run: Run,
    pub way: Replayed,
    pub matched: Match,
}

impl Found {
    /// Each injected fault, with its count.
    pub fn injections(&self) -> impl Iterator<Item = (Fault, u8)> {
        let (before, after) = (self.way.states[0].budgets, self.way.last().budgets);
        let spent = move |it: &Fault| (*it, before.left(*it).saturating_sub(after.left(*it)));
        Fault::ALL.iter().map(spent).filter(|(_, times)| *times > 0)
    }
}

/// [`find`] in the protocol model.
pub fn search(
    condition: &Condition,
    runs: &[Run],
    limits: &Limits,
    progress: bool,
) -> Result<(Report, Option<Found>), Failure> {
    let targets: Vec<_> = runs.iter().copied().map(Target::from).collect();
    let (report, matched) = find(&condition.into(), &targets, limits, progress)?;
    let Some(matched) = matched else {
        return Ok((report, None));
    };
    let path = matched.trace.protocol().and_then(|file| file.replay().ok());
    match matched.trace.target.protocol().zip(path) {
        Some((run, path)) => Ok((
            report,
            Some(Found {
                run,
                way: path,
                matched,
            }),
        )),
        None => Err(Failure::Internal("a match does not replay".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::RulesArg;
    use crate::model::SCENARIOS;

    fn other_models() -> impl Iterator<Item = Target> {
        let scenarios = SCENARIOS.iter().filter(|it| it.protocol().is_none());
        scenarios.flat_map(|it| Target::all(*it, RulesArg::Tv2))
    }

    #[test]
    fn a_model_that_cannot_lift_a_reduction_rejects_what_it_hides() {
        for text in [
            "P gets CONCURRENT_TRANSACTIONS",
            "Produce returns NOT_LEADER_OR_FOLLOWER",
            "EndTxn returns COORDINATOR_LOAD_IN_PROGRESS",
            "send_marker happened",
        ] {
            let condition: Query = text.parse().expect(text);
            for target in other_models() {
                assert!(!applies(&condition, target), "{text}: {}", target.title());
                assert!(reject_reduced(&condition, &[target]).is_err(), "{text}");
            }
        }
    }

    #[test]
    fn a_group_model_rejects_a_property_that_it_does_not_check() {
        let name = |it: &Target| it.scenario.name;
        let is_group = |it: &Target| {
            ["group-", "consumer-"]
                .iter()
                .any(|p| name(it).starts_with(p))
        };
        let targets = Vec::from_iter(other_models().filter(is_group));
        assert!(!targets.is_empty());
        for (text, is_checked) in [("S6 is violated", true), ("S2 is violated", false)] {
            let condition: Query = text.parse().expect(text);
            for target in &targets {
                assert_eq!(applies(&condition, *target), is_checked, "{}", name(target));
            }
        }
    }

    #[test]
    fn every_model_states_assumptions_and_offers_only_lines_that_it_accepts() {
        let condition: Query = "S6 is violated".parse().expect("a condition");
        for target in other_models() {
            let stated = assumptions(&condition, &[target]);
            assert!(!stated.is_empty(), "{}", target.title());
            assert!(!stated.concat().contains("lifts this"), "{stated:?}");
        }
    }
}
