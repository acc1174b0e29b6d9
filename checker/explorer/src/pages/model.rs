//! A model's page. Its script loads the view of the run that the address names, and the enabled actions from stateright's server.

use super::{page, path_under, property};
use crate::ask::Form;
use crate::tour::{STOPS, Stop};
use fencepost_model::address;
use fencepost_model::defects::Defect;
use fencepost_model::export::html::legend;
use fencepost_model::model::Target;
use fencepost_model::traces::Trace;
use fencepost_spec::properties::Id;
use maud::{Html, html};

/// Order matters: the second uses the first.
const SCRIPTS: [&str; 2] = ["/assets/page.js", "/assets/model.js"];

/// Why a model's page was opened.
pub(crate) enum Purpose<'a> {
    /// To step through the model, or to show the counterexample of a property.
    Model(Option<Id>),
    /// To show a trace, which has a name if it is among the saved ones.
    Trace(Option<&'a str>, &'a Trace),
    /// To show a defect that is reproduced on Kafka.
    Defect(&'static Defect),
    /// To show a stop of the tour, with its number.
    Stop(usize, &'static Stop),
}

impl Purpose<'_> {
    fn violated(&self) -> Option<Id> {
        match self {
            Self::Model(property) => *property,
            Self::Trace(_, trace) => trace.violates(),
            Self::Defect(defect) => Some(defect.property),
            Self::Stop(..) => None,
        }
    }

    /// The name of the page. A scenario that has none takes that of what the page shows.
    fn name(&self, model: &Target) -> String {
        if !model.is_unnamed() {
            return model.scenario.name.clone();
        }
        let name = match self {
            Self::Defect(defect) => Some(defect.summary().name),
            Self::Trace(name, _) => name.and_then(|it| it.rsplit('/').next()),
            Self::Stop(_, stop) => Some(stop.title),
            Self::Model(_) => None,
        };
        name.unwrap_or("Your scenario").to_owned()
    }
}

/// The page. `searched` is the search that has led to it, which may have been of a variant of this model.
pub(crate) fn model(model: &Target, purpose: &Purpose, searched: Option<&Form>) -> String {
    let body = html! {
        body.model {
            (head(model, purpose, searched))
            p #problem hidden role="alert" {}
            div #keys hidden { dl { (help()) } (legend()) }
            main.waiting {
                details #actions hidden { summary {} ul {} }
            }
        }
    };
    let title = format!("{} {}", purpose.name(model), model.rules_name());
    page(&title, &SCRIPTS, &body)
}

/// Help for the keyboard shortcuts and the names used in steps.
fn help() -> Html {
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

fn head(model: &Target, purpose: &Purpose, searched: Option<&Form>) -> Html {
    let changes = match purpose {
        Purpose::Trace(_, trace) => trace.subject().changed_rules(),
        Purpose::Model(_) | Purpose::Defect(_) | Purpose::Stop(..) => model.changed_rules(),
    };
    html! {
        header {
            a.home href="/" { "Fencepost" }
            h1 { (purpose.name(model)) " " span { (model.rules_label()) }
                @if let Some(mutant) = model.mutant { " " span.broken { (mutant.id) } }
                @for change in changes { " " span.broken { (change) } } }
            (tools(model, purpose.violated(), searched))
            button #help type="button" title="Shortcuts and legend (?)" aria-label="Shortcuts and legend" { "?" }
            (about(model, purpose))
            @let known = model.expected_violations();
            @if !known.is_empty() {
                p.ways { "Known violations:" @for id in known { (property(model, id)) } }
            }
        }
    }
}

/// Links to the run as a file, and to the same model in the search form and in stateright's own Explorer.
fn tools(model: &Target, violated: Option<Id>, searched: Option<&Form>) -> Html {
    let stateright = path_under("/stateright", model);
    let form = match searched {
        Some(form) => format!("/ask?{}", form.query()),
        None => path_under("/ask", model),
    };
    html! {
        p.tools {
            span { "Download: " a #download-html download { "HTML page" } " · " a #download-trace download { "trace file" } }
            a #ask href=(form) title="Edit the scenario, change a rule or state a condition" { "Edit and search" }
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

fn about(model: &Target, purpose: &Purpose) -> Html {
    match purpose {
        Purpose::Model(property) => html! { p.about {
            @if let Some(id) = property { b { (model.labels([id.name()])) ". " } }
            (model.description())
        } },
        Purpose::Trace(name, trace) => html! { p.about {
            (trace.description)
            @if let Some(name) = name { " " a href={ "/trace/" (address::encode(name)) } { (name) } }
        } },
        Purpose::Defect(defect) => about_defect(model, defect),
        Purpose::Stop(number, stop) => guide(*number, stop),
    }
}

fn about_defect(model: &Target, defect: &Defect) -> Html {
    let summary = defect.summary();
    // The symptom is that of the defect's first result.
    let is_first = std::ptr::eq(summary.first_result(), defect);
    let text = if is_first {
        summary.symptom
    } else {
        model.description()
    };
    html! { p.about { b { (summary.name) ". " } (text) } }
}

/// A stop of the tour, with links to the previous and next stops.
fn guide(number: usize, stop: &Stop) -> Html {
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
