//! The stable JSON output.

use fencepost_spec::system::Fault;
use fencepost_tests::cpu;

use crate::support::{code, fencepost, json};
use serde_json::Value;

fn has(value: &Value, fields: &[&str]) {
    for field in fields {
        assert!(value.get(field).is_some(), "no `{field}` in {value}");
    }
}

#[test]
fn check_reports_counts_digest_and_verdicts() {
    let output = fencepost(&["check", "smoke", "timer-once", "--json"]);
    let report = json(&output);
    assert_eq!(code(&output), 0);
    assert_eq!(report["ok"], true);
    has(&report, &["schema_version", "runs"]);
    let runs = report["runs"].as_array().expect("runs is a list");
    let of_kind = |kind: &str| runs.iter().filter(|run| run["kind"] == kind).count();
    assert_eq!((of_kind("safety"), of_kind("liveness")), (4, 4));
    for run in runs {
        has(
            run,
            &[
                "scenario",
                "rules",
                "mutant",
                "bounds",
                "distinct",
                "generated",
                "depth",
                "digest",
                "seconds",
                "verdict",
                "expected",
                "violations",
            ],
        );
        assert_eq!(run["verdict"], "holds");
    }
}

#[test]
fn one_thread_and_two_have_the_same_digest() {
    let digest = |threads: &str| {
        let arguments = [
            "check",
            "late",
            "--rules",
            "tv2",
            "--threads",
            threads,
            "--json",
        ];
        json(&fencepost(&arguments))["runs"][0]["digest"].clone()
    };
    assert!(digest("1").is_string());
    assert_eq!(digest("1"), digest("2"));
}

#[test]
fn a_violation_under_a_mutant_exits_with_1() {
    let output = fencepost(&[
        "check", "smoke", "--rules", "tv2", "--mutant", "M04", "--json",
    ]);
    let report = json(&output);
    assert_eq!(code(&output), 1);
    assert_eq!(report["runs"][0]["verdict"], "violated");
    let first = &report["runs"][0]["violations"][0];
    has(first, &["property", "steps"]);
}

#[test]
fn an_expected_violation_exits_with_0() {
    let output = fencepost(&["check", "hanging", "--json"]);
    let report = json(&output);
    assert_eq!((code(&output), &report["ok"]), (0, &Value::Bool(true)));
    assert_eq!(report["runs"][0]["verdict"], "violated");
    assert_eq!(report["runs"][0]["expected"], "violated");
}

#[test]
fn check_finds_exactly_the_known_violations() {
    let _cores = cpu::reserve(1);
    let output = fencepost(&["check", "--json"]);
    assert_eq!(code(&output), 0, "run `fencepost check` to see why");
    let report = json(&output);
    let runs = report["runs"].as_array().expect("runs");
    assert!(runs.len() > 200, "{} runs", runs.len());

    let is_ours = |run: &&Value| run["rules"].to_string().contains("fencepost");
    let ours = Vec::from_iter(runs.iter().filter(is_ours));
    for violation in ours
        .iter()
        .flat_map(|run| run["violations"].as_array())
        .flatten()
    {
        assert!(violation["limit"].is_string(), "{violation}");
    }
    // Only a mutant can skip the completion check.
    for fault in Fault::ALL.iter().filter(|it| **it != Fault::SkippedTest) {
        let name = fault.name();
        let acts = |run: &&Value| {
            run["bounds"]["faults"][name].is_u64() && !run["idle"].to_string().contains(name)
        };
        assert!(ours.iter().any(acts), "{name}");
    }

    let cross_checked = Vec::from_iter(runs.iter().filter(|run| run["stateright"].is_object()));
    for run in &cross_checked {
        assert_eq!(run["stateright"]["verdict"], "agrees", "{run}");
    }
    assert!(cross_checked.len() > 60, "{} runs", cross_checked.len());
    for overflow in ["rotation", "two-phase-rotation", "retry-eager-overflow"] {
        let is_among_them = cross_checked.iter().any(|run| run["scenario"] == overflow);
        assert!(is_among_them, "{overflow}");
    }
    let bounds = Vec::from_iter(cross_checked.iter().map(|run| run["bounds"].to_string()));
    for part in [
        "consumers of",
        "poll p0",
        "rebalance 1",
        "election 1",
        "two-phase",
    ] {
        assert!(bounds.iter().any(|it| it.contains(part)), "{part}");
    }
}

#[test]
fn no_mutant_survives() {
    let _cores = cpu::reserve(1);
    let output = fencepost(&["mutants", "--json"]);
    let report = json(&output);
    let rows = report["mutants"].as_array().expect("mutants is a list");
    assert!(rows.len() > 120);
    for row in rows {
        has(
            row,
            &[
                "id", "bug", "scenario", "rules", "status", "property", "steps", "distinct",
                "seconds", "reason", "kind",
            ],
        );
        let status = row["status"].as_str().expect("a string");
        assert!(
            ["killed", "equivalent", "expected"].contains(&status),
            "{row}"
        );
    }
    assert_eq!(code(&output), 0);
    let on_cycles = rows.iter().filter(|row| row["judged"] == "fair cycles");
    for row in on_cycles.clone() {
        let (from, steps) = (row["loop_start"].as_u64(), row["steps"].as_u64());
        assert!(
            row["kind"] == "liveness" && from.is_some() && from <= steps,
            "{row}"
        );
    }
    assert!(on_cycles.count() > 40);
}

