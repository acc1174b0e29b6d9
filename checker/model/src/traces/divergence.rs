//! What a step would do without a mutant, a rule change or a known defect.

use super::execution::result_text;
use crate::model::Model;
use crate::notation::{Event, Row};
use fencepost_spec::trace::changes;

/// Enough to show both what a step stores and what it sends.
const MAX_ROWS: usize = 2;

/// A remark on a step that `change` affects; `None` if the step would be the same without it.
pub(super) fn divergence<M: Model>(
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
pub(super) fn missing_step<M: Model>(
    model: &M,
    unmodified: &M,
    states: &[M::State],
) -> Option<(usize, Row)> {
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
