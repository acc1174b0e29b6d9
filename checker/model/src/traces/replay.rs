//! Runs a trace on its model.

use super::cause::{Cause, Contrast};
use super::consequence::consequence;
use super::divergence;
use super::execution::Execution;
use super::file::Trace;
use super::path::{Path, lines};
use super::remarks::{mark_changes, mark_defect, mark_overtaken};
use super::run::Run;
use crate::exit::Failure;
use crate::model::{AnyAction, AnyModel, AnyState, Model, Target};
use fencepost_spec::properties::{Id, WITH_LASSOS};
use fencepost_spec_models::trace_file::Expect;
use itertools::Itertools;
use serde::Serialize;
use thiserror::Error;

pub struct Replay {
    pub execution: Execution,
    pub actions: Vec<AnyAction>,
    /// The initial state, then the state after each step.
    pub states: Vec<AnyState>,
    /// The index of each action among those enabled.
    pub choices: Vec<usize>,
    /// Whether the run shows what the trace's header claims.
    pub as_expected: bool,
    /// The cause of its [violation](Self::violation), if one is known.
    pub cause: Option<Cause>,
}

impl Replay {
    /// The violation to explain: the one that the trace claims, or else the first.
    pub fn violation(&self, trace: &Trace) -> Option<Id> {
        let claimed = trace.violates().filter(|_| self.as_expected);
        claimed.or(self.execution.violated.first().copied())
    }

    /// The properties that the last state violates, then the one that a cycle violates as a whole.
    pub fn violated(&self, trace: &Trace) -> Vec<Id> {
        let at_end = self.execution.violated.iter().copied();
        at_end.chain(self.violation(trace)).unique().collect()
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
    let model = trace.target.model();
    let (path, choices) = Path::of(&model, trace);
    let taken = path.actions.len();
    if let Some((line, text)) = trace.lines.get(taken) {
        return Err(NotEnabled {
            line: *line,
            step: taken + 1,
            action: text.clone(),
            enabled: lines(&model.successors(path.last())),
        });
    }
    let run = Run {
        trace: trace.clone(),
        model,
        path,
    };
    let (mut replay, contrast) = explained(&run);
    replay.choices = choices;
    mark_overtaken(&run, &mut replay.execution);
    let defect = replay.cause.as_ref().and_then(|cause| cause.defect);
    let execution = &mut replay.execution;
    match contrast {
        // Both sides share the rule changes and the defects, so those would only distract.
        _ if !trace.differences.is_empty() => {
            if let Some(last) = execution.steps.last_mut() {
                last.defect = Some(divergence::REMARK.to_owned());
            }
        }
        Contrast::Repair(unchanged) => mark_defect(&unchanged, defect, execution),
        Contrast::Unchanged(changed, target, changes) => {
            mark_changes(&changed, &target, &changes, execution)
        }
        Contrast::Nothing => {}
    }
    Ok(replay)
}

/// The trace of states that are already computed, and as much of its replay as the last state's drawing and explanation need.
pub fn replay_states(
    target: &Target,
    actions: Vec<AnyAction>,
    states: Vec<AnyState>,
) -> (Trace, Replay) {
    let (model, path) = (target.model(), Path { actions, states });
    let trace = Trace::new::<AnyModel>(target, claim(target, &model, &path, None), &path.actions);
    let run = Run { trace, model, path };
    let (replay, _) = explained(&run);
    (run.trace, replay)
}

/// A run's steps, harms and cause, without its choices and without remarks on the steps.
fn explained(run: &Run) -> (Replay, Contrast) {
    let Run { trace, model, path } = run;
    let Path { actions, states } = path;
    let execution = Execution::of(model, actions, states);
    let as_expected = match &trace.expect {
        Expect::Holds => execution.violated.is_empty(),
        Expect::Violates(ids) => ids.iter().all(|id| execution.violated.contains(id)),
        Expect::Witness(_) | Expect::Lasso(..) => model.confirms(&trace.expect, actions, states),
    };
    let mut replay = Replay {
        execution,
        actions: actions.clone(),
        states: states.clone(),
        choices: Vec::new(),
        as_expected,
        cause: None,
    };
    let target = &trace.target;
    for property in replay.violated(trace) {
        let history = replay.execution.history(states, property);
        let Some(mut harm) = model.harm(property, &history) else {
            continue;
        };
        if trace.violates() == Some(property) {
            let known = target.known_violations();
            harm.consequence = consequence(model, property, &known, path);
        }
        replay.execution.harms.push((property, harm));
    }
    let mut contrast = Contrast::Nothing;
    if let Some(property) = replay.violation(trace) {
        (replay.cause, contrast) = Cause::with_contrast(run, property);
    } else if let Some(changes) = target.modification() {
        let unchanged = target.with_changes(None, &[]);
        contrast = Contrast::Unchanged(Box::new(run.clone()), unchanged, changes);
    }
    (replay, contrast)
}

/// The trace that makes these choices, with a header that states what it violates, `preferred` first.
pub fn from_choices(target: &Target, choices: &[usize], preferred: Option<Id>) -> Option<Trace> {
    let model = target.model();
    let mut path = Path::start(&model);
    for choice in choices {
        path.push(model.successors(path.last()).into_iter().nth(*choice)?);
    }
    let expect = claim(target, &model, &path, preferred);
    Some(Trace::new::<AnyModel>(target, expect, &path.actions))
}

/// What a path violates, `preferred` first.
fn claim(target: &Target, model: &AnyModel, path: &Path, preferred: Option<Id>) -> Expect {
    let (Path { actions, states }, last) = (path, path.last());
    let ranked = |mut ids: Vec<Id>| {
        let expected = target.expected_violations();
        ids.sort_by_key(|id| (Some(*id) != preferred, !expected.contains(id)));
        ids
    };
    let starts = (0..states.len()).filter(|at| target.fair && states[*at] == *last);
    let lasso = ranked(WITH_LASSOS.to_vec())
        .into_iter()
        .flat_map(|id| starts.clone().map(move |at| Expect::Lasso(id, at)))
        .find(|claim| model.confirms(claim, actions, states));
    lasso.unwrap_or_else(|| match model.final_violations(last) {
        0 => Expect::Holds,
        mask => Expect::Violates(ranked(Id::in_mask(mask).collect())),
    })
}
