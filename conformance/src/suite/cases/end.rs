//! EndTxn: the decision tables of v0 to v4 and of v5, cell by cell.

use super::*;
use crate::suite::context::{Abort, Commit, Outcome, TestContext};
use crate::suite::steps::{compare, coordinator, partition, setup};
use fencepost_spec::types::TransactionResult;

const KIP_98: &str = "KIP-98: EndTxn";
const KIP_890: &str = "KIP-890 part 2: EndTxn v5";

/// Sends one result at each epoch around the stored one, the valid epoch last.
fn every_epoch(s: &mut TestContext, version: i16, verb: TransactionResult) -> Outcome {
    let stored = s.me().producer_epoch.0;
    coordinator::end(s, version, s.unassigned(), verb)?;
    coordinator::end(s, version, s.at(stored + 1), verb)?;
    for epoch in 0..stored {
        coordinator::end(s, version, s.at(epoch), verb)?;
    }
    coordinator::end(s, version, s.at(stored), verb)?;
    setup::settle(s)?;
    compare::transaction(s)
}

/// A transaction ended by `done`, then `verb` with every epoch around.
fn complete(
    s: &mut TestContext,
    version: i16,
    done: TransactionResult,
    verb: TransactionResult,
) -> Outcome {
    setup::complete(s, 2, done, version)?;
    every_epoch(s, version, verb)?;
    compare::log(s)
}

/// A transaction ended by `done`; the same request again, then the other verb.
fn again(s: &mut TestContext, version: i16, done: TransactionResult) -> Outcome {
    setup::ongoing(s, 2)?;
    let before = s.me();
    coordinator::end(s, version, before, done)?;
    setup::settle(s)?;
    coordinator::end(s, version, before, done)?;
    coordinator::end(s, version, before, opposite(done))?;
    setup::settle(s)?;
    compare::log(s)
}

const fn opposite(result: TransactionResult) -> TransactionResult {
    match result {
        Commit => Abort,
        Abort => Commit,
    }
}

/// Sends requests while a commit or abort is pending.
fn pending(s: &mut TestContext, version: i16, done: TransactionResult) -> Outcome {
    setup::ongoing(s, 2)?;
    partition::hold_markers(s)?;
    let before = s.me();
    coordinator::end(s, version, before, done)?;
    for verb in [Commit, Abort] {
        for epoch in [1, 2, 3] {
            coordinator::end(s, version, s.at(epoch), verb)?;
        }
        coordinator::end(s, version, s.unassigned(), verb)?;
    }
    Ok(())
}

const HELD: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_4, MARKERS_1];
const HELD_V5: &[Need] = &[INIT_4, ADD_3, PRODUCE_11, END_5, MARKERS_1, TV1];

