//! Zombies: an older instance of an ID can do nothing once a newer one was given its epoch.

use super::*;
use crate::suite::context::{Abort, Commit, Outcome, TestContext};
use crate::suite::steps::{compare, coordinator, partition, setup};

const KIP_98: &str = "KIP-98: zombie fencing";

/// An instance with an open transaction is replaced; the producer ID and epoch of the zombie.
fn replaced(
    s: &mut TestContext,
) -> Result<fencepost_spec::types::Identity, crate::suite::context::Stop> {
    setup::ongoing(s, 0)?;
    let zombie = s.me();
    coordinator::init(s)?;
    setup::settle(s)?;
    coordinator::init(s)?;
    Ok(zombie)
}

fn nothing_written(s: &mut TestContext) -> Outcome {
    setup::settle(s)?;
    compare::transaction(s)?;
    compare::log(s)
}

pub(super) const CASES: &[Case] = &[
    core(
        "fence/01",
        "zombie-add",
        ONE_TRANSACTION,
        KIP_98,
        "A zombie's AddPartitionsToTxn returns PRODUCER_FENCED.",
        |s| {
            let zombie = replaced(s)?;
            coordinator::add(s, 3, zombie)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/02",
        "zombie-produce",
        ONE_TRANSACTION,
        KIP_98,
        "A zombie's Produce v11 returns INVALID_PRODUCER_EPOCH and appends nothing.",
        |s| {
            let zombie = replaced(s)?;
            partition::produce(s, 11, zombie, 1)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/03",
        "zombie-commit",
        ONE_TRANSACTION,
        KIP_98,
        "A zombie's commit returns PRODUCER_FENCED; its transaction stays aborted.",
        |s| {
            let zombie = replaced(s)?;
            coordinator::end(s, 4, zombie, Commit)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/04",
        "zombie-abort",
        ONE_TRANSACTION,
        KIP_98,
        "A zombie's abort returns PRODUCER_FENCED.",
        |s| {
            let zombie = replaced(s)?;
            coordinator::end(s, 4, zombie, Abort)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/05",
        "zombie-commit-v5",
        ONE_V5,
        KIP_98,
        "A zombie's EndTxn v5 is rejected after the newer instance began.",
        |s| {
            let zombie = replaced(s)?;
            coordinator::end(s, 5, zombie, Commit)?;
            coordinator::end(s, 5, zombie, Abort)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/06",
        "zombie-does-not-end-the-successor",
        ONE_TRANSACTION,
        KIP_98,
        "A zombie's EndTxn does not touch the transaction of its successor.",
        |s| {
            let zombie = replaced(s)?;
            setup::begin(s)?;
            let successor = s.me();
            coordinator::end(s, 4, zombie, Commit)?;
            coordinator::end(s, 4, zombie, Abort)?;
            coordinator::end(s, 4, successor, Commit)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/07",
        "zombie-produce-into-the-successor",
        ONE_TRANSACTION,
        KIP_98,
        "A zombie's Produce does not join the transaction of its successor.",
        |s| {
            let zombie = replaced(s)?;
            setup::begin(s)?;
            let successor = s.me();
            partition::produce(s, 11, zombie, 1)?;
            partition::produce(s, 11, successor, 1)?;
            coordinator::end(s, 4, successor, Commit)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/08",
        "zombie-init-with-its-pair",
        ONE_TRANSACTION,
        "KIP-360",
        "A zombie cannot reinitialise with its old producer ID and epoch.",
        |s| {
            let zombie = replaced(s)?;
            coordinator::init_expecting(s, zombie)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/09",
        "zombie-produce-v12",
        &[INIT_4, ADD_3, PRODUCE_11, PRODUCE_12, TV1],
        KIP_98,
        "A zombie's Produce v12 neither appends nor adds the partition.",
        |s| {
            let zombie = replaced(s)?;
            partition::produce(s, 12, zombie, 1)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/10",
        "zombie-on-a-partition-it-never-wrote",
        ONE_TRANSACTION,
        "KIP-890 part 1: verification",
        "A zombie's Produce is also rejected by a partition without state for its producer ID.",
        |s| {
            let zombie = replaced(s)?;
            s.topics.select(1);
            partition::produce(s, 11, zombie, 0)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/11",
        "never-given-epoch",
        ONE_TRANSACTION,
        KIP_98,
        "AddPartitionsToTxn, EndTxn and Produce reject an epoch that was never assigned.",
        |s| {
            setup::ongoing(s, 1)?;
            coordinator::add(s, 3, s.at(7))?;
            coordinator::end(s, 4, s.at(7), Commit)?;
            s.topics.select(1);
            partition::produce(s, 11, s.at(7), 0)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/12",
        "other-id-is-not-fenced",
        ONE_TRANSACTION,
        KIP_98,
        "Fencing one transactional ID leaves another one's transaction alone.",
        |s| {
            s.producers.switch();
            setup::ongoing(s, 0)?;
            s.producers.switch();
            replaced(s)?;
            s.producers.switch();
            coordinator::end(s, 4, s.me(), Commit)?;
            nothing_written(s)
        },
    ),
    core(
        "fence/13",
        "zombie-v5-after-v4",
        &[INIT_4, ADD_3, PRODUCE_11, END_4, END_5, TV1],
        "KIP-890 part 2: EndTxn v5",
        "EndTxn v4 does not bump the epoch, so a v5 abort from the previous instance is fenced or, as in Kafka 4.4.0, treated as a retry.",
        |s| {
            setup::complete(s, 1, Abort, 4)?;
            coordinator::end(s, 5, s.at(0), Abort)?;
            nothing_written(s)
        },
    ),
];
