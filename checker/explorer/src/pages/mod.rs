//! The explorer's HTML pages.

mod ask;
mod model;
mod pairs;
mod problem;
mod start;

pub(crate) use ask::ask;
pub(crate) use model::{Purpose, model};
pub(crate) use pairs::pairs;
pub(crate) use problem::Problem;
pub(crate) use start::start;

use fencepost_model::address;
use fencepost_model::model::Target;
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::{CROWDS, RuleSet};
use maud::{DOCTYPE, Html, html};

/// A page with its head.
fn page(title: &str, scripts: &[&str], body: &Html) -> String {
    let markup = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width,initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · Fencepost" }
                link rel="icon" href="data:,";
                link rel="stylesheet" href="/assets/page.css";
                link rel="stylesheet" href="/assets/style.css";
                @for script in scripts {
                    script src=(script) defer {}
                }
            }
            (body)
        }
    };
    markup.into_string()
}

/// The address of another page about a model.
fn path_under(prefix: &str, model: &Target) -> String {
    let page = address::page(model);
    page.trim_end_matches('/').replacen("/explore", prefix, 1)
}

/// The display name of a rule set.
fn rules(set: RuleSet) -> &'static str {
    match set {
        RuleSet::Tv1 => "TV1",
        RuleSet::Tv2 => "TV2",
        RuleSet::Upgrade => "upgrade",
    }
}

fn label(id: Id) -> String {
    fencepost_model::output::property_names([id.name()])
}

/// A violated property, with a link to its shortest counterexample if a search can find one.
fn property(model: &Target, id: Id) -> Html {
    html! {
        @if CROWDS.contains(&model.scenario.name.as_str()) {
            span.broken title="Too large to search for a counterexample" { (label(id)) }
        } @else {
            a.broken href=(address::counterexample(model, id)) title=(fencepost_model::output::statement(model.invariants(), id)) { (model.labels([id.name()])) }
        }
    }
}
