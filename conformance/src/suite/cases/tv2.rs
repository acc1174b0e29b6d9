//! What KIP-890 changed: verification, implicit adds, a new epoch for every transaction.

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, partition, setup};

const PART_1: &str = "KIP-890 part 1: verification";
const PART_2: &str = "KIP-890 part 2: transaction.version 2";

pub(super) const CASES: &[Case] = &[
    core("tv2/01", "unadded-partition-v11", &[INIT_4, PRODUCE_11], PART_1,
        "Produce v11 to a partition outside the transaction returns TRANSACTION_ABORTABLE, appends nothing.",
        |s| {
            setup::empty(s, 1)?;
            partition::produce(s, 11, s.me(), 0)?;
            compare::log(s)
        }),
    core("tv2/02", "unadded-partition-v10", &[INIT_4, api!(Produce, 10)], PART_1,
        "Produce v10 to a partition outside the transaction returns INVALID_TXN_STATE.",
        |s| {
            setup::empty(s, 1)?;
            partition::produce(s, 10, s.me(), 0)?;
            compare::log(s)
        }),
    core("tv2/03", "unadded-second-partition", ONE_TRANSACTION, PART_1,
        "An open transaction does not cover a partition that was not added.",
        |s| {
            setup::ongoing(s, 1)?;
            s.topics.select(1);
            partition::produce(s, 11, s.me(), 0)?;
            compare::log(s)
        }),
    core("tv2/04", "epoch-bump-on-every-end", ONE_TV2, PART_2,
        "Under TV2 every EndTxn bumps the epoch, and the next transaction begins at sequence 0.",
        |s| {
            setup::empty(s, 0)?;
            for result in [Commit, Abort, Commit] {
                partition::produce(s, 12, s.me(), 0)?;
                partition::produce(s, 12, s.me(), 1)?;
                coordinator::end(s, 5, s.me(), result)?;
                setup::settle(s)?;
                compare::log(s)?;
            }
            Ok(())
        }),
    core("tv2/05", "produce-v12-adds-by-itself", &[INIT_4, PRODUCE_12, TV1], PART_2,
        "Produce v12 begins the transaction and adds its partition.",
        |s| {
            setup::empty(s, 0)?;
            partition::produce(s, 12, s.me(), 0)?;
            compare::transaction(s)?;
            s.topics.select(1);
            partition::produce(s, 12, s.me(), 0)?;
            compare::transaction(s)
        }),
    core("tv2/06", "late-produce-does-not-join-the-next", ONE_TV2, "KIP-890: hanging transactions",
        "A late batch of an ended transaction is rejected, and nothing of it is in the next one.",
        |s| {
            setup::empty(s, 0)?;
            partition::produce(s, 12, s.me(), 0)?;
            let before = s.me();
            coordinator::end(s, 5, before, Commit)?;
            setup::settle(s)?;
            partition::produce(s, 12, before, 1)?;
            partition::produce(s, 12, s.me(), 0)?;
            partition::produce(s, 12, before, 1)?;
            coordinator::end(s, 5, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        }),
    core("tv2/07", "late-produce-leaves-nothing-open", ONE_TV2, "KIP-890: hanging transactions",
        "A late batch after the end leaves neither a transaction nor a held last stable offset.",
        |s| {
            setup::empty(s, 0)?;
            partition::produce(s, 12, s.me(), 0)?;
            let before = s.me();
            coordinator::end(s, 5, before, Abort)?;
            setup::settle(s)?;
            partition::produce(s, 12, before, 1)?;
            compare::transaction(s)?;
            compare::log(s)
        }),
    core("tv2/08", "next-transaction-at-once", ONE_TV2, PART_2,
        "The next transaction may begin before the markers of the last one are written.",
        |s| {
            setup::empty(s, 0)?;
            for _ in 0..5 {
                partition::produce(s, 12, s.me(), 0)?;
                coordinator::end(s, 5, s.me(), Commit)?;
            }
            setup::settle(s)?;
            compare::log(s)
        }),
    core("tv2/09", "v12-wrong-identities", &[INIT_4, PRODUCE_12, TV1], PART_2,
        "Produce v12 with another epoch or producer ID neither adds nor appends.",
        |s| {
            setup::empty(s, 1)?;
            partition::produce(s, 12, s.at(0), 0)?;
            partition::produce(s, 12, s.unassigned(), 0)?;
            compare::transaction(s)?;
            compare::log(s)
        }),
    core("tv2/10", "end-v4-does-not-bump", ONE_TRANSACTION, OBSERVED,
        "The request version selects the protocol, not the feature level: EndTxn v4 keeps the epoch.",
        |s| {
            setup::complete(s, 1, Commit, 4)?;
            compare::transaction(s)?;
            compare::log(s)
        }).should().at(Level::Full),
    core("tv2/11", "end-v5-bumps", ONE_V5, OBSERVED,
        "The request version selects the protocol, not the feature level: EndTxn v5 bumps the epoch.",
        |s| {
            setup::complete(s, 1, Commit, 5)?;
            compare::transaction(s)?;
            compare::log(s)
        }).should().at(Level::Full),
    core("tv2/12", "empty-abort-does-not-touch-partitions", &[INIT_4, END_5, TV1], PART_2,
        "An empty abort writes no marker.",
        |s| {
            setup::empty(s, 0)?;
            coordinator::end(s, 5, s.me(), Abort)?;
            setup::settle(s)?;
            compare::log(s)
        }),
    core("tv2/13", "next-add-at-once", ONE_TRANSACTION, "KIP-98: CONCURRENT_TRANSACTIONS",
        "AddPartitionsToTxn right after EndTxn may return CONCURRENT_TRANSACTIONS, and eventually succeeds.",
        |s| {
            setup::empty(s, 0)?;
            for sequence in 0..5 {
                coordinator::add(s, 3, s.me())?;
                partition::produce(s, 11, s.me(), sequence)?;
                coordinator::end(s, 4, s.me(), Commit)?;
            }
            setup::settle(s)?;
            compare::log(s)
        }),
    core("tv2/14", "plain-batch-inside-a-transaction", &[INIT_4, ADD_3, PRODUCE_11], "KAFKA-14916",
        "A batch without the transactional flag is rejected while its producer has a transaction open.",
        |s| {
            setup::ongoing(s, 1)?;
            partition::produce_plain(s, 11, s.me(), 1)?;
            compare::log(s)
        }),
    core("tv2/15", "v12-newer-epoch", ONE_TV2, "KIP-890 part 2: implicit add",
        "Produce v12 with an unassigned epoch is rejected, begins no transaction and does not affect the producer.",
        |s| {
            setup::empty(s, 1)?;
            partition::produce(s, 12, s.at(7), 0)?;
            compare::transaction(s)?;
            partition::produce(s, 12, s.me(), 0)?;
            coordinator::end(s, 5, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        }),
    core("tv2/16", "v12-older-epoch", ONE_TV2, "KIP-890 part 2: implicit add",
        "Produce v12 with an older epoch is rejected, begins no transaction and does not affect the producer.",
        |s| {
            setup::empty(s, 1)?;
            partition::produce(s, 12, s.at(0), 0)?;
            compare::transaction(s)?;
            partition::produce(s, 12, s.me(), 0)?;
            coordinator::end(s, 5, s.me(), Commit)?;
            setup::settle(s)?;
            compare::log(s)
        }),
];
