//! The model checker, lockstep and the simulator find nothing unexpected.

use fencepost_tests::cpu;

use crate::passing_report;

const SMALL_SCENARIOS: &str =
    "smoke timer late offsets-election rebalance rotation upgrade pipeline compaction";

/// The complete suite checks all default scenarios.
#[test]
fn check_finds_exactly_the_known_violations_of_small_scenarios() {
    let _cores = cpu::reserve(1);
    let report = passing_report(&format!("check leaderless {SMALL_SCENARIOS}"));
    let runs = report["runs"].as_array().expect("runs");
    assert!(runs.len() >= 10, "{} runs", runs.len());
    // KAFKA-20734.
    assert!(runs.iter().any(|run| run["scenario"] == "leaderless"
        && run["rules"] == "tv2"
        && run["verdict"] == "violated"));
}

/// `.ci/run` compares all default scenarios.
#[test]
fn the_state_machines_agree_with_the_model_in_every_state_of_small_scenarios() {
    let _cores = cpu::reserve(1);
    let report = passing_report(&format!("conform {SMALL_SCENARIOS}"));
    let runs = report["runs"].as_array().expect("runs");
    assert!(runs.len() >= 9, "{} runs", runs.len());
    for run in runs {
        assert!(run["model_states"].as_u64() > Some(0), "{run}");
        assert_eq!(run["model_states"], run["reachable_states"], "{run}");
    }
}

#[test]
fn conform_compares_a_fault_inside_a_broker_or_lists_the_run_as_excluded() {
    for (scenario, coverage) in [
        ("late-callback", "complete"),
        ("paused-timeout", "excluded"),
    ] {
        let report = passing_report(&format!("conform {scenario} --rules tv2"));
        assert_eq!(report["runs"][0]["coverage"], coverage);
        let claim = report["claim"].as_str().expect("a claim");
        assert_eq!(
            claim.contains("bisimilar"),
            coverage == "complete",
            "{claim}"
        );
    }
}

#[test]
fn a_replay_names_the_step_and_the_rule_of_a_deliberate_difference() {
    for (trace, rule) in [
        ("S1_leaderless_tv2", "markers.drop_leaderless=off"),
        (
            "S2_replicas_compaction_tv2",
            "repair.cleaner_keeps_last_entry=on",
        ),
        (
            "S6_consumer_two_revocations_tv2",
            "lagging_member_commits=own-partitions",
        ),
    ] {
        let report = passing_report(&format!("replay {trace}.trace --on impl"));
        assert_eq!(report["deviation"]["rule"], rule);
        let agreed = report["agreed"].as_u64().expect("a count");
        assert!(
            agreed > 5 && report["deviation"]["step"] == agreed + 1,
            "{report}"
        );
    }
}

/// `.ci/nightly long` continues with the next seeds.
#[test]
fn simulated_crashes_and_power_loss_violate_nothing() {
    let _cores = cpu::reserve(1);
    for (nodes, seeds, faults) in [
        (1, 100, ["crashes", "power_losses", "torn_writes"]),
        (3, 10, ["crashes", "elections", "snapshots_installed"]),
    ] {
        let report = passing_report(&format!("simulate --nodes {nodes} --seeds {seeds}"));
        assert_eq!(report["seeds"], seeds);
        for field in faults.into_iter().chain(["commits_acknowledged"]) {
            assert!(report[field].as_u64() > Some(0), "{field}: {report}");
        }
        assert_eq!(report["lost"], 0);
        assert_eq!(report["violations"], serde_json::json!([]));
        assert!(report["reached"]["api_versions"]["Produce"].is_array());
        assert!(report["missed"]["faults"].is_array());
    }
}
