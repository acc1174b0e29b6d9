//! Visibility for read_committed consumers.

use super::*;
use crate::suite::context::{Abort, Commit, Outcome, TestContext};
use crate::suite::steps::{compare, coordinator, group, partition, setup};
use fencepost_spec::types::TransactionResult;
use kafka_protocol::messages::ApiKey;

const KIP_98: &str = "KIP-98: read_committed";

fn one(s: &mut TestContext, result: TransactionResult) -> Outcome {
    setup::ongoing(s, 0)?;
    partition::produce(s, 11, s.me(), 1)?;
    compare::log(s)?;
    coordinator::end(s, s.features.end_version(), s.me(), result)?;
    setup::settle(s)?;
    compare::log(s)
}

/// Two transactions on one partition: the first ID opens first, the second ends first.
fn overlapping(
    s: &mut TestContext,
    first: TransactionResult,
    second: TransactionResult,
) -> Outcome {
    let plain = coordinator::init_idempotent(s)?;
    setup::ongoing(s, 0)?;
    s.producers.switch();
    setup::ongoing(s, 0)?;
    partition::produce_plain(s, 11, plain, 0)?;
    s.producers.switch();
    partition::produce(s, 11, s.me(), 1)?;
    compare::log(s)?;
    s.producers.switch();
    coordinator::end(s, s.features.end_version(), s.me(), second)?;
    setup::settle(s)?;
    compare::log(s)?;
    s.producers.switch();
    coordinator::end(s, s.features.end_version(), s.me(), first)?;
    setup::settle(s)?;
    compare::log(s)
}

/// Three transactions of one ID, one after the other.
fn in_a_row(s: &mut TestContext, results: [TransactionResult; 3]) -> Outcome {
    setup::empty(s, 0)?;
    let (mut sequence, version) = (0, s.features.end_version());
    for result in results {
        coordinator::add(s, 3, s.me())?;
        partition::produce(s, 11, s.me(), sequence)?;
        coordinator::end(s, version, s.me(), result)?;
        setup::settle(s)?;
        compare::log(s)?;
        sequence = if version >= 5 { 0 } else { sequence + 1 };
    }
    Ok(())
}

/// Aborts a transaction and commits the next, in the `nth` version of each request that the broker supports.
fn in_versions(s: &mut TestContext, nth: usize) -> Outcome {
    let version = |key, versions| {
        let supported = s.features.supported(key, versions);
        supported[nth % supported.len()]
    };
    let init = version(ApiKey::InitProducerId, 0..=5);
    let add = version(ApiKey::AddPartitionsToTxn, 0..=3);
    let produce = version(ApiKey::Produce, 3..=11);
    let add_offsets = version(ApiKey::AddOffsetsToTxn, 0..=4);
    let commit_offset = version(ApiKey::TxnOffsetCommit, 0..=4);
    let end = version(ApiKey::EndTxn, 0..=4);
    coordinator::init_version(s, init, None)?;
    for (sequence, result) in (0..).zip([Abort, Commit]) {
        coordinator::add(s, add, s.me())?;
        partition::produce(s, produce, s.me(), sequence)?;
        coordinator::add_offsets(s, add_offsets, s.me())?;
        let offset = s.producers.next_payload();
        group::txn_offset_commit(s, commit_offset, s.me(), offset)?;
        coordinator::end(s, end, s.me(), result)?;
        setup::settle(s)?;
        group::fetch_offset(s, true)?;
    }
    compare::log(s)
}

pub(super) const CASES: &[Case] = &[
    core(
        "visible/01",
        "committed-is-delivered",
        ONE_TRANSACTION,
        KIP_98,
        "Records are hidden while the transaction is open and delivered once it is committed.",
        |s| one(s, Commit),
    ),
    core(
        "visible/02",
        "aborted-hidden-read-committed",
        ONE_TRANSACTION,
        KIP_98,
        "Aborted records are never delivered; the transaction is on the aborted list.",
        |s| one(s, Abort),
    ),
    core(
        "visible/03",
        "overlapping-commit-commit",
        ONE_TRANSACTION,
        KIP_98,
        "Overlapping transactions, both committed.",
        |s| overlapping(s, Commit, Commit),
    ),
    core(
        "visible/04",
        "overlapping-abort-commit",
        ONE_TRANSACTION,
        KIP_98,
        "Overlapping transactions, the first one aborted.",
        |s| overlapping(s, Abort, Commit),
    ),
    core(
        "visible/05",
        "overlapping-commit-abort",
        ONE_TRANSACTION,
        KIP_98,
        "Overlapping transactions, the second one aborted.",
        |s| overlapping(s, Commit, Abort),
    ),
    core(
        "visible/06",
        "aborted-list-complete",
        ONE_TRANSACTION,
        KIP_98,
        "Overlapping transactions, both aborted: both are listed, with their first offsets.",
        |s| overlapping(s, Abort, Abort),
    ),
    core(
        "visible/07",
        "abort-then-commit-of-one-id",
        ONE_TRANSACTION,
        KIP_98,
        "An abort hides only its own records, not those that the producer commits later.",
        |s| in_a_row(s, [Abort, Commit, Abort]),
    ),
    core(
        "visible/08",
        "commit-then-abort-of-one-id",
        ONE_TRANSACTION,
        KIP_98,
        "An abort does not affect an earlier commit.",
        |s| in_a_row(s, [Commit, Abort, Commit]),
    ),
    core(
        "visible/09",
        "two-partitions-one-verdict",
        ONE_TRANSACTION,
        KIP_98,
        "Both partitions of a transaction show the same outcome.",
        |s| {
            setup::ongoing(s, 0)?;
            s.topics.select(1);
            setup::begin(s)?;
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            setup::settle(s)?;
            compare::log(s)?;
            s.topics.select(0);
            compare::log(s)
        },
    ),
    core(
        "visible/10",
        "plain-records-below-the-open-transaction",
        &[INIT_4, ADD_3, PRODUCE_11],
        KIP_98,
        "Records before the first open transaction are delivered, those after it wait.",
        |s| {
            let plain = coordinator::init_idempotent(s)?;
            partition::produce_plain(s, 11, plain, 0)?;
            setup::ongoing(s, 0)?;
            partition::produce_plain(s, 11, plain, 1)?;
            compare::log(s)
        },
    ),
    core(
        "visible/12",
        "every-version",
        &[INIT_4, ADD_3, api!(Produce, 10), OFFSETS_3, STAGE_3, END_4],
        KIP_98,
        "Records and offsets commit and abort in every version of the requests before transaction version 2.",
        |s| (0..=8).try_for_each(|nth| in_versions(s, nth)),
    )
    .at(Level::Full),
];
