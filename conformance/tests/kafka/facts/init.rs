//! InitProducerId.

use fencepost_wire::{ErrorCode, InitProducerId, Producer, TransactionResult};

use super::harness::Facts;
use super::seed::Seed;
use super::sequence::{Abort, Commit, RequestSequence};

const PF: &str = "PRODUCER_FENCED";
const CT: &str = "CONCURRENT_TRANSACTIONS";

pub(super) fn all(facts: &mut Facts) {
    requests_without_state(facts);
    empty(facts);
    ongoing(facts);
    complete(facts);
    prepare(facts);
}

fn other(producer: Producer) -> Producer {
    Producer {
        id: producer.id + 5000,
        epoch: producer.epoch,
    }
}

fn requests_without_state(facts: &mut Facts) {
    let plain = |id, timeout_ms| InitProducerId {
        transactional_id: id,
        timeout_ms,
        expected: Producer::NONE,
        enable_2pc: false,
        keep_prepared: false,
    };
    for (start, id, timeout, promised) in [
        ("null id", None, 60_000, "NONE (P,0)"),
        ("null id, timeout 0", None, 0, "NONE (P,0)"),
        ("id \"\"", Some(""), 60_000, "INVALID_REQUEST"),
        ("id \"\", timeout 0", Some(""), 0, "INVALID_REQUEST"),
        ("timeout 0", Some("t"), 0, "INVALID_TRANSACTION_TIMEOUT"),
        ("timeout -1", Some("t"), -1, "INVALID_TRANSACTION_TIMEOUT"),
        (
            "timeout 900001 ms",
            Some("t"),
            900_001,
            "INVALID_TRANSACTION_TIMEOUT",
        ),
        ("timeout 900000 ms", Some("limit"), 900_000, "NONE (P,0)"),
    ] {
        let mut seq = facts.sequence("init").named(start);
        let answer = seq
            .wire()
            .init_producer_id(5, plain(id, timeout))
            .expect("InitProducerId");
        let shown = seq.init_text(&answer);
        seq.row_after("InitProducerId v5", promised, &shown, "");
    }
    for (expected, promised) in [
        (Producer { id: 5, epoch: -1 }, "INVALID_REQUEST"),
        (Producer { id: -1, epoch: 5 }, "INVALID_REQUEST"),
        (Producer::NONE, "NONE (P,0)"),
        (
            Producer {
                id: 99_999,
                epoch: 5,
            },
            "NONE (Q,0)",
        ),
    ] {
        let mut seq = facts.sequence("init").named("no mapping");
        seq.init(expected, promised);
    }
}

fn empty(facts: &mut Facts) {
    let mut seq = facts.sequence("init").empty_at(1);
    let current = seq.producer;
    seq.init(current.at(0), PF);
    seq.init(current.at(2), PF);
    seq.init(other(current), PF);
    seq.init_version(3, other(current), "INVALID_PRODUCER_EPOCH");
    seq.init(Producer::NONE, "NONE (P,2)");
    seq.init(current.at(1), PF);

    let mut seq = facts.sequence("init").empty_at(1);
    let current = seq.producer;
    seq.init(current, "NONE (P,2)");
    stored(&mut seq);
    seq.init(current, "NONE (P,2)");
    stored(&mut seq);
    seq.init(current, "NONE (P,2)");
    seq.init(current.at(0), PF);
    seq.init(current.at(3), PF);
    seq.init(current.at(2), "NONE (P,3)");
    seq.init(current.at(1), PF);
    seq.init(current.at(2), "NONE (P,3)");
}

fn stored(seq: &mut RequestSequence<'_>) {
    let stored = seq.stored();
    seq.row_after("read __transaction_state", "?", &stored, "");
}

