//! Every variable of a run's states, as a table in which a page shows the values of one step.

use super::spans::spans;
use crate::traces::Execution;
use maud::{Markup, html};

/// The actor whose facts are the messages in flight, each with its number of copies.
const NETWORK: &str = "network";

pub(super) fn variables(run: &Execution) -> Markup {
    let mut actors: Vec<(&str, Vec<&str>)> = Vec::new();
    for fact in run.states.iter().flatten() {
        match actors.iter_mut().find(|(actor, _)| *actor == fact.actor) {
            Some((_, fields)) if fields.contains(&fact.field.as_str()) => {}
            Some((_, fields)) => fields.push(&fact.field),
            None => actors.push((&fact.actor, vec![&fact.field])),
        }
    }
    let values = |actor: &str, field: &str| {
        Vec::from_iter(run.states.iter().map(|state| {
            let fact = state
                .iter()
                .find(|it| it.actor == actor && it.field == field);
            fact.map(|fact| fact.value.as_str())
        }))
    };
    html! {
        div.actors {
            @for (actor, fields) in actors {
                section {
                    h3 { @if actor == NETWORK { "in flight" } @else { (actor) } }
                    dl {
                        @for field in fields {
                            @let values = values(actor, field);
                            @for (from, to, value) in spans(&values) {
                                @if let Some(value) = value {
                                    div data-from=(from) data-to=(to) hidden[to < run.steps.len()] {
                                        @if actor == NETWORK {
                                            dt.alone { (field) @if *value != "1" { " × " (value) } }
                                        } @else {
                                            dt { (field) } dd { (value) }
                                        }
                                    }
                                }
                            }
                        }
                    }
                }
            }
        }
    }
}
