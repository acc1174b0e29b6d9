//! The report as one self-contained page. It has no scripts, and its policy forbids them.

use fencepost_chaos::{Report, Run, Verdict};
use itertools::Itertools;
use maud::{DOCTYPE, Html, html};

use super::{chart, report};
use crate::args::Chaos;

/// Longer lists are complete only in JSON.
const LISTED: usize = 100;

pub(super) fn report(result: &Report, args: &Chaos) -> String {
    let class = match result.verdict {
        Verdict::ExactlyOnce if !result.is_out_of_time => "passed",
        Verdict::Violation => "failed",
        _ => "inconclusive",
    };
    let runs = || result.runs.iter().enumerate();
    let body = html! {
        p { (report::counts(result, args)) }
        @for (index, run) in report::notable(result) { (section(index, run, args)) }
        h2 { "Command" }
        pre { (report::command(args)) }
        @if !result.warnings.is_empty() {
            h2 { "Warnings" }
            ul { @for warning in &result.warnings { li { (warning) } } }
        }
        h2 { "Faults" }
        (matrix(result))
        @if result.runs.iter().any(report::is_schedule) {
            h2 { "Schedules" }
            table { @for (index, run) in runs().filter(|it| report::is_schedule(it.1)) {
                tr { td { (badge(index, run, "")) } td { small { (report::name(run)) } } }
            } }
        }
        @for (title, situations) in [("Reached", &result.reached), ("Not reached", &result.not_reached)] {
            @if !situations.is_empty() { h2 { (title) } ul { @for situation in situations { li { (situation) } } } }
        }
        @for (reason, faults) in report::untested(result) {
            details { summary { (faults.len()) " untested: " (reason) } p { (faults.join(", ")) } }
        }
    };
    page(report::verdict(result, args), class, &body)
}

/// Replaces an earlier report, which could otherwise be taken for this one.
pub(super) fn error(message: &str, args: &Chaos) -> String {
    let body = html! { pre { (report::command(args)) } pre { (message) } };
    page("Nothing was checked", "inconclusive", &body)
}

fn page(title: &str, class: &str, body: &Html) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'";
                title { "fencepost chaos: " (title) }
                style { (Html::from_already_escaped_const(include_str!("report.css"))) }
            }
            body { h1 class=(class) { (title) } (body) }
        }
    };
    page.into_string()
}

/// A fault's kind, request and position.
fn coordinates(run: &Run) -> (&str, &str, &str) {
    let name = report::name(run);
    let (kind, rest) = name.split_once('@').unwrap_or((name, ""));
    let (request, position) = rest.split_once(':').unwrap_or((rest, ""));
    (kind, request, position)
}

fn matrix(result: &Report) -> Html {
    const REQUESTS: [&str; 9] = [
        "",
        "InitProducerId",
        "Fetch",
        "AddPartitionsToTxn",
        "Produce",
        "AddOffsetsToTxn",
        "TxnOffsetCommit",
        "EndTxn",
        "OffsetCommit",
    ];
    let runs = result.runs.iter().enumerate();
    let faults = runs.filter(|(_, run)| !report::is_schedule(run));
    let faults = Vec::from_iter(faults.map(|(index, run)| (coordinates(run), index, run)));
    let is_used = |request: &&str| faults.iter().any(|((_, own, _), ..)| own == request);
    let requests = REQUESTS.into_iter().filter(is_used);
    let kinds = faults.iter().map(|((kind, ..), ..)| *kind).unique();
    let cell = |kind, request| {
        let runs = faults
            .iter()
            .filter(|(at, ..)| (at.0, at.1) == (kind, request));
        html! { @for ((.., position), index, run) in runs { (badge(*index, run, position)) } }
    };
    html! {
        div.scroll { table {
            tr { th {} @for request in requests.clone() { th scope="col" { (if request.is_empty() { "No request" } else { request }) } } }
            @for kind in kinds {
                tr { th scope="row" { (kind) } @for request in requests.clone() { td { (cell(kind, request)) } } }
            }
        } }
    }
}

fn badge(index: usize, run: &Run, position: &str) -> Html {
    html! {
        a class=(report::status(run.status)) href=[report::is_notable(run).then(|| format!("#run-{index}"))]
            title=(run.reason.as_deref().unwrap_or(run.description)) {
            (report::status(run.status))
            @if !position.is_empty() { " " small { (position) } }
        }
    }
}

fn section(index: usize, run: &Run, args: &Chaos) -> Html {
    let (status, id) = (report::status(run.status), format!("run-{index}"));
    html! {
        section id=(id) {
            h2 { span class=(status) { (status) } " " code { (report::name(run)) } }
            @if let Some(reason) = &run.reason { pre { (reason) } }
            @for violation in &run.violations {
                @if violation.records.is_empty() { p { (violation.message) } } @else {
                    details { summary { strong { (violation.message) } } pre.list {
                        @for record in violation.records.iter().take(LISTED) { (format!("{record:.500}\n")) }
                        @if violation.records.len() > LISTED { "and " (violation.records.len() - LISTED) " more" }
                    } }
                }
            }
            @if let Some(fix) = run.fix { p.fix { strong { "Usual fix: " } (fix) } }
            @if run.trail.is_some() { pre { (chart::text(run)) } }
            h3 { "Replay" }
            @if let Some(rate) = report::rate(run) { p { (rate) } }
            pre { (report::replay(run, args)) }
            @if !run.events.is_empty() {
                details { summary { "All requests" } div.scroll { (Html::from_already_escaped(chart::svg(run, &id))) } }
            }
            @for (instance, log) in (1..).zip(&run.logs).filter(|it| !it.1.is_empty()) {
                details { summary { "End of the log of app " (instance) } pre { (log) } }
            }
        }
    }
}
