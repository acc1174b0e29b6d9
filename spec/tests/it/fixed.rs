//! `tv2-fixed`: together the fixes remove TV2's violations, and each of them is necessary.

use super::patched::broken_if;
use super::search::{broken, search, world};
use fencepost_spec::properties::Id;
use fencepost_spec::scenario::CATALOGUE;
use fencepost_spec::scenario::RuleSet::Tv2;
use fencepost_spec::system::{Action, State, World};
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::named;

/// The line that reverts each fix, a scenario, and the violations that return there.
const REVERTED: [(&str, &str, &[&str]); 10] = [
    (
        "rule: markers.drop_leaderless=on",
        "leaderless",
        &["S1", "S2", "S4", "L1"],
    ),
    (
        "rule: log.refused_completion_clears_pending=on",
        "bump-retry",
        &["S7"],
    ),
    (
        "rule: produce.compare_guard=on",
        "two.resent-marker",
        &["S7"],
    ),
    ("routing: stale", "stale-coordinator", &["S7"]),
    (
        "rule: storage.compact_after_replicas=off",
        "compaction-replica",
        &["S2", "S4", "S10", "L1"],
    ),
    ("rule: client.drain_before_bump=off", "idempotent", &["S6"]),
    (RACE, "sender-race", &["S1", "S2", "S4", "S7", "S18"]),
    (
        "rule: repair.two_phase_init_fence=off",
        "two-phase",
        &["S16"],
    ),
    (
        "rule: repair.batches_stay_in_window=off",
        "idempotent-window;P: 2 in flight, send p0, send p0, send p0, send p0, send p0, send p0;faults: broker-restart 0",
        &["S7"],
    ),
    (
        "rule: repair.first_batch_goes_first=off",
        "idempotent-window;P: no id, send p0, send p0, 2 in flight;faults: broker-restart 0, rejected-request 1",
        &["S6", "S7"],
    ),
];

/// Scenarios other than `sender-race` assume this fix under every rule set.
const RACE: &str = "rule: client.end_waits_for_registration=off";

#[test]
fn reverting_any_one_fix_brings_a_violation_back() {
    for (revert, scenario, expected) in REVERTED {
        let fixed = format!("like: {scenario};rules: tv2-fixed");
        assert_eq!(broken(&search(&world(&fixed, Tv2))), [""; 0], "{scenario}");
        let reverted = world(&format!("{fixed};{revert}"), Tv2);
        assert_eq!(broken(&search(&reverted)), expected, "{revert}");
    }
}

#[test]
fn reverting_all_fixes_gives_kafka() {
    let reverts = REVERTED.map(|(line, ..)| line).join(";");
    let reverted = world(
        &format!("like: stale-coordinator;rules: tv2-fixed;{reverts}"),
        Tv2,
    );
    let kafka = world(&format!("like: stale-coordinator;{RACE}"), Tv2);
    let remaining = kafka.rules.settings_to(&reverted.rules);
    let only_for_variations = [
        "later.load_waits_for_high_watermark",
        "repair.last_bump_can_be_retried",
        "repair.timeout_rechecks_transaction",
        "repair.fence_is_exclusive",
        "repair.prepare_stays_pending",
        "repair.callbacks_check_epoch",
        "repair.errors_are_retried",
        "repair.group_confirms_leadership",
    ];
    assert_eq!(
        Vec::from_iter(remaining.iter().map(|it| it.rule.key)),
        only_for_variations
    );
    assert_eq!(reverted.scenario, kafka.scenario);
}

/// This is how a broker can implement the routing fix without any help from clients.
#[test]
fn confirming_leadership_replaces_both_fixes_for_deposed_coordinators() {
    let is_confirmed = |state: &State, action: &Action| match action {
        Action::Deliver {
            broker: Some(broker),
            ..
        } => state.leader().is_some_and(|it| it.broker == *broker),
        _ => true,
    };
    let world = world(
        "like: stale-coordinator;rule: produce.compare_guard=off",
        Tv2,
    );
    assert_eq!(broken_if(&world, |_, _| true), ["S7"]);
    assert_eq!(broken_if(&world, is_confirmed), [""; 0]);
}

#[test]
fn only_waived_violations_remain_known() {
    let known = |name| named(name).expect("a scenario").fixed().runs;
    assert_eq!(known("leaderless"), [(Tv2, vec![])]);
    assert_eq!(known("operator"), [(Tv2, vec![Id::S1, Id::S3])]);
    assert_eq!(
        known("alone.leaderless-partition.operator-marker"),
        [(Tv2, vec![Id::S1])]
    );
}

#[test]
fn a_tv2_fixed_scenario_round_trips_through_text() {
    let files = CATALOGUE
        .iter()
        .map(|it| named(&it.file()).expect("a scenario"));
    for fixed in CATALOGUE.iter().cloned().chain(files).map(|it| it.fixed()) {
        for text in [fixed.word().to_owned(), fixed.file()] {
            let read = named(&text).expect("a scenario");
            assert_eq!(
                (&read.runs, read.protocol_rules(Tv2)),
                (&fixed.runs, fixed.protocol_rules(Tv2)),
                "{text}"
            );
            assert!(
                read.is_fixed() && !read.scenario(Tv2).stale_routing,
                "{text}"
            );
        }
    }
}
