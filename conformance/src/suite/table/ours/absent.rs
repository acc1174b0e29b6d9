//! Rebalances with pending, absent static and not yet rejoined members.

use fencepost_wire::Terms;

use super::party::{PLAIN, STATIC, alone, assigned};
use super::{Case, ours};
use crate::suite::stage::Commit;

pub(super) const CASES: &[Case] = &[
    ours(
        "party/13",
        "pending-member-in-initial-rebalance",
        "GroupMetadataManager: an initial rebalance waits for no pending member, which stays pending; KIP-394",
        "An initial rebalance completes without pending members; their member IDs stay valid, and the leader is unchanged.",
        |s| {
            let (mut a, mut b) = (s.seat("a", PLAIN), s.seat("b", PLAIN));
            s.ask_for_id(&mut a)?;
            s.ask_for_id(&mut b)?;
            s.send_join(&mut b)?;
            s.joined(&mut b, "generation 1 by range, b leads [b (b range)]")?;
            s.send_join(&mut a)?;
            s.waiting(1)?;
            s.send_join(&mut b)?;
            s.joined(
                &mut b,
                "generation 2 by range, b leads [a (a range), b (b range)]",
            )?;
            s.joined(&mut a, "generation 2 by range, b leads []")?;
            assigned(s, &mut b, &mut a)?;
            // The leader leaves, and a remaining member takes over.
            s.leave_as(&b.member, "NONE")?;
            s.beat(&a.member, "REBALANCE_IN_PROGRESS")?;
            s.join_at_once(&mut a, "generation 3 by range, a leads [a (a range)]")?;
            s.leave_as(&a.member, "NONE")
        },
    ),
    ours(
        "party/14",
        "absent-static-member",
        "GroupMetadataManager.completeClassicGroupJoin removes only dynamic members, expirePendingSync all; KIP-345, KAFKA-12890",
        "A static member that misses the join stays in the next generation until it also misses the SyncGroup deadline.",
        |s| {
            // Long enough for a slow machine to get from one step to the next.
            const REBALANCE_MS: i32 = 3_000;
            let patient = |terms| Terms {
                session_ms: 30_000,
                rebalance_ms: REBALANCE_MS,
                ..terms
            };
            let away = alone(s, patient(STATIC))?;
            let mut b = s.seat("b", patient(PLAIN));
            s.ask_for_id(&mut b)?;
            s.send_join(&mut b)?;
            s.waiting(1)?;
            s.let_pass_ms(REBALANCE_MS as u64)?;
            s.joined(
                &mut b,
                "generation 2 by range, b leads [a as one (a range), b (b range)]",
            )?;
            s.send_sync_of_leader(&mut b, "left", &[])?;
            s.synced(&mut b, "assigned \"left\"")?;
            s.beat(&away.member, "ILLEGAL_GENERATION")?;
            s.let_pass_ms(REBALANCE_MS as u64)?;
            s.beat(&away.member, "UNKNOWN_MEMBER_ID")?;
            s.beat(&b.member, "REBALANCE_IN_PROGRESS")?;
            s.leave_as(&b.member, "NONE")
        },
    ),
    ours(
        "party/15",
        "marker-during-rebalance",
        "OffsetMetadataManager.replayEndTransactionMarker ignores the group's state",
        "Offsets of a transaction that ends while the group rebalances are committed.",
        |s| {
            s.empty(1)?;
            let mut a = alone(s, PLAIN)?;
            s.add_offsets(3, s.me())?;
            s.stage_offset(3, s.me(), 7)?;
            let mut b = s.seat("b", PLAIN);
            s.ask_for_id(&mut b)?;
            s.send_join(&mut b)?;
            s.waiting(1)?;
            s.beat(&a.member, "REBALANCE_IN_PROGRESS")?;
            s.end(s.end_version(), s.me(), Commit)?;
            s.settle()?;
            s.fetch_offset(true)?;
            s.send_join(&mut a)?;
            s.joined(
                &mut a,
                "generation 2 by range, a leads [a (a range), b (b range)]",
            )?;
            s.joined(&mut b, "generation 2 by range, a leads []")?;
            s.leave_as(&a.member, "NONE")?;
            s.leave_as(&b.member, "NONE")
        },
    ),
];
