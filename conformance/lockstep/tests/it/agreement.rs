//! The model and production agree in lockstep, and injected faults make them diverge.

use fencepost_lockstep::actors::Moment;
use fencepost_lockstep::{
    Case, Comparison, Exclusion, MUTATION, Options, ReplayError, Report, Tamper, WriteKind,
    out_of_sight, reachable_states, replay, run, run_all, sample_runs, walk_settings,
};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{AddPartitionsToTxn, EndTxn, Message, WriteTxnMarkers};
use fencepost_spec::scenario::{RuleSet, find};
use fencepost_spec::system::{Action, System};
use fencepost_spec::types::*;
use fencepost_spec_models::scenarios::Edit;
use fencepost_spec_models::scenarios::{named, pairs};
use fencepost_spec_models::trace_file::TraceFile;
use std::collections::BTreeSet;
use std::path::Path;

fn report(runs: &Report) -> String {
    runs.runs
        .iter()
        .filter_map(|run| {
            let divergence = run.divergence.as_ref()?;
            Some(format!("{} {}\n{divergence}", run.scenario, run.rules))
        })
        .collect()
}

#[test]
fn of_the_defects_of_kafkas_threads_and_error_tables_production_has_only_two_final_errors() {
    for (name, violated) in [
        ("paused-timeout", &[][..]),
        ("late-callback", &[]),
        // A marker is abandoned after INVALID_PRODUCER_EPOCH, and a request fails if its record is too large.
        ("unexpected-error", &["S1", "S7", "L1", "L2", "L4"]),
        // This excludes those errors.
        (
            "like: unexpected-error;rule: repair.errors_are_retried=on",
            &[],
        ),
    ] {
        let entry = named(name).expect("a scenario");
        let run = fencepost_lockstep::run_case(&entry, RuleSet::Tv2, Options::default());
        assert!(
            run.complete && run.divergence.is_none(),
            "{name}: {:?}",
            run.divergence
        );
        assert_eq!(run.properties.violated, violated, "{name}");
    }
}

/// No catalogue scenario has a lagging offsets partition, offset expiry beside members, or two membership faults.
#[test]
fn fault_pairs_of_a_group_agree_on_random_walks() {
    let names = [
        "group.partition-fail-over.offset-expiry",
        "group.broker-restart.partition-fail-over",
        "group.broker-restart.member-expiry",
        "group.member-expiry.static-replacement",
    ];
    let entries = names.map(|name| pairs::named(name).remove(0));
    let runs = entries.into_iter().flat_map(|entry| {
        entry
            .runs
            .clone()
            .into_iter()
            .map(move |(rules, _)| (entry.clone(), rules))
    });
    match sample_runs(runs, 3_000) {
        Ok(steps) => assert_eq!(steps, 24_000),
        Err(divergence) => panic!("{divergence}"),
    }
}

#[test]
fn small_scenarios_agree_in_every_reachable_state() {
    let found = run(MUTATION, Options::default());
    assert!(found.ok, "{}", report(&found));
    assert_eq!(found.runs.len(), MUTATION.len());
    let edges: u64 = found.runs.iter().map(|run| run.edges).sum();
    let rejected: u64 = found.runs.iter().map(|run| run.refused_actions).sum();
    assert!(edges > 150_000, "{edges}");
    assert!(rejected > 20_000, "{rejected}");
    for (run, case) in found.runs.iter().zip(MUTATION) {
        let entry = find(case.scenario).expect("a scenario of the catalogue");
        let reachable = reachable_states(entry, case.rules);
        assert_eq!(run.model_states, reachable, "{case:?}");
        assert!(
            run.impl_states > 1,
            "{}: production did nothing",
            run.scenario
        );
        for row in &run.exclusions {
            assert!(row.count > 0 && !row.reason.is_empty(), "{row:?}");
        }
        let properties = &run.properties;
        assert!(properties.ok, "{}: {properties:?}", run.scenario);
        assert_eq!(properties.steps, run.edges);
        assert!(properties.states >= run.model_states);
        assert!(properties.terminal_states > 0, "{}", run.scenario);
    }
    let unsound = found.runs.iter().filter(|run| run.rules == "tv1");
    let violated: Vec<&str> = unsound
        .flat_map(|run| run.properties.violated.clone())
        .collect();
    assert!(
        violated.contains(&"S2"),
        "TV1's expected violations: {violated:?}"
    );
}

