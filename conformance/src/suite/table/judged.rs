//! Cases that pause or restart the broker. They run last, because a reload changes the coordinator epoch.

use super::*;
use crate::suite::judge::Configuration;
use crate::suite::stage::{Abort, Commit};
use fencepost_spec::types::TransactionResult;

const HALTED: &[Need] = &[
    INIT_4,
    ADD_3,
    ADD_4,
    PRODUCE_11,
    OFFSETS_3,
    END_4,
    Need::Judge(Configuration::TwoBrokers),
];
const HALTED_V5: &[Need] = &[
    INIT_4,
    ADD_3,
    ADD_4,
    PRODUCE_11,
    OFFSETS_3,
    END_5,
    TV1,
    Need::Judge(Configuration::TwoBrokers),
];
const RESTARTED: &[Need] = &[
    INIT_4,
    ADD_3,
    ADD_4,
    PRODUCE_11,
    END_4,
    Need::Judge(Configuration::OneNode),
];
const RESTARTED_V5: &[Need] = &[
    INIT_4,
    ADD_3,
    PRODUCE_11,
    END_5,
    TV1,
    Need::Judge(Configuration::OneNode),
];

/// Sends requests while a marker is blocked, then completes the transaction and retries EndTxn.
fn over_halted(s: &mut Stage, version: i16, done: TransactionResult) -> Outcome {
    s.ongoing(1)?;
    s.hold_leader()?;
    let before = s.me();
    s.end(version, before, done)?;
    for verb in [Commit, Abort] {
        for epoch in 0..=3 {
            s.end(version, s.at(epoch), verb)?;
        }
        s.end(version, s.stranger(), verb)?;
    }
    s.init()?;
    s.init_expecting(before)?;
    for who in [s.me(), before, s.stranger()] {
        s.add(3, who)?;
        s.add_offsets(3, who)?;
        s.verify(4, who)?;
        s.add_by_broker(4, who)?;
    }
    s.describe()?;
    s.let_go()?;
    s.settle()?;
    s.compare_all()?;
    s.partition = 0;
    s.end(version, before, done)
}

pub(in crate::suite) const CASES: &[Case] = &[
    core(
        "end/32",
        "v4-commit-while-the-leader-is-halted",
        HALTED,
        "KIP-98: the response does not wait for the markers",
        "A commit is acknowledged while a partition leader is paused; other requests are rejected until its marker is written.",
        |s| over_halted(s, 4, Commit),
    )
    .at(Level::Fault),
    core(
        "end/33",
        "v4-abort-while-the-leader-is-halted",
        HALTED,
        "KIP-98: the response does not wait for the markers",
        "An abort is acknowledged while a partition leader is paused, and completes when its marker is written.",
        |s| over_halted(s, 4, Abort),
    )
    .at(Level::Fault),
    core(
        "end/34",
        "v5-commit-while-the-leader-is-halted",
        HALTED_V5,
        "KIP-890 part 2; KAFKA-18464, KAFKA-18660",
        "While a commit awaits its marker, EndTxn v5 checks the pending transition before the producer ID and epoch.",
        |s| over_halted(s, 5, Commit),
    )
    .at(Level::Fault),
    core(
        "end/35",
        "v5-abort-while-the-leader-is-halted",
        HALTED_V5,
        "KIP-890 part 2; KAFKA-18464, KAFKA-18660",
        "While an abort awaits its marker, EndTxn v5 checks the pending transition before the producer ID and epoch.",
        |s| over_halted(s, 5, Abort),
    )
    .at(Level::Fault),
    core(
        "parts/24",
        "transaction-survives-a-reload",
        RESTARTED,
        "KIP-98: the coordinator loads its log",
        "An open transaction survives a broker crash and commits.",
        |s| {
            s.ongoing(1)?;
            s.restart_broker(false)?;
            s.describe()?;
            s.verify(4, s.me())?;
            s.produce(11, s.me(), 1)?;
            s.add(3, s.me())?;
            s.end(4, s.me(), Commit)?;
            s.settle()?;
            s.compare_all()
        },
    )
    .at(Level::Fault),
    core(
        "end/36",
        "v5-retry-after-a-reload",
        RESTARTED_V5,
        "KIP-890 part 2: the epoch identifies a retry",
        "A commit that is retried after a broker crash returns NONE.",
        |s| {
            s.ongoing(1)?;
            let before = s.me();
            s.end(5, before, Commit)?;
            s.settle()?;
            s.restart_broker(false)?;
            s.end(5, before, Commit)?;
            s.end(5, before, Abort)?;
            s.compare_all()
        },
    )
    .at(Level::Fault),
    core(
        "init/23",
        "reload-forgets-the-epoch-before",
        RESTARTED,
        "observed on Kafka 4.4.0; KAFKA-20357 is later",
        "An InitProducerId retry with the previous epoch is recognised, but fenced after a reload: the log does not store that epoch.",
        |s| {
            s.empty(1)?;
            let before = s.me();
            s.init_expecting(before)?;
            s.init_expecting(before)?;
            s.restart_broker(true)?;
            s.init_expecting(before)?;
            s.describe()
        },
    )
    .at(Level::Fault),
    core(
        "visible/11",
        "logs-read-the-same-after-a-kill",
        RESTARTED,
        "KIP-98: producer state and aborted index are rebuilt",
        "Records, the last stable offset and the aborted transactions are unchanged after a broker crash.",
        |s| {
            s.complete(1, Commit, 4)?;
            s.add(3, s.me())?;
            s.produce(11, s.me(), 1)?;
            s.end(4, s.me(), Abort)?;
            s.settle()?;
            s.switch();
            s.ongoing(0)?;
            s.compare_all()?;
            s.partition = 0;
            s.restart_broker(false)?;
            s.compare_all()
        },
    )
    .at(Level::Fault),
    core(
        "seq/15",
        "the-last-batch-is-remembered-after-a-kill",
        RESTARTED,
        "KIP-98: producer state is rebuilt from the log",
        "After a broker crash, a retry of the last batch is deduplicated and the next batch is accepted.",
        |s| {
            s.ongoing(1)?;
            s.produce(11, s.me(), 1)?;
            s.restart_broker(false)?;
            for sequence in [1, 3, 2] {
                s.produce(11, s.me(), sequence)?;
            }
            s.read()
        },
    )
    .at(Level::Fault),
];
