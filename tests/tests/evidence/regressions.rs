//! The smallest evidence of each kind that a tool once passed.

use crate::history::{Batch, History, Step};
use crate::recording::{Recording, Response};
use crate::segments::{dump, segment};
use crate::tools::{Report, audit, explain, validate};

/// Batches of one record by producer 7, each given as its epoch and, for a marker, its result.
fn log(batches: &[(i16, Option<bool>)]) -> Vec<Batch> {
    let batch = |(name, &(epoch, marker)): (usize, &(i16, Option<bool>))| Batch {
        name,
        offset: name as i64,
        count: 1,
        producer: (7, epoch),
        sequence: if marker.is_some() { -1 } else { 0 },
        marker,
    };
    batches.iter().enumerate().map(batch).collect()
}

/// One record is committed, and a consumer then fetches these batches of the log from offset 0.
fn commit_then_fetch(served: std::ops::Range<usize>) -> Report {
    let log = log(&[(0, None), (1, Some(true))]);
    let history = History {
        is_tv2: true,
        steps: vec![
            Step::Init((7, 0)),
            Step::Produce(log[0]),
            Step::End((7, 0), true),
        ],
        log,
    };
    let mut recording = Recording::of(&history, &history.log, None);
    recording.fetch(0, &Response::of(&history.log[served], 0, 2));
    validate(&recording.lines.join("\n"), true, false)
}

#[test]
fn a_commit_marker_without_its_record_violates_s1() {
    assert_eq!(commit_then_fetch(0..2).code, 0);
    let report = commit_then_fetch(1..2);
    assert_eq!((report.code, report.mentions("(S1)")), (1, true));
}

#[test]
fn an_empty_log_after_a_commit_is_inconclusive() {
    let report = commit_then_fetch(0..0);
    assert_eq!(report.code, 2);
    assert_eq!(report.json["limitations"][0]["kind"], "unreached-records");
}

#[test]
fn a_commit_that_still_blocks_consumers_is_noted() {
    let report = commit_then_fetch(0..1);
    assert_eq!(report.code, 0);
    assert_eq!(report.json["limitations"][0]["kind"], "awaited-marker");
}

#[test]
fn a_fenced_transaction_that_still_blocks_consumers_is_noted() {
    let log = log(&[(0, None)]);
    let history = History {
        is_tv2: true,
        steps: vec![
            Step::Init((7, 0)),
            Step::Produce(log[0]),
            Step::Fence((7, 0)),
            Step::Init((7, 2)),
        ],
        log,
    };
    let mut recording = Recording::of(&history, &history.log, None);
    recording.fetch(0, &Response::of(&history.log, 0, 1));
    let report = validate(&recording.lines.join("\n"), true, false);
    assert_eq!(report.json["limitations"][0]["kind"], "awaited-marker");
}

#[test]
fn a_transaction_that_no_request_explains_is_noted_if_it_blocks_consumers() {
    let log = log(&[(0, None), (1, Some(false)), (0, None)]);
    let history = History {
        is_tv2: true,
        steps: vec![
            Step::Init((7, 0)),
            Step::Produce(log[0]),
            Step::Fence((7, 0)),
        ],
        log,
    };
    let mut recording = Recording::of(&history, &history.log, None);
    recording.fetch(0, &Response::of(&history.log, 0, 2));
    let report = validate(&recording.lines.join("\n"), true, false);
    assert_eq!(report.json["limitations"][0]["kind"], "unknown-transaction");
}

fn both(log: &[Batch]) -> [Report; 2] {
    [audit(&[segment(log)]), explain(&dump(log, true))]
}

#[test]
fn a_marker_two_epochs_after_its_records_is_suspect() {
    for report in both(&log(&[(0, None), (1, Some(false))])) {
        assert_eq!(report.verdict(), 0);
    }
    for report in both(&log(&[(0, None), (2, Some(false))])) {
        assert_eq!(report.verdict(), 2);
        assert_eq!(report.json["findings"][0]["kind"], "suspect-marker");
    }
}

#[test]
fn two_transactions_with_one_marker_are_a_finding() {
    for report in both(&log(&[(2, None), (3, None), (4, Some(false))])) {
        assert_eq!(report.verdict(), 1);
        assert_eq!(report.json["findings"][0]["kind"], "no-marker");
    }
}

#[test]
fn an_empty_log_is_inconclusive() {
    assert_eq!(both(&[]).map(|it| it.verdict()), [2, 2]);
}

#[test]
fn a_dumped_batch_with_a_wrong_checksum_is_not_evidence() {
    let text = dump(&log(&[(0, None), (1, Some(true))]), false);
    assert_eq!(
        explain(&text.replacen("isvalid: true", "isvalid: false", 1)).verdict(),
        2
    );
}