#[test]
fn crashes_are_injected_before_during_and_after_every_kind_of_write() {
    let found = run(MUTATION, Options::default());
    assert!(found.ok, "{}", report(&found));
    for kind in WriteKind::ALL {
        for moment in Moment::ALL {
            let rows = found.runs.iter().flat_map(|run| &run.crash_points);
            let same = rows.filter(|row| row.write == kind.name() && row.moment == moment.name());
            let count: u64 = same.map(|row| row.count).sum();
            assert!(count > 500, "{} {}: {count}", moment.name(), kind.name());
        }
    }
}

/// An exclusion that never applies is dead, and could hide a later divergence.
#[test]
fn every_exclusion_applies_in_some_scenario() {
    let bounded = Options {
        max_pairs: Some(20_000),
        ..Options::default()
    };
    let more = [
        "reader-fail-over",
        "two-phase-rotation",
        "two-phase",
        "rebalance",
        "storage",
        "any-client-kept",
        "offsets-late",
        "pipeline",
        "P: id 0, 2 transactions, send p0;faults: given-up-produce 1;rules: upgrade",
    ];
    let more = more.into_iter().map(|it| named(it).expect("a scenario"));
    let runs: Vec<_> = more
        .flat_map(|entry| {
            entry
                .runs
                .clone()
                .into_iter()
                .map(move |(rules, _)| (entry.clone(), rules))
        })
        .collect();
    let found = run_all(&runs, bounded);
    let mutation = run(MUTATION, bounded);
    let rows = found
        .runs
        .iter()
        .chain(&mutation.runs)
        .flat_map(|run| &run.exclusions);
    let mut met: BTreeSet<&str> = rows.map(|row| row.what.as_str()).collect();
    // One exclusion needs asynchronous responses and expired batches together, which only a `crowd` scenario has.
    let entry = find("crowd").expect("a scenario of the catalogue");
    let crowd = Comparison::new(System::of(
        &entry.with_settings(&walk_settings()),
        RuleSet::Tv1,
    ));
    let choices: Vec<u32> = (0..24_000)
        .map(|at: u32| at.wrapping_mul(2_654_435_761))
        .collect();
    for choices in choices.chunks(3_000) {
        let exclusions = crowd.walk(choices).exclusions;
        met.extend(exclusions.keys().map(|exclusion| exclusion.what()));
    }
    let all = Exclusion::ALL.iter();
    let never: Vec<_> = all.filter(|it| !met.contains(it.what())).collect();
    assert!(never.is_empty(), "never applied: {never:?}");
}

/// Once Prepare* is durable the outcome is decided. The coordinator may fail over at any step of a commit or abort, and every
/// terminal state has the decided outcome with all markers written.
#[test]
fn a_coordinator_crash_after_prepare_preserves_the_outcome() {
    let cases = [RuleSet::Tv1, RuleSet::Tv2].map(|rules| case("offsets-election", rules));
    let found = run(&cases, Options::default());
    assert!(found.ok, "{}", report(&found));
    for run in &found.runs {
        let properties = &run.properties;
        assert!(properties.terminal_states > 0);
        for id in ["S12", "L2", "L1", "L3"] {
            assert!(!properties.violated.contains(&id), "{} {id}", run.rules);
        }
        let mut rows = run.crash_points.iter();
        let row = rows.find(|row| row.write == "transaction-state append" && row.moment == "after");
        assert!(row.is_some_and(|row| row.count > 0), "{}", run.rules);
    }
}

