//! A trace as HTML: the view that the Explorer shows, and one page with that view which needs neither Fencepost nor a network.

use super::drawing;
pub use super::drawing::legend;
use super::timeline::timeline;
use super::variables::variables;
use crate::exit::Failure;
use crate::model::Model;
use crate::traces::{Difference, Execution, Replay, Trace, producer_ids, replay, write};
use maud::{DOCTYPE, Html, html};
use std::path::Path;

/// The style and the script that [`view`] needs.
pub const STYLE: &str = include_str!("page.css");
pub const SCRIPT: &str = include_str!("page.js");

/// What a run shows: its divergence, or else the violated property with its cause and harm. `None` if it has neither.
pub fn summary(trace: &Trace, replay: &Replay) -> Option<Html> {
    if !trace.differences.is_empty() {
        return Some(divergence(trace));
    }
    let (run, id) = (&replay.execution, replay.violation(trace)?);
    Some(html! {
        h3 { (crate::output::violation_title(&run.invariants, id)) " under " (trace.target.rules_label()) }
        @if let Some(cause) = &replay.cause {
            p {
                b { "Cause: " } span.cause { (cause.text) (references(&cause.references)) "." }
                @for note in cause.notes() { " " span.about-cause { (note) } }
            }
        }
        @if let Some(harm) = run.harm(id) {
            p.harm { b { "Harm: " } (harm.text) }
            @if let Some(consequence) = &harm.consequence { p { b { "Then: " } (consequence) } }
        }
    })
}

fn divergence(trace: &Trace) -> Html {
    html! {
        table.differences {
            caption { "Step " (trace.lines.len()) " on both sides. The chart and the drawing show the model." }
            thead { tr { @for heading in Difference::HEADINGS { th { (heading) } } } }
            tbody { @for difference in &trace.differences {
                tr { th scope="row" { (difference.subject) } td { (difference.model) } td { (difference.implementation) } }
            } }
        }
    }
}

/// The background of a counterexample's [`summary`].
fn details(trace: &Trace, replay: &Replay) -> Option<Html> {
    let (run, id) = (&replay.execution, replay.violation(trace)?);
    Some(html! {
        @if let Some(mechanism) = replay.cause.as_ref().and_then(|cause| cause.mechanism) { p { b { "Why: " } (mechanism) } }
        @if let Some(setting) = &run.setting { p { b { "Setting: " } (setting) } }
        p { b { "Property: " } (crate::output::statement(&run.invariants, id)) }
    })
}

/// A table of the transaction log's entries; `None` unless one of them has several producer IDs.
fn producer_ids(run: &Execution) -> Option<Html> {
    let history = producer_ids::history(run);
    (!history.is_empty()).then(|| {
        html! {
            table.producer-ids {
                caption { "Producer IDs in the transaction log" }
                thead { tr { th { "Step" } @for name in producer_ids::COLUMNS { th { (name) } } } }
                tbody { @for (step, cells) in &history {
                    tr data-step=(step) { td { (step) } @for cell in cells { td { (cell) } } }
                } }
            }
        }
    })
}

fn references(names: &[&str]) -> Html {
    html! { @if !names.is_empty() {
        " (" @for (at, name) in names.iter().enumerate() {
            @if at > 0 { ", " }
            @if name.starts_with("KAFKA-") {
                a href={ "https://issues.apache.org/jira/browse/" (name) } { (name) }
            } @else { (name) }
        } ")"
    } }
}

/// A run's explanation, its chart, and its state at the selected step, which is the last until [`SCRIPT`] selects another.
pub fn view(trace: &Trace, replay: &Replay) -> Html {
    let model = trace.target.model();
    let (world, steps) = (model.system(), trace.lines.len());
    html! {
        @if let Some(summary) = summary(trace, replay) {
            section #cause {
                @if steps > 0 { b.later data-from="0" data-to=(steps - 1) hidden { "Later, by step " (steps) ":" } }
                (summary)
            }
        }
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
            (drawing::of_run(&model, trace, replay))
            @if let Some(table) = producer_ids(&replay.execution) { (table) }
            @if let Some(details) = details(trace, replay) { div #why { (details) } }
            details #legend { summary { "Legend" } (legend()) }
            details #variables { summary { "All variables" } (variables(&replay.execution)) }
        }
    }
}

/// The drawing of a run's last state, which needs [`STYLE`] and no script.
pub fn state(trace: &Trace, replay: &Replay) -> Html {
    html! {
        (drawing::of_last_state(&trace.target.model(), trace, replay))
        @if let Some(table) = producer_ids(&replay.execution) { (table) }
    }
}

/// A trace's scenario and rules. If the scenario has no name, its defect or its description stands in.
fn title(trace: &Trace, replay: &Replay) -> String {
    let target = trace.subject();
    if !target.is_unnamed() {
        return target.title();
    }
    let defect = replay.cause.as_ref().and_then(|cause| cause.defect);
    let name = defect.map_or(trace.description.as_str(), |it| it.summary().name);
    let rules = target
        .title()
        .replacen(&format!("{} ", target.scenario.name), "", 1);
    format!("{} ({rules})", name.trim_end_matches('.'))
}

pub fn page(trace: &Trace, replay: &Replay) -> String {
    let title = title(trace, replay);
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                title { (title) " · Fencepost" }
                link rel="icon" href="data:,";
                style { (Html::from_already_escaped_const(STYLE)) }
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
                script { (Html::from_already_escaped_const(SCRIPT)) }
            }
        }
    };
    page.into_string() + "\n"
}

impl Trace {
    /// Saves it and its page if a directory is given, and returns the trace file's path.
    pub fn save(&self, directory: Option<&Path>) -> Result<Option<String>, Failure> {
        let Some(directory) = directory else {
            return Ok(None);
        };
        let path = directory.join(self.file_stem() + ".trace");
        write(&path, &self.to_string())?;
        self.save_page(&path)?;
        Ok(Some(path.display().to_string()))
    }

    /// Writes its page beside the trace file at `path`.
    pub fn save_page(&self, path: &Path) -> Result<(), Failure> {
        write(&path.with_extension("html"), &page(self, &replay(self)?))
    }
}
