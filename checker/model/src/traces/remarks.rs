//! Remarks on what a step would do without a mutant, a rule change or a known defect.

use super::execution::{Execution, result_text};
use super::known_defects::{has_phrases, text_of};
use super::path::Path;
use super::run::Run;
use crate::defects::Defect;
use crate::model::{AnyModel, Model, Target};
use crate::notation::{Event, Row};
use fencepost_spec::trace::changes;
use fencepost_spec_models::scenarios::known_violations;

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
    let (model, Path { actions, states }) = (&run.model, &run.path);
    let changes = match changes.matches('=').count() {
        ..=MAX_NAMED_CHANGES => changes,
        _ => "the change of rules",
    };
    let unchanged = unchanged.model();
    for (at, step) in execution.steps.iter_mut().enumerate() {
        let states = [&states[at], &states[at + 1]];
        step.divergence = divergence(model, &unchanged, changes, actions[at], states);
    }
    if !execution.diverges()
        && let Some((at, row)) = missing_step(model, &unchanged, states)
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
        mark(&|at| {
            let states = [&states[at], &states[at + 1]];
            divergence(model, &repaired, "the defect", actions[at], states)
        });
    }
}

/// The target's model with each of the rules that repair its known violations.
fn repaired_models(target: &Target) -> Vec<AnyModel> {
    let remedy = target
        .entry()
        .and_then(|(entry, rules)| known_violations::remedy(entry, rules));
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
fn divergence<M: Model>(
    model: &M,
    unmodified: &M,
    change: &str,
    action: M::Action,
    [before, after]: [&M::State; 2],
) -> Option<String> {
    let next = unmodified.next_state(before, action);
    if next.as_ref() == Some(after) {
        return None;
    }
    if let Some(result) = unmodified.result(before, &action)
        && Some(result) != model.result(before, &action)
    {
        return Some(format!(
            "without {change}, the request would be {}",
            result_text(result)
        ));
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
            (None, None) => hidden_difference::<M>(change, after, &next),
        },
    )
}

/// For a step whose rows are the same either way.
fn hidden_difference<M: Model>(change: &str, actual: &M::State, correct: &M::State) -> String {
    let [actual, correct] = [actual, correct].map(|state| M::facts(state));
    let differences = changes(&actual, &correct);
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
fn missing_step<M: Model>(model: &M, unmodified: &M, states: &[M::State]) -> Option<(usize, Row)> {
    states[1..]
        .iter()
        .enumerate()
        .rev()
        .find_map(|(at, state)| {
            let possible = model.successors(state);
            let (action, _) = unmodified
                .successors(state)
                .into_iter()
                .find(|(action, _)| possible.iter().all(|(other, _)| other != action))?;
            Some((at, unmodified.headline(&action)))
        })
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
    Some(Vec::from_iter(rows.iter().take(MAX_ROWS).map(ToString::to_string)).join("; "))
}
