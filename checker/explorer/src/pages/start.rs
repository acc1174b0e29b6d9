//! The start page: the tour and the reproduced defects, then the scenarios, the properties, the mutants and the saved traces.

use super::{label, page, property, rules};
use crate::saved::Listed;
use crate::tour::STOPS;
use fencepost_model::address::{self, encode};
use fencepost_model::defects::{DEFECTS, HARMS, SUMMARIES, Summary};
use fencepost_model::model::{Expected, MUTANTS, Mutant, MutantPlan, SCENARIOS, Scenario, Target};
use fencepost_model::program;
use fencepost_model::traces::Cause;
use fencepost_spec::properties::{PROPERTIES, Row};
use fencepost_spec::scenario::{CROWDS, Profile, overflow};
use fencepost_spec_models::scenarios::pairs::Faults;
use fencepost_spec_models::trace_file::Expect;
use maud::{Html, html};
use std::collections::BTreeMap;

/// The page.
pub(crate) fn start(saved: &[Listed]) -> String {
    let body = html! {
        body.start {
            header {
                h1 { "Fencepost" }
                p { "Kafka transactions, step by step: every request, its response, and the contents of each log." }
                (tour())
                input #filter type="search" placeholder="Filter: lost commit, KAFKA-21349, PrevProducerId …"
                    aria-label="Filter" autofocus;
                nav {
                    a href="/ask" { b { "Ask the model" } }
                    a href="#defects" { "Kafka defects" span.count { (SUMMARIES.len()) } }
                    a href="#scenarios" { "Scenarios" span.count { (SCENARIOS.len()) } }
                    a href="#properties" { "Properties" span.count { (PROPERTIES.len()) } }
                    a href="/pairs" { "Pairs of faults" span.count { (Faults::every().subsets(2).len()) } }
                    a href="#mutants" { "Mutants" span.count { (MUTANTS.len()) } }
                    a href="#traces" { "Saved traces" span.count { (saved.len()) } }
                }
            }
            main {
                p #none.hint role="status" hidden { "No row matches all of these words." }
                (defects())
                (scenarios())
                (properties())
                (mutants())
                (traces(saved))
            }
        }
    };
    page("Explorer", &["/assets/start.js"], &body)
}

fn tour() -> Html {
    html! {
        nav.tour aria-label="The tour" {
            b { "New here? A tour in " (STOPS.len()) " stops:" }
            ol { @for (number, stop) in (1..).zip(&STOPS) {
                li { a href={ "/tour/" (number) } title=(stop.description) { (stop.title) } }
            } }
        }
    }
}

fn defects() -> Html {
    html! {
        details #defects open {
            summary { h2 { "Defects reproduced on Apache Kafka 4.4.0" } }
            p.hint { "The most harmful come first. A name opens the defect's counterexample." }
            table {
                thead { tr { th { "Harm" } th { "Defect" } th { "What an application sees" } th { "Ticket" } } }
                tbody { @for harm in HARMS {
                    @for defect in SUMMARIES.iter().filter(|defect| defect.harm == harm) { (defect_row(defect)) }
                } }
            }
        }
    }
}

/// The filter also finds a defect by its number, and by the scenario, property and explanation of each result.
fn defect_row(defect: &Summary) -> Html {
    let mut aliases = format!("defect {} {}", defect.number, defect.argument());
    for result in DEFECTS.iter().filter(|it| it.number == defect.number) {
        let (scenario, property) = (result.scenario, label(result.property));
        let explanation = result.explanation.unwrap_or_default();
        aliases += &format!(" {scenario} {property} {explanation}");
    }
    html! {
        tr data-also=(aliases) {
            td.harm { (defect.harm) }
            th scope="row" { a href={ "/defect/" (defect.number) } { (defect.name) } }
            td { (defect.symptom) }
            td.dim { (defect.ticket.unwrap_or_default()) }
        }
    }
}

/// The causes of a scenario's known violations, each with its rule sets, unless the scenario's description is the cause.
fn causes(entry: &Scenario) -> BTreeMap<String, Vec<&'static str>> {
    let mut causes: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for (set, known) in &entry.runs {
        let model = Target::new(entry.clone(), *set);
        if let Some(cause) = known.iter().find_map(|id| Cause::known(&model, *id)) {
            let sets = causes.entry(cause.to_string()).or_default();
            sets.push(rules(*set));
        }
    }
    causes.retain(|cause, _| !entry.description.starts_with(cause));
    causes
}

fn scenarios() -> Html {
    let mut stops: BTreeMap<String, Vec<_>> = BTreeMap::new();
    for stop in &STOPS {
        if let Ok(trace) = stop.trace() {
            let titles = stops.entry(trace.target.scenario.name).or_default();
            titles.push(stop.title);
        }
    }
    html! {
        details #scenarios {
            summary { h2 { "Scenarios" } }
            p.hint { "A rule set opens the initial state. A badge is a known violation "
                "and opens its shortest counterexample." }
            table {
                thead { tr { th { "Scenario" } th { "Description" } th { "Rules" } th { "Profile" } } }
                tbody {
                    @for entry in SCENARIOS.iter() { (scenario_row(entry, &stops)) }
                    @for entry in overflow::variants() { (scenario_row(&entry.clone().into(), &stops)) }
                }
            }
        }
    }
}

