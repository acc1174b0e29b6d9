//! Cases that pause a partition's leader, so that its markers wait.

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::managed_broker::Configuration;
use crate::suite::steps::{broker, compare, coordinator, setup};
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

/// Sends requests while a marker is blocked, then completes the transaction and retries EndTxn.
fn over_halted(s: &mut TestContext, version: i16, done: TransactionResult) -> Outcome {
    setup::ongoing(s, 1)?;
    broker::hold_leader(s)?;
    let before = s.me();
    coordinator::end(s, version, before, done)?;
    for verb in [Commit, Abort] {
        for epoch in 0..=3 {
            coordinator::end(s, version, s.at(epoch), verb)?;
        }
        coordinator::end(s, version, s.unassigned(), verb)?;
    }
    coordinator::init(s)?;
    coordinator::init_expecting(s, before)?;
    for who in [s.me(), before, s.unassigned()] {
        coordinator::add(s, 3, who)?;
        coordinator::add_offsets(s, 3, who)?;
        coordinator::verify(s, 4, who)?;
        coordinator::add_by_broker(s, 4, who)?;
    }
    compare::transaction(s)?;
    broker::resume(s)?;
    setup::settle(s)?;
    compare::all(s)?;
    s.topics.select(0);
    coordinator::end(s, version, before, done)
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
];
