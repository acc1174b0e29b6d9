//! A result states what it does not cover: faults and actors that never acted, assumptions, and runs that were not searched.

use super::{path, saved, stdout};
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
        // Warnings about the scenario's text name no rule set.
        let warnings = Vec::from_iter(
            text.lines()
                .filter(|it| it.starts_with("Warning: in written (tv2)")),
        );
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
    assert!(
        stdout(&check(&["--rule", rule])).contains("Violated: a live producer makes progress (L4)")
    );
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
    assert_eq!(report["assumptions"].as_array().map(Vec::len), Some(10));
}

#[test]
fn a_known_violation_does_not_excuse_a_rule_change_that_needs_no_fault() {
    let check = |rule| {
        let arguments = [
            "check",
            "stale-coordinator",
            "--rules",
            "tv2",
            "--json",
            "--rule",
            rule,
        ];
        let output = fencepost(&arguments);
        (code(&output), json(&output))
    };
    let (exit, report) = check("end_txn.cell=tv2:ongoing:commit:current:INVALID_TXN_STATE");
    assert_eq!(
        (exit, &report["runs"][0]["unexpected"][0]),
        (1, &"S7".into())
    );
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = directory.path().to_str().expect("a UTF-8 path");
    let scenario =
        "like: stale-coordinator;rule: end_txn.cell=tv2:ongoing:commit:current:INVALID_TXN_STATE";
    let saved = fencepost(&["check", scenario, "--rules", "tv2", "--checkpoint", folder]);
    assert_eq!(code(&saved), 1);
    let (exit, report) = check("log.log_last_epoch=on");
    assert_eq!(exit, 0);
    assert!(
        report["warnings"][0].to_string().contains("(S7) can hide"),
        "{report}"
    );
}

#[test]
fn a_contradictory_scenario_runs_with_a_warning() {
    let scenario = "P: send p1;P: send p0";
    for command in [&["check"][..], &["find", "P Done"], &["conform"]] {
        let run =
            |more: &[&str]| fencepost(&[command, &[scenario, "--rules", "tv2"], more].concat());
        let (text, report) = (run(&[]), json(&run(&["--json"])));
        assert_eq!(code(&text), 0, "{command:?}");
        let warning = report["warnings"][0].as_str().expect("a warning");
        assert!(warning.contains("`P: send p1` is ignored"), "{warning}");
        assert!(stdout(&text).contains(warning), "{command:?}");
    }
}

#[test]
fn conform_reads_scenario_files_and_warns_that_a_rule_change_is_only_the_models() {
    let (one, two) = (
        saved(b"\xef\xbb\xbfP: send p0\r\n"),
        saved(b"P: send p0, 2 transactions\n"),
    );
    let output = fencepost(&[
        "conform",
        path(&one),
        "--scenario",
        path(&two),
        "--rules",
        "tv2",
        "--json",
    ]);
    assert_eq!(code(&output), 0);
    let runs = &json(&output)["runs"];
    assert_ne!(runs[0]["reachable_states"], runs[1]["reachable_states"]);
    let changed = "P: send p0;rule: log.timer_bumps_epoch=off;faults: timer 1";
    let text = stdout(&fencepost(&["conform", changed, "--rules", "tv2"]));
    assert!(text.contains("a divergence is expected"), "{text}");
}

#[test]
fn the_commands_that_check_suggests_name_the_scenario_file() {
    let file = saved(b"P: send p0\n");
    let rule = "--rule=fetch.bound_by_lso=off";
    let check = ["check", "--scenario", path(&file), "--rules=tv2", rule];
    let text = stdout(&fencepost(&check));
    let (_, hint) = text.split_once("steps:  fencepost ").expect(&text);
    let hint = shlex::split(hint.lines().next().expect("a line")).expect("a command");
    assert!(hint.iter().any(|word| word == path(&file)), "{hint:?}");
    let repeated = fencepost(&Vec::from_iter(hint.iter().map(String::as_str)));
    assert!(stdout(&repeated).contains("Violated: no aborted read"));
}

#[test]
fn a_waived_violation_is_not_counted_as_new() {
    let scenario = "P: send p0;faults: operator-marker 1";
    let text = stdout(&fencepost(&["check", scenario, "--rules", "tv2-fixed"]));
    assert!(text.contains("as expected in this scenario"), "{text}");
    assert!(!text.contains("new violations"), "{text}");
}

#[test]
fn a_changed_fetch_rule_is_checked_or_warned_of_without_a_consumer() {
    let check = |rule| fencepost(&["check", "P: send p0", "--rules", "tv2", "--rule", rule]);
    for rule in ["fetch.bound_by_lso=off", "fetch.bound_exclusive=off"] {
        let output = check(rule);
        assert_eq!(code(&output), 1, "{rule}");
        assert!(stdout(&output).contains("S2"), "{rule}");
    }
    let text = stdout(&check("fetch.aborted_list_when_delayed=off"));
    assert!(text.contains("reader: p0 read_committed"), "{text}");
}

#[test]
fn find_confirms_a_never_with_responses_in_flight() {
    let condition = "id 0 CompleteCommit and P0's commit is requested";
    let output = fencepost(&["find", condition, "P: send p0;answers: at once"]);
    assert_eq!(code(&output), 0, "{}", stdout(&output));
}

#[test]
fn find_sees_no_response_that_an_election_discards() {
    let condition = "EndTxn returns NONE and P0's commit is requested and id 0 CompleteAbort";
    let output = fencepost(&["find", condition, "shards-elections"]);
    assert_eq!(code(&output), 1, "{}", stdout(&output));
}

#[test]
fn conform_names_a_fault_that_never_acted() {
    let output = fencepost(&[
        "conform",
        "P: send p0;faults: rebalance 1",
        "--rules",
        "tv2",
    ]);
    assert!(stdout(&output).contains("rebalance was never injected"));
}

#[test]
fn a_trace_without_steps_is_not_compared_with_the_implementation() {
    let file =
        saved(b"story: Nothing.\nscenario: smoke\nrules: tv2\nmutant: none\nexpect: holds\n");
    super::refused(&["replay", path(&file), "--on", "impl"], "has no steps");
}

#[test]
fn find_says_what_it_cannot_see() {
    for (condition, scenario, expected) in [
        ("id 0 PrepareCommit", "power-cut-timer", "Inconclusive"),
        ("P AbortableError", "late", "aborts in the step"),
        ("S10 is violated", "fsync-never-power-cut", "(S10) only if"),
    ] {
        let text = stdout(&fencepost(&["find", condition, scenario, "--rules", "tv2"]));
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn aborting_a_late_copy_of_a_committed_offset_loses_no_commit() {
    let find = |condition| {
        code(&fencepost(&[
            "find", condition, "offsets", "--rules", "tv1",
        ]))
    };
    assert_eq!(
        find("P0's commit is acknowledged and p1 has an abort marker and S4 is violated"),
        0
    );
    assert_eq!(
        find("P0's commit is acknowledged and p1 has an abort marker and S1 is violated"),
        1
    );
}
