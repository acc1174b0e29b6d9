//! `--rules tv2-fixed` on the command line.

use fencepost_tests::cpu;

use crate::support::{code, fencepost, json, stderr};

#[test]
#[ignore = "long"]
fn the_default_profile_violates_only_what_is_waived() {
    let _cores = cpu::reserve(1);
    let output = fencepost(&["check", "--rules", "tv2-fixed", "--json"]);
    assert_eq!(code(&output), 0, "{}", stderr(&output));
    let report = json(&output);
    let runs = report["runs"].as_array().expect("runs");
    assert!(
        runs.iter()
            .filter(|run| run["rules"] == "tv2-fixed")
            .count()
            > 50
    );
    let violating = runs.iter().filter(|run| run["verdict"] != "holds");
    assert_eq!(
        Vec::from_iter(violating.map(|run| &run["scenario"])),
        [
            "operator",
            "fsync-never-power-cut",
            "group-deleted-topic-by-name",
            "replicas-unclean",
            "replicas-log-unclean",
            "operator-overflow"
        ]
    );
}

#[test]
fn a_waived_violation_that_a_fix_removes_is_not_expected() {
    let scenario = "alone.stranger.late-callback";
    let output = fencepost(&["check", scenario, "--rules", "tv2-fixed"]);
    assert_eq!(code(&output), 0, "{}", stderr(&output));
}

#[test]
fn a_reverted_fix_fails_with_a_trace_that_replays() {
    let traces = tempfile::tempdir().expect("a directory");
    let directory = traces.path().to_str().expect("a UTF-8 path");
    let check = [
        "check",
        "two-phase",
        "--rules",
        "tv2-fixed",
        "--traces",
        directory,
    ];
    assert_eq!(code(&fencepost(&check)), 0);
    let reverted = [&check[..], &["--rule", "produce.compare_guard=on"]].concat();
    assert_eq!(code(&fencepost(&reverted)), 1);
    let trace = crate::support::saved_traces(directory).remove(0);
    let output = fencepost(&["replay", trace.to_str().expect("a UTF-8 path")]);
    assert_eq!(code(&output), 0, "{}", stderr(&output));
}
