//! Searches that are defined on the `/ask` page.

use super::server::Explorer;
use serde_json::Value;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

/// The events of one search. Dropping it cancels the search.
pub(super) struct Search(BufReader<TcpStream>);

impl Search {
    pub(super) fn start(explorer: &Explorer, fields: &[(&str, &str)]) -> Self {
        let mut stream = explorer.connect();
        // HTTP/1.0, so that the response is not chunked.
        let request = format!(
            "GET /ask/events?{} HTTP/1.0\r\nHost: localhost\r\n\r\n",
            query(fields)
        );
        stream
            .write_all(request.as_bytes())
            .expect("the server is listening");
        Self(BufReader::new(stream))
    }

    /// Skips to the first event of this kind whose text contains `part`.
    pub(super) fn next(&mut self, kind: &str, part: &str) -> String {
        let lines = (&mut self.0)
            .lines()
            .map(|line| line.expect("an event in time"));
        let events = lines.filter_map(|line| serde_json::from_str::<Value>(&line).ok());
        let mut texts = events.filter_map(|event| Some(event[kind].as_str()?.to_owned()));
        texts.find(|text| text.contains(part)).expect("the event")
    }
}

fn query(fields: &[(&str, &str)]) -> String {
    let encode = |text: &str| String::from_iter(text.bytes().map(|it| format!("%{it:02X}")));
    Vec::from_iter(
        fields
            .iter()
            .map(|(key, value)| format!("{key}={}", encode(value))),
    )
    .join("&")
}

pub(crate) fn verdict(explorer: &Explorer, fields: &[(&str, &str)]) -> String {
    Search::start(explorer, fields).next("verdict", "")
}

/// The page and the steps of the first link in a verdict.
fn link(verdict: &str) -> (&str, &str) {
    let (_, rest) = verdict.split_once("href=\"").expect("a link");
    let (url, _) = rest.split_once('"').expect("its end");
    url.split_once("#/steps").expect("a run")
}

/// Takes minutes, and has no short counterexample.
pub(super) const LARGE: (&str, &str) = (
    "scenario",
    "P: id 0, 3 transactions, send p0, send p1;Q: id 1, 3 transactions, send p0, send p1;faults: resent-request 2, timer 2;rules: tv2-fixed",
);
const SMALL: (&str, &str) = ("scenario", "P: id 0, send p0\r\nfaults: timer 1");

#[test]
fn a_rule_change_turns_a_scenario_that_holds_into_a_counterexample() {
    let explorer = Explorer::start(&[]);
    assert!(verdict(&explorer, &[SMALL]).contains("Holds within"));
    let change = ("changes", "end_txn.bump_epoch_at_prepare=off");
    let violated = verdict(&explorer, &[SMALL, change]);
    assert!(violated.contains("Violated: "), "{violated}");
    let (page, steps) = link(&violated);
    let (folder, property) = page.split_once("?at=").expect("a property");
    let (property, _) = property.split_once('&').expect("the search");
    let cause = Explorer::start(&[]).get(&format!("{folder}run{steps}/view?at={property}"));
    assert!(
        cause.body.contains(&format!(
            "Violated: {}",
            fencepost_model::output::property_names([property])
        )),
        "{}",
        cause.body
    );
}

#[test]
fn a_condition_is_found_or_unreachable() {
    let explorer = Explorer::start(&[]);
    let condition = ("condition", "timer happened and id 0 CompleteAbort");
    let found = verdict(&explorer, &[SMALL, condition]);
    let (page, steps) = link(&found);
    let (page, _) = page.split_once('?').expect("the search");
    let trace = explorer.get(&format!("{page}run{steps}/trace")).body;
    assert!(
        found.contains("Found") && trace.contains("state=CompleteAbort"),
        "{found}"
    );
    let never = verdict(&explorer, &[SMALL, ("condition", "id 0 epoch > 9")]);
    assert!(never.contains("Never, within"), "{never}");
}

