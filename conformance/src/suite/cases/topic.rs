//! Transactions on topics that are deleted, recreated, extended, truncated or compacted.

use super::*;
use crate::suite::context::{Abort, Commit};
use crate::suite::steps::{compare, coordinator, fetch, group, partition, setup, topics};

const DELETES: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_4, api!(DeleteTopics, 4)];
const GROWS: &[Need] = &[
    INIT_4,
    ADD_3,
    PRODUCE_11,
    END_4,
    api!(CreateTopics, 5),
    api!(CreatePartitions, 3),
];
const TRUNCATES: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_4, api!(DeleteRecords, 1)];

/// Opens a transaction on two topics, and deletes the second.
fn lose_second_topic(s: &mut TestContext) -> Outcome {
    let other = topics::create_other(s, &[])?;
    setup::ongoing(s, 0)?;
    topics::write_to(s, &other, 0)?;
    topics::delete(s, &other.topic)
}

/// Commits a transaction whose record has this sequence number, and compares the log before and after.
fn commit_next(s: &mut TestContext, sequence: i32) -> Outcome {
    coordinator::add(s, 3, s.me())?;
    compare::log(s)?;
    partition::produce(s, 11, s.me(), sequence)?;
    coordinator::end(s, 4, s.me(), Commit)?;
    setup::settle(s)?;
    compare::log(s)
}

/// Aborts one transaction and commits the next, both on the active partition and on `other`.
fn abort_then_commit(s: &mut TestContext, other: &fencepost_client::TopicPartition) -> Outcome {
    topics::write_to(s, other, 0)?;
    coordinator::end(s, 4, s.me(), Abort)?;
    coordinator::add(s, 3, s.me())?;
    topics::write_to(s, other, 2)?;
    topics::expect_delivered(s, other, &[])?;
    coordinator::end(s, 4, s.me(), Commit)?;
    setup::settle(s)?;
    // The aborted records and their marker have offsets 0 to 2.
    topics::expect_delivered(s, other, &[3, 4])
}

pub(super) const CASES: &[Case] = &[
    core(
        "topic/01",
        "commit-outlives-a-deleted-topic",
        DELETES,
        OBSERVED,
        "A transaction commits although one of its topics was deleted, and the next transaction can begin.",
        |s| {
            lose_second_topic(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            commit_next(s, 1)
        },
    ),
    core(
        "topic/02",
        "fence-outlives-a-deleted-topic",
        DELETES,
        OBSERVED,
        "A new instance aborts a transaction although one of its topics was deleted.",
        |s| {
            lose_second_topic(s)?;
            coordinator::init(s)?;
            commit_next(s, 0)
        },
    ),
    core(
        "topic/03",
        "recreated-topic-has-no-producer-state",
        DELETES,
        OBSERVED,
        "A recreated topic has none of the old one's sequence numbers or aborted transactions.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            setup::complete(s, 0, Abort, 4)?;
            partition::produce_plain(s, 11, plain, 0)?;
            partition::produce_plain(s, 11, plain, 1)?;
            topics::recreate(s)?;
            partition::produce_plain(s, 11, plain, 0)?;
            commit_next(s, 0)
        },
    ),
    core(
        "topic/04",
        "recreated-topic-has-no-open-transaction",
        DELETES,
        OBSERVED,
        "A transaction that was open on a deleted topic does not block consumers of a new topic with the same name.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            setup::ongoing(s, 0)?;
            topics::recreate(s)?;
            partition::produce_plain(s, 11, plain, 0)?;
            compare::log(s)
        },
    ),
    core(
        "topic/05",
        "new-partition-joins-a-transaction",
        GROWS,
        "KIP-98, KIP-195",
        "A partition that was created during a transaction takes part in it, and in the next.",
        |s| {
            setup::ongoing(s, 0)?;
            let added = topics::grow(s, 3)?;
            abort_then_commit(s, &added)?;
            compare::log(s)
        },
    )
    .at(Level::Full),
    core(
        "topic/06",
        "abort-outlives-its-first-record",
        TRUNCATES,
        "KIP-98, KIP-107",
        "After DeleteRecords has removed the first record of an aborted transaction, its other records stay hidden.",
        |s| {
            setup::ongoing(s, 0)?;
            partition::produce(s, 11, s.me(), 1)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            commit_next(s, 2)?;
            topics::delete_records(s, 1, &[(0, 1)])?;
            fetch::from_every_offset(s)
        },
    ),
    core(
        "topic/07",
        "emptied-partition",
        TRUNCATES,
        "KIP-107, KIP-360",
        "After DeleteRecords has emptied a partition, it can be fetched, and its producer continues.",
        |s| {
            setup::complete(s, 0, Abort, 4)?;
            compare::log(s)?;
            topics::delete_records(s, 1, &[(0, 2)])?;
            for timestamp in [fetch::EARLIEST, fetch::LATEST] {
                fetch::list_offsets(s, &[], timestamp, [2, 2])?;
            }
            fetch::from_every_offset(s)?;
            commit_next(s, 1)
        },
    ),
    core(
        "topic/08",
        "compacted-topic-with-log-append-time",
        ONE_TRANSACTION,
        "KIP-32, KIP-98",
        "Records and tombstones commit and abort on a compacted topic whose broker sets the timestamps.",
        |s| {
            let configs = [("cleanup.policy", "compact"), ("message.timestamp.type", "LogAppendTime")];
            let other = topics::create_other(s, &configs)?;
            setup::ongoing(s, 0)?;
            abort_then_commit(s, &other)
        },
    )
    .at(Level::Full),
    core(
        "topic/09",
        "pending-offset-of-a-deleted-topic",
        &[INIT_4, OFFSETS_3, STAGE_3, END_4, api!(DeleteTopics, 4)],
        OBSERVED,
        "A transaction commits although the topic of its offset was deleted, and a new topic of that name has no offset.",
        |s| {
            setup::empty(s, 0)?;
            group::offset_commit(s, 3)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            topics::recreate(s)?;
            // The group coordinator learns of the deletion asynchronously.
            group::await_no_offset(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::await_no_offset(s)
        },
    )
    .should()
    .at(Level::Full),
];
