//! AddPartitionsToTxn and AddOffsetsToTxn.

use kafka_protocol::messages::ApiKey;

use super::*;
use crate::suite::context::Outcome;
use crate::suite::context::{Abort, Commit, TestContext};
use crate::suite::steps::{compare, coordinator, partition, setup};

const KIP_98: &str = "KIP-98: AddPartitionsToTxn";
const KIP_890: &str = "KIP-890: AddPartitionsToTxn v4, verifyOnly";

/// Wrong and right identities around Empty and Ongoing, by one form of the request.
fn identities(s: &mut TestContext, send: fn(&mut TestContext, i16) -> Outcome) -> Outcome {
    setup::empty(s, 1)?;
    for step in [UNKNOWN_PRODUCER, 0, 2, 1, 1, UNKNOWN_PRODUCER, 0, 2] {
        send(s, step)?;
    }
    compare::transaction(s)
}

/// The current producer ID and epoch and the one before it, after a transaction ended.
fn after(s: &mut TestContext, send: fn(&mut TestContext, i16) -> Outcome) -> Outcome {
    for result in [Commit, Abort] {
        setup::complete(s, 1, result, 4)?;
        let epoch = s.me().producer_epoch.0;
        send(s, epoch - 1)?;
        send(s, epoch)?;
        compare::transaction(s)?;
        s.producers.switch();
    }
    Ok(())
}

/// An unassigned producer ID.
const UNKNOWN_PRODUCER: i16 = -2;

fn who(s: &TestContext, epoch: i16) -> fencepost_spec::types::Identity {
    if epoch == UNKNOWN_PRODUCER {
        s.unassigned()
    } else {
        s.at(epoch)
    }
}

fn client(s: &mut TestContext, epoch: i16) -> Outcome {
    coordinator::add(s, 3, who(s, epoch))
}

fn broker(s: &mut TestContext, epoch: i16) -> Outcome {
    // @platformatic/kafka sends v5, although it is meant for brokers.
    let version = s
        .features
        .supported(ApiKey::AddPartitionsToTxn, 4..=5)
        .pop();
    coordinator::add_by_broker(s, version.unwrap_or(4), who(s, epoch))
}

fn verify(s: &mut TestContext, epoch: i16) -> Outcome {
    coordinator::verify(s, 4, who(s, epoch))
}

fn offsets(s: &mut TestContext, epoch: i16) -> Outcome {
    coordinator::add_offsets(s, 3, who(s, epoch))
}

/// Sends requests while a commit or abort is pending.
fn pending(s: &mut TestContext, send: fn(&mut TestContext, i16) -> Outcome) -> Outcome {
    setup::ongoing(s, 1)?;
    partition::hold_markers(s)?;
    coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
    let epoch = s.me().producer_epoch.0;
    for epoch in [epoch, UNKNOWN_PRODUCER, 0] {
        send(s, epoch)?;
    }
    Ok(())
}

