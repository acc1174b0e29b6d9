//! TxnOffsetCommit and what OffsetFetch sees of it.

use fencepost_client::GroupMember;
use fencepost_spec::types::TransactionResult;

use super::*;
use crate::suite::context::{Abort, Commit, Outcome, TestContext};
use crate::suite::steps::offset_query::expect_offsets;
use crate::suite::steps::{compare, coordinator, group, membership, setup};

const KIP_447: &str = "KIP-447: group metadata in TxnOffsetCommit";

/// Checks stable and plain OffsetFetch while a transaction replaces a committed offset.
fn staged_then(s: &mut TestContext, result: TransactionResult) -> Outcome {
    setup::empty(s, 1)?;
    group::offset_commit(s, 3)?;
    coordinator::add_offsets(s, 3, s.me())?;
    group::fetch_offset(s, true)?;
    group::txn_offset_commit(s, 3, s.me(), 7)?;
    group::fetch_offset(s, true)?;
    group::fetch_offset(s, false)?;
    group::txn_offset_commit(s, 3, s.me(), 8)?;
    coordinator::end(s, s.features.end_version(), s.me(), result)?;
    setup::settle(s)?;
    group::fetch_offset(s, true)?;
    group::fetch_offset(s, false)
}

fn member(generation_id: i32, member_id: &str, instance_id: Option<&str>) -> GroupMember {
    GroupMember {
        generation_id,
        member_id: member_id.to_owned(),
        instance_id: instance_id.map(str::to_owned),
    }
}

/// Right and wrong generations of the only member.
fn generations(s: &mut TestContext, version: i16) -> Outcome {
    setup::empty(s, 1)?;
    coordinator::add_offsets(s, 3, s.me())?;
    let generation = membership::join(s)?;
    group::txn_offset_commit_in(s, version, s.me(), 7, generation)?;
    group::txn_offset_commit_in(s, version, s.me(), 8, generation.wrapping_sub(1))?;
    group::txn_offset_commit_in(s, version, s.me(), 9, generation.wrapping_add(1))?;
    coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
    setup::settle(s)?;
    group::fetch_offset(s, true)
}

/// Wrong and right producer identities.
fn identities(s: &mut TestContext, version: i16) -> Outcome {
    setup::empty(s, 1)?;
    coordinator::add_offsets(s, 3, s.me())?;
    group::txn_offset_commit(s, version, s.at(0), 5)?;
    group::txn_offset_commit(s, version, s.at(2), 5)?;
    group::txn_offset_commit(s, version, s.unassigned(), 5)?;
    group::txn_offset_commit(s, version, s.me(), 7)?;
    group::txn_offset_commit(s, version, s.at(0), 6)?;
    coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
    setup::settle(s)?;
    group::fetch_offset(s, true)
}

const CLASSIC: &[Need] = &[INIT_4, OFFSETS_3, STAGE_3, END_4];
const V5: &[Need] = &[INIT_4, OFFSETS_3, STAGE_5, TV1];

