//! States that take hours to reach, written into `__transaction_state` and loaded by a restart:
//! epoch exhaustion, and what a reload does with each stored state.

use fencepost_harness::wait::poll_until;
use fencepost_wire::Producer;

use super::harness::{Facts, TIMEOUT};
use super::init;
use super::produce;
use super::seed::{
    COMPLETE_ABORT, COMPLETE_COMMIT, EMPTY, LONG_TIMEOUT_MS, ONGOING, PREPARE_ABORT,
    PREPARE_COMMIT, Seed, older_open, seed,
};
use super::sequence::{Abort, Commit, RequestSequence};

const EXH: i16 = 32_766;
const MAX: i16 = 32_767;

fn read_stored(seq: &mut RequestSequence<'_>) {
    let stored = seq.stored();
    seq.row_after("read __transaction_state", "?", &stored, "");
}

fn read_log(seq: &mut RequestSequence<'_>, promised: &str) {
    let log = seq.log();
    seq.row_after("read log", promised, &log, "");
}

pub(super) fn all(facts: &mut Facts) {
    let tv2 = facts.transaction_version == 2;
    let client = if tv2 { 2 } else { 0 };
    let empties: Vec<Seed> = (0..8)
        .map(|_| seed(facts, EMPTY, EXH, LONG_TIMEOUT_MS, &[]))
        .collect();
    let below = seed(facts, EMPTY, EXH - 1, LONG_TIMEOUT_MS, &[]);
    let at_max: Vec<Seed> = [EMPTY, COMPLETE_COMMIT, COMPLETE_ABORT]
        .iter()
        .flat_map(|status| (0..4).map(|_| *status))
        .map(|status| seed(facts, status, MAX, LONG_TIMEOUT_MS, &[]))
        .collect();
    let ongoing: Vec<Seed> = (0..6)
        .map(|_| seed(facts, ONGOING, EXH, LONG_TIMEOUT_MS, &[(2, client)]))
        .collect();
    let expiring = seed(facts, ONGOING, EXH, 100, &[(2, client)]);
    let ongoing_at_max: Vec<Seed> = (0..3)
        .map(|_| seed(facts, ONGOING, MAX, LONG_TIMEOUT_MS, &[(2, client)]))
        .collect();
    let prepared: Vec<Seed> = [(PREPARE_COMMIT, 2), (PREPARE_ABORT, 2), (PREPARE_COMMIT, 0)]
        .iter()
        .map(|(status, version)| seed(facts, *status, 5, LONG_TIMEOUT_MS, &[(2, *version)]))
        .collect();
    let rotating = seed(
        facts,
        PREPARE_COMMIT,
        MAX,
        LONG_TIMEOUT_MS,
        &[(1, 888_888), (2, 2)],
    );
    let older_open = older_open(facts);
    let held = held(facts);
    let retries = init::before_restart(facts);
    facts.restart();

    init::after_restart(facts, &retries);
    empty_at_exh(facts, &empties);
    below_exh(facts, &below);
    stranded_at_max(facts, &at_max);
    ongoing_at_exh(facts, &ongoing, &expiring);
    ongoing_above_exh(facts, &ongoing_at_max);
    reloaded(facts, &prepared, &rotating);
    produce_over_older_open(facts, &older_open);
    still_held(facts, &held);

    // Reload again, to see what survives of a producer ID rotation.
    let again = facts.rows.len();
    facts.restart();
    retries_after_reload(facts, &empties, &ongoing);
    assert!(facts.rows.len() > again);
}

fn empty_at_exh(facts: &mut Facts, seeds: &[Seed]) {
    let mut seq = seeds[0].go_on(facts);
    let old = seq.producer;
    seq.init(Producer::NONE, "NONE (Q,0)");
    read_stored(&mut seq);
    seq.init(old, "PRODUCER_FENCED");

    let mut seq = seeds[1].go_on(facts);
    let old = seq.producer;
    let answer = seq.init(old, "NONE (Q,0)");
    read_stored(&mut seq);
    seq.init(old, "NONE (Q,0)");
    seq.init(old.at(EXH - 1), "PRODUCER_FENCED");
    seq.init(answer.producer, "NONE (Q,1)");
    seq.init(old, "PRODUCER_FENCED");

    let mut seq = seeds[2].go_on(facts);
    let old = seq.producer;
    seq.init(old.at(EXH - 1), "PRODUCER_FENCED");
    seq.init(old.at(MAX), "PRODUCER_FENCED");

    // Left for the second restart: rotated with an expected producer ID and epoch.
    let mut seq = seeds[3].go_on(facts);
    let old = seq.producer;
    seq.init(old, "NONE (Q,0)");

    if facts.transaction_version == 2 {
        for (seed, verb) in seeds[4..6].iter().zip([Abort, Commit]) {
            let mut seq = seed.go_on(facts);
            let old = seq.producer;
            let promised = match verb {
                Abort => "NONE (Q,0)",
                Commit => "INVALID_TXN_STATE",
            };
            seq.end(5, old, verb, promised);
            read_stored(&mut seq);
            if verb == Abort {
                seq.end(5, old, Abort, "NONE (Q,0)");
            }
        }
    }
    let mut seq = seeds[6].go_on(facts);
    let old = seq.producer;
    seq.add(3, old, "NONE");
    produce::send(&mut seq, 11, old, 0, "NONE at 0");
    seq.end(4, old, Commit, "NONE");
    read_log(&mut seq, "[d32766 C32766] hw 2 lso 2 aborted 0");
    seq.init(Producer::NONE, "NONE (Q,0)");
}

