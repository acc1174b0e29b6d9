//! Transactional offsets of each kind of group member.

use fencepost_client::GroupMember;

use super::*;
use crate::suite::context::{Commit, Stop};
use crate::suite::steps::consumer::{self, Consumer, HAS, Heartbeat, JOIN, LEAVE};
use crate::suite::steps::{coordinator, group, membership, offset_query, setup};

const CLASSIC: &[Need] = &[INIT_4, OFFSETS_3, STAGE_3, END_4];
const KIP_848: &[Need] = &[
    INIT_4,
    OFFSETS_3,
    STAGE_3,
    END_4,
    api!(ConsumerGroupHeartbeat, 1),
];

/// Begins a transaction, to which the member adds offset 7.
fn begin_as(s: &mut TestContext, member: &GroupMember) -> Outcome {
    setup::empty(s, 0)?;
    coordinator::add_offsets(s, 3, s.me())?;
    group::txn_offset_commit_of(s, member, 7)
}

fn commit(s: &mut TestContext) -> Outcome {
    coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
    setup::settle(s)?;
    group::fetch_offset(s, true)
}

/// Sets the subscribed topics, by their suffixes. Every optional field is present: kfake otherwise ignores the subscription, and
/// librdkafka's mock crashes without a regular expression.
const fn subscribe(heartbeat: Heartbeat, topics: &'static [&'static str]) -> Heartbeat {
    Heartbeat {
        topics: Some(topics),
        regex: Some(""),
        rebalance_ms: JOIN.rebalance_ms,
        ..heartbeat
    }
}

/// A KIP-848 member joins, and receives both partitions.
fn join(s: &mut TestContext, mut member: Consumer) -> Result<Consumer, Stop> {
    consumer::await_partitions(s, &mut member, subscribe(JOIN, &[""]), 2)?;
    Ok(member)
}

pub(super) const CASES: &[Case] = &[
    core(
        "member/01",
        "static-member",
        CLASSIC,
        "KIP-345, KIP-447",
        "A static member commits offsets. The instance that it has replaced gets FENCED_INSTANCE_ID.",
        |s| {
            let replaced = membership::join_static(s, "instance")?;
            let member = membership::join_static(s, "instance")?;
            begin_as(s, &member)?;
            group::txn_offset_commit_stale(s, &replaced, "FENCED_INSTANCE_ID")?;
            commit(s)
        },
    ),
    core(
        "member/02",
        "rebalance-before-the-commit",
        CLASSIC,
        "KIP-447: pending offsets",
        "A pending offset is committed although the group has rebalanced, and its member has left.",
        |s| {
            setup::empty(s, 0)?;
            let generation = membership::join(s)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit_in(s, 3, s.me(), 7, generation)?;
            membership::join(s)?;
            group::fetch_offset(s, true)?;
            membership::leave(s)?;
            commit(s)
        },
    ),
    core(
        "member/03",
        "consumer-protocol-member",
        KIP_848,
        "KIP-447, KIP-848",
        "A KIP-848 member commits offsets. One that has left the group gets UNKNOWN_MEMBER_ID.",
        |s| {
            let mut first = join(s, consumer::new_member(s, "a"))?;
            let departed = first.current();
            consumer::await_partitions(s, &mut first, LEAVE, 0)?;
            let second = join(s, consumer::new_member(s, "b"))?;
            begin_as(s, &second.current())?;
            group::txn_offset_commit_stale(s, &departed, "UNKNOWN_MEMBER_ID")?;
            commit(s)
        },
    ),
    core(
        "member/04",
        "consumer-protocol-epoch",
        KIP_848,
        "KIP-447, KIP-848",
        "A static KIP-848 member commits offsets. The partition's previous owner gets ILLEGAL_GENERATION at its old epoch.",
        |s| {
            let mut first = join(s, consumer::new_member(s, "a"))?;
            let previous_owner = first.current();
            consumer::await_partitions(s, &mut first, subscribe(HAS, &["-missing"]), 0)?;
            let second = join(s, consumer::new_static_member(s, "b", "instance"))?;
            begin_as(s, &second.current())?;
            group::txn_offset_commit_stale(s, &previous_owner, "ILLEGAL_GENERATION")?;
            commit(s)
        },
    ),
    core(
        "member/05",
        "consumer-protocol-member-awaits-a-pending-offset",
        KIP_848,
        "KIP-447, KIP-848",
        "A KIP-848 member that fetches with require_stable waits for a pending offset.",
        |s| {
            group::offset_commit_both(s, 3, 4)?;
            let member = join(s, consumer::new_member(s, "a"))?.current();
            begin_as(s, &member)?;
            offset_query::expect_offsets(
                s,
                true,
                Some(&member),
                "UNSTABLE_OFFSET_COMMIT -1, NONE 4",
            )?;
            commit(s)?;
            offset_query::expect_offsets(s, true, Some(&member), "NONE 7, NONE 4")
        },
    ),
    core(
        "member/06",
        "commit-before-the-assignment",
        CLASSIC,
        OBSERVED,
        "A member commits offsets in a transaction while its group waits for SyncGroup.",
        |s| {
            let (_, member) = membership::join_without_sync(s, None)?;
            begin_as(s, &member)?;
            commit(s)
        },
    )
    .should()
    .at(Level::Full),
];
