use super::*;
use crate::address;

fn compare(scenario: &str, rules: &str) -> (Comparison, Searched) {
    compare_mutant(scenario, rules, "none")
}

fn compare_mutant(scenario: &str, rules: &str, mutant: &str) -> (Comparison, Searched) {
    let target = address::target(scenario, rules, mutant).expect("a target");
    let options = Options::default();
    let mut searched = search(&target, None, &options).expect("a search");
    let comparison = Comparison::of(&target, &baseline(&target), &mut searched, Some(&options));
    (comparison.expect("a comparison"), searched)
}

/// The cause of a property's counterexample.
fn cause(searched: &Searched, id: Id) -> Cause {
    Cause::of(searched.trace(id).expect("a trace"), id).expect("a cause")
}

const NO_COMMIT: &str = "rule: end_txn.cell=tv2:ongoing:commit:current:INVALID_TXN_STATE";

#[test]
fn a_known_violation_does_not_hide_one_that_needs_fewer_faults() {
    for faults in ["", "faults: election 0, given-up-produce 0"] {
        let scenario = format!("like: stale-coordinator;{NO_COMMIT};{faults}");
        let (comparison, searched) = compare(&scenario, "tv2");
        assert_eq!(comparison.regressions, [Id::S7], "{scenario}");
        assert_eq!(comparison.warning(), None);
        let actions = searched.trace(Id::S7).expect("a trace").actions();
        assert!(!actions.concat().contains("elect"), "{actions:?}");
    }
}

/// Stale routing needs the same faults as the known violation, so only the cause tells them apart.
#[test]
fn a_known_violation_does_not_hide_one_with_another_cause() {
    let (comparison, searched) = compare("like: bump-retry;routing: stale", "tv2");
    assert_eq!(comparison.regressions, [Id::S7]);
    let mut found = searched.counterexamples.iter();
    let found = found.find(|it| it.property == Id::S7).expect("a trace");
    assert!(found.trace.target.changed_rules().is_empty());
    let remedied = found.trace.target.remedied().expect("a remedy");
    assert!(found.trace.counterpart(&remedied, Id::S7).is_some());
    assert_eq!(compare("bump-retry", "tv2").0.regressions, []);
}

#[test]
fn every_model_and_fault_pair_recognizes_its_known_violations_by_cause() {
    for (scenario, rules, mutant, id) in [
        ("power-cut-retry", "tv1", "J06", Id::S7),
        ("cluster-expired-batch", "tv1", "R13", Id::S7),
        ("replicas-unclean", "tv2", "I04", Id::S2),
        ("replicas-compaction", "tv2", "I06", Id::S2),
        ("consumer-two-revocations", "tv2", "G02", Id::S6),
        ("group-deleted-topic-by-name", "tv2", "O01", Id::S6),
    ] {
        assert_eq!(
            compare_mutant(scenario, rules, "none").0.regressions,
            [],
            "{scenario}"
        );
        assert!(
            compare_mutant(scenario, rules, mutant)
                .0
                .regressions
                .contains(&id),
            "{scenario}"
        );
    }
    let pair = "like: alone.given-up-produce.election";
    assert_eq!(compare(pair, "tv2").0.regressions, []);
    assert_eq!(
        compare(&format!("{pair};routing: stale"), "tv2")
            .0
            .regressions,
        [Id::S7]
    );
}

#[test]
fn without_a_further_search_a_counterexample_is_replayed_without_the_known_cause() {
    let regressions = |scenario: &str| {
        let target = address::target(scenario, "tv2", "none").expect("a target");
        let mut searched = search(&target, None, &Options::default()).expect("a search");
        let comparison = Comparison::of(&target, &baseline(&target), &mut searched, None);
        comparison.expect("a comparison").regressions
    };
    assert_eq!(regressions("bump-retry"), []);
    assert_eq!(regressions("like: bump-retry;routing: stale"), [Id::S7]);
}

#[test]
fn a_defect_of_the_remedy_is_not_reported_under_other_rules() {
    let edited = "like: uncommitted-load;P: send p0;partitions: 1;faults: timer 0, late-callback 1";
    for rule in ["", ";rule: produce.window=4"] {
        let (comparison, _) = compare(&format!("{edited}{rule}"), "tv2");
        assert!(comparison.regressions.is_empty() && comparison.masked.contains(&Id::L1));
    }
}

#[test]
fn a_change_is_not_blamed_for_another_cause_that_the_user_has_added() {
    let (comparison, searched) = compare(
        "like: leaderless;faults: operator-marker 1;rule: produce.window=4",
        "tv2",
    );
    assert_eq!(comparison.regressions, [Id::S1]);
    let cause = cause(&searched, Id::S1);
    assert!(cause.text.contains("operator"), "{cause}");
    assert!(cause.defect.is_none() && cause.references.is_empty());
    assert_eq!(cause.harmless.as_deref(), Some("produce.window=4"));
}

#[test]
fn a_change_is_blamed_for_a_trace_that_needs_it_beside_another_cause() {
    let edited =
        "like: late-callback;faults: unexpected-error 1;rule: log.failure_clears_pending=off";
    let (comparison, searched) = compare(edited, "tv2");
    assert!(comparison.regressions.contains(&Id::L2));
    assert!(matches!(cause(&searched, Id::L2).blame, Blame::Change(_)));
}

