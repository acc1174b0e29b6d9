//! Produce: sequences, verification, implicit adds.

use fencepost_wire::{Batch, Producer};

use super::harness::Facts;
use super::sequence::{Abort, Commit, RequestSequence};

const SEQUENCE: &str = "OUT_OF_ORDER_SEQUENCE_NUMBER";
const STALE: &str = "INVALID_PRODUCER_EPOCH";
const STATE: &str = "INVALID_TXN_STATE";

pub(super) fn all(facts: &mut Facts) {
    first_sequence(facts);
    sequences(facts);
    after_a_marker(facts);
    verification(facts);
    identity(facts);
    refused_attempt_leaves_a_trace(facts);
    not_transactional(facts);
}

/// Sends one record, and records the response with its offset.
pub(super) fn send(
    seq: &mut RequestSequence<'_>,
    version: i16,
    producer: Producer,
    sequence: i32,
    promised: &str,
) {
    let batch = Batch::transactional(producer, sequence, "v");
    send_batch(seq, version, &batch, promised);
}

fn send_batch(seq: &mut RequestSequence<'_>, version: i16, batch: &Batch, promised: &str) {
    let (id, partition) = (seq.id.clone(), seq.partition.clone());
    let answer = seq
        .wire()
        .produce(version, Some(&id), &partition, batch)
        .expect("Produce");
    let shown = match answer.base_offset {
        -1 => answer.error.to_string(),
        offset => format!("{} at {offset}", answer.error),
    };
    let pair = seq.pair(batch.producer);
    let plain = if batch.transactional {
        ""
    } else {
        " not transactional"
    };
    let after = format!("{}, {}", seq.state(), seq.log());
    seq.row_after(
        &format!(
            "Produce v{version} {pair} seq {}{plain}",
            batch.base_sequence
        ),
        promised,
        &shown,
        &after,
    );
}

fn tv2(facts: &Facts) -> bool {
    facts.transaction_version == 2
}

fn first_sequence(facts: &mut Facts) {
    for version in [11, 12] {
        let nonzero = if version == 12 { SEQUENCE } else { "NONE at 0" };
        for (sequence, promised) in [(0, "NONE at 0"), (5, nonzero)] {
            let mut seq = facts.sequence("produce").empty_at(0);
            let current = seq.producer;
            seq.add_insisting();
            let mut seq = seq.named("Ongoing (P,0), partition added, no record");
            send(&mut seq, version, current, sequence, promised);
            if sequence == 5 {
                send(&mut seq, version, current, 0, "?");
                send(&mut seq, version, current, 6, "?");
            }
        }
    }
}

fn sequences(facts: &mut Facts) {
    let mut seq = facts.sequence("produce").ongoing_at(1);
    let current = seq.producer;
    send(&mut seq, 11, current, 2, SEQUENCE);
    send(&mut seq, 11, current, 0, "NONE at 0");
    for sequence in 1..=5 {
        send(
            &mut seq,
            11,
            current,
            sequence,
            &format!("NONE at {sequence}"),
        );
    }
    send(&mut seq, 11, current, 1, "NONE at 1");
    send(&mut seq, 11, current, 0, SEQUENCE);
}

fn after_a_marker(facts: &mut Facts) {
    for done in [Commit, Abort] {
        // EndTxn v4: the marker carries the same epoch, and sequences continue.
        for (sequence, promised) in [(1, "NONE at 2"), (0, "?"), (2, SEQUENCE)] {
            let mut seq = facts.sequence("produce").complete_from(1, done, 4);
            let current = seq.producer;
            seq.add_insisting();
            send(&mut seq, 11, current, sequence, promised);
        }
        if !tv2(facts) {
            continue;
        }
        // EndTxn v5: the marker carries the next epoch, and sequences restart.
        for (sequence, promised) in [(0, "NONE at 2"), (1, SEQUENCE)] {
            for version in [11, 12] {
                let mut seq = facts.sequence("produce").complete_from(1, done, 5);
                let current = seq.producer;
                if version == 11 {
                    seq.add_insisting();
                }
                send(&mut seq, version, current.at(1), sequence, STALE);
                send(&mut seq, version, current, sequence, promised);
            }
        }
    }
}

