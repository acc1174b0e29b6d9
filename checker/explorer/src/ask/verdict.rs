//! The result of `fencepost check` or `fencepost find`, as an HTML fragment.

use super::form::Form;
use fencepost_model::address;
use fencepost_model::commands::check::{Finding, Status, Verdict};
use fencepost_model::commands::find;
use fencepost_model::exit::{Failure, abbreviated};
use fencepost_model::export::html;
use fencepost_model::model::Target;
use fencepost_model::plan::condition::Plan;
use fencepost_model::reachability::Outcome;
use fencepost_model::traces::{Replay, Trace, replay, text};
use itertools::Itertools;
use maud::{Html, html};

pub(super) fn error(failure: &Failure) -> Html {
    html! { pre.error role="alert" { (abbreviated(&failure.to_string())) } }
}

pub(super) fn of_check(form: &Form, verdict: &Verdict) -> Result<Html, Failure> {
    let rules = rules(&verdict.targets);
    let findings = verdict.findings.iter().sorted_by_key(|it| it.property);
    let violated = findings.map(|it| it.trace.target.labels([it.property.name()]));
    Ok(html! {
        @match verdict.status {
            Status::Holds => h2.holds { "Holds within the scenario's bounds, under " (rules) },
            Status::Violated => h2.violated { "Violated: " (violated.dedup().join(", ")) },
            Status::NotAsDeclared => h2.violated { "Not as the scenario declares, under " (rules) },
            Status::Inconclusive => h2 { "Inconclusive under " (rules) },
        }
        (skipped_rule_sets(&verdict.targets))
        pre.conclusion { (verdict.conclusion.trim()) }
        @for finding in &verdict.findings { (counterexample(form, finding)?) }
        pre.details { (verdict.details.trim()) }
        (initial_states(form, &verdict.targets))
    })
}

fn counterexample(form: &Form, finding: &Finding) -> Result<Html, Failure> {
    let (trace, replay) = (&finding.trace, replay(&finding.trace)?);
    Ok(html! {
        section.finding {
            (steps(form, "counterexample", trace, &replay))
            @if let Some(ending) = text::ending(trace, finding.is_terminal) { p { (ending) } }
            @if finding.is_expected { p.hint { "The scenario is expected to have this violation." } }
        }
    })
}

/// What a trace shows, a link to its page, and its key steps.
fn steps(form: &Form, name: &str, trace: &Trace, replay: &Replay) -> Html {
    let property = replay.violation(trace);
    let at = property.map(|id| format!("at={}&", id.name()));
    let page = address::page(&trace.target);
    let fragment = address::fragment(&replay.choices, None);
    html! {
        (html::summary(trace, replay).unwrap_or_default())
        p { a.open href={ (page) "?" (at.unwrap_or_default()) (searched(form)) (fragment) } {
            "Open the " (name) " (" (replay.choices.len()) " steps)"
        } }
        pre { (text::brief(&replay.execution, property)) }
    }
}

pub(super) fn of_find(form: &Form, targets: &[Target], plan: &Plan, outcome: &Outcome) -> Html {
    let (report, mut details) = (&outcome.report, find::caveats(plan, outcome));
    if outcome.found.is_none() {
        details.insert_str(0, &find::describe(report, None, false));
    }
    html! {
        @if let Some(found) = &outcome.found {
            h2 { "Found under " (found.trace.target.rules_label()) }
            p { code { (report.condition) } }
            section.finding {
                (steps(form, "trace", &found.trace, &found.replay))
                @if let Some(ending) = found.ending() { p { (ending) } }
            }
        } @else if report.incomplete.is_empty() {
            h2 { "Never, within the scenario's bounds, under " (rules(targets)) }
        } @else {
            h2 { "Inconclusive under " (rules(targets)) }
        }
        (skipped_rule_sets(targets))
        @if !details.is_empty() { pre.details { (details.trim()) } }
        (initial_states(form, targets))
    }
}

fn rules(targets: &[Target]) -> String {
    targets.iter().map(Target::rules_label).unique().join(", ")
}

/// The form always selects a rule set, which a pasted `rules` line does not override.
fn skipped_rule_sets(targets: &[Target]) -> Html {
    let named = targets.iter().filter(|it| it.has_line("rules"));
    let named = named.flat_map(|it| it.scenario.rule_sets());
    let skipped = named.filter(|rules| targets.iter().all(|it| it.rules != *rules));
    let skipped = skipped.map(|rules| rules.name()).unique().join(", ");
    html! { @if !skipped.is_empty() {
        p.warning { "The scenario also names " (skipped) ". Select that under \"Rule set\" to search it." }
    } }
}

/// The query parameter by which a model's page leads back to this form.
fn searched(form: &Form) -> String {
    format!("searched={}", address::encode(&form.query()))
}

fn initial_states(form: &Form, targets: &[Target]) -> Html {
    html! { @for target in targets {
        p { a.initial href={ (address::page(target)) "?" (searched(form)) } {
            "Step through this model from its initial state, under " (target.rules_label())
        } }
    } }
}