#[test]
fn a_defect_that_the_scenario_does_not_declare_does_not_hide_a_change() {
    let stale = "P: send p0;faults: election 1;routing: stale;answers: at once";
    assert!(cause(&compare(stale, "tv2").1, Id::S7).defect.is_some());
    let scenario = format!("{stale};rule: produce.window=4;{NO_COMMIT}");
    let (_, searched) = compare(&scenario, "tv2");
    let blame = cause(&searched, Id::S7).blame;
    assert!(matches!(&blame, Blame::Change(rule) if NO_COMMIT == format!("rule: {rule}")));
    let shown = &searched.trace(Id::S7).expect("a trace").target;
    assert_eq!(shown.scenario.key(), scenario);
}

/// The change marks the transaction complete without the marker, as the defect does, and in the very same steps.
#[test]
fn a_change_is_blamed_if_it_does_the_harm_of_a_defect_that_is_repaired() {
    let rule = "markers.ack_ticks_own_partition=off";
    for repair in ["", ";rule: markers.drop_leaderless=off"] {
        let scenario =
            format!("P: send p0, send p1;faults: leaderless-partition 1{repair};rule: {rule}");
        let cause = cause(&compare(&scenario, "tv2").1, Id::S1);
        assert!(
            matches!(&cause.blame, Blame::Change(it) if it == rule),
            "{cause}"
        );
    }
}

#[test]
fn a_rule_that_changes_only_a_detail_of_the_steps_is_not_blamed_for_a_defect() {
    let rule = "markers.completion_clears_partitions=off";
    let (_, searched) = compare(&format!("like: leaderless;rule: {rule}"), "tv2");
    let cause = cause(&searched, Id::S1);
    assert_eq!(cause.defect.map(|it| it.number), Some(1));
    assert_eq!(cause.harmless.as_deref(), Some(rule));
}

#[test]
fn each_of_two_independently_harmful_changes_is_named() {
    let rules = "rule: fetch.bound_by_lso=off;rule: fetch.bound_exclusive=off";
    let scenario = format!("P: send p0;{rules};rule: produce.window=4");
    let cause = cause(&compare(&scenario, "tv2").1, Id::S2);
    assert!(cause.text.contains("fetch.bound_by_lso=off"), "{cause}");
    assert_eq!(cause.also_harmful, ["fetch.bound_exclusive=off"]);
    assert_eq!(cause.harmless.as_deref(), Some("produce.window=4"));
}

#[test]
fn a_change_is_blamed_only_for_an_invariant_that_holds_without_it() {
    let blame = |invariant: &str| {
        let scenario = format!(
            "P: id 0, 2 transactions, send p0;faults: resent-request 1;resend: end_txn;\
             rule: end_txn.epoch_rule=at_most;invariant: mine: {invariant}"
        );
        let (_, searched) = compare(&scenario, "tv2");
        let mut violated = searched.violated().into_iter();
        let id = violated.find(|it| it.is_invariant()).expect("a violation");
        cause(&searched, id).blame
    };
    // Two transactions write four records under any rules, but the change has a shorter way.
    assert!(matches!(blame("p0 log end <= 3"), Blame::Unchanged));
    assert!(matches!(
        blame("not P gets INVALID_PRODUCER_EPOCH"),
        Blame::Change(_)
    ));
}

#[test]
fn a_renamed_scenario_keeps_its_known_cause() {
    let (comparison, _) = compare(
        "like: leaderless;scenario: mine;faults: operator-marker 1",
        "tv2",
    );
    assert_eq!(comparison.regressions, [Id::S1]);
}

#[test]
fn an_inherited_violation_that_only_the_change_brings_about_is_new() {
    let edited = "like: late-callback;faults: election 2, id-expiry 0;answers: at once";
    let (comparison, _) = compare(
        &format!("{edited};rule: later.load_waits_for_high_watermark=on"),
        "tv2",
    );
    assert_eq!(
        (comparison.regressions.len(), comparison.masked),
        (2, vec![Id::L2])
    );
}

#[test]
fn a_change_is_not_blamed_for_a_violation_that_does_not_need_it() {
    let is_blamed = |rule, id| {
        let scenario = format!("P: send p0;faults: leaderless-partition;{rule}");
        let blame = cause(&compare(&scenario, "tv2").1, id).blame;
        !matches!(blame, Blame::Unchanged)
    };
    assert!(!is_blamed("rule: produce.window=4", Id::S1));
    assert!(!is_blamed("rule: produce.window=4", Id::L1));
    assert!(is_blamed(NO_COMMIT, Id::S7));
}

#[test]
fn a_harmless_change_gets_only_a_warning() {
    let (comparison, _) = compare("like: stale-coordinator;rule: log.log_last_epoch=on", "tv2");
    assert_eq!(comparison.regressions, []);
    assert_eq!(comparison.masked, [Id::S7]);
}

#[test]
fn a_violation_that_a_scenario_declares_for_its_own_rules_is_known() {
    let (comparison, searched) = compare(&format!("P: send p0;{NO_COMMIT};breaks: tv2 S7"), "tv2");
    assert!(searched.trace(Id::S7).is_some());
    assert!(comparison.regressions.is_empty() && comparison.masked.is_empty());
    assert!(
        comparison
            .warning()
            .is_some_and(|warning| warning.contains("any violation of accurate responses (S7)"))
    );
}