/// A mutant's counterexample diverges from production where the mutated rule applies, unless it mutates a part that both sides
/// take from the model.
#[test]
fn every_saved_counterexample_diverges_from_production() {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/traces/counterexample");
    let (mut diverged, mut left_out, mut unseen) = (0, 0, 0);
    let mut followed = Vec::new();
    for entry in std::fs::read_dir(folder).expect("the directory exists") {
        let path = entry.expect("an entry").path();
        let text = std::fs::read_to_string(&path).expect("a UTF-8 trace");
        let file = TraceFile::read(&text).unwrap_or_else(|error| panic!("{path:?}: {error}"));
        match replay(&file) {
            Err(ReplayError::Differs(_)) => diverged += 1,
            Err(ReplayError::Excluded { .. }) => left_out += 1,
            Err(ReplayError::NotEnabled(rejected)) => panic!("{path:?}: {rejected}"),
            Ok(_) if out_of_sight(&file).is_some_and(|why| why.ends_with("in that fetch")) => {
                diverged += 1
            }
            Ok(_) if out_of_sight(&file).is_some() => unseen += 1,

            Ok(_) => followed.push(path),
        }
    }
    println!(
        "{diverged} diverge from production, {left_out} have an excluded step, {unseen} mutate only the model"
    );
    assert!(followed.is_empty(), "production reproduces {followed:#?}");
    assert!(diverged > 190 && unseen < 10, "{diverged} {unseen}");
}

const fn case(scenario: &'static str, rules: RuleSet) -> Case {
    Case { scenario, rules }
}

/// A fault, and the case that catches it.
struct Fault {
    name: &'static str,
    case: Case,
    tamper: Tamper,
}

