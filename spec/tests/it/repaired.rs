//! Defects of Kafka 4.4.0, each with the rule change that fixes it: the properties then hold within the same bounds.

use super::search::{broken, search, world};
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::scenario::{RuleSet, find};
use fencepost_spec::system::System;
use fencepost_spec_models::query::QueryModel;

fn breaks(name: &str, set: RuleSet, repair: fn(&mut ProtocolRules)) -> Vec<String> {
    let entry = find(name).expect("a scenario of the catalogue");
    let mut rules = entry.protocol_rules(set);
    repair(&mut rules);
    broken(&search(&System::new(entry.scenario(set), rules)))
}

#[test]
fn persisting_the_last_epoch_lets_a_retried_bump_succeed() {
    let none: [&str; 0] = [];
    for (name, set) in [
        ("bump-retry", RuleSet::Tv1),
        ("upgrade-retry", RuleSet::Upgrade),
    ] {
        assert_eq!(breaks(name, set, |_| {}), ["S7"]);
        assert_eq!(breaks(name, set, |r| r.log.log_last_epoch = true), none);
    }
}

#[test]
fn checking_the_epoch_of_a_late_bump_protects_the_newer_instance() {
    assert_eq!(breaks("late-bump", RuleSet::Tv1, |_| {}), ["S7"]);
    let none: [&str; 0] = [];
    assert_eq!(
        breaks("late-bump", RuleSet::Tv1, |r| {
            r.init.ongoing_compares_epoch = true;
        }),
        none
    );
}

#[test]
fn retrying_the_marker_of_a_leaderless_partition_removes_the_violation() {
    for set in [RuleSet::Tv1, RuleSet::Tv2] {
        assert!(!breaks("leaderless", set, |_| {}).is_empty());
        let repaired = breaks("leaderless", set, |r| r.markers.drop_leaderless = false);
        assert!(repaired.is_empty(), "{repaired:?}");
    }
}

/// Each repair, a scenario with its rule set, and the violations that the repair removes there.
const REPAIRS: &[(&str, &str, RuleSet, &[&str])] = &[
    (
        "repair.retry_needs_tv2",
        "like: two.upgrade",
        RuleSet::Upgrade,
        &["S8"],
    ),
    (
        "repair.guard_only_for_tv1",
        "like: two.resent-marker",
        RuleSet::Tv2,
        &["S7"],
    ),
    (
        "repair.bump_needs_mapping",
        "P: id 0, 2 transactions, send p0;Q: id 0;faults: given-up-produce 1, id-expiry 1;answers: at once",
        RuleSet::Tv1,
        &["S5"],
    ),
    (
        "repair.sequence_follows_state",
        "like: pipeline",
        RuleSet::Tv1,
        &["S7"],
    ),
    (
        "repair.entry_version_follows_epoch",
        "like: two.given-up-produce.upgrade;rule: repair.retry_needs_tv2=on",
        RuleSet::Upgrade,
        &["L1"],
    ),
    (
        "repair.last_bump_can_be_retried",
        "like: bump-retry;start: id 0 at 42/32764, next producer id 73;rule: log.log_last_epoch=on",
        RuleSet::Tv1,
        &["S7", "S15"],
    ),
];

#[test]
fn each_repair_removes_its_violation_and_leaves_no_other() {
    for &(repair, scenario, set, expected) in REPAIRS {
        let violations = |value| {
            let text = format!("{scenario};rule: {repair}={value}");
            broken(&search(&world(&text, set)))
        };
        assert_eq!(violations("off"), expected, "{repair}");
        assert_eq!(violations("on"), [""; 0], "{repair}");
    }
}

/// KAFKA-17754 violates S7 within the same bounds, so this searches for each symptom.
#[test]
fn a_delayed_copy_or_an_expiry_fails_a_healthy_tv1_producer_only_without_its_repair() {
    let scenario = "P: send p0, 2 transactions;rule: init.ongoing_compares_epoch=on;faults: given-up-produce 1";
    let aborts = "resent-batch;rule: allow.abort_in_flight=on";
    for (repair, faults, symptom) in [
        ("repair.late_failure_bumps", aborts, "P Fatal"),
        ("repair.late_failure_bumps", aborts, "S1 is violated"),
        (
            "repair.retried_bump_keeps_outcome",
            "resent-request 2",
            "P EndTxn returns INVALID_TXN_STATE and P1's commit is requested and p0 has a commit marker of P1 and ever P Bumping",
        ),
        (
            "repair.aborting_bump_can_be_retried",
            "resent-request 1",
            "P InitProducerId returns PRODUCER_FENCED and ever (P Bumping and id 0 Ongoing) and P epoch = 0",
        ),
    ] {
        for (value, is_found) in [("off", true), ("on", false)] {
            let world = world(
                &format!("{scenario}, {faults};rule: {repair}={value}"),
                RuleSet::Tv1,
            );
            let query = QueryModel::new(world, &symptom.parse().unwrap()).unwrap();
            let holds = |query: &QueryModel<System>, state: &_| u64::from(query.holds(state));
            let checks = Checks::new(["symptom"], holds, |_, _| 0).unwrap();
            let outcome = run_bfs(&query, &checks, &Options::default());
            assert_eq!(!outcome.violations.is_empty(), is_found, "{repair}={value}");
        }
    }
}

#[test]
fn a_bump_can_be_retried_repeatedly_around_the_last_epoch() {
    let scenario = "P: send p0, 2 transactions;faults: given-up-produce 1, resent-request 2;resend: init_producer_id;answers: at once;\
        rule: repair.aborting_bump_can_be_retried=on;rule: repair.retried_bump_keeps_outcome=on;rule: init.ongoing_compares_epoch=on";
    // The first InitProducerId raises the epoch once more.
    for (epoch, expected) in [(32_764, &["S7", "S15"][..]), (32_765, &["S7"])] {
        let violations = |value| {
            let start = format!("start: id 0 at 42/{epoch}, next producer id 73");
            let text = format!("{scenario};{start};rule: repair.last_bump_can_be_retried={value}");
            broken(&search(&world(&text, RuleSet::Tv1)))
        };
        assert_eq!(violations("on"), [""; 0], "{epoch}");
        assert_eq!(violations("off"), expected, "{epoch}");
    }
}
