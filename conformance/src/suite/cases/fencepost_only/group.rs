//! Groups: members and generations beyond the one of the other cases.

use fencepost_client::GroupMember;

use super::{Case, fencepost_case, of_generation};
use crate::suite::context::Commit;
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{broker, classic, coordinator, group, membership, setup};

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "group/01",
        "join-group-validation",
        "the classic group protocol",
        "JoinGroup validates the session timeout, the protocols and the member ID.",
        |s| {
            const RANGE: (&str, i32) = ("range", 30_000);
            classic::try_join(s, "stranger", None, RANGE, "UNKNOWN_MEMBER_ID")?;
            classic::try_join(s, "", None, ("range", 5_999), "INVALID_SESSION_TIMEOUT")?;
            classic::try_join(s, "", None, ("range", 1_800_001), "INVALID_SESSION_TIMEOUT")?;
            let promised = classic::try_join(s, "", None, RANGE, "MEMBER_ID_REQUIRED")?;
            let member = classic::try_join(s, &promised.member_id, None, RANGE, "NONE")?;
            classic::commit_as(s, &member, 3, "REBALANCE_IN_PROGRESS")?;
            classic::heartbeat(s, &member, "NONE")?;
            classic::sync(s, &of_generation(&member, 1), "ILLEGAL_GENERATION")?;
            classic::sync(s, &member, "NONE")?;
            classic::commit_as(s, &member, 3, "NONE")?;
            classic::try_join(s, "stranger", None, RANGE, "UNKNOWN_MEMBER_ID")?;
            classic::try_join(
                s,
                &member.member_id,
                None,
                ("other", 30_000),
                "INCONSISTENT_GROUP_PROTOCOL",
            )?;
            classic::try_join(
                s,
                "",
                Some("one"),
                ("other", 30_000),
                "INCONSISTENT_GROUP_PROTOCOL",
            )?;
            let again = classic::try_join(s, &member.member_id, None, ("range", 6_000), "NONE")?;
            classic::heartbeat(s, &member, "ILLEGAL_GENERATION")?;
            classic::sync(s, &again, "NONE")?;
            classic::heartbeat(s, &again, "NONE")?;
            classic::leave_as(s, &again, "NONE")?;
            classic::heartbeat(s, &again, "UNKNOWN_MEMBER_ID")?;
            classic::leave_as(s, &again, "UNKNOWN_MEMBER_ID")?;
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
        "group/02",
        "rebalance-removes-unresponsive-member",
        "the classic group protocol",
        "A rebalance waits for existing members, and removes unresponsive ones after the timeout.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let member = classic::join_as(s, None)?;
            membership::begin_rebalance(s)?;
            classic::heartbeat(s, &member, "REBALANCE_IN_PROGRESS")?;
            classic::commit_as(s, &member, 3, "NONE")?;
            let again = classic::try_join(s, &member.member_id, None, ("range", 30_000), "NONE")?;
            classic::heartbeat(s, &member, "ILLEGAL_GENERATION")?;
            classic::sync(s, &again, "NONE")?;
            classic::heartbeat(s, &again, "NONE")?;
            broker::advance_ms(s, 20_000)?;
            classic::heartbeat(s, &again, "NONE")?;
            broker::advance_ms(s, 10_000)?;
            classic::heartbeat(s, &again, "REBALANCE_IN_PROGRESS")?;
            let alone = classic::try_join(s, &again.member_id, None, ("range", 30_000), "NONE")?;
            classic::sync(s, &alone, "NONE")?;
            broker::advance_ms(s, 29_999)?;
            classic::heartbeat(s, &alone, "NONE")
        },
    ),
    fencepost_case(
        "group/03",
        "unknown-generation-is-rejected",
        "KIP-447: group metadata in TxnOffsetCommit",
        "An unknown generation is rejected whether the group has members, only offsets, or neither.",
        |s| {
            let named = GroupMember {
                generation_id: 3,
                member_id: "somebody".to_owned(),
                instance_id: None,
            };
            setup::empty(s, 1)?;
            coordinator::add_offsets(s, 3, s.me())?;
            // Joining with a member ID does not create a group.
            classic::try_join(s, "somebody", None, ("range", 30_000), "UNKNOWN_MEMBER_ID")?;
            classic::commit_as(s, &named, 9, "ILLEGAL_GENERATION")?;
            group::txn_offset_commit_rejected(
                s,
                3,
                named.clone(),
                &["ILLEGAL_GENERATION"],
                "KIP-447",
            )?;
            group::offset_commit(s, 3)?;
            classic::commit_as(s, &named, 9, "UNKNOWN_MEMBER_ID")?;
            group::txn_offset_commit_rejected(
                s,
                3,
                named.clone(),
                &["UNKNOWN_MEMBER_ID"],
                "KIP-447",
            )?;
            let member = classic::join_as(s, None)?;
            group::txn_offset_commit_rejected(s, 3, named, &["UNKNOWN_MEMBER_ID"], "KIP-447")?;
            group::txn_offset_commit_rejected(
                s,
                3,
                of_generation(&member, 1),
                &["ILLEGAL_GENERATION"],
                "KIP-447",
            )?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            coordinator::end(s, 4, s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)
        },
    ),
];
