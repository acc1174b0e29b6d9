//! The last stable offset.

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, partition, setup};

const KIP_98: &str = "KIP-98: last stable offset";

pub(super) const CASES: &[Case] = &[
    core(
        "lso/01",
        "empty-partition",
        &[INIT_4],
        KIP_98,
        "An empty partition has high watermark 0 and last stable offset 0.",
        compare::log,
    ),
    core(
        "lso/02",
        "adding-alone-holds-nothing",
        &[INIT_4, ADD_3, PRODUCE_11],
        KIP_98,
        "A transaction without a record in the partition does not hold the last stable offset.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            setup::empty(s, 0)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce_plain(s, 11, plain, 0)?;
            compare::log(s)
        },
    ),
    core(
        "lso/03",
        "open-txn-holds-lso",
        &[INIT_4, ADD_3, PRODUCE_11],
        KIP_98,
        "The first record of an open transaction holds the last stable offset.",
        |s| {
            setup::ongoing(s, 0)?;
            compare::log(s)?;
            partition::produce(s, 11, s.me(), 1)?;
            compare::log(s)
        },
    ),
    core(
        "lso/04",
        "oldest-open-transaction-holds",
        ONE_TRANSACTION,
        KIP_98,
        "The older of two open transactions holds the last stable offset, then the newer one.",
        |s| {
            setup::ongoing(s, 0)?;
            s.producers.switch();
            setup::ongoing(s, 0)?;
            compare::log(s)?;
            s.producers.switch();
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)?;
            s.producers.switch();
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        },
    ),
    core(
        "lso/05",
        "abort-releases",
        ONE_TRANSACTION,
        KIP_98,
        "An abort releases the last stable offset as a commit does.",
        |s| {
            setup::complete(s, 0, Abort, 4)?;
            compare::log(s)
        },
    ),
    core(
        "lso/06",
        "refused-batch-holds-nothing",
        &[INIT_4, PRODUCE_11],
        "KIP-890 part 1: verification",
        "A batch that fails transaction verification leaves no open transaction.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            setup::empty(s, 0)?;
            partition::produce(s, 11, s.me(), 0)?;
            partition::produce_plain(s, 11, plain, 0)?;
            compare::log(s)
        },
    ),
    core(
        "lso/07",
        "per-partition",
        &[INIT_4, ADD_3, PRODUCE_11],
        KIP_98,
        "An open transaction holds only the partitions that it wrote to.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            setup::ongoing(s, 0)?;
            s.topics.select(1);
            coordinator::add(s, 3, s.me())?;
            partition::produce_plain(s, 11, plain, 0)?;
            compare::log(s)?;
            s.topics.select(0);
            compare::log(s)
        },
    ),
    core(
        "lso/08",
        "fence-releases",
        ONE_TRANSACTION,
        KIP_98,
        "InitProducerId from a new instance releases the last stable offset that the old one held.",
        |s| {
            setup::ongoing(s, 0)?;
            compare::log(s)?;
            coordinator::init(s)?;
            setup::settle(s)?;
            compare::log(s)
        },
    ),
];
