//! Epoch overflow: its variants, its decision-table rows, Kafka's names for its fields, and its replay on a broker.

use crate::support::{code, fencepost, json, stderr};
use ::stateright::Model;
use fencepost::coordinator::{Input, Request};
use fencepost::types::{ProducerEpoch, TransactionVersion};
use fencepost_conformance::suite::loopback::{Loopback, LoopbackConfig, Tamper};
use fencepost_lockstep::{Comparison, Counters, Edge, deviations, walk_settings};
use fencepost_model::tables;
use fencepost_spec::coverage::{Cell, CellState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::rules::Setting;
use fencepost_spec::scenario::{self, Entry, Profile, RuleSet, overflow};
use fencepost_spec::system::{Action, State, System};
use fencepost_spec_models::scenarios;
use fencepost_tests::cpu;
use std::collections::{BTreeSet, HashSet};
use std::sync::atomic::{AtomicUsize, Ordering};

fn stdout(arguments: &[&str]) -> String {
    let output = fencepost(arguments);
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert_eq!(code(&output), 0, "{arguments:?}: {text}{}", stderr(&output));
    text
}

#[test]
fn kafkas_field_names_find_rules_mutants_and_conditions() {
    for (field, rule, mutant) in [
        ("PrevProducerId", "retry_by_prev_producer_id", "M19e"),
        ("PreviousProducerId", "log_prev_producer_id", "M19f"),
        ("NextProducerId", "log_next_producer_id", "M19h"),
    ] {
        assert!(stdout(&["rules", field]).contains(rule));
        assert!(stdout(&["mutants", "--list", field]).contains(mutant));
        stdout(&["find", &format!("id 0 {field} = 73"), "rotation"]);
    }
}

#[test]
fn a_default_scenario_lacks_a_variant_only_if_it_is_large() {
    let _cores = cpu::reserve(1);
    let covered = Vec::from_iter(overflow::all().map(|entry| overflow::original(&entry.name)));
    for entry in scenario::CATALOGUE.iter().filter(|entry| {
        entry.profile == Profile::Default && !covered.contains(&entry.name.as_str())
    }) {
        let report = json(&fencepost(&[
            "coverage",
            &entry.name,
            "--max-states=30000",
            "--threads=1",
            "--json",
        ]));
        let mut runs = report["runs"].as_array().expect("runs").iter();
        assert!(
            runs.any(|run| run["incomplete"].is_string()),
            "{}",
            entry.name
        );
    }
}

#[test]
#[ignore = "long"]
fn check_and_conform_select_the_variants_by_default_and_by_one_word() {
    let _cores = cpu::reserve(1);
    for command in ["check", "conform"] {
        let scenarios = |names: &[&str]| {
            let report = json(&fencepost(
                &[&[command, "--rules=upgrade", "--json"], names].concat(),
            ));
            assert_eq!(report["ok"], true, "{command} {names:?}");
            let runs = report["runs"].as_array().expect("runs").iter();
            Vec::from_iter(runs.map(|run| run["scenario"].clone()))
        };
        let (selected, default) = (scenarios(&["overflow"]), scenarios(&[]));
        assert_eq!(selected, ["upgrade-overflow", "upgrade-retry-overflow"]);
        assert!(
            selected.iter().all(|name| default.contains(name)),
            "{default:?}"
        );
    }
}

/// Whether the log has the last epoch, or a new producer ID that has not been used yet.
fn is_at_overflow(state: &State) -> bool {
    state.log.committed[0].is_some_and(|entry| {
        entry.producer_epoch.is_exhausted() || entry.prev_producer_id != entry.producer_id
    })
}

/// After which requests of the arbitrary client the search continues. Continuing after all would take millions of states.
#[derive(Clone, Copy, PartialEq)]
enum Follow {
    None,
    /// Those to a partition, whose verification takes further steps.
    Writes,
}

/// With this fix, a completion stays pending, so no request meets PrepareCommit or PrepareAbort without a pending transition.
const COMPLETION_FIX: &str = "log.refused_completion_clears_pending=off";

/// Runs a scenario with an arbitrary client in lockstep, and returns the rows that were compared at the overflow.
fn rows_compared_at_overflow(entry: &Entry, rules: RuleSet, follow: Follow) -> BTreeSet<Cell> {
    let settings = deviations(entry, rules)
        .into_iter()
        .filter(|deviation| deviation.rule != COMPLETION_FIX)
        .map(|deviation| Setting::read(deviation.rule).expect("a rule"));
    let entry = entry.with_settings(&Vec::from_iter(settings.chain(walk_settings())));
    let lockstep = Comparison::new(System::of(&entry, rules));
    let mut counters = Counters::default();
    let mut unexpanded = vec![lockstep.start(&mut counters).expect("equal initial states")];
    let (mut seen, mut probed, mut rows) = (HashSet::new(), HashSet::new(), BTreeSet::new());
    while let Some((state, implementation)) = unexpanded.pop() {
        let mut actions = Vec::new();
        lockstep.model.actions(&state, &mut actions);
        for action in actions {
            let is_probe = matches!(action, Action::ArbitraryRequest { broker, .. } if broker.is_some() || follow == Follow::None);
            if is_probe && !is_at_overflow(&state) {
                continue;
            }
            let Some((next, row)) = lockstep.model.take_with_cell(&state, &action) else {
                continue;
            };
            if is_probe && !probed.insert((action, row, state.log.committed[0])) {
                continue;
            }
            let edge = lockstep.step(
                (&state, &action, &next),
                &implementation.production,
                &mut counters,
            );
            let edge = edge.unwrap_or_else(|mismatch| {
                panic!("{} {rules:?}, {action:?}: {mismatch:?}", entry.name)
            });
            let Edge::Taken(after) = edge else {
                continue;
            };
            if is_at_overflow(&state) {
                rows.extend(row);
            }
            if !is_probe && seen.insert(next.clone()) {
                unexpanded.push((next, *after));
            }
        }
    }
    rows
}

#[test]
#[ignore = "long"]
fn every_decision_table_row_is_compared_at_the_overflow() {
    let _cores = cpu::reserve(1);
    let mut missing = tables::printed();
    // A transactional ID that the coordinator does not know has no epoch.
    missing.retain(|row| row.state != CellState::NoMapping);
    // The coordinator drops a producer ID only after its markers, so here this row would need a hanging transaction.
    missing.retain(|row| {
        (row.state, row.answer) != (CellState::Open, ErrorCode::InvalidProducerIdMapping)
    });
    let group = |lines| format!("offsets-only-overflow;faults: none;{lines}");
    for (text, follow) in [
        ("smoke-overflow", Follow::None),
        ("offsets-election-overflow", Follow::None),
        ("deleted-topic-overflow", Follow::None),
        ("pipeline-verification-overflow", Follow::None),
        ("two-phase-rotation", Follow::None),
        ("timer-once-overflow", Follow::Writes),
        ("two-phase-double-overflow;faults: none", Follow::Writes),
        (
            &group("faults: rebalance, failed-verification"),
            Follow::None,
        ),
        (
            &group("P: commit offset;faults: rebalance;rules: tv1"),
            Follow::Writes,
        ),
        (
            &group(
                "P: commit offset;Q: id 0, 0 transactions;faults: rebalance, static-replacement;rules: tv2",
            ),
            Follow::None,
        ),
        (
            &group("P: fetch offset, commit offset, 2 inputs, 2 transactions"),
            Follow::None,
        ),
    ] {
        let text = format!("like: {text};faults: stranger 1;retriable: sent;answers: at once");
        let entry = scenarios::named(&text).expect(&text);
        for (rules, _) in &entry.runs {
            let compared = rows_compared_at_overflow(&entry, *rules, follow);
            missing.retain(|row| !compared.contains(row));
        }
    }
    assert_eq!(Vec::from_iter(missing.iter().map(Cell::to_string)), [""; 0]);
}

/// The guide to testing a broker replays this trace on a correct one.
#[test]
fn the_overflow_trace_fails_on_a_broker_that_does_not_recognize_the_retry() {
    static COMMITS: AtomicUsize = AtomicUsize::new(0);
    let _cores = cpu::reserve(1);
    let tamper = Tamper {
        coordinator_takes: |mut input| {
            if let Input::Request(_, Request::EndTxn(end)) = &mut input
                && end.claim.producer_epoch == Some(ProducerEpoch::LAST_USABLE)
                && COMMITS.fetch_add(1, Ordering::Relaxed) > 0
            {
                end.claim.producer_id = None;
            }
            input
        },
        ..Tamper::NONE
    };
    let config = LoopbackConfig {
        tamper,
        ..LoopbackConfig::new(TransactionVersion::V2)
    };
    let broker = Loopback::start(config).expect("a free port of 127.0.0.1");
    let output = fencepost(&[
        "replay",
        "overflow_retry.trace",
        "--bootstrap",
        &broker.address().to_string(),
    ]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(code(&output), 1, "{text}");
    assert!(text.contains("INVALID_PRODUCER_ID_MAPPING"), "{text}");
}
