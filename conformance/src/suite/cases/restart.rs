//! Cases that kill and restart the broker. They run last, because a reload changes the coordinator epoch.

use std::time::{Duration, Instant};

use super::*;
use crate::suite::context::{Abort, Commit, Stop};
use crate::suite::steps::{broker, compare, coordinator, group, partition, pending_markers, setup};
use kafka_protocol::messages::ApiKey;

const RESTARTED: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_4, Need::Restart];
const RESTARTED_V5: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_5, TV1, Need::Restart];
const WITH_OFFSETS: &[Need] = &[
    INIT_4,
    ADD_3,
    PRODUCE_11,
    OFFSETS_3,
    STAGE_3,
    END_4,
    Need::Restart,
];

/// A transaction timeout that outlasts a restart. Kafka 4.4.0 can lose a marker that is due while it starts, so no case has one.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Adds an offset to the transaction.
fn commit_offset(s: &mut TestContext, offset: u8) -> Outcome {
    coordinator::add_offsets(s, 3, s.me())?;
    group::txn_offset_commit(s, 3, s.me(), offset)
}

pub(in crate::suite) const CASES: &[Case] = &[
    core(
        "parts/24",
        "transaction-survives-a-reload",
        RESTARTED,
        "KIP-98: the coordinator loads its log",
        "An open transaction survives a broker crash and commits.",
        |s| {
            setup::ongoing(s, 1)?;
            broker::restart(s, false)?;
            compare::transaction(s)?;
            if s.features.supports(ApiKey::AddPartitionsToTxn, 4) {
                coordinator::verify(s, 4, s.me())?;
            }
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::add(s, 3, s.me())?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::all(s)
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
            setup::ongoing(s, 1)?;
            let before = s.me();
            coordinator::end(s, 5, before, Commit)?;
            setup::settle(s)?;
            broker::restart(s, false)?;
            coordinator::end(s, 5, before, Commit)?;
            coordinator::end(s, 5, before, Abort)?;
            compare::all(s)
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
            setup::empty(s, 1)?;
            let before = s.me();
            coordinator::init_expecting(s, before)?;
            coordinator::init_expecting(s, before)?;
            broker::restart(s, true)?;
            coordinator::init_expecting(s, before)?;
            compare::transaction(s)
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
            setup::complete(s, 1, Commit, 4)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            s.producers.switch();
            setup::ongoing(s, 0)?;
            compare::all(s)?;
            s.topics.select(0);
            broker::restart(s, false)?;
            compare::all(s)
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
            setup::ongoing(s, 1)?;
            partition::produce(s, 11, s.me(), 1)?;
            broker::restart(s, false)?;
            for sequence in [1, 3, 2] {
                partition::produce(s, 11, s.me(), sequence)?;
            }
            compare::log(s)
        },
    )
    .at(Level::Fault),
    core(
        "epoch/07",
        "crash-during-a-rotation",
        RESTARTED_V5,
        "KAFKA-20310: the log stores the previous and next producer IDs",
        "A commit at epoch 32766 survives a broker crash, and its retry returns the new producer ID.",
        |s| {
            if s.faults.is_in_process() {
                coordinator::init(s)?;
                broker::raise_epochs(s, setup::LAST_EPOCH)?;
                // The restarted coordinator must resend the markers with the previous producer ID.
                pending_markers::block(s)?;
            } else {
                setup::last_epoch(s)?;
            }
            let before = s.me();
            setup::begin(s)?;
            coordinator::end(s, 5, before, Commit)?;
            pending_markers::restart(s)?;
            coordinator::end(s, 5, before, Commit)?;
            client::retries(s)
        },
    )
    .at(Level::Fault),
    core(
        "seq/24",
        "idempotent-producers-after-a-kill",
        RESTARTED,
        "KIP-98: producer state is rebuilt from the log",
        "After a broker crash, an idempotent producer's retry is deduplicated, and a new producer gets another producer ID.",
        |s| {
            let earlier = coordinator::init_idempotent(s)?;
            partition::produce_plain(s, 11, earlier, 0)?;
            broker::restart(s, false)?;
            let later = coordinator::init_idempotent(s)?;
            for (who, sequence) in [(earlier, 0), (later, 0), (earlier, 1)] {
                partition::produce_plain(s, 11, who, sequence)?;
            }
            compare::log(s)
        },
    )
    .at(Level::Fault),
    core(
        "offsets/22",
        "offsets-survive-a-kill",
        WITH_OFFSETS,
        "KIP-98: the group coordinator loads its log",
        "After a broker crash, committed, aborted and pending offsets are still so, and the pending one can commit.",
        |s| {
            setup::empty(s, 0)?;
            for (offset, result) in [(3, Commit), (5, Abort)] {
                commit_offset(s, offset)?;
                coordinator::end(s, 4, s.me(), result)?;
            }
            commit_offset(s, 7)?;
            broker::restart(s, false)?;
            group::fetch_offset(s, false)?;
            group::fetch_offset(s, true)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    )
    .at(Level::Fault),
    core(
        "fence/14",
        "fencing-survives-a-kill",
        RESTARTED,
        "KIP-98: zombie fencing",
        "After a broker crash, a zombie stays fenced, and a new instance aborts the open transaction.",
        |s| {
            setup::ongoing(s, 0)?;
            let zombie = s.me();
            setup::ongoing(s, 0)?;
            let crashed = s.me();
            broker::restart(s, false)?;
            partition::produce(s, 11, zombie, 1)?;
            coordinator::end(s, 4, zombie, Commit)?;
            coordinator::init(s)?;
            coordinator::end(s, 4, crashed, Commit)?;
            setup::settle(s)?;
            compare::log(s)
        },
    )
    .at(Level::Fault),
    core(
        "end/37",
        "commit-survives-a-kill",
        WITH_OFFSETS,
        "KIP-98: offsets and records are atomic",
        "After a broker crash, a commit is still in effect on both partitions and the offset.",
        |s| {
            setup::ongoing(s, 0)?;
            commit_offset(s, 7)?;
            s.topics.select(1);
            setup::begin(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            broker::restart(s, false)?;
            compare::log(s)?;
            s.topics.select(0);
            compare::log(s)?;
            group::fetch_offset(s, true)
        },
    )
    .at(Level::Fault),
    core(
        "end/38",
        "timeout-after-a-kill",
        &[INIT_4, ADD_3, PRODUCE_11, DESCRIBE_0, Need::Restart],
        "KIP-98: transaction timeouts",
        "A transaction that is open during a broker crash still times out.",
        |s| {
            coordinator::init_with_timeout(s, TIMEOUT.as_millis() as i32)?;
            let begun = Instant::now();
            setup::begin(s)?;
            broker::restart(s, false)?;
            if s.faults.is_in_process() {
                broker::advance_ms(s, 2 * TIMEOUT.as_millis() as u64)?;
            } else if begun.elapsed() >= TIMEOUT {
                s.history.waive();
                return Err(Stop::Skip("the transaction timed out during the restart".to_owned()));
            }
            setup::await_time_out(s)?;
            compare::log(s)
        },
    )
    .at(Level::Fault),
];
