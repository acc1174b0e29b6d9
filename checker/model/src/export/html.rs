//! A trace as HTML: the view that the Explorer shows, and one page with that view which needs neither Fencepost nor a network.

use super::chart::Chart;
use super::drawing::drawing;
use super::palette;
use super::svg::svg;
use super::timeline::timeline;
use super::variables::variables;
use crate::traces::{Cause, Execution, ProducerIds, Replay, Trace, key_steps, text};
use fencepost_spec::properties::Kind;
use maud::{DOCTYPE, Markup, PreEscaped, html};

/// The style and the script that [`view`] needs.
pub const STYLE: &str = include_str!("page.css");
pub const SCRIPT: &str = include_str!("page.js");

/// The text about a counterexample.
struct Explanation {
    /// The violated property, the cause and the harm.
    summary: Markup,
    details: Markup,
}

fn explanation(trace: &Trace, replay: &Replay) -> Option<Explanation> {
    let run = &replay.execution;
    let id = replay.violation(trace)?;
    let cause = Cause::of(&trace.target, id, run);
    let summary = html! {
        h3 { (crate::output::violation_title(&run.invariants, id)) }
        @if let Some(cause) = &cause {
            p { b { "Cause: " } (cause.text) "."
                @for name in &cause.references { " " (reference(name)) }
                @if let Some(defect) = cause.defect { " " (defect) } }
        }
        @if let Some(harm) = run.harm(id) {
            p.harm { b { "Harm: " } (harm.text) }
            @if let Some(consequence) = &harm.consequence { p { b { "Then: " } (consequence) } }
        }
    };
    let details = html! {
        @if let Some(mechanism) = cause.as_ref().and_then(|cause| cause.mechanism) { p { b { "Why: " } (mechanism) } }
        @if let Some(setting) = &run.setting { p { b { "Setting: " } (setting) } }
        p { b { "Property: " } (crate::output::statement(&run.invariants, id)) }
    };
    Some(Explanation { summary, details })
}

/// The explanation of a counterexample and a chart of its key steps, without a script; `None` if the run is not a counterexample.
pub fn cause(trace: &Trace, replay: &Replay) -> Option<Markup> {
    let (run, id) = (&replay.execution, replay.violation(trace)?);
    let (explanation, shown) = (explanation(trace, replay)?, key_steps(run, Some(id)));
    Some(html! {
        (explanation.summary)
        p.hint {
            "Key steps: " (shown.len()) " of " (run.steps.len()) ". "
            @if let Some(ending) = text::ending(trace, id.row().kind == Kind::Liveness) { (ending) " " }
            (text::NAMES)
        }
        div.sequence { (PreEscaped(svg(&Chart::excerpt(run, &shown), "Key steps", "cause"))) }
        (explanation.details)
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

/// A run's explanation, its chart, and its state at the selected step, which is the last until [`SCRIPT`] selects another.
pub fn view(trace: &Trace, replay: &Replay) -> Markup {
    let model = trace.target.model();
    let (world, explanation) = (palette::system(&model), explanation(trace, replay));
    html! {
        @if let Some(explanation) = &explanation { section #cause { (explanation.summary) } }
        section #steps {
            div.bar {
                button #first type="button" title="The first state (Home)" aria-label="The first state" { "⇤" }
                button #back type="button" title="Previous step (←)" { "← Back" }
                button #forth type="button" title="Next step (→)" { "Next →" }
                button #last type="button" title="The last state (End)" aria-label="The last state" { "⇥" }
                span #where {}
                label title="Also show the steps that do not explain the outcome (a)" { input #all type="checkbox"; " All steps" }
            }
            div #chart { (timeline(world, trace, replay)) }
        }
        section #state {
            @if let Some(world) = world { (drawing(world, trace, replay)) }
            @if let Some(explanation) = &explanation { div #why { (explanation.details) } }
            details #variables open[world.is_none()] { summary { "All variables" } (variables(&replay.execution)) }
        }
    }
}

pub fn page(trace: &Trace, replay: &Replay) -> String {
    let title = trace.target.title();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                title { (title) " · Fencepost" }
                link rel="icon" href="data:,";
                style { (PreEscaped(STYLE)) }
            }
            body.model.exported {
                header {
                    h1 { (title) }
                    p.about { (trace.description) }
                    details {
                        summary { "Trace file, for " code { "fencepost replay" } }
                        pre #trace { (trace) }
                    }
                }
                main { (view(trace, replay)) }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    };
    page.into_string() + "\n"
}
