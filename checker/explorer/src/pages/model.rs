//! A model's page. Its script loads the view of the run that the address names, and the enabled actions from stateright's server.

use super::{page, path_under, property, rules};
use crate::tour::{self, STOPS};
use fencepost_model::address;
use fencepost_model::defects::Defect;
use fencepost_model::model::Target;
use fencepost_model::traces::Trace;
use fencepost_spec::properties::Id;
use maud::{Markup, html};

/// Order matters: the second uses the first.
const SCRIPTS: [&str; 2] = ["/assets/page.js", "/assets/model.js"];

/// The page, with the property whose counterexample or the trace that it was opened for.
pub(crate) fn model(
    model: &Target,
    property: Option<Id>,
    trace: Option<(Option<&str>, Trace)>,
) -> String {
    let violated = property.or_else(|| trace.as_ref()?.1.violates());
    page_of(model, violated, &about(model, property, trace))
}

/// The page for a defect that is reproduced on Kafka.
pub(crate) fn defect(model: &Target, defect: &Defect) -> String {
    let summary = defect.summary();
    // The symptom is that of the defect's first result.
    let is_first = Defect::numbered(defect.number).is_some_and(|first| std::ptr::eq(first, defect));
    let text = if is_first {
        summary.symptom
    } else {
        model.description()
    };
    let about = html! {
        p.about { b { (summary.name) } " (defect " (summary.number) ", reproduced on Kafka 4.4.0). " (text) }
    };
    page_of(model, Some(defect.property), &about)
}

/// The page for a stop of the tour.
pub(crate) fn stop(model: &Target, number: usize) -> String {
    page_of(model, None, &guide(number))
}

fn page_of(model: &Target, violated: Option<Id>, about: &Markup) -> String {
    let body = html! {
        body.model {
            (head(model, violated, about))
            p #problem hidden role="alert" {}
            dl #keys hidden { (help()) }
            main.waiting {
                details #actions hidden { summary {} ul {} }
            }
        }
    };
    page(&model.title(), &SCRIPTS, &body)
}

/// Help for the keyboard shortcuts and the names used in steps.
fn help() -> Markup {
    html! {
        dt { "← → or k j" } dd { "previous step, next step" }
        dt { "Home End" } dd { "first state, last state" }
        dt { "a" } dd { "all steps, or only the key steps" }
        dt { "?" } dd { "this help" }
        dt.names { "T1, T2" } dd.names { "the transactions, each in its own colour" }
        dt { "P, P0, P1" } dd { "a producer and, among the variables, its first and second transaction" }
        dt { "p0" } dd { "a partition" }
        dt { "1/0" } dd { "producer ID 1 at epoch 0" }
        dt { "id 0" } dd { "a transactional ID" }
        dt { "coordinator 0" } dd { "the transaction coordinator on broker 0" }
        dt { "log" } dd { "the transaction log (__transaction_state)" }
    }
}

fn head(model: &Target, violated: Option<Id>, about: &Markup) -> Markup {
    let (entry, set) = (&model.scenario, model.rules);
    html! {
        header {
            a.home href="/" { "Fencepost" }
            h1 { (entry.name) " " span { (rules(set)) }
                @if let Some(mutant) = model.mutant { " " span.broken { (mutant.id) } }
                @for change in model.changed_rules() { " " span.broken { (change) } } }
            (tools(model, violated))
            button #help type="button" title="Shortcuts and legend (?)" aria-label="Shortcuts and legend" { "?" }
            (about)
            @let known = model.expected_violations();
            @if !known.is_empty() {
                p.ways { "Known violations:" @for id in known { (property(model, id)) } }
            }
        }
    }
}

/// Links to the run as a file, and to the same model in the search form and in stateright's own Explorer.
fn tools(model: &Target, violated: Option<Id>) -> Markup {
    let stateright = path_under("/stateright", model);
    html! {
        p.tools {
            span { "Download: " a #download-html download { "HTML page" } " · " a #download-trace download { "trace file" } }
            a #ask href=(path_under("/ask", model)) title="Edit the scenario, change a rule or state a condition" { "Edit and search" }
            span {
                a #stateright href=(stateright) title="This scenario in stateright's own Explorer" { "stateright" }
                @if let Some(id) = violated {
                    " " a #stateright-at href={ (stateright) "?at=" (id.name()) }
                        title="The shortest counterexample in stateright's own Explorer" { "(at " (id.name()) ")" }
                }
            }
        }
    }
}

/// Describes the property or trace that the page was opened for.
fn about(model: &Target, property: Option<Id>, trace: Option<(Option<&str>, Trace)>) -> Markup {
    html! {
        p.about {
            @if let Some((name, trace)) = trace {
                (trace.description)
                @if let Some(name) = name { " " a href={ "/trace/" (address::encode(name)) } { (name) } }
            } @else if let Some(id) = property {
                b { (model.labels([id.name()])) ". " } (model.description())
            } @else {
                (model.description())
            }
        }
    }
}

/// A stop of the tour, with links to the previous and next stops.
fn guide(number: usize) -> Markup {
    let Some(stop) = tour::stop(number) else {
        return html! {};
    };
    html! {
        p.about.guide {
            b { (number) ". " (stop.title) } " " (stop.description)
            " " span.stops {
                @if number > 1 { a rel="prev" href={ "/tour/" (number - 1) } { "← Stop " (number - 1) } }
                @if number < STOPS.len() { a rel="next" href={ "/tour/" (number + 1) } { "Stop " (number + 1) " →" } }
                @else { a href="/" { "Start page" } }
            }
        }
    }
}
