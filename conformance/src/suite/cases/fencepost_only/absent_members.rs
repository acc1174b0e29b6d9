//! Rebalances with pending, absent static and not yet rejoined members.

use fencepost_client::JoinParameters;

use super::multi_member::{PLAIN, STATIC, alone, assigned};
use super::{Case, fencepost_case};
use crate::suite::context::Commit;
use crate::suite::steps::{broker, classic, coordinator, group, multi_member, setup};

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "party/13",
        "pending-member-in-initial-rebalance",
        "GroupMetadataManager: an initial rebalance waits for no pending member, which stays pending; KIP-394",
        "An initial rebalance completes without pending members; their member IDs stay valid, and the leader is unchanged.",
        |s| {
            let (mut a, mut b) = (
                multi_member::new_member(s, "a", PLAIN),
                multi_member::new_member(s, "b", PLAIN),
            );
            multi_member::request_member_id(s, &mut a)?;
            multi_member::request_member_id(s, &mut b)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::joined(s, &mut b, "generation 1 by range, b leads [b (b range)]")?;
            multi_member::send_join(s, &mut a)?;
            multi_member::await_pending(s, 1)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::joined(
                s,
                &mut b,
                "generation 2 by range, b leads [a (a range), b (b range)]",
            )?;
            multi_member::joined(s, &mut a, "generation 2 by range, b leads []")?;
            assigned(s, &mut b, &mut a)?;
            // The leader leaves, and a remaining member takes over.
            classic::leave_as(s, &b.member, "NONE")?;
            classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
            multi_member::join_at_once(s, &mut a, "generation 3 by range, a leads [a (a range)]")?;
            classic::leave_as(s, &a.member, "NONE")
        },
    ),
    fencepost_case(
        "party/14",
        "absent-static-member",
        "GroupMetadataManager.completeClassicGroupJoin removes only dynamic members, expirePendingSync all; KIP-345, KAFKA-12890",
        "A static member that misses the join stays in the next generation until it also misses the SyncGroup deadline.",
        |s| {
            // Long enough for a slow machine to get from one step to the next.
            const REBALANCE_MS: i32 = 3_000;
            let patient = |terms| JoinParameters {
                session_ms: 30_000,
                rebalance_ms: REBALANCE_MS,
                ..terms
            };
            let away = alone(s, patient(STATIC))?;
            let mut b = multi_member::new_member(s, "b", patient(PLAIN));
            multi_member::request_member_id(s, &mut b)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::await_pending(s, 1)?;
            broker::advance_or_sleep_ms(s, REBALANCE_MS as u64)?;
            multi_member::joined(
                s,
                &mut b,
                "generation 2 by range, b leads [a as one (a range), b (b range)]",
            )?;
            multi_member::send_sync_of_leader(s, &mut b, "left", &[])?;
            multi_member::synced(s, &mut b, "assigned \"left\"")?;
            classic::heartbeat(s, &away.member, "ILLEGAL_GENERATION")?;
            broker::advance_or_sleep_ms(s, REBALANCE_MS as u64)?;
            classic::heartbeat(s, &away.member, "UNKNOWN_MEMBER_ID")?;
            classic::heartbeat(s, &b.member, "REBALANCE_IN_PROGRESS")?;
            classic::leave_as(s, &b.member, "NONE")
        },
    ),
    fencepost_case(
        "party/15",
        "marker-during-rebalance",
        "OffsetMetadataManager.replayEndTransactionMarker ignores the group's state",
        "Offsets of a transaction that ends while the group rebalances are committed.",
        |s| {
            setup::empty(s, 1)?;
            let mut a = alone(s, PLAIN)?;
            coordinator::add_offsets(s, 3, s.me())?;
            group::txn_offset_commit(s, 3, s.me(), 7)?;
            let mut b = multi_member::new_member(s, "b", PLAIN);
            multi_member::request_member_id(s, &mut b)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::await_pending(s, 1)?;
            classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
            coordinator::end(s, s.features.end_version(), s.me(), Commit)?;
            setup::settle(s)?;
            group::fetch_offset(s, true)?;
            multi_member::send_join(s, &mut a)?;
            multi_member::joined(
                s,
                &mut a,
                "generation 2 by range, a leads [a (a range), b (b range)]",
            )?;
            multi_member::joined(s, &mut b, "generation 2 by range, a leads []")?;
            classic::leave_as(s, &a.member, "NONE")?;
            classic::leave_as(s, &b.member, "NONE")
        },
    ),
];