pub(super) const CASES: &[Case] = &[
    core(
        "end/01",
        "v4-no-mapping",
        &[END_4],
        KIP_98,
        "An uninitialised transactional ID returns INVALID_PRODUCER_ID_MAPPING.",
        |s| coordinator::end(s, 4, s.unassigned(), Commit),
    ),
    core(
        "end/02",
        "v4-empty-commit",
        &[INIT_4, END_4],
        KIP_98,
        "A commit in state Empty returns INVALID_TXN_STATE.",
        |s| {
            setup::empty(s, 2)?;
            every_epoch(s, 4, Commit)
        },
    ),
    core(
        "end/03",
        "v4-empty-abort",
        &[INIT_4, END_4],
        KIP_98,
        "An abort in state Empty returns INVALID_TXN_STATE.",
        |s| {
            setup::empty(s, 2)?;
            every_epoch(s, 4, Abort)
        },
    ),
    core(
        "end/04",
        "v4-ongoing-commit",
        ONE_TRANSACTION,
        KIP_98,
        "Only the current producer ID and epoch can commit; the epoch is not bumped.",
        |s| {
            setup::ongoing(s, 2)?;
            every_epoch(s, 4, Commit)?;
            compare::log(s)
        },
    ),
    core(
        "end/05",
        "v4-ongoing-abort",
        ONE_TRANSACTION,
        KIP_98,
        "Only the current producer ID and epoch can abort; the epoch is not bumped.",
        |s| {
            setup::ongoing(s, 2)?;
            every_epoch(s, 4, Abort)?;
            compare::log(s)
        },
    ),
    core(
        "end/06",
        "v4-retry-same-result-ok",
        ONE_TRANSACTION,
        KIP_98,
        "After a commit, a retry returns NONE and an abort INVALID_TXN_STATE.",
        |s| again(s, 4, Commit),
    ),
    core(
        "end/07",
        "v4-retry-opposite-result-invalid-state",
        ONE_TRANSACTION,
        KIP_98,
        "After an abort, a retry returns NONE and a commit INVALID_TXN_STATE.",
        |s| again(s, 4, Abort),
    ),
    core(
        "end/08",
        "v4-committed-then-commit",
        ONE_TRANSACTION,
        KIP_98,
        "CompleteCommit, commit: NONE for the current epoch only.",
        |s| complete(s, 4, Commit, Commit),
    ),
    core(
        "end/09",
        "v4-committed-then-abort",
        ONE_TRANSACTION,
        KIP_98,
        "CompleteCommit, abort: INVALID_TXN_STATE for the current epoch.",
        |s| complete(s, 4, Commit, Abort),
    ),
    core(
        "end/10",
        "v4-aborted-then-abort",
        ONE_TRANSACTION,
        KIP_98,
        "CompleteAbort, abort: NONE for the current epoch only.",
        |s| complete(s, 4, Abort, Abort),
    ),
    core(
        "end/11",
        "v4-aborted-then-commit",
        ONE_TRANSACTION,
        KIP_98,
        "CompleteAbort, commit: INVALID_TXN_STATE for the current epoch.",
        |s| complete(s, 4, Abort, Commit),
    ),
    core(
        "end/12",
        "old-versions-know-no-fenced",
        &[INIT_4, ADD_3, PRODUCE_11, api!(EndTxn, 1), END_4],
        "KIP-588: PRODUCER_FENCED since v2",
        "A fenced producer gets INVALID_PRODUCER_EPOCH below v2, and PRODUCER_FENCED from v2.",
        |s| {
            setup::ongoing(s, 1)?;
            for version in 0..=4 {
                coordinator::end(s, version, s.at(0), Commit)?;
            }
            Ok(())
        },
    ),
    core(
        "end/13",
        "v5-no-mapping",
        &[END_5, TV1],
        KIP_890,
        "An uninitialised transactional ID returns INVALID_PRODUCER_ID_MAPPING.",
        |s| coordinator::end(s, 5, s.unassigned(), Abort),
    ),
    core(
        "end/14",
        "v5-empty-commit",
        &[INIT_4, END_5, TV1],
        KIP_890,
        "A commit in state Empty returns INVALID_TXN_STATE.",
        |s| {
            setup::empty(s, 2)?;
            every_epoch(s, 5, Commit)
        },
    ),
    core(
        "end/15",
        "v5-empty-abort",
        &[INIT_4, END_5, TV1],
        KIP_890,
        "An abort in state Empty bumps the epoch, because the client cannot know whether a transaction began.",
        |s| {
            setup::empty(s, 2)?;
            every_epoch(s, 5, Abort)?;
            compare::log(s)
        },
    ),
    core(
        "end/16",
        "v5-ongoing-commit",
        ONE_V5,
        KIP_890,
        "Only the current epoch commits; response and marker carry the bumped epoch.",
        |s| {
            setup::ongoing(s, 2)?;
            every_epoch(s, 5, Commit)?;
            compare::log(s)
        },
    ),
    core(
        "end/17",
        "v5-ongoing-abort",
        ONE_V5,
        KIP_890,
        "Only the current epoch aborts; response and marker carry the bumped epoch.",
        |s| {
            setup::ongoing(s, 2)?;
            every_epoch(s, 5, Abort)?;
            compare::log(s)
        },
    ),
    core(
        "end/18",
        "v5-committed-then-commit",
        ONE_V5,
        KIP_890,
        "CompleteCommit, commit: NONE for the previous epoch (a retry), INVALID_TXN_STATE for the current one, otherwise \
         PRODUCER_FENCED.",
        |s| complete(s, 5, Commit, Commit),
    ),
    core(
        "end/19",
        "v5-committed-then-abort",
        ONE_V5,
        KIP_890,
        "CompleteCommit, abort: INVALID_TXN_STATE for the previous epoch; the current one aborts an empty transaction.",
        |s| complete(s, 5, Commit, Abort),
    ),
    core(
        "end/20",
        "v5-aborted-then-abort",
        ONE_V5,
        KIP_890,
        "CompleteAbort, abort: NONE for the previous epoch (a retry); the current one aborts an empty transaction.",
        |s| complete(s, 5, Abort, Abort),
    ),
    core(
        "end/21",
        "v5-aborted-then-commit",
        ONE_V5,
        "KIP-890 part 2; KAFKA-20785 is not in 4.4.0",
        "CompleteAbort, commit: INVALID_TXN_STATE for both the previous and the current epoch.",
        |s| complete(s, 5, Abort, Commit),
    ),
    core(
        "end/22",
        "v5-retry-of-a-commit",
        ONE_V5,
        KIP_890,
        "A retried commit returns NONE with the same producer ID and epoch; an abort is rejected.",
        |s| again(s, 5, Commit),
    ),
    core(
        "end/23",
        "v5-retry-of-an-abort",
        ONE_V5,
        KIP_890,
        "A retried abort returns NONE with the same producer ID and epoch; a commit is rejected.",
        |s| again(s, 5, Abort),
    ),
    core(
        "end/24",
        "v5-retry-of-an-empty-abort",
        &[INIT_4, END_5, TV1],
        KIP_890,
        "A retried abort of an empty transaction returns NONE without another epoch bump.",
        |s| {
            setup::empty(s, 1)?;
            let before = s.me();
            coordinator::end(s, 5, before, Abort)?;
            setup::settle(s)?;
            coordinator::end(s, 5, before, Abort)?;
            coordinator::end(s, 5, before, Commit)
        },
    ),
    core(
        "end/25",
        "v4-pending-commit",
        HELD,
        KIP_98,
        "While a commit is pending, EndTxn checks the producer ID and epoch, then returns CONCURRENT_TRANSACTIONS.",
        |s| pending(s, 4, Commit),
    )
    .at(Level::Fault),
    core(
        "end/26",
        "v4-pending-abort",
        HELD,
        KIP_98,
        "While an abort is pending, EndTxn checks the producer ID and epoch, then returns CONCURRENT_TRANSACTIONS.",
        |s| pending(s, 4, Abort),
    )
    .at(Level::Fault),
    core(
        "end/27",
        "v5-pending-commit",
        HELD_V5,
        "KAFKA-18464, KAFKA-18660: a pending transition is checked first",
        "While a commit is pending every EndTxn v5 returns CONCURRENT_TRANSACTIONS.",
        |s| pending(s, 5, Commit),
    )
    .at(Level::Fault),
    core(
        "end/28",
        "v5-pending-abort",
        HELD_V5,
        "KAFKA-18464, KAFKA-18660: a pending transition is checked first",
        "While an abort is pending every EndTxn v5 returns CONCURRENT_TRANSACTIONS.",
        |s| pending(s, 5, Abort),
    )
    .at(Level::Fault),
    core(
        "end/29",
        "v4-after-the-timer",
        &[INIT_4, ADD_3, PRODUCE_11, END_4, DESCRIBE_0],
        "KAFKA-6119: a timeout fences the producer",
        "After a transaction timeout, EndTxn v4 returns PRODUCER_FENCED.",
        |s| {
            coordinator::init_with_timeout(s, 3000)?;
            setup::begin(s)?;
            setup::await_time_out(s)?;
            compare::log(s)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            coordinator::end(s, 4, s.me(), Abort)?;
            compare::log(s)
        },
    )
    .at(Level::Slow),
    core(
        "end/30",
        "v5-after-the-timer",
        &[INIT_4, ADD_3, PRODUCE_11, END_5, TV1, DESCRIBE_0],
        "KAFKA-19367: a timeout bumps the epoch once",
        "After a transaction timeout, EndTxn v5 treats an abort as a retry and rejects a commit.",
        |s| {
            coordinator::init_with_timeout(s, 3000)?;
            setup::begin(s)?;
            setup::await_time_out(s)?;
            let owner = s.me();
            coordinator::end(s, 5, owner, Commit)?;
            coordinator::end(s, 5, owner, Abort)?;
            compare::log(s)
        },
    )
    .at(Level::Slow),
    core(
        "end/31",
        "another-ids-identity",
        ONE_TRANSACTION,
        KIP_98,
        "EndTxn with another transactional ID's producer ID returns INVALID_PRODUCER_ID_MAPPING and has no effect.",
        |s| {
            setup::ongoing(s, 0)?;
            let other = s.me();
            s.producers.switch();
            setup::ongoing(s, 0)?;
            coordinator::end(s, 4, other, Commit)?;
            compare::log(s)
        },
    ),
];
