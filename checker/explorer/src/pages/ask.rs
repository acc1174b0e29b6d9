//! The form that defines a search.

use super::page;
use crate::ask::{Form, MAX_SECONDS, MAX_STATES};
use fencepost_model::args::RulesArg;
use fencepost_model::model::MUTANTS;
use fencepost_spec::condition::EXAMPLES;
use fencepost_spec::rules::Rule;
use maud::{Html, html};

/// A rule with more values than this, such as a cell of a decision table, must be typed.
const MAX_LISTED_VALUES: usize = 12;

pub(crate) fn ask(form: &Form) -> String {
    let body = html! {
        body.ask {
            header { a href="/" { "Fencepost" } h1 { "Ask the model" } }
            main {
                form #form {
                    (model(form))
                    (condition(form))
                    div.row {
                        label { "State limit" input name="states" type="number" min="1" max=(MAX_STATES) value=(form.states) required; }
                        label { "Time limit (seconds)" input name="seconds" type="number" min="1" max=(MAX_SECONDS) value=(form.seconds) required; }
                    }
                    div.row {
                        button #search type="submit" { "Search" }
                        button #cancel type="button" disabled { "Cancel" }
                        a #share hidden title="Opens this form and repeats the search" { "Link to this search" }
                    }
                }
                section {
                    p #progress .hint role="status" { "The result appears here." }
                    p #stale .warning role="status" hidden { "The form has changed since this result. Search again." }
                    div #verdict aria-live="polite" {}
                }
            }
        }
    };
    page("Ask the model", &["/assets/ask.js"], &body)
}

fn model(form: &Form) -> Html {
    let (rules, rule_sets) = (Rule::all(), RulesArg::names());
    // The rule set determines these two.
    let rules = rules.filter(|it| !matches!(it.key, "transaction_version" | "upgrade"));
    html! {
        label {
            "Scenario" small { "The name of a built-in scenario, a defect or a ticket, or the text of a scenario file." }
            // HTML drops a newline at the start of a text area.
            textarea name="scenario" rows="11" spellcheck="false" required { "\n" (form.scenario) }
        }
        div.row {
            label { "Rule set" select name="rules" {
                @for name in &rule_sets { option selected[*name == form.rules] { (name) } }
                // The search reports an unknown rule set. Omitting it here would silently select another.
                @if !rule_sets.contains(&form.rules) { option selected { (form.rules) } }
            } }
            label { "Mutant" input name="mutant" list="mutants" value=(form.mutant) placeholder="none"; }
            datalist #mutants { @for it in MUTANTS.iter() { option value=(it.id) { (it.description) } } }
        }
        label {
            "Rule changes" small { "One KEY=VALUE per line." }
            textarea name="changes" rows="2" spellcheck="false" { "\n" (form.changes) }
        }
        div.row {
            select #change aria-label="A rule change" {
                option value="" { "Choose a rule change…" }
                @for rule in rules { (values(rule)) }
            }
            button #add-change type="button" { "Add" }
        }
    }
}

fn values(rule: &Rule) -> Html {
    let values = rule.choices();
    html! {
        @if values.len() <= MAX_LISTED_VALUES {
            @for value in values { option title=(rule.description()) { (rule.key) "=" (value) } }
        }
    }
}

fn condition(form: &Form) -> Html {
    html! {
        label {
            "Condition" small { "Finds a state that satisfies it. Leave it empty to check every property." }
            input name="condition" list="conditions" value=(form.condition) spellcheck="false"
                placeholder="P gets PRODUCER_FENCED";
        }
        datalist #conditions { @for it in EXAMPLES { option value=(it.asks) { (it.description) } } }
    }
}
