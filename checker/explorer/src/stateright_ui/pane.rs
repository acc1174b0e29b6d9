//! What stateright's page shows for a state: the cause and the harm, our drawing, and the model's own diagram.

use super::exhibits::Exhibit;
use fencepost_model::export::html;
use fencepost_model::model::Target;
use fencepost_model::output::property_name;
use fencepost_model::traces::{Replay, Trace};
use fencepost_spec::properties::Id;
use itertools::Itertools;
use maud::{Html, html};

/// A property as the page lists it.
pub(super) fn name(target: &Target, id: Id) -> String {
    format!("{} {}", id.name(), property_name(target.invariants(), id))
}

/// The HTML for the end of a path. `replay` runs the path, unless it is that of an exhibit.
pub(super) fn pane<A: PartialEq>(
    exhibits: &[Exhibit<A>],
    actions: &[A],
    replay: impl FnOnce() -> Option<(Trace, Replay)>,
    step: usize,
    diagram: &str,
) -> String {
    if let Some(exhibit) = exhibits.iter().find(|it| it.actions == actions) {
        return markup(&exhibit.trace, &exhibit.replay, step, diagram);
    }
    match replay() {
        Some((trace, replay)) => markup(&trace, &replay, step, diagram),
        None => diagram.to_owned(),
    }
}

/// `stateright.js` reads the violated properties from `data-violated`.
fn markup(trace: &Trace, replay: &Replay, step: usize, diagram: &str) -> String {
    let violated = replay.violated(trace).into_iter().sorted();
    let names = Vec::from_iter(violated.map(|id| name(&trace.target, id)));
    let pane = html! {
        div.pane data-violated=(serde_json::json!(names)) {
            div.fencepost {
                @if let Some(summary) = html::summary(trace, replay) { section.explanation { (summary) } }
                section.state { (html::state(trace, replay)) }
            }
            p.caption { "The path up to step " (step) ". In the list, a row with “+” belongs to the step above it." }
            div.diagram { div { (Html::from_already_escaped(diagram.to_owned())) } }
        }
    };
    pane.into_string()
}