fn below_exh(facts: &mut Facts, seed: &Seed) {
    let mut seq = seed.go_on(facts);
    let old = seq.producer;
    seq.init(old, "NONE (P,32766)");
    seq.init(old, "NONE (P,32766)");
    seq.init(Producer::NONE, "NONE (Q,0)");
}

/// Empty, CompleteCommit and CompleteAbort at 32767, four of each.
fn stranded_at_max(facts: &mut Facts, seeds: &[Seed]) {
    for of_state in seeds.chunks(4) {
        let mut seq = of_state[0].go_on(facts);
        seq.init(Producer::NONE, "NONE (Q,0)");
        let mut seq = of_state[1].go_on(facts);
        let old = seq.producer;
        seq.init(old, "NONE (Q,0)");
        let mut seq = of_state[2].go_on(facts);
        let old = seq.producer;
        seq.add(3, old, "NONE");
        let mut seq = of_state[3].go_on(facts);
        let old = seq.producer;
        seq.end(5, old, Abort, "?");
        read_stored(&mut seq);
    }
}

fn ongoing_at_exh(facts: &mut Facts, seeds: &[Seed], expiring: &Seed) {
    for (seed, verb) in seeds[0..2].iter().zip([Commit, Abort]) {
        let mut seq = seed.go_on(facts);
        let old = seq.producer;
        produce::send(&mut seq, 11, old, 0, "NONE at 0");
        let answer = seq.end(5, old, verb, "NONE (Q,0)");
        let promised = match verb {
            Commit => "[d32766 C32767] hw 2 lso 2 aborted 0",
            Abort => "[d32766 A32767] hw 2 lso 2 aborted 1",
        };
        read_log(&mut seq, promised);
        read_stored(&mut seq);
        let producers = seq.producers();
        seq.row_after("DescribeProducers", "?", &producers, "");
        seq.end(5, old, verb, "NONE (Q,0)");
        let other = match verb {
            Commit => Abort,
            Abort => Commit,
        };
        let opposite = match other {
            Abort => "INVALID_TXN_STATE",
            Commit => "PRODUCER_FENCED (KAFKA-20785)",
        };
        seq.end(5, old, other, opposite);
        seq.end(5, old.at(MAX), verb, "INVALID_PRODUCER_ID_MAPPING");
        seq.end(5, old.at(EXH - 1), verb, "INVALID_PRODUCER_ID_MAPPING");
        seq.init(old, "NONE (Q,0)");
        seq.add(3, answer.producer, "NONE");
        seq.end(5, old, verb, "INVALID_PRODUCER_ID_MAPPING");
        seq.end(5, answer.producer, verb, "NONE (Q,1)");
        seq.end(5, old, verb, "INVALID_PRODUCER_ID_MAPPING");
        read_stored(&mut seq);
    }
    let tv2 = facts.transaction_version == 2;
    for (seed, expected) in seeds[2..4].iter().zip([false, true]) {
        let mut seq = seed.go_on(facts);
        let old = seq.producer;
        produce::send(&mut seq, 11, old, 0, "NONE at 0");
        let with = if expected { old } else { Producer::NONE };
        seq.init(with, "CONCURRENT_TRANSACTIONS");
        read_log(&mut seq, "[d32766 A32767] hw 2 lso 2 aborted 1");
        read_stored(&mut seq);
        let promised = match (tv2, expected) {
            (true, true) => "NONE (Q,0)",
            (true, false) => "NONE (Q,1)",
            (false, false) => "NONE (Q,0)",
            (false, true) => "PRODUCER_FENCED",
        };
        seq.init(with, promised);
    }
    // Held in PrepareCommit with the rotation pending.
    let mut seq = seeds[4].go_on(facts);
    let old = seq.producer;
    produce::send(&mut seq, 11, old, 0, "NONE at 0");
    seq.hold_markers();
    let answer = seq.end(5, old, Commit, "NONE (Q,0)");
    read_stored(&mut seq);
    seq.end(5, old, Commit, "CONCURRENT_TRANSACTIONS");
    seq.end(5, answer.producer, Commit, "CONCURRENT_TRANSACTIONS");
    seq.add(3, answer.producer, "CONCURRENT_TRANSACTIONS");
    seq.init(Producer::NONE, "CONCURRENT_TRANSACTIONS");
    seq.init(answer.producer, "CONCURRENT_TRANSACTIONS");
    // Left for the second restart.
    let mut seq = seeds[5].go_on(facts);
    let old = seq.producer;
    seq.end(5, old, Commit, "NONE (Q,0)");
    // The transaction timeout check.
    let mut seq = expiring.go_on(facts);
    let old = seq.producer;
    poll_until(TIMEOUT, || seq.describe().state == "CompleteAbort");
    let state = seq.state();
    let promised = if tv2 {
        "CompleteAbort (Q,0)"
    } else {
        "CompleteAbort (P,32767)"
    };
    seq.row("time-out, sweep", promised, &state);
    read_log(&mut seq, "[A32767] hw 1 lso 1 aborted 0");
    read_stored(&mut seq);
    if tv2 {
        seq.end(5, old, Abort, "NONE (Q,0)");
    } else {
        seq.end(4, old, Abort, "PRODUCER_FENCED");
    }
    seq.init(
        Producer::NONE,
        if tv2 { "NONE (Q,1)" } else { "NONE (Q,0)" },
    );
}

