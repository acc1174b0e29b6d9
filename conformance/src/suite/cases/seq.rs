//! Sequences of a producer at one partition.

use fencepost_spec::types::{Identity, ProducerEpoch};

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, partition, setup};

const KIP_98: &str = "KIP-98: idempotent producer";
const KIP_360: &str = "KIP-360: an idempotent producer bumps its own epoch";
const IDEMPOTENT: &[Need] = &[INIT_4, PRODUCE_11];

/// Sends an idempotent producer's batches, each with an epoch and a sequence number, and compares the log.
fn write(s: &mut TestContext, producer: Identity, batches: &[(i16, i32)]) -> Outcome {
    for &(epoch, sequence) in batches {
        let who = Identity::new(producer.producer_id, ProducerEpoch(epoch));
        partition::produce_plain(s, 11, who, sequence)?;
    }
    compare::log(s)
}

/// Starts an idempotent producer, and writes its batches.
fn idempotent(s: &mut TestContext, batches: &[(i16, i32)]) -> Outcome {
    let producer = coordinator::init_idempotent(s)?;
    write(s, producer, batches)
}

pub(super) const CASES: &[Case] = &[
    core(
        "seq/01",
        "in-order-batches-are-appended",
        ONE_TRANSACTION,
        KIP_98,
        "Batches in sequence are appended one after the other.",
        |s| {
            setup::ongoing(s, 0)?;
            for sequence in 1..=5 {
                partition::produce(s, 11, s.me(), sequence)?;
            }
            compare::log(s)
        },
    ),
    core(
        "seq/02",
        "gap-is-refused",
        ONE_TRANSACTION,
        KIP_98,
        "A batch past the next sequence returns OUT_OF_ORDER_SEQUENCE_NUMBER and appends nothing.",
        |s| {
            setup::ongoing(s, 0)?;
            partition::produce(s, 11, s.me(), 2)?;
            partition::produce(s, 11, s.me(), 1)?;
            compare::log(s)
        },
    ),
    core(
        "seq/03",
        "retry-returns-original-offset",
        ONE_TRANSACTION,
        KIP_98,
        "A retried batch returns NONE with its original offset and is not appended again.",
        |s| {
            setup::ongoing(s, 0)?;
            partition::produce(s, 11, s.me(), 1)?;
            partition::produce(s, 11, s.me(), 0)?;
            partition::produce(s, 11, s.me(), 1)?;
            compare::log(s)
        },
    ),
    core(
        "seq/04",
        "five-batches-are-remembered",
        ONE_TRANSACTION,
        KIP_98,
        "The last five batches are recognised; the one before them is out of order.",
        |s| {
            setup::ongoing(s, 0)?;
            for sequence in 1..=5 {
                partition::produce(s, 11, s.me(), sequence)?;
            }
            partition::produce(s, 11, s.me(), 1)?;
            partition::produce(s, 11, s.me(), 0)?;
            compare::log(s)
        },
    ),
    core(
        "seq/05",
        "sequences-are-per-partition",
        ONE_TRANSACTION,
        KIP_98,
        "Sequence numbers are per partition.",
        |s| {
            setup::ongoing(s, 0)?;
            partition::produce(s, 11, s.me(), 1)?;
            s.topics.select(1);
            setup::begin(s)?;
            compare::log(s)?;
            s.topics.select(0);
            partition::produce(s, 11, s.me(), 2)?;
            compare::log(s)
        },
    ),
    core(
        "seq/06",
        "new-epoch-starts-at-zero",
        ONE_TRANSACTION,
        "KIP-98, KIP-360",
        "After InitProducerId bumps the epoch, sequences must restart at 0.",
        |s| {
            setup::complete(s, 0, Commit, 4)?;
            coordinator::init(s)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 1)?;
            partition::produce(s, 11, s.me(), 0)?;
            compare::log(s)
        },
    ),
    core(
        "seq/07",
        "same-epoch-goes-on-after-commit",
        ONE_TRANSACTION,
        "KIP-98: only InitProducerId bumps the epoch",
        "After EndTxn v4, sequences continue into the next transaction.",
        |s| {
            setup::complete(s, 0, Commit, 4)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 2)?;
            partition::produce(s, 11, s.me(), 1)?;
            compare::log(s)
        },
    ),
    core(
        "seq/08",
        "v5-end-starts-at-zero",
        ONE_V5,
        "KIP-890: epoch bump at EndTxn",
        "After EndTxn v5, sequences must restart at 0.",
        |s| {
            setup::complete(s, 0, Abort, 5)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 1)?;
            partition::produce(s, 11, s.me(), 0)?;
            compare::log(s)
        },
    ),
    core(
        "seq/09",
        "first-sequence-of-v12-is-zero",
        &[INIT_4, PRODUCE_12, TV1],
        "KIP-890: no state, sequence 0",
        "A producer that the partition does not know must begin at 0 with Produce v12.",
        |s| {
            setup::empty(s, 0)?;
            partition::produce(s, 12, s.me(), 5)?;
            compare::log(s)
        },
    ),
    core(
        "seq/10",
        "first-sequence-of-v11-may-be-any",
        &[INIT_4, ADD_3, PRODUCE_11],
        OBSERVED,
        "A producer that the partition does not know may begin anywhere with Produce v11.",
        |s| {
            setup::empty(s, 0)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 5)?;
            partition::produce(s, 11, s.me(), 6)?;
            compare::log(s)
        },
    )
    .should().at(Level::Full),
    core(
        "seq/11",
        "idempotent-producer-without-transaction",
        &[INIT_4, PRODUCE_11],
        KIP_98,
        "Sequence and duplicate checks also apply without a transactional ID.",
        |s| {
            let me = coordinator::init_idempotent(s)?;
            partition::produce_plain(s, 11, me, 0)?;
            partition::produce_plain(s, 11, me, 2)?;
            partition::produce_plain(s, 11, me, 1)?;
            partition::produce_plain(s, 11, me, 1)?;
            compare::log(s)
        },
    ),
    core(
        "seq/12",
        "retry-after-commit-returns-original-offset",
        ONE_TRANSACTION,
        OBSERVED,
        "A late retry of a committed batch at the same epoch, inside the next transaction, returns NONE with its first \
         offset, or is rejected as a reused sequence. It appends nothing.",
        |s| {
            setup::complete(s, 0, Commit, 4)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 0)?;
            compare::log(s)
        },
    )
    .should().at(Level::Full),
    core(
        "seq/13",
        "retry-after-commit-outside-a-transaction",
        ONE_TRANSACTION,
        OBSERVED,
        "A late retry of a committed batch outside any transaction is verified before it is found to \
         be a duplicate: TRANSACTION_ABORTABLE, and nothing is appended.",
        |s| {
            setup::complete(s, 0, Commit, 4)?;
            partition::produce(s, 11, s.me(), 0)?;
            compare::transaction(s)?;
            compare::log(s)
        },
    )
    .should().at(Level::Full),
    core(
        "seq/14",
        "v12-retry-after-commit-opens-a-transaction",
        &[INIT_4, ADD_3, PRODUCE_11, PRODUCE_12, END_4, TV1],
        OBSERVED,
        "A late Produce v12 of a batch that EndTxn v4 committed is added before it is found to be a \
         duplicate or a reused sequence: nothing is appended, and the coordinator has a transaction open.",
        |s| {
            setup::complete(s, 0, Commit, 4)?;
            partition::produce(s, 12, s.me(), 0)?;
            compare::transaction(s)?;
            compare::log(s)
        },
    )
    .should()
    .at(Level::Full),
    core(
        "seq/16",
        "idempotent-bump-starts-at-zero",
        IDEMPOTENT,
        KIP_360,
        "At a new epoch, sequence numbers restart at 0, and only that epoch's batches count as duplicates.",
        |s| idempotent(s, &[(0, 0), (0, 1), (1, 0), (1, 0), (1, 1), (3, 0)]),
    ),
    core(
        "seq/17",
        "idempotent-bump-rejects-other-sequences",
        IDEMPOTENT,
        KIP_360,
        "A new epoch that does not start at sequence 0 is rejected, and the old epoch stays valid.",
        |s| idempotent(s, &[(0, 0), (1, 1), (0, 1), (1, 0), (1, 2)]),
    ),
    core(
        "seq/18",
        "idempotent-bump-fences-the-old-epoch",
        IDEMPOTENT,
        KIP_360,
        "After a batch at a new epoch, the old epoch's new and retried batches return INVALID_PRODUCER_EPOCH.",
        |s| idempotent(s, &[(0, 0), (1, 0), (0, 1), (0, 0), (1, 1)]),
    ),
    core(
        "seq/19",
        "idempotent-five-batches-are-remembered",
        IDEMPOTENT,
        KIP_98,
        "An idempotent producer's last five batches are recognised; the one before them is out of order.",
        |s| idempotent(s, &[0, 1, 2, 3, 4, 5, 1, 0, 6].map(|sequence| (0, sequence))),
    ),
    core(
        "seq/20",
        "idempotent-state-is-per-producer-and-partition",
        IDEMPOTENT,
        KIP_360,
        "An epoch and its sequence numbers affect neither another producer nor another partition.",
        |s| {
            let first = coordinator::init_idempotent(s)?;
            write(s, first, &[(0, 0), (1, 0)])?;
            idempotent(s, &[(0, 0), (0, 1)])?;
            s.topics.select(1);
            write(s, first, &[(0, 0), (0, 1), (1, 0)])
        },
    ),
    core(
        "seq/21",
        "idempotent-highest-epoch",
        IDEMPOTENT,
        KIP_360,
        "An idempotent producer may use epoch 32767, which fences epoch 32766.",
        |s| {
            let (max, below) = (i16::MAX, i16::MAX - 1);
            idempotent(s, &[(0, 0), (below, 0), (max, 0), (max, 0), (below, 1), (max, 1)])
        },
    ),
    core(
        "seq/22",
        "idempotent-sequence-wraps",
        IDEMPOTENT,
        OBSERVED,
        "An idempotent producer that the partition does not know may begin anywhere, and 0 follows the highest sequence number.",
        |s| {
            let max = i32::MAX;
            idempotent(s, &[max - 1, max, 1, 0, max, 1].map(|sequence| (0, sequence)))
        },
    )
    .should()
    .at(Level::Full),
    core(
        "seq/23",
        "pipelined-batches",
        ONE_TRANSACTION,
        KIP_98,
        "Five batches that are sent without waiting for responses are appended in order, and their retries are recognised.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            partition::produce_plain(s, 11, plain, 0)?;
            for _ in 0..2 {
                partition::produce_pipelined(s, 11, plain, 1, false)?;
            }
            // The first batch of the second transaction must be verified, and the others must not overtake it.
            setup::complete(s, 0, Commit, 4)?;
            coordinator::add(s, 3, s.me())?;
            partition::produce_pipelined(s, 11, s.me(), 1, true)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        },
    ),
];
