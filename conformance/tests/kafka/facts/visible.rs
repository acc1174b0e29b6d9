//! What consumers see: the last stable offset, the aborted list, and the coordinator's lists.

use fencepost_wire::{Batch, ErrorCode, IsolationLevel, Producer, TransactionResult};

use super::harness::Facts;
use super::sequence::{Abort, Commit, RequestSequence};

pub(super) fn all(facts: &mut Facts) {
    for results in [
        [Commit, Commit],
        [Abort, Commit],
        [Commit, Abort],
        [Abort, Abort],
    ] {
        overlapping(facts, results);
    }
    lists(facts);
}

/// Two transactions on one partition: P opens first, Q second, and Q ends first.
fn overlapping(facts: &mut Facts, [first, second]: [TransactionResult; 2]) {
    let end = if facts.transaction_version == 2 { 5 } else { 4 };
    let other = {
        let seq = facts.sequence("visible").empty_at(0);
        (seq.id.clone(), seq.producer)
    };
    let mut seq = facts.sequence("visible").ongoing_at(0);
    seq.name(other.1.id);
    let mine = (seq.id.clone(), seq.producer);
    produce(&mut seq, &other, 0);
    plain(&mut seq);
    produce(&mut seq, &mine, 1);
    seq.start = "P open from 0, Q open from 1, a plain record at 2, P again at 3".to_owned();
    read(&mut seq, "hw 4 lso 0");
    let promised = if end == 5 { "NONE (Q,1)" } else { "NONE" };
    finish(&mut seq, end, &other, first, promised);
    read(&mut seq, "hw 5 lso 0");
    let promised = if end == 5 { "NONE (P,1)" } else { "NONE" };
    finish(&mut seq, end, &mine, second, promised);
    read(&mut seq, "?");
}

fn produce(seq: &mut RequestSequence<'_>, (id, producer): &(String, Producer), sequence: i32) {
    let partition = seq.partition.clone();
    let errors = seq
        .wire()
        .add_partitions_to_txn(3, id, *producer, std::slice::from_ref(&partition))
        .expect("AddPartitionsToTxn");
    assert_eq!(errors[0].1, ErrorCode::NONE);
    let answer = seq
        .wire()
        .produce(
            11,
            Some(id),
            &partition,
            &Batch::transactional(*producer, sequence, "v"),
        )
        .expect("Produce");
    assert_eq!(answer.error, ErrorCode::NONE);
}

fn plain(seq: &mut RequestSequence<'_>) {
    let mut batch = Batch::transactional(Producer::NONE, -1, "plain");
    batch.transactional = false;
    let partition = seq.partition.clone();
    let answer = seq
        .wire()
        .produce(11, None, &partition, &batch)
        .expect("Produce");
    assert_eq!(answer.error, ErrorCode::NONE);
}

fn finish(
    seq: &mut RequestSequence<'_>,
    version: i16,
    (id, producer): &(String, Producer),
    result: TransactionResult,
    promised: &str,
) {
    seq.id.clone_from(id);
    seq.end(version, *producer, result, promised);
}

/// Reads to the end at read_committed: offsets of the aborted entries by producer, and the bounds.
fn read(seq: &mut RequestSequence<'_>, promised: &str) {
    let partition = seq.partition.clone();
    let (error, bound) = seq
        .wire()
        .latest_offset(&partition, IsolationLevel::ReadCommitted)
        .expect("ListOffsets");
    assert_eq!(error, ErrorCode::NONE);
    let answer = seq
        .wire()
        .fetch(&partition, 0, IsolationLevel::ReadCommitted)
        .expect("Fetch");
    assert_eq!(
        answer.last_stable_offset, bound,
        "ListOffsets and Fetch agree"
    );
    let last = answer.batches.last().map_or(-1, |batch| batch.last_offset);
    assert!(
        last < bound,
        "nothing at or above the last stable offset is returned"
    );
    let aborted: Vec<String> = answer
        .aborted
        .unwrap_or_default()
        .iter()
        .map(|(producer, first)| format!("{} from {first}", seq.name(*producer)))
        .collect();
    let shown = format!("hw {} lso {bound}", answer.high_watermark);
    let list = format!("aborted [{}]", aborted.join(", "));
    seq.row_after(
        "Fetch and ListOffsets read_committed",
        promised,
        &shown,
        &list,
    );
}

/// DescribeTransactions and ListTransactions.
fn lists(facts: &mut Facts) {
    let mut seq = facts.sequence("admin").named("id \"\"");
    let error = seq.wire().describe_transaction("").expect("Describe").error;
    seq.row_after(
        "DescribeTransactions",
        "INVALID_REQUEST",
        &error.to_string(),
        "",
    );
    let mut seq = facts.sequence("admin").named("no mapping");
    let state = seq.state();
    seq.row_after(
        "DescribeTransactions",
        "TRANSACTIONAL_ID_NOT_FOUND",
        &state,
        "",
    );

    let mut seq = facts.sequence("admin").ongoing_at(1);
    let (id, pid) = (seq.id.clone(), seq.producer.id);
    for (request, states, pids, duration, listed) in [
        ("of this producer id", &[][..], &[pid][..], -1, true),
        ("state Ongoing", &["Ongoing"], &[pid], -1, true),
        ("state Empty", &["Empty"], &[pid], -1, false),
        ("state no-such-state", &["no-such-state"], &[pid], -1, false),
        ("open for 0 ms", &[], &[pid], 0, true),
        ("open for an hour", &[], &[pid], 3_600_000, false),
        ("of another producer id", &[], &[i64::MAX], -1, false),
    ] {
        let (error, found) = seq
            .wire()
            .list_transactions(states, pids, duration)
            .expect("ListTransactions");
        let found: Vec<&str> = found
            .iter()
            .filter(|it| it.transactional_id == id)
            .map(|it| it.state.as_str())
            .collect();
        let promised = if listed { "NONE [Ongoing]" } else { "NONE []" };
        let shown = format!("{error} [{}]", found.join(", "));
        seq.row_after(&format!("ListTransactions {request}"), promised, &shown, "");
    }
}
