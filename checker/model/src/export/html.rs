//! A trace as one HTML page that needs neither Fencepost nor a network.

use super::chart::Chart;
use super::svg::svg;
use crate::defects::Defect;
use crate::traces::{Cause, Execution, ProducerIds, Replay, Trace, key_steps, text};
use fencepost_spec::properties::Kind;
use maud::{DOCTYPE, Markup, PreEscaped, html};

/// The explanation of a counterexample and a chart of its key steps; `None` if the run is not a counterexample.
pub fn cause(trace: &Trace, replay: &Replay) -> Option<Markup> {
    let run = &replay.execution;
    let id = replay.violation(trace)?;
    let (row, shown) = (id.row(), key_steps(run, Some(id)));
    let of_defect = Defect::found_in(trace).and_then(|it| Some(Cause::new(it.explanation?, &[])));
    let cause = of_defect.or_else(|| Cause::of(trace.target, id, run));
    Some(html! {
        h3 { (crate::output::violation_title(id)) }
        @if let Some(cause) = &cause {
            p { b { "Cause: " } (cause.text) "."
                @for name in &cause.references { " " (reference(name)) } }
        }
        @if let Some(harm) = run.harm(id) {
            p.harm { b { "Harm: " } (harm.text) }
            @if let Some(consequence) = &harm.consequence { p { b { "Then: " } (consequence) } }
        }
        p.hint {
            "Key steps: " (shown.len()) " of " (run.steps.len()) ". "
            @if let Some(ending) = text::ending(trace, row.kind == Kind::Liveness) { (ending) " " }
            (text::NAMES)
        }
        div.sequence { (PreEscaped(svg(&Chart::excerpt(run, &shown), "Key steps", "cause"))) }
        @if let Some(mechanism) = cause.as_ref().and_then(|cause| cause.mechanism) { p { b { "Why: " } (mechanism) } }
        @if let Some(setting) = &run.setting { p { b { "Setting: " } (setting) } }
        p { b { "Property: " } (row.says) }
    })
}

/// A table of the transaction log's entries; `None` unless one of them has several producer IDs.
pub fn producer_ids(run: &Execution) -> Option<Markup> {
    let history = ProducerIds::history(run);
    (!history.is_empty()).then(|| html! {
        table.producer-ids {
            caption { "Producer IDs in the transaction log" }
            thead { tr { th { "Step" } @for name in ProducerIds::COLUMNS { th { (name) } } } }
            tbody { @for (step, entry) in &history {
                tr data-step=(step) { td { (step) } @for cell in entry.cells() { td { (cell) } } }
            } }
        }
    })
}

fn reference(name: &str) -> Markup {
    html! {
        @if name.starts_with("KAFKA-") {
            a href={ "https://issues.apache.org/jira/browse/" (name) } { (name) }
        } @else { "(" (name) ")" }
    }
}

pub fn page(trace: &Trace, replay: &Replay) -> String {
    let (run, title) = (&replay.execution, trace.target.title());
    let cause = cause(trace, replay);
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                title { (title) " · Fencepost" }
                link rel="icon" href="data:,";
                style { (PreEscaped(include_str!("page.css"))) }
            }
            body {
                h1 { (title) }
                p.hint { (trace.description) }
                @if let Some(cause) = &cause { section #cause { (cause) } }
                @if let Some(table) = producer_ids(run) { (table) }
                details #full open[cause.is_none()] {
                    summary { "Full trace (" (run.steps.len()) " steps)" }
                    p { button #back { "← Back" } " " button #next { "Next →" } }
                    main {
                        div #chart .sequence { (PreEscaped(svg(&Chart::of(run), &title, "full"))) }
                        div { @for at in 0..run.states.len() { (state(run, at)) } }
                    }
                }
                details {
                    summary { "Trace file, for " code { "fencepost replay" } }
                    pre { (trace) }
                }
                script { (PreEscaped(include_str!("page.js"))) }
            }
        }
    };
    page.into_string() + "\n"
}

/// Step number `at`, and the state after it.
fn state(run: &Execution, at: usize) -> Markup {
    html! {
        article {
            h2 { "Step " (at) " of " (run.steps.len()) }
            @if let Some(step) = run.steps[..at].last() {
                p { (step.event.headline) }
                ul { @for effect in run.effects(at - 1) { li { (effect) } } }
            }
            h2 { "State" }
            pre { @for fact in &run.displayed[at] { (fact) "\n" } }
        }
    }
}