fn ongoing(facts: &mut Facts) {
    let mut seq = facts.sequence("init").ongoing_at(1);
    let current = seq.producer;
    seq.init(other(current), PF);
    seq.init(Producer::NONE, CT);
    let log = seq.log();
    seq.row_after("read log", "[d1 A2] hw 2 lso 2 aborted 1", &log, "");
    stored(&mut seq);
    let producers = seq.producers();
    seq.row_after("DescribeProducers", "?", &producers, "");
    seq.init(Producer::NONE, "NONE (P,3)");

    // The fence keeps the old epoch as lastProducerEpoch under TV2 only.
    let retry = if facts.transaction_version == 2 {
        "NONE (P,2)"
    } else {
        PF
    };
    for (epoch, after) in [(1, retry), (0, PF), (2, "NONE (P,3)"), (9, PF)] {
        let mut seq = facts.sequence("init").ongoing_at(1);
        let current = seq.producer;
        seq.init(current.at(epoch), CT);
        seq.init(current.at(epoch), after);
    }
}

fn complete(facts: &mut Facts) {
    for done in [Commit, Abort] {
        let mut seq = facts.sequence("init").complete_from(1, done, 4);
        let current = seq.producer;
        seq.init(current.at(0), PF);
        seq.init(current.at(2), PF);
        seq.init(other(current), PF);
        seq.init(current, "NONE (P,2)");
        let mut seq = facts.sequence("init").complete_from(1, done, 4);
        seq.init(Producer::NONE, "NONE (P,2)");
        if facts.transaction_version == 2 {
            complete_at_tv2(facts, done);
        }
    }
}

/// Ended from (P,1) by EndTxn v5: stored (P,2) with last epoch 1.
fn complete_at_tv2(facts: &mut Facts, done: TransactionResult) {
    let mut seq = facts.sequence("init").complete_from(1, done, 5);
    let current = seq.producer;
    seq.init(current.at(0), PF);
    seq.init(current.at(3), PF);
    seq.init(current, "NONE (P,3)");
    seq.init(current, "NONE (P,3)");
    let mut seq = facts.sequence("init").complete_from(1, done, 5);
    let current = seq.producer;
    seq.init(current.at(1), "NONE (P,2)");
    seq.init(current, "NONE (P,3)");
    let mut seq = facts.sequence("init").complete_from(1, done, 5);
    seq.init(Producer::NONE, "NONE (P,3)");
}

fn prepare(facts: &mut Facts) {
    let version = if facts.transaction_version == 2 { 5 } else { 4 };
    for done in [Commit, Abort] {
        let mut seq = facts.sequence("init").stuck_from(1, done, version);
        let current = seq.producer;
        seq.init(Producer::NONE, CT);
        seq.init(current, CT);
        seq.init(current.at(0), CT);
        seq.init(other(current), CT);
    }
}

/// Transactional IDs whose last request a client may retry after a restart.
pub(super) fn before_restart(facts: &mut Facts) -> [Seed; 2] {
    let mut seq = facts.sequence("seed").empty_at(1);
    assert_eq!(seq.init_raw(5, seq.producer).error, ErrorCode::NONE);
    let init = seed_of(&seq, "Init with (P,1), then restart");
    let mut seq = facts.sequence("seed").ongoing_at(1);
    assert_eq!(seq.end_raw(5, seq.producer, Commit).error, ErrorCode::NONE);
    seq.settle();
    [init, seed_of(&seq, "EndTxn v5 with (P,1), then restart")]
}

fn seed_of(seq: &RequestSequence<'_>, start: &str) -> Seed {
    Seed {
        id: seq.id.clone(),
        partition: seq.partition.clone(),
        producer: seq.producer,
        start: start.to_owned(),
    }
}

/// Which retries are still recognised after a coordinator reload, which loses lastProducerEpoch.
pub(super) fn after_restart(facts: &mut Facts, [init, end]: &[Seed; 2]) {
    let mut seq = end.go_on(facts);
    seq.end(5, end.producer, Commit, "NONE (P,2)");
    for seed in [init, end] {
        let mut seq = seed.go_on(facts);
        seq.init(seed.producer, PF);
        seq.init(seed.producer.at(2), "NONE (P,3)");
    }
}