pub(super) const CASES: &[Case] = &[
    core(
        "offsets/01",
        "commit-publishes",
        CLASSIC,
        "KIP-98: TxnOffsetCommit",
        "A transactional offset is invisible until its transaction commits.",
        |s| staged_then(s, Commit),
    ),
    core(
        "offsets/02",
        "abort-drops",
        CLASSIC,
        "KIP-98: TxnOffsetCommit",
        "An offset of an aborted transaction never becomes visible.",
        |s| staged_then(s, Abort),
    ),
    core(
        "offsets/03",
        "not-added-v3",
        &[INIT_4, STAGE_3],
        "KIP-890 part 1: verification",
        "Without AddOffsetsToTxn a TxnOffsetCommit below v4 returns INVALID_TXN_STATE and stores no offset.",
        |s| {
            setup::empty(s, 1)?;
            group::offset_commit(s, 3)?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/04",
        "not-added-v4",
        &[INIT_4, api!(TxnOffsetCommit, 4)],
        "KIP-890 part 1: verification",
        "Without AddOffsetsToTxn a TxnOffsetCommit v4 returns TRANSACTION_ABORTABLE and stores no offset.",
        |s| {
            setup::empty(s, 1)?;
            group::offset_commit(s, 3)?;
            group::txn_offset_commit(s, 4, s.me(), 7)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/05",
        "v5-adds-by-itself",
        V5,
        "KIP-890 part 2: implicit add",
        "TxnOffsetCommit v5 begins the transaction and stores a pending offset.",
        |s| {
            setup::empty(s, 1)?;
            group::offset_commit(s, 3)?;
            group::txn_offset_commit(s, 5, s.me(), 7)?;
            compare::transaction(s)?;
            group::fetch_offset(s, true)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/06",
        "v3-identities",
        CLASSIC,
        "KIP-98, KIP-890",
        "Other epochs return INVALID_PRODUCER_EPOCH, and another producer ID INVALID_PRODUCER_ID_MAPPING.",
        |s| identities(s, 3),
    ),
    core(
        "offsets/07",
        "v5-identities",
        V5,
        "KIP-98, KIP-890",
        "TxnOffsetCommit v5 also rejects other epochs and producer IDs.",
        |s| identities(s, 5),
    ),
    core(
        "offsets/08",
        "v3-generations",
        CLASSIC,
        KIP_447,
        "The current generation is accepted; the previous and the next return ILLEGAL_GENERATION.",
        |s| generations(s, 3),
    ),
    core(
        "offsets/09",
        "v5-generations",
        V5,
        KIP_447,
        "TxnOffsetCommit v5 also rejects the previous and the next generation.",
        |s| generations(s, 5),
    ),
    core(
        "offsets/10",
        "old-form-without-generation",
        &[INIT_4, OFFSETS_3, api!(TxnOffsetCommit, 0), END_4],
        "KIP-447: v0 to v2 carry no group metadata",
        "A commit without group metadata is accepted although the group has members.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            membership::join(s)?;
            group::txn_offset_commit(s, 0, s.me(), 7)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, false)
        },
    ),
    core(
        "offsets/11",
        "unknown-member",
        CLASSIC,
        KIP_447,
        "An unknown or empty member ID returns UNKNOWN_MEMBER_ID.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            let generation = i32::from(membership::join(s)?);
            group::txn_offset_commit_rejected(
                s,
                3,
                member(generation, "nobody", None),
                &["UNKNOWN_MEMBER_ID"],
                KIP_447,
            )?;
            group::txn_offset_commit_rejected(
                s,
                3,
                member(generation, "", None),
                &["UNKNOWN_MEMBER_ID"],
                KIP_447,
            )?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/12",
        "unknown-instance",
        CLASSIC,
        "KIP-345, KIP-447",
        "A static member that the group does not know returns UNKNOWN_MEMBER_ID.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            let generation = i32::from(membership::join(s)?);
            let nobody = member(generation, "nobody", Some("nobody"));
            group::txn_offset_commit_rejected(
                s,
                3,
                nobody,
                &["UNKNOWN_MEMBER_ID"],
                "KIP-345, KIP-447",
            )
        },
    ),
    core(
        "offsets/13",
        "missing-group-with-generation",
        CLASSIC,
        KIP_447,
        "A generation of a group that does not exist returns ILLEGAL_GENERATION.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit_rejected(
                s,
                3,
                member(0, "", None),
                &["ILLEGAL_GENERATION"],
                KIP_447,
            )?;
            group::txn_offset_commit_rejected(
                s,
                3,
                member(1, "nobody", None),
                &["ILLEGAL_GENERATION"],
                KIP_447,
            )
        },
    ),
    core(
        "offsets/14",
        "member-that-left",
        CLASSIC,
        KIP_447,
        "After its last member leaves, a group accepts commits without group metadata.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            membership::join(s)?;
            membership::leave(s)?;
            group::txn_offset_commit(s, 3, s.me(), 8)?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/15",
        "with-data-one-verdict",
        &[INIT_4, ADD_3, PRODUCE_11, OFFSETS_3, STAGE_3, END_4],
        "KIP-98: offsets and records are atomic",
        "A transaction's records and offsets commit or abort together.",
        |s| {
            setup::ongoing(s, 0)?;
            group::offset_commit(s, 3)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            coordinator::end(s, s.features.end_version(), s.me(), Abort)?;
            setup::settle(s)?;
            compare::log(s)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/16",
        "fenced-member-stages-nothing",
        CLASSIC,
        "KIP-98: zombie fencing",
        "After InitProducerId from a new instance, the old one cannot commit offsets.",
        |s| {
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            let zombie = s.me();
            group::txn_offset_commit(s, 3, zombie, 7)?;
            coordinator::init(s)?;
            setup::settle(s)?;
            group::txn_offset_commit(s, 3, zombie, 8)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/17",
        "zombie-does-not-erase-a-pending-offset",
        CLASSIC,
        "KIP-98: zombie fencing",
        "A zombie's rejected TxnOffsetCommit leaves its successor's pending offset in place.",
        |s| {
            setup::empty(s, 0)?;
            let zombie = s.me();
            coordinator::add_offsets(s, 3, zombie)?;
            setup::empty(s, 0)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            group::txn_offset_commit(s, 3, zombie, 6)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/18",
        "generation-before-a-rebalance",
        CLASSIC,
        KIP_447,
        "An offset from the generation before a rebalance is never committed.",
        |s| {
            setup::empty(s, 0)?;
            let generation = membership::join(s)?;
            membership::join(s)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit_in(s, 3, s.me(), 7, generation)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    ),
    core(
        "offsets/19",
        "pending-offset-in-every-offset-fetch",
        CLASSIC,
        "KIP-447: require_stable",
        "In every version and form of OffsetFetch, a pending offset is hidden, and makes only its own partition unstable.",
        |s| {
            setup::empty(s, 0)?;
            // Each offset is lower than the one that it replaces, as after a consumer has rewound.
            group::offset_commit_both(s, 9, 4)?;
            for (result, outcome) in [(Abort, "NONE 9, NONE 4"), (Commit, "NONE 7, NONE 4")] {
                coordinator::add_offsets(s, 3, s.me())?;
                group::txn_offset_commit(s, 3, s.me(), 8)?;
                group::txn_offset_commit(s, 3, s.me(), 7)?;
                expect_offsets(s, true, None, "UNSTABLE_OFFSET_COMMIT -1, NONE 4")?;
                expect_offsets(s, false, None, "NONE 9, NONE 4")?;
                coordinator::end(s, 4, s.me(), result)?;
                setup::settle(s)?;
                expect_offsets(s, true, None, outcome)?;
                expect_offsets(s, false, None, outcome)?;
            }
            Ok(())
        },
    ),
    core(
        "offsets/20",
        "two-pending-offsets",
        CLASSIC,
        "KIP-98: TxnOffsetCommit",
        "The end of a transaction leaves another transaction's offset for the same partition pending.",
        |s| {
            for results in [[Abort, Commit], [Commit, Abort]] {
                for _ in results {
                    s.producers.switch();
                    setup::empty(s, 0)?;
                    coordinator::add_offsets(s, 3, s.me())?;
                    let offset = s.producers.next_payload();
                    group::txn_offset_commit(s, 3, s.me(), offset)?;
                }
                for result in results {
                    s.producers.switch();
                    coordinator::end(s, 4, s.me(), result)?;
                    setup::settle(s)?;
                    group::fetch_offset(s, true)?;
                    group::fetch_offset(s, false)?;
                }
            }
            Ok(())
        },
    ),
    core(
        "offsets/21",
        "plain-commit-during-a-transaction",
        CLASSIC,
        OBSERVED,
        "An OffsetCommit leaves a pending offset pending, and is kept whether that earlier offset is aborted or committed.",
        |s| {
            setup::empty(s, 0)?;
            for (result, plain) in [(Abort, 3), (Commit, 5)] {
                coordinator::add_offsets(s, 3, s.me())?;
                group::txn_offset_commit(s, 3, s.me(), 7)?;
                group::offset_commit_both(s, plain, 4)?;
                group::fetch_offset(s, true)?;
                coordinator::end(s, 4, s.me(), result)?;
                setup::settle(s)?;
                expect_offsets(s, true, None, &format!("NONE {plain}, NONE 4"))?;
            }
            Ok(())
        },
    )
    .should()
    .at(Level::Full),
];
