//! Every variable of a run's states, as a table in which a page shows the values of one step.

use super::spans::spans;
use crate::grouping::grouped;
use crate::traces::Execution;
use itertools::Itertools;
use maud::{Markup, html};

/// The actor whose facts are the messages in flight, each with its number of copies.
const NETWORK: &str = "network";

pub(super) fn variables(run: &Execution) -> Markup {
    let facts = run.states.iter().flatten();
    let actors = grouped(
        facts
            .map(|it| (it.actor.as_str(), it.field.as_str()))
            .unique(),
    );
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
