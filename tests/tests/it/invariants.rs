//! `invariant:` lines, in every command that checks properties.

use crate::explorer::queries::verdict;
use crate::explorer::server::Explorer;
use crate::support::{code, fencepost, json, stderr};
use serde_json::{Value, json};
use std::process::Output;

const SCENARIO: &str = "P: send p0;rules: tv2;\
    invariant: stable: p0 LSO <= HW;\
    invariant: short log: p0 log end < 2;\
    invariant: same epoch: id 0 epoch = epoch before;\
    invariant: overflow: id 0 NextProducerId > 0";

fn stdout(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stdout);
    Vec::from_iter(text.split_whitespace()).join(" ")
}

fn column(list: &Value, field: &str) -> Value {
    let rows = list.as_array().expect("a list");
    rows.iter().map(|row| row[field].clone()).collect()
}

#[test]
fn both_engines_give_each_invariant_a_verdict_and_save_a_trace_that_replays() {
    for engine in ["fencepost", "stateright"] {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let traces = folder.path().to_str().expect("a UTF-8 path");
        let output = fencepost(&[
            "check", SCENARIO, "--engine", engine, "--traces", traces, "--json",
        ]);
        assert_eq!(code(&output), 1, "{}", stderr(&output));
        let run = &json(&output)["runs"][0];
        assert_eq!(run["unexpected"], json!(["I2", "I3"]));
        assert_eq!(
            column(&run["invariants"], "verdict"),
            json!(["holds", "violated", "violated", "not_exercised"])
        );
        let saved = run["violations"][1]["saved"].as_str().expect("a path");
        for path in [saved, &saved.replace(".trace", ".html")] {
            let replayed = stdout(&fencepost(&["replay", path]));
            for part in [
                "violates same epoch (I3): as expected",
                "id 0 epoch is 0; id 0 epoch before is unset",
            ] {
                assert!(replayed.contains(part), "{replayed}");
            }
        }
    }
}

#[test]
fn only_a_complete_search_of_an_exercised_invariant_is_ok() {
    for (condition, options, result, last) in [
        ("p0 LSO <= HW", &[][..], "holds.", "OK: nothing unexpected"),
        (
            "P Fatal implies P Done",
            &[],
            "not exercised: `P Fatal` never holds.",
            "PARTIAL",
        ),
        (
            "not P AbortableError",
            &[],
            "inconclusive: a producer",
            "PARTIAL",
        ),
        (
            "p0 LSO <= HW",
            &["--mode", "simulate", "--walks", "3"],
            "inconclusive: random",
            "PARTIAL",
        ),
        (
            "p0 LSO <= HW",
            &["--max-states", "3"],
            "inconclusive: the search stopped",
            "incomplete",
        ),
    ] {
        let scenario = format!("P: send p0;rules: tv2;invariant: own: {condition}");
        let text = stdout(&fencepost(&[&["check", &scenario], options].concat()));
        assert!(text.contains(&format!("written tv2: {result}")), "{text}");
        assert!(text.contains(last), "{text}");
    }
}

#[test]
fn a_known_defect_is_not_blamed_for_a_violated_invariant() {
    let scenario =
        "like: retry;invariant: own: its abort is acknowledged implies not a consumer received it";
    let output = fencepost(&["check", scenario, "--rules", "tv1", "--json"]);
    let violations = &json(&output)["runs"][0]["violations"];
    let of = |id: &str| {
        let mut all = violations.as_array().expect("a list").iter();
        all.find(|it| it["property"] == id).expect("a violation")
    };
    assert!(of("S2")["defect"].is_object());
    assert!(of("I1")["defect"].is_null());
    assert_eq!(code(&output), 1);
}

#[test]
fn both_explorers_open_a_violation_by_the_name_of_its_invariant() {
    let ours = Explorer::start(&[SCENARIO, "--at", "short-log"]);
    let url = ours.opened["url"].as_str().expect("a URL");
    let (page, steps) = url.split_once("#/steps").expect("a run");
    let page = &page[page.match_indices('/').nth(2).expect("a path").0..];
    let view = ours
        .get(&page.replace('?', &format!("run{steps}/view?")))
        .body;
    assert!(view.contains("Violated: short log (I2)"), "{view}");
    assert!(view.contains("p0 log end &lt; 2"), "{view}");
    let asked = verdict(&ours, &[("scenario", SCENARIO)]);
    assert!(
        asked.contains("Violated: short log (I2), same epoch (I3)"),
        "{asked}"
    );

    let theirs = Explorer::start(&[SCENARIO, "--ui", "stateright"]);
    let status = theirs.get("/.status").body;
    assert!(
        status.contains("I2 short log") && status.contains("I3 same epoch"),
        "{status}"
    );
    assert!(theirs.opened["steps"].as_u64() > Some(0));
}

#[test]
fn conform_reports_a_violated_invariant_by_its_name() {
    let output = fencepost(&["conform", SCENARIO]);
    let text = stdout(&output);
    assert_eq!(code(&output), 1, "{text}{}", stderr(&output));
    assert!(
        text.contains("both sides violate short log (I2), same epoch (I3)"),
        "{text}"
    );
}

#[test]
fn find_sees_messages_steps_and_invariants() {
    let crash = "P: send p0;faults: producer-crash 1;answers: at once";
    for (condition, scenario, exit) in [
        (
            "P Crashed and some m in messages: m EndTxnResponse",
            crash,
            0,
        ),
        ("some m in messages: m Produce and m epoch > 5", crash, 1),
        ("p0 LSO = LSO before + 2", crash, 0),
        ("p0 LSO < LSO before", crash, 1),
        ("I2 is violated", SCENARIO, 0),
        ("I2 is violated", crash, 2),
    ] {
        let output = fencepost(&["find", condition, scenario]);
        let text = stdout(&output);
        assert_eq!(code(&output), exit, "{condition}: {text}");
        assert_eq!(text.contains("Never"), exit == 1, "{condition}: {text}");
    }
}

#[test]
fn a_scenario_lists_only_its_own_variables() {
    let list = |scenario: &str| stdout(&fencepost(&["scenarios", scenario, "--variables"]));
    let (plain, with_group) = (list("P: send p0"), list("P: commit offset;Q: send p1"));
    assert!(plain.contains("PrevProducerId") && !plain.contains("committed offset"));
    assert!(with_group.contains("Of a producer: P, Q") && with_group.contains("committed offset"));
}

#[test]
fn an_invariant_that_holds_is_reported_with_the_assumptions() {
    let scenario = "P: send p0;invariant: replicated: p0 high watermark = p0 log end";
    let report = stdout(&fencepost(&["check", scenario]));
    assert!(
        report.contains("`replication: in steps` lifts this"),
        "{report}"
    );
    let lifted = format!("{scenario};replication: in steps");
    let report = stdout(&fencepost(&["check", &lifted]));
    assert!(
        report.contains("Violated: replicated") && !report.contains("Assumed"),
        "{report}"
    );
}
