//! The result of a search, as an HTML fragment.

use fencepost_model::address;
use fencepost_model::exit::{Failure, abbreviated};
use fencepost_model::model::Target;
use fencepost_model::numbers::count;
use fencepost_model::reachability::{Match, Report};
use fencepost_model::regression::Comparison;
use fencepost_model::search::{Counterexample, Searched};
use fencepost_model::traces::{replay, text};
use fencepost_spec::query::Query;
use maud::{Markup, html};

pub(super) fn error(failure: &Failure) -> Markup {
    html! { pre.error role="alert" { (abbreviated(&failure.to_string())) } }
}

pub(super) fn of_check(
    target: Target,
    searched: &Searched,
    comparison: &Comparison,
    warnings: &[String],
) -> Result<Markup, Failure> {
    let (states, incomplete) = (count(searched.stats.distinct), &searched.stats.incomplete);
    let violated = Vec::from_iter(searched.violated().into_iter().map(|id| id.name()));
    Ok(html! {
        @match (violated.is_empty(), incomplete) {
            (true, None) => {
                h2.holds { "Holds within the scenario's bounds" }
                p { "No property is violated in any of its " (states) " states. Liveness was checked in terminal states, not on cycles." }
            }
            (true, Some(reason)) => {
                h2 { "Inconclusive" }
                p { "No violation in " (states) " states, but the search stopped early: " (reason) "." }
            }
            (false, _) => {
                h2.violated { "Violated: " (violated.join(", ")) }
                @match incomplete {
                    None => p { "All " (states) " states were searched." },
                    Some(reason) => p { "The other properties are inconclusive, because the search stopped after " (states) " states: " (reason) "." },
                }
            }
        }
        (list(warnings))
        @for it in &searched.counterexamples { (counterexample(it, comparison)?) }
        (initial_state(target))
    })
}

fn list(warnings: &[String]) -> Markup {
    html! { @for it in warnings { p.warning { b { "Warning: " } (it) "." } } }
}

fn counterexample(found: &Counterexample, comparison: &Comparison) -> Result<Markup, Failure> {
    let (id, target, replay) = (found.property, found.trace.target, replay(&found.trace)?);
    let fragment = address::fragment(&replay.choices, None);
    Ok(html! {
        h3 { (id.name()) " " (id.row().name) }
        @if let Some(cause) = comparison.cause(found, &replay.execution) { p { "Cause: " (cause) "." } }
        p { a.open href={ (address::page(target)) "?at=" (id.name()) (fragment) } {
            "Open the counterexample (" (replay.choices.len()) " steps)"
        } }
        pre { (text::brief(&replay.execution, Some(id))) }
    })
}

pub(super) fn found(
    report: &Report,
    Match { trace, replay }: &Match,
    warnings: &[String],
) -> Markup {
    html! {
        h2 { "Found" }
        p { code { (report.heading) } }
        (list(warnings))
        p { a.open href=(address::end_of(trace.target, &replay.choices)) {
            "Open the trace (" (replay.choices.len()) " steps)"
        } }
        pre { (text::brief(&replay.execution, None)) }
    }
}

pub(super) fn not_found(
    target: Target,
    condition: &Query,
    report: &Report,
    warnings: &[String],
) -> Markup {
    let states = count(report.distinct);
    let delays_requests =
        (target.protocol()).is_some_and(|(it, rules)| it.scenario(rules).blocking);
    html! {
        @if let Some(reason) = report.incomplete.first() {
            h2 { "Inconclusive" }
            p { code { (report.heading) } " was not found in " (states) " states, but the search stopped early (" (reason) ")." }
        } @else {
            h2 { "Never, within the scenario's bounds" }
            p { code { (report.heading) } " was not found in " (states) " states, searched exhaustively." }
        }
        (list(warnings))
        @if report.incomplete.is_empty() && !report.assumptions.is_empty() {
            p { "This rests on the model's assumptions:" }
            ul { @for it in &report.assumptions { li { (it) } } }
        }
        @if delays_requests && condition.names_retriable_error() {
            p { "This scenario delays a request instead of returning a retriable error. Add the line "
                code { "retriable: sent" } " to search with these errors." }
        }
        (initial_state(target))
    }
}

fn initial_state(target: Target) -> Markup {
    html! { p { a href=(address::page(target)) { "Step through this model from its initial state" } } }
}