const FAULTS: &[Fault] = &[
    Fault {
        name: "a commit is decided as an abort",
        case: case("smoke", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::EndTxn(m) => Message::EndTxn(EndTxn {
                        result: TransactionResult::Abort,
                        ..m
                    }),
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a TV2 EndTxn uses TV1's table and does not bump the epoch (KAFKA-17754)",
        case: case("smoke", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::EndTxn(m) => Message::EndTxn(EndTxn {
                        version: TransactionVersion::Tv1,
                        ..m
                    }),
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a marker is written at the previous epoch (KAFKA-19446)",
        case: case("smoke", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| Some(with_message(action, older_marker)),
            ..Tamper::NONE
        },
    },
    Fault {
        name: "an abort marker is written as a commit",
        case: case("smoke", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::WriteTxnMarkers(m) => Message::WriteTxnMarkers(WriteTxnMarkers {
                        result: TransactionResult::Commit,
                        ..m
                    }),
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a marker's acknowledgement is not counted",
        case: case("smoke", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| match action {
                Action::Deliver {
                    message: Message::WriteTxnMarkersResponse(_),
                    ..
                } => None,
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a failed append counts as written",
        case: case("failed-append", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::AppendTxnRecordResponse(mut m) => {
                        m.error = ErrorCode::None;
                        Message::AppendTxnRecordResponse(m)
                    }
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a failed verification counts as successful (KAFKA-12671)",
        case: case("late", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::VerifyResponse {
                        partition,
                        identity,
                        sequence,
                        coordinator_epoch,
                        ..
                    } => Message::VerifyResponse {
                        partition,
                        identity,
                        sequence,
                        error: ErrorCode::None,
                        coordinator_epoch,
                    },
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "another partition is added",
        case: case("smoke", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::AddPartitionsToTxn(m) => {
                        Message::AddPartitionsToTxn(AddPartitionsToTxn {
                            partition: PartitionIndex(0),
                            ..m
                        })
                    }
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a timeout does not abort an open transaction (L1)",
        case: case("timer", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| match action {
                Action::Timeout(..) => None,
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a deposed coordinator does not resign",
        case: case("offsets-election", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| match action {
                Action::Resign(_) => None,
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a new coordinator does not read its log",
        case: case("offsets-election", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| match action {
                Action::Load(_) => None,
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a batch loses its transactional flag",
        case: case("smoke", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::Produce(mut m) => {
                        m.transactional = false;
                        Message::Produce(m)
                    }
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a restarted replica loses the end of its log",
        case: case("storage", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| match action {
                Action::Restart(partition) => Some(Action::FailOver(partition)),
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "the cleaner removes nothing",
        case: case("compaction", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| Some(action).filter(|it| !matches!(it, Action::Compact(_))),
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a follower fetches nothing",
        case: case("compaction-replica", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| Some(action).filter(|it| !matches!(it, Action::FollowerFetch(_))),
            ..Tamper::NONE
        },
    },
    Fault {
        name: "the marker of a leaderless partition is not retried",
        case: case("leaderless", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| Some(action).filter(|it| !matches!(it, Action::FindNoLeader(_))),
            ..Tamper::NONE
        },
    },
    Fault {
        name: "an idempotent producer ignores a delivery timeout",
        case: case("idempotent", RuleSet::Tv2),
        tamper: Tamper {
            takes: |action| Some(action).filter(|it| !matches!(it, Action::GiveUp(..))),
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a new instance does not keep the prepared transaction",
        case: case("two-phase-rotation", RuleSet::Tv2),
        tamper: Tamper {
            sends: |mut message| {
                if let Message::InitProducerId(m) = &mut message {
                    m.keep_prepared_txn = false;
                }
                Some(message)
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "TxnOffsetCommit stores the wrong offset",
        case: case("offsets-only", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| {
                Some(with_message(action, |message| match message {
                    Message::TxnOffsetCommit(mut m) => {
                        m.offset = Payload(m.offset.0 + 1);
                        Message::TxnOffsetCommit(m)
                    }
                    other => other,
                }))
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a rebalance never reassigns the input",
        case: case("rebalance", RuleSet::Tv1),
        tamper: Tamper {
            takes: |action| match action {
                Action::CompleteRebalance(_) => Some(Action::CompleteRebalance(ProducerIndex(0))),
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a fenced producer gets a successful response",
        case: case("zombie", RuleSet::Tv1),
        tamper: Tamper {
            sends: |message| {
                Some(match message {
                    Message::CoordinatorResponse(mut m) if m.error == ErrorCode::ProducerFenced => {
                        m.error = ErrorCode::None;
                        Message::CoordinatorResponse(m)
                    }
                    other => other,
                })
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a verification request is never sent",
        case: case("pipeline", RuleSet::Tv2),
        tamper: Tamper {
            sends: |message| match message {
                Message::VerifyPartition(_) => None,
                other => Some(other),
            },
            ..Tamper::NONE
        },
    },
    Fault {
        name: "a transaction log record has the previous epoch",
        case: case("rotation", RuleSet::Tv2),
        tamper: Tamper {
            sends: |message| {
                Some(match message {
                    Message::AppendTxnRecord(mut m) => {
                        if let Some(value) = m.value.as_mut() {
                            value.producer_epoch = ProducerEpoch(value.producer_epoch.0 - 1);
                        }
                        Message::AppendTxnRecord(m)
                    }
                    other => other,
                })
            },
            ..Tamper::NONE
        },
    },
];

fn with_message(action: Action, change: fn(Message) -> Message) -> Action {
    match action {
        Action::Deliver { message, broker } => Action::Deliver {
            message: change(message),
            broker,
        },
        other => other,
    }
}

fn older_marker(message: Message) -> Message {
    match message {
        Message::WriteTxnMarkers(mut m) => {
            m.identity.producer_epoch = ProducerEpoch(m.identity.producer_epoch.0 - 1);
            Message::WriteTxnMarkers(m)
        }
        other => other,
    }
}

#[test]
fn every_fault_is_caught_with_a_trace_that_replays() {
    for fault in FAULTS {
        let options = Options {
            tamper: Some(fault.tamper),
            ..Options::default()
        };
        let entry = find(fault.case.scenario).expect("a scenario");
        crate::cache::same_without_cache(entry, fault.case.rules, options).expect(fault.name);
        let found = run(&[fault.case], options);
        assert!(!found.ok, "{} was not caught", fault.name);
        let divergence = found.runs[0].divergence.as_ref();
        let divergence = divergence.unwrap_or_else(|| panic!("{}: no divergence", fault.name));
        assert!(!divergence.differences.is_empty(), "{}", fault.name);
        let file = TraceFile::read(&divergence.to_string());
        let file = file.unwrap_or_else(|error| panic!("{}: {error}", fault.name));
        // Production does not have the fault, so the trace replays cleanly on it.
        assert_eq!(replay(&file).ok(), Some(divergence.steps), "{}", fault.name);
        let replayed = file.replay();
        assert!(replayed.is_ok(), "{}: {replayed:?}", fault.name);
        assert_eq!(replayed.map(|it| it.actions.len()), Ok(divergence.steps));
    }
}

#[test]
fn an_application_that_never_rewinds_agrees() {
    let cases = [RuleSet::Tv1, RuleSet::Tv2].map(|rules| Case {
        scenario: "inputs-read-on",
        rules,
    });
    let runs = run(&cases, Options::default());
    assert!(runs.ok && runs.runs.len() == 2, "{}", report(&runs));
}

/// Each of these scenarios reaches a step that a fix changes.
#[test]
fn the_protocol_fixes_agree_with_tv2_fixed() {
    let names = [
        "leaderless",
        "bump-retry",
        "two.resent-marker",
        "alone.given-up-produce.broker-restart",
        "P: id 0, commit offset;Q: id 0, commit offset;faults: resent-marker 1;answers: at once",
    ];
    let runs = names.map(|name| (named(name).expect("a scenario").fixed(), RuleSet::Tv2));
    let found = run_all(&runs, Options::default());
    assert!(found.ok, "{}", report(&found));
    for run in &found.runs {
        assert_eq!(run.properties.violated, [""; 0], "{}", run.scenario);
        assert!(
            !run.exclusions
                .iter()
                .any(|it| it.what.contains("without a leader"))
        );
    }
}

/// In each of these scenarios a fix changes a step of Kafka's rules.
#[test]
fn the_fixes_remove_kafkas_violations_from_production() {
    let runs = [
        ("like: two.upgrade", RuleSet::Upgrade),
        ("like: two.resent-marker", RuleSet::Tv2),
        (
            "P: id 0, 2 transactions, send p0;Q: id 0;faults: given-up-produce 1, id-expiry 1;answers: at once",
            RuleSet::Tv1,
        ),
        ("like: late-bump", RuleSet::Tv1),
        ("like: pipeline", RuleSet::Tv1),
        ("like: upgrade-retry", RuleSet::Upgrade),
        ("like: timer-once", RuleSet::Tv2),
    ];
    let runs = runs.map(|(text, rules)| (named(text).expect("a scenario"), rules));
    let found = run_all(&runs, Options::default());
    assert!(found.ok, "{}", report(&found));
    for run in &found.runs {
        assert_eq!(run.properties.violated, [""; 0], "{}", run.scenario);
    }
}

#[test]
fn production_follows_the_repairs_for_delayed_copies_around_a_bump() {
    let text =
        "P: send p0, 2 transactions;faults: given-up-produce 1, resent-request 1;answers: at once";
    let runs = [(named(text).expect("a scenario"), RuleSet::Tv1)];
    let found = run_all(&runs, Options::default());
    assert!(found.runs[0].divergence.is_none(), "{}", report(&found));
}