fn ongoing_above_exh(facts: &mut Facts, seeds: &[Seed]) {
    let mut seq = seeds[0].go_on(facts);
    seq.init(Producer::NONE, "CONCURRENT_TRANSACTIONS");
    read_log(&mut seq, "[A32767] hw 1 lso 1 aborted 0");
    read_stored(&mut seq);
    for (seed, verb) in seeds[1..3].iter().zip([Commit, Abort]) {
        let mut seq = seed.go_on(facts);
        let old = seq.producer;
        seq.end(5, old, verb, "?");
        read_stored(&mut seq);
    }
}

/// A reload sends the markers again and writes Complete*.
fn reloaded(facts: &mut Facts, prepared: &[Seed], rotating: &Seed) {
    for (seed, promised) in prepared.iter().zip([
        "CompleteCommit (P,5)",
        "CompleteAbort (P,5)",
        "CompleteCommit (P,5)",
    ]) {
        let mut seq = seed.go_on(facts);
        seq.settle();
        let state = seq.state();
        seq.row("reload", promised, &state);
        let log = seq.log();
        seq.row_after("read log", "?", &log, "");
        read_stored(&mut seq);
    }
    let mut seq = rotating.go_on(facts);
    let old = seq.producer;
    seq.settle();
    let state = seq.state();
    seq.row(
        "reload with next producer id Q",
        "CompleteCommit (Q,0)",
        &state,
    );
    read_log(&mut seq, "[C32767] hw 1 lso 1 aborted 0");
    read_stored(&mut seq);
    seq.end(5, old.at(EXH), Commit, "NONE (Q,0)");
    seq.init(old.at(EXH), "?");
}

fn retries_after_reload(facts: &mut Facts, empties: &[Seed], ongoing: &[Seed]) {
    let mut seq = empties[3]
        .go_on(facts)
        .named("Init expecting (P,32766) rotated, then restart");
    let old = seq.producer;
    seq.init(old, "?");
    let mut seq = ongoing[5]
        .go_on(facts)
        .named("EndTxn v5 Commit (P,32766) rotated, then restart");
    let old = seq.producer;
    seq.end(5, old, Abort, "INVALID_TXN_STATE");
    seq.end(5, old, Commit, "NONE (Q,0)");
    seq.init(old, "?");
}

/// PrepareCommit whose markers the partition rejects.
fn held(facts: &mut Facts) -> Seed {
    let end = if facts.transaction_version == 2 { 5 } else { 4 };
    let seq = facts.sequence("seed").stuck_from(1, Commit, end);
    Seed {
        id: seq.id.clone(),
        partition: seq.partition.clone(),
        producer: seq.producer,
        start: format!("{}, then restart", seq.start),
    }
}

/// A reload in Prepare* resends the markers. They are rejected again, and the transition stays pending.
fn still_held(facts: &mut Facts, seed: &Seed) {
    let end = if facts.transaction_version == 2 { 5 } else { 4 };
    let mut seq = seed.go_on(facts);
    seq.hold();
    let stored = seq.producer;
    let current = if end == 5 { stored.at(1) } else { stored };
    for verb in [Commit, Abort] {
        seq.end(end, current, verb, "CONCURRENT_TRANSACTIONS");
    }
    seq.init(Producer::NONE, "CONCURRENT_TRANSACTIONS");
    seq.add(3, stored, "CONCURRENT_TRANSACTIONS");
}

fn produce_over_older_open(facts: &mut Facts, seed: &Seed) {
    let mut seq = seed.go_on(facts);
    let current = seq.producer;
    produce::send(&mut seq, 12, current.at(1), 1, "NONE at 1");
    produce::send(&mut seq, 12, current, 1, "OUT_OF_ORDER_SEQUENCE_NUMBER");
    produce::send(&mut seq, 12, current, 0, "?");
    let producers = seq.producers();
    seq.row_after("DescribeProducers", "?", &producers, "");
    seq.end(5, current, Commit, "NONE (P,4)");
    read_log(&mut seq, "?");
    let producers = seq.producers();
    seq.row_after("DescribeProducers", "?", &producers, "");
}
