//! What consumers request: any version, offset and isolation level, lookups by timestamp, and waiting for records.

use fencepost_client::TopicPartition;
use fencepost_spec::types::TransactionResult;

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::fetch::{self, LATEST, MAX_TIMESTAMP};
use crate::suite::steps::{compare, coordinator, partition, setup, topics};

const KIP_98: &str = "KIP-98: isolation levels";

fn wakes(s: &mut TestContext, result: TransactionResult) -> Outcome {
    setup::ongoing(s, 0)?;
    fetch::is_woken_by(s, |s| {
        coordinator::end(s, s.features.end_version(), s.me(), result)
    })?;
    compare::log(s)
}

pub(super) const CASES: &[Case] = &[
    core(
        "fetch/01",
        "every-offset-level-and-version",
        ONE_TRANSACTION,
        KIP_98,
        "From any offset, read_committed gets the stable records and their aborted transactions, and read_uncommitted all records and no such list.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            setup::ongoing(s, 0)?;
            s.producers.switch();
            setup::complete(s, 0, Commit, 4)?;
            s.producers.switch();
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            // The last stable offset stops before an open transaction, a plain record and another aborted transaction.
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 2)?;
            partition::produce_plain(s, 11, plain, 0)?;
            s.producers.switch();
            coordinator::add(s, 3, s.me())?;
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            setup::settle(s)?;
            fetch::from_every_offset(s)
        },
    ),
    core(
        "fetch/02",
        "list-offsets-at-both-levels",
        ONE_TRANSACTION,
        KIP_98,
        "ListOffsets finds a record of an open transaction only with read_uncommitted, whatever the timestamp.",
        |s| {
            let empty = [
                topics::create_other(s, &[])?,
                TopicPartition::new(s.topics.name(), 1),
            ];
            setup::ongoing(s, 0)?;
            fetch::list_offsets(s, &empty, LATEST, [0, 1])?;
            fetch::list_offsets(s, &empty, 0, [-1, 0])?;
            fetch::list_offsets(s, &empty, MAX_TIMESTAMP, [-1, 0])?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            fetch::list_offsets(s, &empty, LATEST, [2, 2])?;
            fetch::list_offsets(s, &empty, 0, [0, 0])
        },
    ),
    core(
        "fetch/03",
        "commit-wakes-a-waiting-fetch",
        ONE_TRANSACTION,
        OBSERVED,
        "A Fetch that waits behind an open transaction returns when the transaction commits.",
        |s| wakes(s, Commit),
    )
    .should(),
    core(
        "fetch/04",
        "abort-wakes-a-waiting-fetch",
        ONE_TRANSACTION,
        OBSERVED,
        "A Fetch that waits behind an open transaction returns when the transaction aborts.",
        |s| wakes(s, Abort),
    )
    .should()
    .at(Level::Full),
    core(
        "fetch/05",
        "open-transaction-does-not-end-a-wait",
        ONE_TRANSACTION,
        OBSERVED,
        "The records of an open transaction do not end the wait of a read_committed Fetch.",
        |s| {
            setup::ongoing(s, 0)?;
            fetch::waits_for_open_transaction(s)
        },
    )
    .should()
    .at(Level::Full),
];
