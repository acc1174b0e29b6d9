//! The commands treat all faults and rule sets of the protocol model alike.

use crate::support::{code, fencepost, json, stderr};
use fencepost_model::model::SCENARIOS;
use fencepost_spec::scenario::{Profile, RuleSet};
use fencepost_spec::system::Fault;
use fencepost_tests::cpu;
use serde_json::Value;

fn check(arguments: &[&str]) -> (i32, Vec<Value>) {
    let output = fencepost(&[&["check", "--json", "--threads", "1"], arguments].concat());
    assert!(!output.stdout.is_empty(), "{}", stderr(&output));
    (
        code(&output),
        json(&output)["runs"].as_array().expect("a list").clone(),
    )
}

#[test]
fn no_added_fault_hides_a_livelock() {
    let _cores = cpu::reserve(1);
    for fault in Fault::ALL
        .iter()
        .copied()
        .map(Fault::name)
        .filter(|name| *name != "stranger")
    {
        let scenario =
            format!("P: send p0;faults: failed-append, {fault};retriable: sent;answers: at once");
        let (exit, runs) = check(&[&scenario, "--rules", "tv2", "--mutant", "M13a"]);
        assert!(
            exit == 1
                && runs[1]["kind"] == "liveness"
                && runs[1]["unexpected"].to_string().contains("L4"),
            "{fault}"
        );
    }
}

#[test]
fn a_fault_inside_a_broker_has_actors_pairs_and_coverage() {
    let scenario = "P: send p0;faults: timer, paused-handler";
    let [(_, ours), (_, actors)] = ["fencepost", "stateright"]
        .map(|engine| check(&[scenario, "--rules", "tv2", "--engine", engine]));
    assert_eq!(ours[0]["unexpected"], serde_json::json!(["S7", "S15"]));
    assert_eq!(actors[0]["unexpected"], ours[0]["unexpected"]);
    assert!(actors[0]["disabled_reductions"].is_array());

    let (exit, pair) = check(&["alone.timer.paused-handler", "--rules", "tv2"]);
    assert!(
        exit == 0 && pair[0]["met"]["way"].to_string().contains("pause="),
        "{pair:?}"
    );

    let coverage = json(&fencepost(&["coverage", scenario, "--json"]));
    assert!(
        coverage["cells"]
            .to_string()
            .contains("UNKNOWN_SERVER_ERROR")
    );
}

#[test]
fn our_rules_repair_what_our_broker_repairs_by_default() {
    let repaired = [
        "leaderless",
        "stale-coordinator",
        "late-bump",
        "upgrade-retry",
        "paused-timeout",
        "librdkafka-lost-response",
    ];
    let (exit, runs) = check(&[&repaired[..], &["--rules", "fencepost"]].concat());
    assert!(
        exit == 0 && runs.iter().all(|run| run["verdict"] == "holds"),
        "{runs:?}"
    );
    let expiry =
        "P: send p0, 2 transactions;Q: id 0;faults: given-up-produce, id-expiry;answers: at once";
    let (exit, runs) = check(&[expiry, "--rules", "fencepost-tv1"]);
    assert_eq!((exit, &runs[0]["verdict"]), (0, &"holds".into()));
}

/// checker/search/README.md quotes this rate.
#[test]
#[ignore = "long"]
fn default_walks_find_a_violation_in_most_runs_that_have_one() {
    let _cores = cpu::reserve(1);
    let (mut total, mut missed) = (0, Vec::new());
    for rules in RuleSet::ALL {
        let violating = SCENARIOS.iter().filter(|scenario| {
            scenario.profile == Profile::Default && !scenario.known_violations(rules).is_empty()
        });
        let mut arguments = Vec::from_iter(violating.map(|scenario| scenario.name.as_str()));
        arguments.extend(["--rules", rules.name(), "--mode", "simulate"]);
        let (exit, runs) = check(&arguments);
        assert_eq!(exit, 0);
        total += runs.len();
        missed.extend(
            runs.iter()
                .filter(|run| run["verdict"] != "violated")
                .map(|run| format!("{} {}", run["scenario"], rules.name())),
        );
    }
    assert!(total >= 56 && missed.len() <= 6, "of {total}: {missed:?}");
}
