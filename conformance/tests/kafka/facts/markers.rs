//! WriteTxnMarkers at a data partition: epochs, coordinator epochs, v1 and v2.

use fencepost_wire::{Batch, ErrorCode, Marker, Producer, TopicPartition};

use super::harness::Facts;
use super::sequence::{Abort, Commit, RequestSequence};

const STALE: &str = "INVALID_PRODUCER_EPOCH";
const FENCED: &str = "TRANSACTION_COORDINATOR_FENCED";

/// v1, or v2 with the transaction version that it carries.
const FORMS: [(i16, i8); 4] = [(1, 0), (2, 0), (2, 1), (2, 2)];

pub(super) fn all(facts: &mut Facts) {
    for form in FORMS {
        open_transaction(facts, form);
        no_open_transaction(facts, form);
        unknown_producer(facts, form);
    }
    coordinator_epoch(facts);
    at_max(facts);
    late_produce(facts);
    elsewhere(facts);
}

fn write(
    seq: &mut RequestSequence<'_>,
    (version, transaction_version): (i16, i8),
    producer: Producer,
    coordinator_epoch: i32,
    promised: &str,
) {
    let marker = Marker {
        producer,
        result: Abort,
        coordinator_epoch,
        transaction_version,
        partition: seq.partition.clone(),
    };
    let error = seq
        .wire()
        .write_txn_markers(version, &marker)
        .expect("WriteTxnMarkers");
    let pair = seq.pair(producer);
    let carried = if version >= 2 {
        format!("v2 tv{transaction_version}")
    } else {
        "v1".to_owned()
    };
    let producers = seq.producers();
    let log = seq.log();
    seq.row_after(
        &format!("WriteTxnMarkers {carried} ABORT {pair} coord {coordinator_epoch}"),
        promised,
        &error.to_string(),
        &format!("{producers} {log}"),
    );
}

fn open_transaction(facts: &mut Facts, form: (i16, i8)) {
    let equal = if form == (2, 2) { STALE } else { "NONE" };
    for (epoch, promised) in [(2, STALE), (3, equal), (4, "NONE"), (9, "NONE")] {
        let mut seq = facts.sequence("markers").ongoing_at(3).named("open (P,3)");
        let producer = seq.producer.at(epoch);
        write(&mut seq, form, producer, 5, promised);
    }
}

fn no_open_transaction(facts: &mut Facts, form: (i16, i8)) {
    let mut seq = facts.sequence("markers").ongoing_at(3);
    let current = seq.producer;
    write(&mut seq, (1, 0), current, 5, "NONE");
    let mut seq = seq.named("closed (P,3) coord 5");
    write(&mut seq, form, current.at(2), 5, STALE);
    write(&mut seq, form, current, 5, "NONE");
    write(&mut seq, form, current.at(4), 5, "NONE");
    write(&mut seq, form, current.at(4), 5, "NONE");
    write(&mut seq, form, current.at(3), 5, STALE);
}

fn unknown_producer(facts: &mut Facts, form: (i16, i8)) {
    let mut seq = facts.sequence("markers").named("producer unknown here");
    write(
        &mut seq,
        form,
        Producer {
            id: 77_777,
            epoch: 0,
        },
        5,
        "NONE",
    );
}

fn coordinator_epoch(facts: &mut Facts) {
    for form in [(1, 0), (2, 2)] {
        let mut seq = facts.sequence("markers").ongoing_at(3);
        let current = seq.producer;
        write(&mut seq, (1, 0), current, 5, "NONE");
        let mut seq = seq.named("closed (P,3) coord 5");
        write(&mut seq, form, current.at(4), 4, FENCED);
        write(&mut seq, form, current.at(4), 5, "NONE");
        write(&mut seq, form, current.at(5), 6, "NONE");
        write(&mut seq, form, current.at(6), 5, FENCED);
        write(&mut seq, form, current.at(2), 1, STALE);
    }
}

fn at_max(facts: &mut Facts) {
    for form in [(1, 0), (2, 2)] {
        let mut seq = facts.sequence("markers").ongoing_at(3).named("open (P,3)");
        let max = seq.producer.at(i16::MAX);
        write(&mut seq, form, max, 5, "NONE");
        write(&mut seq, form, max, 5, "NONE");
        write(&mut seq, form, max.at(32_766), 5, STALE);
    }
}

/// The marker alone fences: the coordinator still holds (P,3) Ongoing.
fn late_produce(facts: &mut Facts) {
    let mut seq = facts.sequence("markers").ongoing_at(3);
    let current = seq.producer;
    write(&mut seq, (1, 0), current.at(4), 5, "NONE");
    produce(&mut seq, current, 1, STALE);
    let mut seq = facts.sequence("markers").ongoing_at(3);
    let current = seq.producer;
    write(&mut seq, (1, 0), current, 5, "NONE");
    produce(&mut seq, current, 1, "NONE");
}

fn produce(seq: &mut RequestSequence<'_>, producer: Producer, sequence: i32, promised: &str) {
    let (id, partition) = (seq.id.clone(), seq.partition.clone());
    let batch = Batch::transactional(producer, sequence, "late");
    let answer = seq
        .wire()
        .produce(11, Some(&id), &partition, &batch)
        .expect("Produce");
    let (pair, log) = (seq.pair(producer), seq.log());
    seq.row_after(
        &format!("Produce v11 {pair} seq {sequence}"),
        promised,
        &answer.error.to_string(),
        &log,
    );
}

fn elsewhere(facts: &mut Facts) {
    let mut seq = facts.sequence("markers").named("unknown partition");
    let marker = Marker {
        producer: Producer { id: 1, epoch: 0 },
        result: Commit,
        coordinator_epoch: 5,
        transaction_version: 2,
        partition: TopicPartition::new("no-such-topic", 0),
    };
    for version in [1, 2] {
        let error = seq
            .wire()
            .write_txn_markers(version, &marker)
            .expect("WriteTxnMarkers");
        assert_ne!(error, ErrorCode::NONE);
        seq.row_after(
            &format!("WriteTxnMarkers v{version} COMMIT"),
            "UNKNOWN_TOPIC_OR_PARTITION",
            &error.to_string(),
            "",
        );
    }
}
