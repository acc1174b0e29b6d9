//! Every variable of a run's states, as a table in which a page shows the values of one step.

use super::spans::spans;
use crate::grouping::grouped;
use crate::traces::Execution;
use fencepost_spec::trace::Fact;
use itertools::Itertools;
use maud::{Html, html};

/// The actor whose facts are the messages in flight, each with its number of copies.
const NETWORK: &str = "network";

pub(super) fn variables(run: &Execution) -> Html {
    let facts = run.states.iter().flatten();
    let actors = grouped(facts.map(|it| (&*it.actor, &*it.field)).unique());
    let values = |actor: &str, field: &str| {
        let is_wanted = |fact: &&Fact| fact.actor == actor && fact.field == field;
        let facts = run.states.iter().map(|state| state.iter().find(is_wanted));
        Vec::from_iter(facts.map(|fact| Some(fact?.value.as_str())))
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
