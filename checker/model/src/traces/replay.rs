//! Runs a trace on its model.

use super::causality::mark_overtaken;
use super::consequence::consequence;
use super::divergence::{divergence, missing_step};
use super::execution::Execution;
use super::file::Trace;
use crate::exit::Failure;
use crate::harm::Harm;
use crate::model::{AnyAction, AnyModel, AnyState, Model, Target};
use fencepost_spec::properties::WITH_LASSOS;
use fencepost_spec::system::Id;
use fencepost_spec::trace::Expectation as Expect;
use serde::Serialize;
use stateright::Model as _;
use thiserror::Error;

pub struct Replay {
    pub execution: Execution,
    /// The index of each action among those enabled.
    pub choices: Vec<usize>,
    /// Whether the run shows what the trace's header claims.
    pub as_expected: bool,
}

impl Replay {
    /// The violation to explain: the one that the trace claims, or else the first.
    pub fn violation(&self, trace: &Trace) -> Option<Id> {
        let claimed = trace.violates().filter(|_| self.as_expected);
        claimed.or(self.execution.violated.first().copied())
    }
}

#[derive(Debug, Error, Serialize)]
#[error("line {line}: step {step} is not enabled: {action}")]
pub struct NotEnabled {
    line: usize,
    step: usize,
    action: String,
    pub enabled: Vec<String>,
}

/// For a trace that a search produced, which must replay.
impl From<NotEnabled> for Failure {
    fn from(error: NotEnabled) -> Self {
        Self::Internal(error.to_string())
    }
}

pub fn replay(trace: &Trace) -> Result<Replay, NotEnabled> {
    let model = &trace.target.model();
    let (mut states, mut actions, mut choices) = (model.init_states(), Vec::new(), Vec::new());
    for (at, (line, text)) in trace.lines.iter().enumerate() {
        let mut successors = model.successors(&states[at]);
        let enabled = successors
            .iter()
            .map(|(it, _)| AnyModel::line(it).to_string());
        let enabled: Vec<_> = enabled.collect();
        let Some(choice) = position(&enabled, text) else {
            return Err(NotEnabled {
                line: *line,
                step: at + 1,
                action: text.clone(),
                enabled,
            });
        };
        let (action, state) = successors.swap_remove(choice);
        choices.push(choice);
        actions.push(action);
        states.push(state);
    }
    let mut execution = Execution::of(model, &actions, &states);
    mark_overtaken(model, &actions, &states, &mut execution);
    if let Some(mut modification) = trace.target.modification() {
        // A list of rules would drown the remark.
        if trace.target.mutant.is_none() && trace.target.changed_rules().len() > 2 {
            modification = "the rule changes".to_owned();
        }
        let unmodified = trace.target.unmodified_model();
        for (at, step) in execution.steps.iter_mut().enumerate() {
            step.divergence = divergence(
                model,
                &unmodified,
                &modification,
                actions[at],
                [&states[at], &states[at + 1]],
            );
        }
        if !execution.diverges()
            && let Some((at, row)) = missing_step(model, &unmodified, &states)
        {
            execution.steps[at].defect =
                Some(format!("without {modification}, this could follow: {row}"));
        }
    } else if !execution.violated.is_empty() {
        let mut mark = |remark: &dyn Fn(usize) -> Option<String>| {
            let mut remarks = (0..actions.len()).filter_map(|at| Some((at, remark(at)?)));
            for (at, remark) in [remarks.next(), remarks.next_back()].into_iter().flatten() {
                execution.steps[at].defect = Some(remark);
            }
        };
        mark(&|at| {
            let is_cause = model.is_known_cause(&states[at], &actions[at], &states[at + 1]);
            is_cause.then(|| "the defect takes effect here".to_owned())
        });
        for repaired in trace.target.repaired_models() {
            mark(&|at| {
                divergence(
                    model,
                    &repaired,
                    "the defect",
                    actions[at],
                    [&states[at], &states[at + 1]],
                )
            });
        }
    }
    let as_expected = match &trace.expect {
        Expect::Holds => execution.violated.is_empty(),
        Expect::Violates(ids) => ids.iter().all(|id| execution.violated.contains(id)),
        Expect::Witness(_) | Expect::Lasso(..) => model.confirms(&trace.expect, &actions, &states),
    };
    execution.harms = harms(model, trace, (&actions, &states), &execution, as_expected);
    Ok(Replay {
        execution,
        choices,
        as_expected,
    })
}

fn position(enabled: &[String], text: &str) -> Option<usize> {
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let exact = enabled.iter().position(|it| it.eq_ignore_ascii_case(&text));
    // A trace may omit the transactional ID of a client outside the scenario.
    let with_id = format!("{text} id=");
    exact.or_else(|| enabled.iter().position(|it| it.starts_with(&with_id)))
}

fn harms(
    model: &AnyModel,
    trace: &Trace,
    (actions, states): (&[AnyAction], &[AnyState]),
    run: &Execution,
    as_expected: bool,
) -> Vec<(Id, Harm)> {
    let on_cycle = trace
        .violates()
        .filter(|id| as_expected && !run.violated.contains(id));
    let properties = run.violated.iter().copied().chain(on_cycle);
    let explain = |property| {
        let mut harm = model.harm(property, &run.history(states, property))?;
        if trace.violates() == Some(property) {
            let known = trace.target.known_violations();
            harm.consequence = consequence(model, property, &known, actions, states);
        }
        Some((property, harm))
    };
    properties.filter_map(explain).collect()
}

/// The trace that makes these choices, with a header that states what it violates, `preferred` first.
pub fn from_choices(target: Target, choices: &[usize], preferred: Option<Id>) -> Option<Trace> {
    let model = target.model();
    let (mut states, mut actions) = (model.init_states(), Vec::new());
    for choice in choices {
        let (action, state) = model.successors(states.last()?).into_iter().nth(*choice)?;
        actions.push(action);
        states.push(state);
    }
    let last = states.last()?;
    let ranked = |mut ids: Vec<Id>| {
        let expected = target.expected_violations();
        ids.sort_by_key(|id| (Some(*id) != preferred, !expected.contains(id)));
        ids
    };
    let starts = (0..states.len()).filter(|at| target.fair && states[*at] == *last);
    let lasso = ranked(WITH_LASSOS.to_vec())
        .into_iter()
        .flat_map(|id| starts.clone().map(move |at| Expect::Lasso(id, at)))
        .find(|claim| model.confirms(claim, &actions, &states));
    let expect = lasso.unwrap_or_else(|| match model.final_violations(last) {
        0 => Expect::Holds,
        mask => Expect::Violates(ranked(Id::in_mask(mask).collect())),
    });
    Some(Trace::new::<AnyModel>(target, expect, &actions))
}
