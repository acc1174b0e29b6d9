//! What a step would do without a mutant or a rule change.

use super::execution::{notable_changes, readable, result_text};
use crate::model::Model;
use crate::notation::{Event, Row};

/// A clause that can follow "without the change,"; `None` if the step would be the same.
pub(super) fn divergence<M: Model>(
    model: &M,
    unmodified: &M,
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
        return Some(format!("the request would be {}", result_text(result)));
    }
    let Some(next) = next else {
        return Some("this step could not happen now".to_owned());
    };
    let actual = model.event(&action, [before, after]);
    let correct = unmodified.event(&action, [before, &next]);
    Some(
        match (
            first_extra(&correct, &actual),
            first_extra(&actual, &correct),
        ) {
            (Some(row), None) => format!("this would follow: {row}"),
            (Some(row), Some(_)) => format!("this would happen instead: {row}"),
            (None, Some(row)) => format!("this would not happen: {row}"),
            (None, None) => {
                let changes = notable_changes(&M::facts(after), &M::facts(&next));
                match changes.iter().find(|change| !change.is_message()) {
                    Some(change) => format!("the state would differ ({})", readable(change)),
                    None if changes.is_empty() => "the internal state would differ".to_owned(),
                    None => "the next request would differ".to_owned(),
                }
            }
        },
    )
}

/// A row of `event` that `other` lacks, preferably one that charts show.
fn first_extra<'a>(event: &'a Event, other: &Event) -> Option<&'a Row> {
    let is_extra = |row: &&Row| {
        other
            .rows()
            .all(|known| (&known.actor, &known.text) != (&row.actor, &row.text))
    };
    event
        .rows()
        .filter(is_extra)
        .min_by_key(|row| row.is_internal())
}
