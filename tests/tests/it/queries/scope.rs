//! A result states what it does not cover: faults and actors that never acted, assumptions, and runs that were not searched.

use super::stdout;
use crate::support::{code, fencepost, json};
use serde_json::Value;

fn idle_names(report: &Value) -> Vec<&str> {
    let idle = report["idle"].as_array().expect("a list");
    idle.iter()
        .map(|it| it["name"].as_str().expect("a name"))
        .collect()
}

#[test]
fn check_names_faults_and_actors_that_never_acted() {
    let cases: [(&str, &[&str]); 9] = [
        ("P: send p0;faults: rebalance 1, timer 1", &["rebalance"]),
        (
            "P: send p0;faults: promoted-replica 1",
            &["promoted-replica"],
        ),
        ("P: send p0;faults: promoted-replica 1;follower: yes", &[]),
        ("P: send p0;Q: send p0, after crash of P", &["Q"]),
        (
            "P: send p0;Q: send p0, after crash of P;faults: producer-crash 1",
            &[],
        ),
        ("P: fetch offset, send p0, commit offset", &["P"]),
        (
            "P: send p0;Q: id 1, send p0, takes over P;answers: at once",
            &["Q"],
        ),
        (
            "P: send p1;reader: p0;reader: p1;brokers: 2",
            &["reader/0", "1", "p0"],
        ),
        ("P: no id, send p0;Q: no id, send p0", &[]),
    ];
    for (scenario, expected) in cases {
        let check =
            |more: &[&str]| fencepost(&[&["check", scenario, "--rules", "tv2"], more].concat());
        for options in [
            &["--symmetry", "off"],
            &["--symmetry", "on"],
            &["--engine", "stateright"],
        ] {
            let report = json(&check(&[&options[..], &["--json"]].concat()));
            assert_eq!(
                idle_names(&report["runs"][0]),
                expected,
                "{scenario} {options:?}"
            );
        }
        let text = stdout(&check(&[]));
        let warnings = Vec::from_iter(text.lines().filter(|it| it.starts_with("Warning")));
        assert_eq!(warnings.len(), expected.len(), "{text}");
        for (warning, name) in warnings.iter().zip(expected) {
            assert!(warning.contains(&format!(" {name} ")), "{text}");
        }
    }
}

#[test]
fn an_edited_scenario_need_not_have_the_violations_that_it_inherits() {
    let check = |scenario| code(&fencepost(&["check", scenario, "--rules", "tv1"]));
    assert_eq!(check("like: retry;faults: none"), 0);
    assert_eq!(check("like: retry;faults: none;breaks: tv1 S1"), 1);
}

#[test]
fn check_finds_a_livelock_in_a_scenario_that_sends_retriable_errors() {
    let scenario = "P: send p0;retriable: sent";
    let check = |more: &[&str]| fencepost(&[&["check", scenario, "--rules", "tv2"], more].concat());
    assert_eq!(code(&check(&[])), 0);
    let rule = "end_txn.cell=tv2:ongoing:commit:current:CONCURRENT_TRANSACTIONS";
    assert!(stdout(&check(&["--rule", rule])).contains("L4 is violated"));
}

#[test]
fn find_turns_off_the_reduction_that_would_hide_a_match() {
    let find = |condition, scenario| fencepost(&["find", condition, scenario, "--rules", "tv1"]);
    let retriable = "P gets CONCURRENT_TRANSACTIONS";
    assert_eq!(code(&find(retriable, "smoke")), 0);
    assert_eq!(code(&find("produce_answer happened", "zombie")), 0);
    let held = find(retriable, "like: smoke;retriable: held");
    assert_eq!(code(&held), 1);
    assert!(stdout(&held).contains("`retriable: sent` lifts this"));
}

#[test]
fn never_states_its_bounds_assumptions_and_omissions() {
    let scenario = "P: send p0;Q: send p0, after crash of P;answers: at once";
    let arguments = [
        "find",
        "Q Done forever",
        scenario,
        "smoke",
        "--rules",
        "tv2",
    ];
    let text = stdout(&fencepost(&arguments));
    for expected in [
        "Never, within",
        "`answers: in steps` lifts this",
        "A run ends only when",
        "faults: none",
        "that the condition names: smoke tv2",
        "producer Q never started",
    ] {
        assert!(text.contains(expected), "{expected}: {text}");
    }
    let report = json(&fencepost(&[&arguments[..], &["--json"]].concat()));
    assert_eq!(idle_names(&report), ["Q"]);
    assert_eq!(report["not_searched"][0], "smoke tv2");
    assert_eq!(report["assumptions"].as_array().map(Vec::len), Some(4));
}
