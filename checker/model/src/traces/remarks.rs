//! What a step would do without a mutant, a rule change, a known defect or a delay.

use super::execution::{Execution, notable_changes, result_text};
use super::known_defects::{has_phrases, text_of};
use super::path::{Path, step};
use super::run::Run;
use crate::defects::Defect;
use crate::model::{AnyModel, AnyState, Model, Target};
use crate::notation::{Event, Row};
use fencepost_spec::trace::changes;
use itertools::Itertools;
use stateright::Model as _;

/// Enough to show both what a step stores and what it sends.
const MAX_ROWS: usize = 2;

/// A longer list of rules would drown the remark.
const MAX_NAMED_CHANGES: usize = 2;

/// Remarks on the steps that would differ in `unchanged`, which lacks these changes.
pub(super) fn mark_changes(
    run: &Run,
    unchanged: &Target,
    changes: &str,
    execution: &mut Execution,
) {
    let changes = match changes.matches('=').count() {
        ..=MAX_NAMED_CHANGES => changes,
        _ => "the change of rules",
    };
    let unchanged = unchanged.model();
    for (at, step) in execution.steps.iter_mut().enumerate() {
        step.divergence = divergence(run, &unchanged, changes, at);
    }
    if !execution.diverges()
        && let Some((at, row)) = missing_step(run, &unchanged)
    {
        execution.steps[at].defect = Some(format!("without {changes}, this could follow: {row}"));
    }
}

/// Remarks on the first and the last step at which the defect strikes, or else the known cause of the scenario.
pub(super) fn mark_defect(run: &Run, defect: Option<&Defect>, execution: &mut Execution) {
    let (model, Path { actions, states }) = (&run.model, &run.path);
    // Some repairs change only the step that shows the symptom.
    if let Some((phrases, remark)) = defect.and_then(|defect| defect.signs.mark)
        && let Some(step) =
            (execution.steps.iter_mut()).rfind(|step| has_phrases(&text_of(&step.event), phrases))
    {
        step.defect = Some(remark.to_owned());
        return;
    }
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
    let target = &run.trace.target;
    let repaired = match defect.and_then(|defect| defect.signs.repairs.first()) {
        Some(repair) if target.entry().is_some() => vec![target.with_lines(repair).model()],
        Some(_) | None => repaired_models(target),
    };
    for repaired in repaired {
        mark(&|at| divergence(run, &repaired, "the defect", at));
    }
}

/// Sets each step's `is_overtaken`, by trying its action in the earlier states. That needs no knowledge of the protocol.
pub(super) fn mark_overtaken(run: &Run, execution: &mut Execution) {
    let (model, Path { actions, states }) = (&run.model, &run.path);
    for (at, action) in actions.iter().enumerate() {
        let outcome = |from: usize| {
            let (state, next) = (&states[from], step(model, &states[from], action)?);
            Some((
                model.result(state, action),
                model.violations(&next) & !model.violations(state),
                notable_changes(&execution.states[from], &AnyModel::facts(&next)),
            ))
        };
        // A request may be disabled for a while, so every state since it was sent is tried.
        let (actual, sent) = (outcome(at), execution.sending_step(at).unwrap_or(at));
        let mut earlier = (sent + 1..at).filter_map(outcome);
        execution.steps[at].is_overtaken = earlier.any(|it| Some(it) != actual);
    }
}

/// The target's model with each of the rules that repair its known violations.
fn repaired_models(target: &Target) -> Vec<AnyModel> {
    let remedy = target.remedy();
    let lines = remedy.iter().flat_map(|remedy| remedy.split(';'));
    let changes = lines.filter_map(|line| match line {
        "routing: shared" => Some("rule: repair.coordinator_confirms_leadership=on"),
        _ if line.starts_with("rule:") => Some(line),
        // Other lines would change the actors, and with them the states.
        _ => None,
    });
    Vec::from_iter(changes.map(|line| target.with_lines(line).model()))
}

/// A remark on a step that `change` affects; `None` if the step would be the same without it.
fn divergence(run: &Run, unmodified: &AnyModel, change: &str, at: usize) -> Option<String> {
    let (model, Path { actions, states }) = (&run.model, &run.path);
    let (action, before, after) = (actions[at], &states[at], &states[at + 1]);
    let next = unmodified.next_state(before, action);
    if next.as_ref() == Some(after) {
        return None;
    }
    if let Some(result) = unmodified.result(before, &action)
        && Some(result) != model.result(before, &action)
    {
        let result = result_text(result);
        return Some(format!("without {change}, the request would be {result}"));
    }
    let Some(next) = next else {
        return Some(format!(
            "without {change}, this step would not be allowed here"
        ));
    };
    let actual = model.event(&action, [before, after]);
    let correct = unmodified.event(&action, [before, &next]);
    Some(
        match (extra_rows(&correct, &actual), extra_rows(&actual, &correct)) {
            (Some(rows), None) => format!("without {change}, this would follow: {rows}"),
            (Some(rows), Some(_)) => format!("without {change}, this would happen instead: {rows}"),
            (None, Some(rows)) => format!("only because of {change}: {rows}"),
            (None, None) => hidden_difference(change, after, &next),
        },
    )
}

/// For a step whose rows are the same either way.
fn hidden_difference(change: &str, actual: &AnyState, correct: &AnyState) -> String {
    let differences = changes(&AnyModel::facts(actual), &AnyModel::facts(correct));
    let Some(fact) = differences.iter().find(|fact| !fact.is_message()) else {
        return format!("{change} takes effect here");
    };
    let value = fact.after.as_deref().unwrap_or("absent");
    format!(
        "without {change}, \"{} {}\" would be {value}",
        fact.actor, fact.field
    )
}

/// For a change that only removes steps: the last step of the run after which the unmodified model has one more, and that one.
fn missing_step(run: &Run, unmodified: &AnyModel) -> Option<(usize, Row)> {
    for (at, state) in run.path.states[1..].iter().enumerate().rev() {
        let possible = run.model.successors(state);
        for (action, _) in unmodified.successors(state) {
            if possible.iter().all(|(other, _)| *other != action) {
                return Some((at, unmodified.headline(&action)));
            }
        }
    }
    None
}

/// Rows of `event` that `other` lacks. Bookkeeping counts only if nothing else differs.
fn extra_rows(event: &Event, other: &Event) -> Option<String> {
    let is_extra = |row: &&Row| {
        other
            .rows()
            .all(|known| (&known.actor, &known.text) != (&row.actor, &row.text))
    };
    let mut rows = Vec::from_iter(event.rows().filter(is_extra));
    if rows.is_empty() {
        return None;
    }
    if rows.iter().any(|row| !row.is_internal()) {
        rows.retain(|row| !row.is_internal());
    }
    Some(rows.iter().take(MAX_ROWS).join("; "))
}