#[test]
fn a_lasso_is_reported_and_its_trace_replays() {
    let directory = tempfile::tempdir().expect("a temporary folder");
    let folder = directory.path().to_str().expect("a UTF-8 path");
    let mutant = ["check", "smoke", "--rules", "tv2", "--mutant", "M04"];
    let story = fencepost(&[&mutant[..], &["--verbose", "--traces", folder]].concat());
    let text = String::from_utf8_lossy(&story.stdout).into_owned();
    assert!(text.contains("Then these steps repeat forever:"), "{text}");
    let report = json(&fencepost(&[&mutant[..], &["--json"]].concat()));
    let mut runs = report["runs"].as_array().expect("a list").iter();
    let lasso = runs
        .find(|run| run["kind"] == "liveness")
        .expect("liveness is checked");
    assert_eq!(lasso["verdict"], "violated");
    let path = directory.path().join("L4_m04_smoke_tv2_lasso.trace");
    let path = path.to_str().expect("a UTF-8 path");
    assert_eq!(code(&fencepost(&["replay", path])), 0);
    // A trace is not a lasso if it does not return to its loop start, or the header names another start or property.
    let trace = std::fs::read_to_string(path).expect("it was saved");
    let header = trace
        .lines()
        .find(|line| line.starts_with("expect: lasso L4 from "));
    let header = header.expect("the header expects a lasso");
    for wrong in [
        "expect: lasso L4 from 0",
        "expect: lasso L4 from 9999",
        "expect: lasso L3 from 1",
    ] {
        std::fs::write(path, trace.replace(header, wrong)).expect("the file is writable");
        assert_eq!(code(&fencepost(&["replay", path])), 1, "{wrong}");
    }
}

#[test]
fn every_property_has_a_description_a_source_a_witness_and_mutants() {
    let report = json(&fencepost(&["properties", "--json"]));
    let rows = report["properties"]
        .as_array()
        .expect("properties is a list");
    assert_eq!(rows.len(), 23);
    for row in rows {
        has(
            row,
            &["id", "name", "says", "source", "kind", "witness", "mutants"],
        );
        assert!(
            row["witness"]["steps"].as_u64().is_some_and(|n| n > 0),
            "{row}"
        );
        let mutants = row["mutants"].as_array().expect("mutants is a list");
        assert!(!mutants.is_empty(), "{row}");
    }
}

#[test]
fn conform_compares_every_state_that_check_reaches_under_the_same_rules() {
    let default_fix = "repair.bump_needs_mapping=on";
    for (scenario, list, first_rule) in [
        ("smoke", "runs", default_fix),
        (
            "compaction-replica",
            "runs",
            "storage.compact_after_replicas=on",
        ),
        ("replicas-truncation", "runs", default_fix),
        ("power-cut-pipeline", "journal", default_fix),
    ] {
        let report = json(&fencepost(&[
            "conform", scenario, "--rules", "tv1", "--json",
        ]));
        let run = &report[list][0];
        let deviations = run["deviations"].as_array().expect("a list").iter();
        let rules = Vec::from_iter(deviations.filter_map(|deviation| deviation["rule"].as_str()));
        assert_eq!(rules[0], first_rule);
        let mut check = vec!["check", scenario, "--rules", "tv1", "--json"];
        // Only the protocol model takes `--rule`. The other two scenarios bump no epoch.
        if ["smoke", "compaction-replica"].contains(&scenario) {
            check.extend(rules.iter().flat_map(|rule| ["--rule", rule]));
        }
        let checked = json(&fencepost(&check));
        assert!(run["reachable_states"].is_u64(), "{run}");
        assert_eq!(run["reachable_states"], checked["runs"][0]["distinct"]);
        assert_eq!(run["model_states"], run["reachable_states"]);
        let claim = report["claim"].as_str().expect("text");
        assert_eq!(claim.contains("bisimilar"), list == "runs", "{claim}");
    }
}

#[test]
#[ignore = "long"]
fn conform_compares_the_coordinator_for_every_input_in_its_first_shard() {
    let _cores = cpu::reserve(2);
    let output = fencepost(&["conform", "--rules", "tv2", "--shard", "1/100", "--json"]);
    let report = json(&output);
    assert_eq!(code(&output), 0, "{}", report["coordinator"]);
    let coordinator = &report["coordinator"];
    has(coordinator, &["start_states", "states", "difference"]);
    assert!(coordinator["steps"].as_u64() > Some(0), "{coordinator}");
}

#[test]
fn conform_reports_states_edges_and_exclusions() {
    let output = fencepost(&["conform", "smoke", "--json"]);
    let report = json(&output);
    assert_eq!((code(&output), &report["ok"]), (0, &Value::Bool(true)));
    for run in report["runs"].as_array().expect("runs is a list") {
        has(
            run,
            &[
                "scenario",
                "rules",
                "model_states",
                "edges",
                "refused_actions",
                "impl_states",
                "hidden_states",
                "exclusions",
                "seconds",
            ],
        );
        let properties = &run["properties"];
        has(
            properties,
            &[
                "states",
                "steps",
                "terminal_states",
                "violated",
                "expected",
                "ok",
            ],
        );
        assert_eq!(properties["violated"], properties["expected"]);
        for row in run["crash_points"]
            .as_array()
            .expect("crash_points is a list")
        {
            has(row, &["write", "moment", "count"]);
        }
        for row in run["exclusions"].as_array().expect("exclusions is a list") {
            has(row, &["what", "count", "reason"]);
        }
    }
}
