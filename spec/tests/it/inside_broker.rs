//! The faults inside a broker: each defect needs the rule that it is blamed on.

use super::search::{search, world};
use fencepost_search::{Checks, Options, run_bfs};
use fencepost_spec::scenario::CATALOGUE;
use fencepost_spec::scenario::RuleSet::{self, Tv1, Tv2};
use fencepost_spec::system::{Action, Fault, State, System};
use stateright::{Checker, Model};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

fn violated(scenario: &str, rules: RuleSet) -> Vec<String> {
    let outcome = search(&world(scenario, rules));
    outcome.violations.into_iter().map(|hit| hit.name).collect()
}

#[test]
fn every_fault_has_a_scenario() {
    for fault in Fault::variations() {
        let mut models = CATALOGUE.iter().map(|entry| System::of(entry, Tv2));
        assert!(
            models.any(|model| model.scenario.budgets.has(fault)),
            "{fault:?}"
        );
    }
}

#[test]
fn reverting_any_one_repair_brings_a_violation_back() {
    let tail = "P: send p0;faults: coordinator-crash 2, unreplicated-tail";
    let strict = "like: paused-timeout;rule: later.late_commit_is_fenced=on;rule: later.late_commit_must_be_fenced=on";
    for (scenario, rule, property) in [
        (tail, "later.load_waits_for_high_watermark", "L1"),
        (
            "like: paused-timeout",
            "repair.timeout_rechecks_transaction",
            "S7",
        ),
        ("like: paused-fence", "repair.fence_is_exclusive", "S15"),
        (strict, "repair.prepare_stays_pending", "S7"),
        ("like: late-callback", "repair.callbacks_check_epoch", "L2"),
        ("like: unexpected-error", "repair.errors_are_retried", "S12"),
        (
            "like: offsets-fail-over",
            "repair.group_confirms_leadership",
            "S6",
        ),
    ] {
        let fixed = format!("{scenario};rules: tv2-fixed");
        assert_eq!(violated(&fixed, Tv2), [""; 0], "{fixed}");
        let reverted = violated(&format!("{fixed};rule: {rule}=off"), Tv2);
        assert!(
            reverted.iter().any(|id| id == property),
            "{rule}: {reverted:?}"
        );
    }
}

#[test]
fn a_single_rule_decides_each_of_these_violations() {
    let pipeline = "P: send p0, send p0, 2 in flight;faults: partition-fail-over";
    for (scenario, rules, rule, expected) in [
        // KAFKA-20634.
        (
            "like: offsets-fail-over;rules: tv2-fixed",
            Tv2,
            "earlier.deposed_group_acknowledges",
            ("S1", false, true),
        ),
        // KAFKA-21181 turns the race from an error into a lost commit, and closes the window of a failed completion.
        (
            "like: sender-race;P: send p0",
            Tv2,
            "later.empty_commit",
            ("S1", false, true),
        ),
        (
            "like: bump-retry",
            Tv2,
            "later.follower_rejects_requests",
            ("S7", true, false),
        ),
        // KAFKA-21349's wait lets a load finish after a later one.
        (
            "P: no id, send p0;ids: 1;faults: election 2, late-callback",
            Tv2,
            "later.load_waits_for_high_watermark",
            ("L2", false, true),
        ),
        // KAFKA-20077.
        (
            "P: send p0;faults: topic-deletion",
            Tv1,
            "allow.early_topic_deletion",
            ("L4", false, true),
        ),
        // KAFKA-21181.
        (
            "P: send p0, 2 transactions;faults: election",
            Tv2,
            "allow.older_coordinator",
            ("S7", false, true),
        ),
        (
            "P: send p0, 2 transactions;faults: election;rule: allow.older_coordinator=on",
            Tv2,
            "repair.coordinator_confirms_leadership",
            ("S7", true, false),
        ),
        // KAFKA-15591.
        (
            pipeline,
            Tv1,
            "later.empty_log_starts_at_0",
            ("S7", true, false),
        ),
    ] {
        let has = |value| {
            violated(&format!("{scenario};rule: {rule}={value}"), rules)
                .iter()
                .any(|id| id == expected.0)
        };
        assert_eq!((expected.0, has("off"), has("on")), expected, "{rule}");
    }
}

#[test]
fn stateright_finds_the_same_states() {
    let model = world("late-callback", Tv2);
    let outcome = search(&model);
    let checker = model.checker().spawn_bfs().join();
    assert_eq!(checker.unique_state_count() as u64, outcome.distinct);
    assert!(checker.discovery("S15").is_some() && checker.discovery("S3").is_none());
}

#[test]
fn several_threads_are_paused_at_once() {
    let model = world("like: paused-fence;faults: paused-handler 2, timer 1", Tv2);
    let is_second = |action: &Action| matches!(action, Action::Resume(_, 1));
    let checks = Checks::none().witnesses(["two threads"], move |model: &System, state| {
        u64::from(
            model
                .next_steps(state)
                .iter()
                .any(|(action, _)| is_second(action)),
        )
    });
    let outcome = run_bfs(&model, &checks.expect("one witness"), &Options::default());
    assert_eq!(outcome.witnesses.len(), 1);
}

#[test]
fn the_orbits_of_states_with_paused_threads_partition_the_state_space() {
    for scenario in [
        "P: send p0;Q: send p0;faults: paused-handler, timer;answers: at once",
        "P: id 0;Q: id 1;faults: election, id-expiry, late-callback;answers: at once",
    ] {
        let model = world(scenario, Tv2);
        let (symmetries, total) = (model.symmetries(), Arc::new(AtomicU64::new(0)));
        let (shared, counted) = (symmetries.clone(), Arc::clone(&total));
        let checks = Checks::none().symmetry(move |_, state: &State| state.canonical(&shared).0);
        let checks = checks.witnesses(["never"], move |_, state: &State| {
            counted.fetch_add(state.canonical(&symmetries).1 as u64, Relaxed);
            0
        });
        let reduced = run_bfs(&model, &checks.expect("one witness"), &Options::default()).distinct;
        let whole = search(&model).distinct;
        assert_eq!(total.load(Relaxed), whole, "{scenario}");
        assert!(reduced < whole);
    }
}

#[test]
fn a_run_states_each_variation_that_it_leaves_out() {
    let stated = world("offsets-election", RuleSet::Tv2).stated_assumptions();
    for fault in Fault::variations() {
        let line = format!("`faults: {} 1`", fault.name());
        assert!(stated.iter().any(|it| it.contains(&line)), "{line}");
    }
}
