//! The human-readable output: a short summary, with details on request.

use crate::support::{code, fencepost};

fn run(arguments: &[&str], expected: i32) -> String {
    let output = fencepost(arguments);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(code(&output), expected, "{text}");
    text
}

#[test]
fn a_run_without_unexpected_violations_prints_a_short_summary() {
    let text = run(&["check", "--rules", "upgrade"], 0);
    let is_property = |line: &&str| [" (S", " (L"].iter().any(|id| line.contains(id));
    let properties = text.lines().filter(is_property).count();
    assert!(text.lines().count() - properties <= 17, "{text}");
    assert!(text.contains("Dropped marker (KAFKA-20734)"), "{text}");
    assert!(text.contains("OK: nothing unexpected."), "{text}");
    let verbose = run(&["check", "--rules", "upgrade", "--verbose"], 0);
    assert!(verbose.contains("Retried bump (KAFKA-20357)"), "{verbose}");
    assert!(verbose.lines().count() > 60, "{verbose}");
    let end = |text: &str| text.lines().rev().nth(2).map(str::to_owned);
    assert_eq!(end(&verbose), end(&text));
}

#[test]
fn a_violation_shows_the_mutation_and_the_relevant_steps() {
    let text = run(&["check", "late", "--mutant", "M41c"], 1);
    let first = text.lines().next().unwrap_or_default();
    assert!(
        first.starts_with("M41c: ") && first.ends_with(')'),
        "{first}"
    );
    assert!(text.contains("), as expected of this mutant"), "{text}");
    assert!(
        text.contains("^ without M41c, ") && text.contains("All 49 steps"),
        "{text}"
    );
    let steps = text.lines().filter(|line| {
        let number = line.trim_start().split_once(". ").map(|(number, _)| number);
        number.is_some_and(|number| number.parse::<u32>().is_ok())
    });
    assert_eq!(steps.count(), 26, "{text}");
}

#[test]
fn a_known_violation_is_reported_and_exits_with_0() {
    let text = run(&["check", "upgrade-retry"], 0);
    assert!(text.contains("Violated: accurate responses (S7)"), "{text}");
    assert!(text.contains("OK: only known violations."), "{text}");
}

#[test]
fn a_verdict_names_every_rule_that_it_has_compared() {
    let scenario = "like: leaderless;rule: markers.drop_leaderless=off";
    let text = run(
        &[
            "check",
            scenario,
            "--rules",
            "tv2",
            "--rule",
            "produce.window=4",
        ],
        0,
    );
    let verdict =
        "OK: produce.window=4 together with the scenario's markers.drop_leaderless=off repairs";
    assert!(text.contains(verdict), "{text}");
}

#[test]
fn no_verdict_covers_a_property_that_a_recovery_waives() {
    let run = |command: &[&str], code| {
        run(
            &[command, &["shards-recovery-offsets", "--rules", "tv2"]].concat(),
            code,
        )
    };
    let text = run(&["check"], 0);
    assert!(
        text.contains("Not checked: no lost commit (S1), ") && text.contains("PARTIAL"),
        "{text}"
    );
    assert!(!run(&["find", "S1 is violated"], 1).contains("Never"));
    assert!(run(&["find", "S6 is violated"], 1).contains("Never"));
}

#[test]
fn a_rule_override_that_fixes_a_known_violation_exits_with_0() {
    for arguments in [
        ["hanging", "verification=on", "tv1"],
        ["leaderless", "markers.drop_leaderless=off", "tv2"],
    ] {
        let [scenario, rule, rules] = arguments;
        let text = run(&["check", scenario, "--rule", rule, "--rules", rules], 0);
        assert!(text.contains(&format!("OK: {rule} repairs ")), "{text}");
        let row = format!("\n  {scenario:<18} {rules} ");
        assert_eq!(text.matches(&row).count(), 1, "{text}");
    }
    // A scenario file with its own rules must declare exactly the violations that they cause.
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("own.txt");
    let own = "like: hanging\nrules: tv1\nbreaks: tv1 L1\nrule: verification=on\n";
    std::fs::write(&path, own).expect("the file is writable");
    let path = path.to_str().expect("a UTF-8 path");
    let text = run(&["check", "--scenario", path], 1);
    assert!(
        text.contains("the known violation of no hanging transaction (L1) was not found"),
        "{text}"
    );
}

#[test]
fn a_known_violation_that_a_complete_search_lacks_is_a_failure() {
    for (scenario, other_runs) in [
        ("P: send p0;breaks: tv1 S2", ""),
        (
            "like: hanging;breaks: tv1 L1 S14",
            "    1 with known violations",
        ),
    ] {
        let text = run(&["check", scenario, "--rules", "tv1"], 1);
        let tally = format!("version 1{other_runs}    1 without the expected result\n");
        assert!(text.contains(&tally) && text.contains("FAILED"), "{text}");
    }
    let limited = ["check", "retry", "--rules", "tv1", "--max-states", "100"];
    let text = run(&limited, 1);
    assert!(text.contains("INCONCLUSIVE"), "{text}");
}

#[test]
fn the_deciding_marker_is_among_the_relevant_steps() {
    let text = run(&["check", "hanging"], 0);
    assert!(text.contains("p0: WriteTxnMarkers"), "{text}");
    let unfenced = "init.fence_bumps_epoch=off";
    let text = run(
        &["check", "zombie", "--rules", "tv1", "--rule", unfenced],
        1,
    );
    assert!(text.contains("p0: WriteTxnMarkers"), "{text}");
}

