//! The comparison of the two coordinators fails if one rule of the model changes.
//!
//! `fencepost conform` runs it unchanged, and `tests/faults/induction.txt` has bugs of the implementation for it.

use fencepost_refinement::equivalence::{Actor, Difference, parts};
use fencepost_spec::rules::Setting;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn difference_with(rule: &str) -> Difference {
    let setting = Setting::read(rule).expect("a rule of the model");
    let parts = parts()
        .into_iter()
        .filter(|it| it.actor() == Actor::Coordinator);
    let mut changed = parts.map(|it| it.with_model_rule(&setting));
    let difference = changed.find_map(|part| part.check().difference);
    difference.unwrap_or_else(|| panic!("{rule} makes no difference"))
}

#[test]
fn an_error_code_after_an_overflow_is_compared() {
    let found = difference_with("overflow.retry_by_prev_producer_id=off");
    assert_eq!(
        found.steps,
        [
            "load Empty 1/0 [], tv1, PrevProducerId 0, LastProducerEpoch 32766",
            "EndTxn v5 commit 0/32766"
        ]
    );
    assert_eq!(
        found.differences,
        [
            "the model responds INVALID_PRODUCER_ID_MAPPING",
            "the implementation responds PRODUCER_FENCED"
        ]
    );
}

#[test]
fn a_request_during_an_append_is_compared() {
    let found = difference_with("add.pending_before_identity=off");
    assert_eq!(
        found.steps[1..],
        ["InitProducerId", "AddPartitionsToTxn 9/0 [p0]"]
    );
    assert!(found.differences[1].ends_with("CONCURRENT_TRANSACTIONS"));
}

#[test]
fn state_that_no_record_holds_is_followed_until_it_shows() {
    let found = difference_with("init.failed_fence_keeps_epoch=off");
    assert_eq!(
        found.steps[1..],
        [
            "the transaction timeout passes",
            "the append fails with NOT_ENOUGH_REPLICAS",
            "the transaction timeout passes"
        ]
    );
    assert!(found.differences[0].contains("appends PrepareAbort 1/2 "));
    assert!(found.differences[1].contains("appends PrepareAbort 1/1 "));
}

#[test]
fn markers_are_compared() {
    let found = difference_with("markers.drop_leaderless=on");
    assert_eq!(found.steps[1..], ["the marker for p0 finds no leader"]);
    assert!(found.differences[0].contains("appends CompleteCommit"));
    assert!(found.differences[1].contains("sends p0 the commit marker"));
}

#[test]
fn markers_are_compared_after_one_is_fenced() {
    let found = difference_with("repair.fenced_marker_stops_only_itself=off");
    assert!(
        found.steps[1].contains("INVALID_PRODUCER_EPOCH"),
        "{:?}",
        found.steps
    );
}
