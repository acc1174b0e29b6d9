//! Runs a trace on its model.

use super::causality::mark_overtaken;
use super::consequence::consequence;
use super::divergence::{divergence, missing_step};
use super::execution::Execution;
use super::file::Trace;
use super::known_defects::{has_phrases, known_defects, text_of, without_changes};
use super::path::{Path, lines};
use crate::defects::Defect;
use crate::exit::Failure;
use crate::harm::Harm;
use crate::model::{AnyModel, AnyState, Model, Target};
use fencepost_spec::properties::{Id, WITH_LASSOS};
use fencepost_spec_models::trace_file::Expect;
use serde::Serialize;
use stateright::Model as _;
use thiserror::Error;

pub struct Replay {
    pub execution: Execution,
    /// The initial state, then the state after each step.
    pub states: Vec<AnyState>,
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
    let (path, choices) = Path::of(model, trace);
    let Path { actions, states } = &path;
    if let Some((line, text)) = trace.lines.get(actions.len()) {
        return Err(NotEnabled {
            line: *line,
            step: actions.len() + 1,
            action: text.clone(),
            enabled: lines(&model.successors(&states[actions.len()])),
        });
    }
    let mut execution = Execution::of(model, actions, states);
    mark_overtaken(model, actions, states, &mut execution);
    let as_expected = match &trace.expect {
        Expect::Holds => execution.violated.is_empty(),
        Expect::Violates(ids) => ids.iter().all(|id| execution.violated.contains(id)),
        Expect::Witness(_) | Expect::Lasso(..) => model.confirms(&trace.expect, actions, states),
    };
    // A cycle violates its property as a whole, not in its last state.
    let on_cycle = trace
        .violates()
        .filter(|id| as_expected && !execution.violated.contains(id));
    let violated = Vec::from_iter(execution.violated.iter().copied().chain(on_cycle));
    execution.defects = known_defects(trace, &path, &violated);
    execution.harms = harms(model, trace, &path, &execution, &violated);
    let mut replay = Replay {
        execution,
        states: states.clone(),
        choices,
        as_expected,
    };
    let violation = replay.violation(trace);
    let run = &mut replay.execution;
    let defect = violation.and_then(|id| run.defect(id));
    if defect.is_none() && trace.target.modification().is_some() {
        mark_modification(model, &trace.target, &path, run);
    } else if defect.is_some()
        || !run.violated.is_empty() && !violation.is_some_and(Id::is_invariant)
    {
        mark_defect(model, &trace.target, defect, &path, run);
    }
    Ok(replay)
}

/// Remarks on the steps that a mutant or rule change affects.
fn mark_modification(
    model: &AnyModel,
    target: &Target,
    Path { actions, states }: &Path,
    run: &mut Execution,
) {
    let mut modification = target.modification().unwrap_or_default();
    // A list of rules would drown the remark.
    if target.mutant.is_none() && target.changed_rules().len() > 2 {
        modification = "the rule changes".to_owned();
    }
    let unmodified = target.unmodified_model();
    for (at, step) in run.steps.iter_mut().enumerate() {
        step.divergence = divergence(
            model,
            &unmodified,
            &modification,
            actions[at],
            [&states[at], &states[at + 1]],
        );
    }
    if !run.diverges()
        && let Some((at, row)) = missing_step(model, &unmodified, states)
    {
        run.steps[at].defect = Some(format!("without {modification}, this could follow: {row}"));
    }
}

/// Remarks on the first and the last step at which the defect strikes, or else the known cause of the scenario.
fn mark_defect(
    model: &AnyModel,
    target: &Target,
    defect: Option<&Defect>,
    Path { actions, states }: &Path,
    run: &mut Execution,
) {
    // Some repairs change only the step that shows the symptom.
    if let Some((phrases, remark)) = defect.and_then(|defect| defect.signs.mark)
        && let Some(step) =
            (run.steps.iter_mut()).rfind(|step| has_phrases(&text_of(&step.event), phrases))
    {
        step.defect = Some(remark.to_owned());
        return;
    }
    let mut mark = |remark: &dyn Fn(usize) -> Option<String>| {
        let mut remarks = (0..actions.len()).filter_map(|at| Some((at, remark(at)?)));
        for (at, remark) in [remarks.next(), remarks.next_back()].into_iter().flatten() {
            run.steps[at].defect = Some(remark);
        }
    };
    mark(&|at| {
        let is_cause = model.is_known_cause(&states[at], &actions[at], &states[at + 1]);
        is_cause.then(|| "the defect takes effect here".to_owned())
    });
    let repair = defect.and_then(|defect| defect.signs.repairs.first());
    let repaired = match repair.zip(without_changes(target)) {
        Some((repair, kafka)) => vec![kafka.with_lines(repair).model()],
        None => target.repaired_models(),
    };
    for repaired in repaired {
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

fn harms(
    model: &AnyModel,
    trace: &Trace,
    Path { actions, states }: &Path,
    run: &Execution,
    violated: &[Id],
) -> Vec<(Id, Harm)> {
    let explain = |property| {
        let mut harm = model.harm(property, &run.history(states, property))?;
        if trace.violates() == Some(property) {
            let known = trace.target.known_violations();
            harm.consequence = consequence(model, property, &known, actions, states);
        }
        Some((property, harm))
    };
    violated.iter().copied().filter_map(explain).collect()
}

/// The trace that makes these choices, with a header that states what it violates, `preferred` first.
pub fn from_choices(target: &Target, choices: &[usize], preferred: Option<Id>) -> Option<Trace> {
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