pub(super) const CASES: &[Case] = &[
    core("parts/01", "no-mapping", &[ADD_3], KIP_98,
        "An uninitialised transactional ID returns INVALID_PRODUCER_ID_MAPPING.",
        |s| coordinator::add(s, 3, s.unassigned())),
    core("parts/02", "client-form-identities", &[INIT_4, ADD_3], KIP_98,
        "Another producer ID returns INVALID_PRODUCER_ID_MAPPING, another epoch PRODUCER_FENCED, and a valid request or its retry NONE.",
        |s| identities(s, client)),
    core("parts/03", "client-form-after-completion", ONE_TRANSACTION, KIP_98,
        "After completion, the current epoch begins the next transaction; an older epoch does not.",
        |s| after(s, client)),
    core("parts/04", "verify-only-does-not-add", &[INIT_4, ADD_4], KIP_890,
        "verifyOnly for a partition outside the transaction returns TRANSACTION_ABORTABLE and adds nothing.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::verify(s, 4, s.me())?;
            compare::transaction(s)
        }),
    core("parts/05", "verify-only-in-transaction", &[INIT_4, ADD_3, ADD_4, PRODUCE_11], KIP_890,
        "verifyOnly returns NONE for a partition of the transaction, TRANSACTION_ABORTABLE for another.",
        |s| {
            setup::ongoing(s, 1)?;
            coordinator::verify(s, 4, s.me())?;
            s.topics.select(1);
            coordinator::verify(s, 4, s.me())?;
            compare::transaction(s)
        }),
    core("parts/06", "verify-only-identities", &[INIT_4, ADD_3, ADD_4, PRODUCE_11], KIP_890,
        "verifyOnly rejects another producer ID and any other epoch.",
        |s| {
            setup::ongoing(s, 1)?;
            for epoch in [UNKNOWN_PRODUCER, 0, 2] {
                verify(s, epoch)?;
            }
            Ok(())
        }),
    core("parts/07", "verify-only-after-completion", &[INIT_4, ADD_3, ADD_4, PRODUCE_11, END_4], KIP_890,
        "A completed transaction has no partitions.",
        |s| after(s, verify)),
    core("parts/08", "verify-only-no-mapping", &[ADD_4], KIP_890,
        "verifyOnly for an uninitialised transactional ID returns INVALID_PRODUCER_ID_MAPPING.",
        |s| coordinator::verify(s, 4, s.unassigned())),
    core("parts/09", "broker-form-adds", &[INIT_4, ADD_4, TV1], "KIP-890 part 2: implicit add",
        "A broker's request without verifyOnly adds partitions under the same rules as a client's.",
        |s| identities(s, broker)),
    core("parts/10", "broker-form-after-completion", &[INIT_4, ADD_3, ADD_4, PRODUCE_11, END_4, TV1],
        "KIP-890 part 2: implicit add",
        "After completion, a broker's request begins the next transaction.",
        |s| after(s, broker)),
    core("parts/11", "broker-form-no-mapping", &[ADD_4, TV1], "KIP-890 part 2: implicit add",
        "A broker's request for an uninitialised transactional ID returns INVALID_PRODUCER_ID_MAPPING.",
        |s| coordinator::add_by_broker(s, 4, s.unassigned())),
    core("parts/12", "offsets-identities", &[INIT_4, OFFSETS_3], "KIP-98: AddOffsetsToTxn",
        "AddOffsetsToTxn validates the producer ID and epoch as AddPartitionsToTxn does.",
        |s| identities(s, offsets)),
    core("parts/13", "offsets-after-completion", &[INIT_4, ADD_3, PRODUCE_11, END_4, OFFSETS_3],
        "KIP-98: AddOffsetsToTxn",
        "After completion, AddOffsetsToTxn begins the next transaction.",
        |s| after(s, offsets)),
    core("parts/14", "offsets-no-mapping", &[OFFSETS_3], "KIP-98: AddOffsetsToTxn",
        "An uninitialised transactional ID returns INVALID_PRODUCER_ID_MAPPING.",
        |s| coordinator::add_offsets(s, 3, s.unassigned())),
    core("parts/15", "old-versions-know-no-fenced", &[INIT_4, api!(AddPartitionsToTxn, 0), api!(AddPartitionsToTxn, 1)],
        "KIP-588: PRODUCER_FENCED since v2",
        "A fenced producer gets INVALID_PRODUCER_EPOCH below v2, and PRODUCER_FENCED in v2 and v3.",
        |s| {
            setup::empty(s, 1)?;
            for version in 0..=3 {
                coordinator::add(s, version, s.at(0))?;
            }
            Ok(())
        }),
    core("parts/16", "old-offsets-versions-know-no-fenced", &[INIT_4, api!(AddOffsetsToTxn, 0), api!(AddOffsetsToTxn, 1)],
        "KIP-588: PRODUCER_FENCED since v2",
        "AddOffsetsToTxn returns INVALID_PRODUCER_EPOCH below v2, and PRODUCER_FENCED from v2.",
        |s| {
            setup::empty(s, 1)?;
            for version in 0..=3 {
                coordinator::add_offsets(s, version, s.at(0))?;
            }
            Ok(())
        }),
    core("parts/17", "second-partition-joins", ONE_TRANSACTION, KIP_98,
        "A second partition joins an open transaction, and both get the marker.",
        |s| {
            setup::ongoing(s, 0)?;
            s.topics.select(1);
            setup::begin(s)?;
            compare::transaction(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)?;
            s.topics.select(0);
            compare::log(s)
        }),
    core("parts/18", "oldest-version-works", &[INIT_4, api!(AddPartitionsToTxn, 0), PRODUCE_11, api!(EndTxn, 0)],
        "KIP-98; librdkafka sends v0 only",
        "A client that supports only v0 can run a transaction.",
        |s| {
            setup::empty(s, 0)?;
            coordinator::add(s, 0, s.me())?;
            partition::produce(s, 11, s.me(), 0)?;
            coordinator::end(s, 0, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        }),
    core("parts/19", "pending-client-form", &[INIT_4, ADD_3, PRODUCE_11, END_4, MARKERS_1],
        "KAFKA-18660: a pending transition is checked first",
        "A pending commit or abort returns CONCURRENT_TRANSACTIONS before the producer ID and epoch are checked.",
        |s| pending(s, client)).at(Level::Fault),
    core("parts/20", "pending-broker-form", &[INIT_4, ADD_3, ADD_4, PRODUCE_11, END_4, MARKERS_1, TV1],
        "KAFKA-18660: a pending transition is checked first",
        "A broker's request also checks the pending transition first.",
        |s| pending(s, broker)).at(Level::Fault),
    core("parts/21", "pending-verify-only", &[INIT_4, ADD_3, ADD_4, PRODUCE_11, END_4, MARKERS_1],
        "KIP-890: verifyOnly; observed on Kafka 4.4.0",
        "verifyOnly checks the producer ID and epoch before the pending transition.",
        |s| pending(s, verify)).at(Level::Fault),
    core("parts/22", "pending-offsets", &[INIT_4, ADD_3, PRODUCE_11, END_4, MARKERS_1, OFFSETS_3],
        "KAFKA-18660: a pending transition is checked first",
        "AddOffsetsToTxn checks the pending transition first.",
        |s| pending(s, offsets)).at(Level::Fault),
    core("parts/23", "another-ids-identity", &[INIT_4, ADD_3], KIP_98,
        "Another transactional ID's producer ID returns INVALID_PRODUCER_ID_MAPPING and begins no transaction.",
        |s| {
            setup::empty(s, 1)?;
            let other = s.me();
            s.producers.switch();
            setup::empty(s, 1)?;
            coordinator::add(s, 3, other)?;
            compare::transaction(s)?;
            s.producers.switch();
            compare::transaction(s)
        }),
];