fn verification(facts: &mut Facts) {
    for (version, promised) in [
        (9, STATE),
        (10, STATE),
        (11, "TRANSACTION_ABORTABLE"),
        (12, "NONE at 0"),
    ] {
        let mut seq = facts.sequence("produce").empty_at(1);
        let current = seq.producer;
        send(&mut seq, version, current, 0, promised);
        let stored = seq.stored();
        seq.row_after("read __transaction_state", "?", &stored, "");
    }
    let end = if tv2(facts) { 5 } else { 4 };
    for version in [11, 12] {
        let mut seq = facts.sequence("produce").complete_from(1, Commit, end);
        let current = seq.producer;
        let sequence = if end == 5 { 0 } else { 1 };
        let promised = if version == 12 {
            "NONE at 2"
        } else {
            "TRANSACTION_ABORTABLE"
        };
        send(&mut seq, version, current, sequence, promised);

        let mut seq = facts.sequence("produce").stuck_from(1, Commit, end);
        let current = seq.producer;
        let promised = if version == 12 {
            "CONCURRENT_TRANSACTIONS"
        } else {
            "NOT_ENOUGH_REPLICAS"
        };
        send(&mut seq, version, current, 1, promised);
        send(&mut seq, version, current.at(0), 1, "?");
    }
}

fn identity(facts: &mut Facts) {
    for version in [11, 12] {
        let mut seq = facts.sequence("produce").empty_at(1);
        let current = seq.producer;
        seq.add_insisting();
        let mut seq = seq.named("Ongoing (P,1), partition added, no record");
        send(&mut seq, version, current.at(0), 0, STALE);
        send(&mut seq, version, current.at(2), 0, STALE);
        let other = Producer {
            id: current.id + 5000,
            epoch: 1,
        };
        send(&mut seq, version, other, 0, "INVALID_PRODUCER_ID_MAPPING");
        send(&mut seq, version, current, 0, "NONE at 0");
        send(&mut seq, version, current, 1, "NONE at 1");
    }
}

/// A rejected Produce at a higher epoch leaves its sequence in the verification state as the lowest seen, so the producer's
/// next batch is out of order. A lower epoch is rejected before that.
fn refused_attempt_leaves_a_trace(facts: &mut Facts) {
    for version in [11, 12] {
        for (epoch, then) in [(0, "NONE at 1"), (2, SEQUENCE)] {
            let mut seq = facts.sequence("produce").ongoing_at(1);
            let current = seq.producer;
            send(&mut seq, version, current.at(epoch), 0, STALE);
            send(&mut seq, version, current, 1, then);
            send(&mut seq, version, current, 1, then);
        }
        // The marker clears it.
        let mut seq = facts.sequence("produce").ongoing_at(1);
        let current = seq.producer;
        send(&mut seq, version, current.at(2), 0, STALE);
        seq.end(4, current, Abort, "NONE");
        seq.add_insisting();
        send(&mut seq, version, current, 1, "NONE at 2");
        send(&mut seq, version, current, 2, "NONE at 3");
    }
}

fn not_transactional(facts: &mut Facts) {
    for version in [11, 12] {
        let mut seq = facts.sequence("produce").ongoing_at(1);
        let current = seq.producer;
        let mut batch = Batch::transactional(current, 1, "v");
        batch.transactional = false;
        send_batch(&mut seq, version, &batch, STATE);

        let mut seq = facts.sequence("produce").empty_at(1);
        let current = seq.producer;
        let mut batch = Batch::transactional(current, 0, "v");
        batch.transactional = false;
        send_batch(&mut seq, version, &batch, "?");
        send(&mut seq, 12, current, 1, "?");
    }
    let mut seq = facts
        .sequence("produce")
        .empty_at(1)
        .named("transactional batch, null transactional id");
    let batch = Batch::transactional(seq.producer, 0, "v");
    let partition = seq.partition.clone();
    let shown = match seq.wire().produce(11, None, &partition, &batch) {
        Ok(answer) => answer.error.to_string(),
        Err(error) => error.to_string(),
    };
    seq.row("Produce v11", "?", &shown);
}