/// A scenario's row can also be found by the titles of its tour stops.
fn scenario_row(entry: &Scenario, stops: &BTreeMap<String, Vec<&str>>) -> Html {
    let profile = match entry.profile {
        Profile::Default => "default",
        Profile::Nightly => "nightly",
        Profile::Named => "by name",
    };
    html! {
        tr data-also=[stops.get(&entry.name).map(|titles| titles.join(" "))] {
            th scope="row" { (entry.name) }
            td { (entry.description)
                @for (cause, sets) in causes(entry) { div.dim { "Violation under " (sets.join(", ")) ": " (cause) "." } }
            }
            td.links {
                @for (set, known) in &entry.runs {
                    @let model = Target::new(entry.clone(), *set);
                    div {
                        a.open href=(address::page(&model)) { (rules(*set)) }
                        @for id in known { (property(&model, *id)) }
                    }
                }
            }
            td.dim { (profile) }
        }
    }
}

fn properties() -> Html {
    html! {
        details #properties {
            summary { h2 { "Properties" } }
            p.hint { "Invariants (S) and liveness properties (L). Where Kafka's own rules are known to "
                "violate one, the link opens the shortest counterexample." }
            table {
                thead { tr { th { "Property" } th { "Guarantee" } th { "Violated in" } } }
                tbody { @for row in PROPERTIES { (property_row(row)) } }
            }
        }
    }
}

fn property_row(row: &Row) -> Html {
    // A crowd is too large to search for a counterexample.
    let searchable = SCENARIOS.iter().filter(|it| !CROWDS.contains(&&*it.name));
    html! {
        tr {
            th scope="row" { (label(row.id)) }
            td { (row.description) }
            td { @for entry in searchable {
                @for (set, _) in entry.runs.iter().filter(|(_, known)| known.contains(&row.id)) {
                    @let model = Target::new(entry.clone(), *set);
                    a.run href=(address::counterexample(&model, row.id)) { (entry.name) " " (rules(*set)) } " "
                }
            } }
        }
    }
}

fn mutants() -> Html {
    html! {
        details #mutants {
            summary { h2 { "Mutants" } }
            p.hint { "Known bugs, each injected into the rules. A property opens the shortest "
                "counterexample at its last step." }
            table {
                thead { tr { th { "Mutant" } th { "Description" } th { "Checked in" } th { "Bug" } } }
                tbody { @for mutant in MUTANTS.iter() { (mutant_row(mutant)) } }
            }
        }
    }
}

fn mutant_row(mutant: &'static Mutant) -> Html {
    html! {
        tr {
            th scope="row" { (mutant.id) }
            td { (mutant.description) span.dim { @if !mutant.references.is_empty() { " (" (mutant.references.join(", ")) ")" } } }
            td.links { @for plan in &mutant.plans { (plan_row(mutant, plan)) } }
            td.dim { (mutant.bug) }
        }
    }
}

fn plan_row(mutant: &'static Mutant, plan: &MutantPlan) -> Html {
    let Ok(model) = plan.target(mutant) else {
        return html! { div { (plan.scenario) } };
    };
    html! {
        div {
            a.open href=(address::page(&model)) { (plan.scenario) " " (rules(plan.rules)) @if plan.fair { ", liveness" } }
            @match &plan.expected {
                Expected::Killed(id) => (property(&model, *id)),
                Expected::KnownLimit(breaks, why) => {
                    (property(&model, *breaks))
                    span.dim title=(why) { "known limit" }
                }
                Expected::Equivalent(_, masked_by) => {
                    span.dim title={ "masked by " (masked_by) } { "equivalent" }
                }
                Expected::Pending(why) => span.dim title=(why) { "pending" },
            }
        }
    }
}

fn traces(saved: &[Listed]) -> Html {
    html! {
        details #traces {
            summary { h2 { "Saved traces" } }
            @if saved.is_empty() {
                p.hint { "No traces in this directory. " code { (program::name()) " check --traces DIR" }
                    " saves counterexamples, and " code { (program::name()) " explore --traces DIR" } " lists them." }
            } @else {
                p.hint { "Each opens at its last step; ⇤ goes to the first." }
                table {
                    thead { tr { th { "Trace" } th { "Description" } th { "Where" } th { "Shows" } } }
                    tbody { @for trace in saved { (trace_row(trace)) } }
                }
            }
        }
    }
}

fn trace_row(listed: &Listed) -> Html {
    let (folder, own) = listed.name.rsplit_once('/').unwrap_or(("", &listed.name));
    let name = own.trim_end_matches(".trace");
    html! {
        tr {
            @match &listed.file {
                Ok(file) => {
                    th scope="row" {
                        a.open href={ "/trace/" (encode(&listed.name)) } title=(listed.name) { (name) }
                        div.dim { (folder) }
                    }
                    td { (file.description) }
                    td { (file.target.title()) }
                    td { (shows(&file.expect)) }
                }
                Err(why) => {
                    th scope="row" { (own) div.dim { (folder) } }
                    td.dim colspan="3" { (why) }
                }
            }
        }
    }
}

fn shows(expect: &Expect) -> Html {
    html! {
        @match expect {
            Expect::Holds => span.dim { "holds" },
            Expect::Violates(ids) => @for id in ids {
                span.broken title=(id.row().description) { (label(*id)) }
            },
            Expect::Witness(id) => span.dim { "witness of " (label(*id)) },
            Expect::Lasso(id, _) => {
                span.broken title=(id.row().description) { (label(*id)) }
                span.dim { " forever" }
            }
        }
    }
}