#[test]
fn find_prefers_the_trace_with_the_fewest_faults() {
    // With a deposed coordinator it would take half the steps.
    let text = run(&["find", "P Fatal forever", "--json"], 0);
    for fault in ["elect", "timeout", "fail_append", "give_up"] {
        assert!(!text.contains(&format!(" {fault} ")), "{text}");
    }
    assert!(text.contains(" start"), "{text}");
}

const NAMES: &str = "P is a producer, p0 a partition, and 1/0 is producer ID 1 at epoch 0.";

#[test]
fn find_marks_the_steps_that_make_a_condition_true() {
    let text = run(&["find", "P Fatal forever", "stale-coordinator"], 0);
    assert!(text.contains("from here on: P Fatal"), "{text}");
    assert!(text.contains(NAMES), "{text}");
    let question = "it told aborted and a reader returned it";
    for form in [None, Some("--verbose")] {
        let arguments = ["find", question, "retry", "--rules", "tv1"];
        let arguments: Vec<_> = arguments.into_iter().chain(form).collect();
        let text = run(&arguments, 0);
        assert!(
            text.contains("from here on: a consumer received P1"),
            "{text}"
        );
        assert!(
            text.contains("from here on: P1's abort is acknowledged"),
            "{text}"
        );
    }
}

#[test]
fn output_has_a_legend_for_its_notation() {
    let last = |arguments: &[&str]| {
        run(arguments, 0)
            .trim_end()
            .lines()
            .last()
            .map(str::to_owned)
    };
    let table = last(&["table", "EndTxn"]).unwrap_or_default();
    assert!(
        table.starts_with("5/3 is the current producer ID and epoch"),
        "{table}"
    );
    let answers = last(&["answers", "EndTxn", "v5"]).unwrap_or_default();
    assert!(answers.contains("lso the last stable offset"), "{answers}");
    assert!(run(&["check", "retry", "--rules", "tv1"], 0).contains(NAMES));
}

#[test]
fn listings_filter_by_name() {
    let scenario = run(&["scenarios", "power-cut"], 0);
    assert!(scenario.starts_with("power-cut (default)\n"), "{scenario}");
    assert!(!scenario.contains("power-cut-reader"), "{scenario}");
    let group = run(&["scenarios", "--json"], 0);
    let all: serde_json::Value = serde_json::from_str(&group).expect("JSON");
    for scenario in all["scenarios"].as_array().expect("a list") {
        let name = scenario["name"].as_str().expect("a name");
        assert!(run(&["scenarios", name], 0).contains(name));
    }
    let property = run(&["properties", "s2"], 0);
    assert!(property.starts_with("no aborted read (S2)"), "{property}");
    assert_eq!(property.matches("Witness:").count(), 1, "{property}");
    let rules = run(&["rules", "verification"], 0);
    assert!(rules.contains("\nverification=on"), "{rules}");
    assert!(!rules.contains("two_phase"), "{rules}");
    run(&["rules", "nosuch"], 2);
    // Search by source and by description.
    let rules = run(&["rules", "kip-890"], 0);
    assert!(rules.contains("end_txn.bump_epoch_at_prepare"), "{rules}");
    let property = run(&["properties", "fencing"], 0);
    assert!(property.starts_with("fencing (S5)"), "{property}");
}

/// No actor in the scenario awaits the response, so no later step shows it.
#[test]
fn replay_shows_the_response_to_an_arbitrary_client() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("stranger.trace");
    let trace = "story: A stranger asks.\nscenario: any-client\nrules: tv2\nmutant: none\nexpect: holds\n\n\
                 coordinator/0 init_producer_id from=S unauthorized=true stranger=true\n";
    std::fs::write(&path, trace).expect("the file is writable");
    let text = run(&["replay", path.to_str().expect("a UTF-8 path")], 0);
    assert!(
        text.contains("coordinator -> S: TRANSACTIONAL_ID_AUTHORIZATION_FAILED"),
        "{text}"
    );
}

/// The producer state is empty until it is rebuilt, which is not the same as nothing open.
#[test]
fn the_last_stable_offset_is_shown_as_unknown_during_recovery() {
    let text = run(
        &["export", "--format", "dot", "S9_m35a_storage_tv2.trace"],
        0,
    );
    assert!(text.contains("last_stable_offset: "), "{text}");
    assert!(
        text.contains("-> not known before it has recovered"),
        "{text}"
    );
}

#[test]
fn an_incomplete_search_does_not_claim_every_state() {
    let text = run(&["check", "zombie", "--max-states", "100"], 1);
    assert!(
        text.contains("stopped early") && text.contains("INCONCLUSIVE"),
        "{text}"
    );
    assert!(!text.contains("every reachable state"), "{text}");
}

#[test]
fn a_rule_change_that_passes_names_the_assumption_that_hides_its_violation() {
    let scenario = "P: send p0;rules: tv2;faults: partition-fail-over";
    let check = |it: &str| fencepost(&["check", it, "--rule", "produce.ack_after_replication=off"]);
    let passed = check(scenario);
    assert_eq!(code(&passed), 0);
    assert!(String::from_utf8_lossy(&passed.stdout).contains("`replication: in steps` lifts this"));
    assert_eq!(
        code(&check(&format!("{scenario};replication: in steps"))),
        1
    );
}
