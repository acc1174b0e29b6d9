//! The result of a search, as an HTML fragment.

use fencepost_model::address;
use fencepost_model::exit::{Failure, abbreviated};
use fencepost_model::model::Target;
use fencepost_model::numbers::count;
use fencepost_model::plan::properties::Checked;
use fencepost_model::reachability::{Match, Outcome};
use fencepost_model::regression::Comparison;
use fencepost_model::search::Counterexample;
use fencepost_model::traces::{replay, text};
use fencepost_model::warnings;
use maud::{Markup, html};
use std::collections::BTreeMap;

pub(super) fn error(failure: &Failure) -> Markup {
    html! { pre.error role="alert" { (abbreviated(&failure.to_string())) } }
}

pub(super) fn of_check(target: &Target, results: &[Checked]) -> Result<Markup, Failure> {
    let stats = || results.iter().map(|result| &result.searched.stats);
    let states = count(stats().map(|it| it.distinct).sum());
    let incomplete = stats().find_map(|it| it.incomplete.as_ref());
    let (mut warnings, mut found) = (warnings::of_scenarios([target.clone()]), BTreeMap::new());
    for Checked {
        searched,
        comparison,
        ..
    } in results
    {
        let idle = searched.observed.idle.iter().flatten();
        warnings.extend(idle.map(|it| it.description.clone()));
        warnings.extend(comparison.warning().filter(|it| !warnings.contains(it)));
        for it in &searched.counterexamples {
            found.entry(it.property).or_insert((it, comparison));
        }
    }
    let skipped =
        Vec::from_iter(results.iter().flat_map(|result| &result.skipped).copied()).join("; ");
    let violated = Vec::from_iter(found.keys().map(|id| id.name()));
    let liveness = match results.iter().any(|result| result.target.fair) {
        true => "in terminal states and on fair cycles",
        false => "in terminal states",
    };
    Ok(html! {
        @match (violated.is_empty(), incomplete) {
            (true, None) if !skipped.is_empty() => {
                h2 { "Inconclusive" }
                p { "No property is violated in any of its " (states) " states." }
            }
            (true, None) => {
                h2.holds { "Holds within the scenario's bounds" }
                p { "No property is violated in any of its " (states) " states. Liveness was checked " (liveness) "." }
            }
            (true, Some(reason)) => {
                h2 { "Inconclusive" }
                p { "No violation in " (states) " states, but the search stopped early: " (reason) "." }
            }
            (false, _) => {
                h2.violated { "Violated: " (target.labels(&violated)) }
                @match incomplete {
                    None => p { "All " (states) " states were searched." },
                    Some(reason) => p { "The other properties are inconclusive, because the search stopped after " (states) " states: " (reason) "." },
                }
            }
        }
        @if !skipped.is_empty() { p.warning { b { "Not checked: " } (skipped) "." } }
        (list(&warnings))
        @for (it, comparison) in found.values() { (counterexample(it, comparison)?) }
        (initial_state(target))
    })
}

fn list(warnings: &[String]) -> Markup {
    html! { @for it in warnings { p.warning { b { "Warning: " } (it) "." } } }
}

fn counterexample(found: &Counterexample, comparison: &Comparison) -> Result<Markup, Failure> {
    let (id, target, replay) = (found.property, &found.trace.target, replay(&found.trace)?);
    let fragment = address::fragment(&replay.choices, None);
    Ok(html! {
        h3 { (target.labels([id.name()])) }
        @if let Some(cause) = comparison.cause(found, &replay.execution) { p { "Cause: " (cause) "." } }
        p { a.open href={ (address::page(target)) "?at=" (id.name()) (fragment) } {
            "Open the counterexample (" (replay.choices.len()) " steps)"
        } }
        pre { (text::brief(&replay.execution, Some(id))) }
        @if let Some(ending) = text::ending(&found.trace, found.terminal) { p { (ending) } }
        @if let Some(harm) = replay.execution.harm(id) { p.harm { "Harm: " (harm.text) } }
    })
}

pub(super) fn of_find(target: &Target, outcome: &Outcome) -> Markup {
    let (report, states) = (&outcome.report, count(outcome.report.distinct));
    let idle = outcome.idle.iter().map(|(_, it)| it.description.clone());
    let warnings = list(&Vec::from_iter(
        outcome.warnings.iter().cloned().chain(idle),
    ));
    html! {
        @if let Some(found @ Match { trace, replay, .. }) = &outcome.found {
            h2 { "Found" }
            p { code { (report.heading) } }
            (warnings)
            p { a.open href=(address::end_of(&trace.target, &replay.choices)) {
                "Open the trace (" (replay.choices.len()) " steps)"
            } }
            pre { (text::brief(&replay.execution, None)) }
            @if let Some(ending) = found.ending() { p { (ending) } }
        } @else if report.incomplete.is_empty() {
            h2 { "Never, within the scenario's bounds" }
            p { code { (report.heading) } " was not found in " (states) " states, searched exhaustively." }
            (warnings)
            @if !report.assumptions.is_empty() {
                p { "This rests on the model's assumptions:" }
                ul { @for it in &report.assumptions { li { (it) } } }
            }
            (initial_state(target))
        } @else {
            h2 { "Inconclusive" }
            p { code { (report.heading) } " was not found in " (states) " states, but the search is incomplete:" }
            ul { @for it in &report.incomplete { li { (it) } } }
            (warnings)
            (initial_state(target))
        }
    }
}

fn initial_state(target: &Target) -> Markup {
    html! { p { a href=(address::page(target)) { "Step through this model from its initial state" } } }
}
