//! Reports stay well-formed whatever text a broker returns.

use super::*;
use crate::suite::context::Exchange;
use crate::suite::result::{CaseResult, Verdict};

fn case(id: &str, verdict: Verdict, reason: &str) -> CaseResult {
    CaseResult {
        id: id.to_owned(),
        name: "a-name".to_owned(),
        level: "core".to_owned(),
        requirement: "MUST".to_owned(),
        source: "KIP-98".to_owned(),
        title: "A rule.".to_owned(),
        verdict,
        reason: reason.to_owned(),
        seconds: 0.5,
        steps: 1,
        exchanges: vec![Exchange {
            request: "EndTxn v5".to_owned(),
            answer: "<b>\u{1}\"hostile\"</b>".to_owned(),
            allowed: vec![
                "NONE (P,1)".to_owned(),
                "CONCURRENT_TRANSACTIONS".to_owned(),
            ],
            rule: "EndTxnTv2Commit in Ongoing: NONE".to_owned(),
        }],
        left: Vec::new(),
        reproduce: format!("fencepost conform --bootstrap 127.0.0.1:1 {id}"),
    }
}

fn report() -> Report {
    Report {
        schema_version: SCHEMA_VERSION,
        ok: false,
        broker: "127.0.0.1:1".to_owned(),
        transaction_version: 2,
        passed: 1,
        failed: 1,
        skipped: 1,
        known: 1,
        inconclusive: 0,
        steps: 4,
        seconds: 2.0,
        prefix: "fencepost-1".to_owned(),
        left: vec!["group fencepost-1-end-02-group: NON_EMPTY_GROUP".to_owned()],
        cases: vec![
            case("end/01", Verdict::Pass, ""),
            case(
                "end/02",
                Verdict::Fail,
                "EndTxn v5: <b>\u{1}\"hostile\"</b>",
            ),
            case("init/01", Verdict::Skip, "the broker lacks EndTxn v5"),
            case("init/02", Verdict::Known, "ours"),
        ],
    }
}

#[test]
fn json_has_the_stable_fields() {
    let text = report().render(Format::Json);
    let value: serde_json::Value = serde_json::from_str(&text).expect("JSON");
    for field in [
        "schema_version",
        "ok",
        "broker",
        "passed",
        "failed",
        "skipped",
        "known",
        "prefix",
        "left",
    ] {
        assert!(!value[field].is_null(), "{field}");
    }
    assert_eq!(value["cases"][1]["id"], "end/02");
    assert_eq!(value["cases"][1]["level"], "core");
    assert_eq!(value["cases"][1]["verdict"], "fail");
}

#[test]
fn a_failure_shows_the_allowed_responses_and_a_reproduce_command() {
    let text = report().render(Format::Text);
    assert!(
        text.contains("allowed: NONE (P,1) | CONCURRENT_TRANSACTIONS"),
        "{text}"
    );
    assert!(
        text.contains("rule: EndTxnTv2Commit in Ongoing: NONE"),
        "{text}"
    );
    assert!(
        text.contains("reproduce: fencepost conform --bootstrap 127.0.0.1:1 end/02"),
        "{text}"
    );
    assert_eq!(
        text.lines().filter(|line| line.contains("end/01")).count(),
        1
    );
}

/// A correct exchange is not shown as the failing one.
#[test]
fn allowed_responses_are_shown_only_for_a_wrong_response() {
    let mut report = report();
    for exchange in &mut report.cases[1].exchanges {
        exchange.answer = "NONE (P,1)".to_owned();
    }
    let text = report.render(Format::Text);
    assert!(!text.contains("allowed:"), "{text}");
    assert_eq!(text.matches("(P,2) is a producer ID").count(), 1, "{text}");
}

#[test]
fn markup_in_a_response_is_escaped() {
    for format in [Format::Junit, Format::Html] {
        let text = report().render(format);
        assert!(!text.contains("<b>") && !text.contains('\u{1}'), "{text}");
        // HTML shows `?` for the control character, and JUnit omits it.
        let visible = text.replace('?', "");
        assert!(visible.contains("&lt;b&gt;&quot;hostile"), "{text}");
    }
}

#[test]
fn junit_has_one_suite_per_area() {
    let text = report().render(Format::Junit);
    assert_eq!(text.matches("<testsuite ").count(), 2);
    assert_eq!(text.matches("<testcase ").count(), 4);
    assert_eq!(text.matches("<failure ").count(), 1);
    assert_eq!(text.matches("<skipped ").count(), 2);
}

#[test]
fn csv_has_one_line_of_eight_fields_per_case() {
    let text = report().render(Format::Csv);
    assert_eq!(text.lines().count(), 5);
    assert!(
        text.lines().all(|line| line.split(',').count() >= 8),
        "{text}"
    );
    assert!(text.contains("\"\"hostile\"\""), "{text}");
}

#[test]
fn an_unknown_format_is_rejected() {
    assert_eq!(
        "pdf".parse::<Format>(),
        Err(UnknownFormat("pdf".to_owned()))
    );
    assert_eq!("html".parse(), Ok(Format::Html));
}