#[test]
fn the_form_takes_its_placeholder_a_defect_and_a_ticket_but_no_file() {
    let explorer = Explorer::start(&[]);
    for name in ["dropped-marker", "KAFKA-20734"] {
        let page = verdict(&explorer, &[("scenario", name), ("mutant", "none")]);
        assert!(page.contains("Dropped marker (defect 1"), "{page}");
        let page = verdict(&explorer, &[("scenario", name), ("condition", "P Done")]);
        assert!(page.starts_with("<h2>Found under TV2"), "{page}");
    }
    let file = crate::support::root().join("tests/traces/kafka/S1_leaderless_tv2.trace");
    let page = verdict(
        &explorer,
        &[("scenario", file.to_str().expect("a UTF-8 path"))],
    );
    assert!(page.contains("no scenario"), "{page}");
}

#[test]
fn the_rules_of_our_broker_cover_every_transaction_version_as_in_check() {
    let fields = [
        (
            "scenario",
            "P: 2 transactions, send p0;faults: resent-request 1",
        ),
        ("rules", "fencepost"),
        ("changes", "repair.connection_fence=off"),
    ];
    let page = verdict(&Explorer::start(&[]), &fields);
    assert!(
        page.contains("no aborted read (S2) under fencepost-tv1"),
        "{page}"
    );
}

#[test]
fn a_declared_violation_that_does_not_occur_is_no_pass() {
    let page = verdict(
        &Explorer::start(&[]),
        &[("scenario", "P: send p0;breaks: tv2 S1")],
    );
    assert!(
        page.contains("Not as the scenario declares") && page.contains("FAILED"),
        "{page}"
    );
}

#[test]
fn a_search_that_reaches_a_limit_is_inconclusive() {
    let explorer = Explorer::start(&[]);
    for condition in ["", "id 0 epoch > 99"] {
        for limit in [("states", "10"), ("seconds", "1")] {
            let verdict = verdict(&explorer, &[LARGE, ("condition", condition), limit]);
            assert!(verdict.starts_with("<h2>Inconclusive"), "{verdict}");
        }
    }
}

#[test]
fn invalid_input_shows_the_error_of_its_parser() {
    let explorer = Explorer::start(&[]);
    for (field, expected) in [
        (("scenario", "P: id 0, send p0\nfaults: flood 1"), "line 2"),
        (("scenario", "smok"), "did you mean `smoke`"),
        (("rules", "tv9"), "no rule set `tv9`"),
        (("mutant", "J11"), "belongs to the journal model"),
        (("changes", "verification=perhaps"), "perhaps"),
        (("condition", "P flies"), "flies"),
        (("condition", "R epoch > 0"), "has no producer R"),
        (("states", "0"), "expected 1 to 100000000 states"),
        (("seconds", "601"), "expected 1 to 600 seconds"),
    ] {
        let verdict = verdict(&explorer, &[field]);
        assert!(
            verdict.starts_with("<pre class=\"error\"") && verdict.contains(expected),
            "{verdict}"
        );
    }
}

#[test]
fn markup_in_any_field_stays_text() {
    const MARKUP: &str = "\"></textarea><img src=x>";
    let explorer = Explorer::start(&[]);
    let is_escaped = |html: &str| html.contains("&lt;") && !html.contains("<img");
    for name in [
        "scenario",
        "rules",
        "mutant",
        "changes",
        "condition",
        "states",
        "seconds",
    ] {
        let fields = [(name, MARKUP)];
        let (form, verdict) = (
            explorer.get(&format!("/ask?{}", query(&fields))).body,
            verdict(&explorer, &fields),
        );
        assert!(is_escaped(&form), "{name}");
        assert!(
            !verdict.contains("<img") && verdict.contains("class=\"error\""),
            "{verdict}"
        );
    }
    let scenario = format!("says: {MARKUP}\nP: id 0, send p0");
    let found = verdict(
        &explorer,
        &[("scenario", &scenario), ("condition", "id 0 Ongoing")],
    );
    let (page, steps) = link(&found);
    let (page, _) = page.split_once('?').expect("the search");
    let form = page.trim_end_matches('/').replacen("/explore", "/ask", 1);
    for path in [page, &form, &format!("{page}run{steps}/html")] {
        assert!(is_escaped(&explorer.get(path).body), "{path}");
    }
}
