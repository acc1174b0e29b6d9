//! The coverage of the vectors, and their format. The acceptance tests replay them on our coordinator.

use super::domain::PRODUCER_ID;
use super::execution::{Execution, Feature, Start};
use super::rules::Broker;
use super::step::{Input, Output, Step};
use super::{default_set, lines, of_scenario};
use crate::{select, tables};
use fencepost_runs::protocol::paths_to_cells;
use fencepost_spec::actors::coordinator::TransactionState;
use fencepost_spec::coverage::{Cell, CellRequest, CellState};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::scenario::RuleSet;
use fencepost_spec::system::System;
use fencepost_spec::types::*;
use serde_json::Value;
use std::collections::BTreeSet;
use std::sync::LazyLock;

static DEFAULT_SET: LazyLock<Vec<Execution>> = LazyLock::new(default_set);

fn cells<'a>(executions: impl IntoIterator<Item = &'a Execution>) -> BTreeSet<Cell> {
    let steps = executions.into_iter().flat_map(|it| &it.steps);
    steps.filter_map(|step| step.cell).collect()
}

fn of_kafka() -> impl Iterator<Item = &'static Execution> {
    DEFAULT_SET
        .iter()
        .filter(|it| it.brokers.contains(&Broker::Kafka))
}

/// None is unreachable. Even PrepareCommit and PrepareAbort occur without a pending transition, after a failed completion.
#[test]
fn the_default_set_covers_every_cell_of_the_tables() {
    let covered = cells(of_kafka());
    let mut missing = tables::printed();
    missing.retain(|cell| !covered.contains(cell));
    assert_eq!(missing, []);
}

/// An arbitrary client and a paused thread reach cells that the tables do not print.
#[test]
fn the_default_set_lacks_only_the_cell_of_a_race_between_threads() {
    let covered = cells(of_kafka());
    let mut missing = BTreeSet::new();
    for scenario in ["any-client", "any-client-last-epoch", "paused-fence"] {
        for rules in [RuleSet::Tv1, RuleSet::Tv2] {
            let (paths, _) = paths_to_cells(&system(scenario, rules), 10_000);
            missing.extend(paths.into_keys().filter(|cell| !covered.contains(cell)));
        }
    }
    // The EndTxn must arrive between the two halves of a fence, and the vectors give each input one atomic step.
    let missing = Vec::from_iter(missing.iter().map(Cell::to_string));
    assert_eq!(
        missing,
        ["EndTxnTv1Commit in Ongoing: UNKNOWN_SERVER_ERROR"]
    );
}

#[test]
fn the_default_set_overflows_every_counter() {
    for version in [TransactionVersion::Tv1, TransactionVersion::Tv2] {
        let (mut rotates, mut wraps, mut last_markers) = (false, false, [false; 2]);
        for execution in of_kafka().filter(|it| it.version == version) {
            let mut last_sequence = None;
            for output in execution.steps.iter().flat_map(|step| &step.outputs) {
                match output {
                    Output::Message(Message::AppendTxnRecord(append)) => {
                        rotates |= append
                            .value
                            .is_some_and(|it| it.producer_id != it.prev_producer_id);
                    }
                    Output::Appended(record) if record.is_marker() => {
                        let is_group = matches!(execution.start, Start::Group(_));
                        last_markers[usize::from(is_group)] |=
                            record.identity.producer_epoch == ProducerEpoch::MAX;
                    }
                    Output::Appended(record) => {
                        let batch = (record.identity, record.sequence.0);
                        let earlier = last_sequence.replace(batch);
                        wraps |= earlier == Some((record.identity, i32::MAX)) && batch.1 == 0;
                    }
                    _ => {}
                }
            }
        }
        assert_eq!(
            (rotates, wraps, last_markers),
            (true, true, [true; 2]),
            "{version}"
        );
    }
}

/// A coordinator that remembers the earlier producer ID for too long lets a delayed EndTxn end the next transaction.
#[test]
fn the_producer_id_from_before_an_overflow_meets_the_next_transaction() {
    let is_late_end_txn = |step: &Step| {
        let Input::Request(Message::EndTxn(request)) = &step.input else {
            return false;
        };
        let ongoing = CellState::Settled(TransactionState::Ongoing);
        request.identity == Identity::new(PRODUCER_ID, ProducerEpoch::EXHAUSTED)
            && step.cell.is_some_and(|cell| {
                (cell.state, cell.answer) == (ongoing, ErrorCode::InvalidProducerIdMapping)
            })
    };
    let mut steps = of_kafka()
        .filter(|it| it.features == [Feature::InitialLog].into())
        .flat_map(|it| &it.steps);
    assert!(steps.any(is_late_end_txn));
}

/// A coordinator that finishes each request before the next needs no feature for the cells of its settled states.
#[test]
fn a_synchronous_coordinator_can_run_every_settled_cell_of_end_txn() {
    let simple =
        cells(of_kafka().filter(|it| it.features.iter().all(|it| *it == Feature::InitialLog)));
    let mut expected = tables::printed();
    expected.retain(|cell| {
        let is_end_txn =
            (CellRequest::EndTxnTv1Commit..=CellRequest::EndTxnTv2Abort).contains(&cell.request);
        let is_settled =
            matches!(cell.state, CellState::Settled(state) if state.prepared().is_none());
        is_end_txn && is_settled
    });
    assert!(expected.len() > 40, "{} cells", expected.len());
    expected.retain(|cell| !simple.contains(cell));
    assert_eq!(expected, []);
}

#[test]
fn the_default_set_is_small_and_the_same_on_every_run() {
    let text = lines(&DEFAULT_SET);
    assert!(text.len() < 9_000_000, "{} bytes", text.len());
    assert!(text == lines(&default_set()));
}

fn system(scenario: &str, rules: RuleSet) -> System {
    System::of(&select::scenario(scenario).expect("a scenario"), rules)
}

#[test]
fn a_scenario_gets_an_execution_for_each_of_its_cells() {
    for scenario in [
        "offsets-election",
        "rotation",
        "sequence-wrap",
        "pipeline-verification",
    ] {
        let system = system(scenario, RuleSet::Tv2);
        let extracted = of_scenario(&system);
        let (_, reached) = fencepost_runs::protocol::cells(&system, &Default::default());
        let covered = cells(&extracted.executions);
        let missed = Vec::from_iter(reached.keys().filter(|cell| !covered.contains(cell)));
        assert!(
            !reached.is_empty() && missed.is_empty(),
            "{scenario}: {missed:?}"
        );
    }
}

/// A reader of version 1 must find each field of `format-1.jsonl`, with the same value. The sample has every type of input and
/// output. Replace a line only if the search no longer yields its inputs.
#[test]
fn the_stored_sample_of_format_1_is_still_written() {
    fn includes(new: &Value, old: &Value) -> bool {
        match (new, old) {
            (Value::Object(new), Value::Object(old)) => old.iter().all(|(name, old)| {
                name == "id" || new.get(name).is_some_and(|new| includes(new, old))
            }),
            (Value::Array(new), Value::Array(old)) => {
                new.len() == old.len() && new.iter().zip(old).all(|(new, old)| includes(new, old))
            }
            _ => new == old,
        }
    }
    let parse = |line: &str| serde_json::from_str::<Value>(line).expect("JSON");
    let written = Vec::from_iter(lines(&DEFAULT_SET).lines().map(parse));
    for stored in include_str!("format-1.jsonl").lines().map(parse) {
        assert!(
            written.iter().any(|it| includes(it, &stored)),
            "{}",
            stored["id"]
        );
    }
}
