//! What a model's page shows for the last step of a run: its entry in a list, its changes, and the state after it.

use fencepost_model::notation::{Meaning, Row};
use fencepost_model::output::violation_title;
use fencepost_model::traces::Execution;
use fencepost_spec::trace::{Fact, Line};
use maud::{Markup, html};

/// The actor whose facts are the messages in flight, each with its number of copies.
const NETWORK: &str = "network";

/// The page's script copies each template to its place. An initial state has no headline.
pub(crate) fn templates(run: &Execution, headline: Option<Row>) -> Markup {
    let step = run.steps.last();
    html! {
        template data-panel="label" {
            @if let Some((row, step)) = headline.zip(step) {
                // A log write is named by its entry, as in the chart.
                @let row = step.event.effects.iter().find(|it| row.is_internal() && matches!(it.meaning, Meaning::Logged(_))).cloned().unwrap_or(row);
                span { b { @if let Some(sender) = row.sender { (sender) " -> " } (row.actor) } " " (row.text) }
                small { (details(&step.line)) }
            } @else {
                span { "The run begins" }
            }
        }
        template data-panel="changes" {
            @if let Some(step) = step {
                @for effect in run.effects(run.steps.len() - 1) { li { (effect) } }
                @for id in &step.violates { li.violated { (violation_title(*id)) } }
            }
        }
        template data-panel="state" { (state(run)) }
    }
}

/// What tells apart the copies of a request, and the steps for different transactional IDs.
pub(crate) fn details(line: &Line) -> String {
    let fields = line.fields.iter().filter(|(key, value)| {
        ["attempt", "at", "id", "keeps", "round", "thread"].contains(&key.as_str()) && value != "0"
    });
    Vec::from_iter(fields.map(|(key, value)| format!("{key} {value}"))).join(", ")
}

/// Whether it is a record for which a property fails.
pub(crate) fn is_blamed(run: &Execution, fact: &Fact) -> bool {
    run.blamed.iter().any(|(_, partition, offset)| {
        fact.actor == *partition && fact.field == format!("offset {offset}")
    })
}

fn state(run: &Execution) -> Markup {
    let now = &run.displayed[run.steps.len()];
    let before = &run.displayed[run.steps.len().saturating_sub(1)];
    let removed = before.iter().filter(|fact| value(now, fact).is_none());
    let mut facts = Vec::from_iter(now.iter().chain(removed));
    facts.sort_by_cached_key(|fact| {
        now.iter()
            .chain(before)
            .position(|first| first.actor == fact.actor)
    });
    html! {
        @if !run.violated.is_empty() {
            section.violated {
                h3 { "violated" }
                dl { @for id in &run.violated { div { dt { (id.name()) } dd { span { (id.row().says) } } } } }
            }
        }
        @for facts in facts.chunk_by(|a, b| a.actor == b.actor) {
            section {
                h3 { @if facts[0].actor == NETWORK { "in flight" } @else { (facts[0].actor) } }
                dl { @for fact in facts { (row(run, fact, value(before, fact), value(now, fact))) } }
            }
        }
    }
}

fn value<'a>(state: &'a [Fact], wanted: &Fact) -> Option<&'a str> {
    let is_wanted = |fact: &&Fact| fact.actor == wanted.actor && fact.field == wanted.field;
    Some(&state.iter().find(is_wanted)?.value)
}

fn row(run: &Execution, fact: &Fact, before: Option<&str>, now: Option<&str>) -> Markup {
    let class = match (before, now) {
        (_, None) => "gone",
        _ if is_blamed(run, fact) => "blamed",
        (None, _) => "new",
        _ if before != now => "changed",
        _ => "",
    };
    html! {
        div class=(class) {
            @if fact.actor == NETWORK {
                dt.alone {
                    @if now.is_none() { "arrived " }
                    (fact.field)
                    @if fact.value != "1" { " × " (fact.value) }
                }
                dd { span {} }
            } @else {
                dt { (fact.field) }
                dd {
                    @if before != now { del { (before.unwrap_or_default()) } " " }
                    span { (now.unwrap_or_default()) }
                }
            }
        }
    }
}
