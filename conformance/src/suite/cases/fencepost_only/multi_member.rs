//! Rebalances, timeouts and leadership in multi-member groups.

use fencepost_client::JoinParameters;

use super::{Case, fencepost_case};
use crate::suite::context::{Outcome, TestContext};
use crate::suite::loopback::FaultCommand;
use crate::suite::steps::{
    broker::{self, RestartKind},
    classic, group,
    multi_member::{self, ClassicMember},
};

const CLASSIC: &str = "GroupMetadataManager: the classic group protocol";

/// A 10 s session timeout and a 60 s rebalance timeout.
pub(super) const PLAIN: JoinParameters = JoinParameters {
    instance_id: None,
    session_ms: 10_000,
    rebalance_ms: 60_000,
    protocols: &["range"],
};
/// A 30 s session timeout and a 60 s rebalance timeout.
const PATIENT: JoinParameters = JoinParameters {
    session_ms: 30_000,
    ..PLAIN
};
/// Both protocols, the other one first.
const OTHER: JoinParameters = JoinParameters {
    protocols: &["sticky", "range"],
    ..PLAIN
};
/// None at all.
const NOTHING: JoinParameters = JoinParameters {
    protocols: &[],
    ..PLAIN
};
/// Only the other one.
const STICKY: JoinParameters = JoinParameters {
    protocols: &["sticky"],
    ..PLAIN
};
/// A static member.
pub(super) const STATIC: JoinParameters = JoinParameters {
    instance_id: Some("one"),
    ..PLAIN
};

/// Forms generation 1 with a single member.
pub(super) fn alone(
    s: &mut TestContext,
    terms: JoinParameters,
) -> Result<ClassicMember, crate::suite::context::Stop> {
    let mut a = multi_member::new_member(s, "a", terms);
    if a.member.instance_id.is_none() {
        multi_member::request_member_id(s, &mut a)?;
    }
    multi_member::send_join(s, &mut a)?;
    let as_one = if a.member.instance_id.is_some() {
        " as one"
    } else {
        ""
    };
    multi_member::joined(
        s,
        &mut a,
        &format!("generation 1 by range, a leads [a{as_one} (a range)]"),
    )?;
    multi_member::send_sync_of_leader(s, &mut a, "all", &[])?;
    multi_member::synced(s, &mut a, "assigned \"all\"")?;
    Ok(a)
}

/// Forms generation 2 with a second member, without an assignment.
fn joined_by(
    s: &mut TestContext,
    a: &mut ClassicMember,
    terms: JoinParameters,
) -> Result<ClassicMember, crate::suite::context::Stop> {
    let mut b = multi_member::new_member(s, "b", terms);
    multi_member::request_member_id(s, &mut b)?;
    multi_member::send_join(s, &mut b)?;
    multi_member::await_pending(s, 1)?;
    classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
    multi_member::send_join(s, a)?;
    let as_one = if a.member.instance_id.is_some() {
        " as one"
    } else {
        ""
    };
    multi_member::joined(
        s,
        a,
        &format!("generation 2 by range, a leads [a{as_one} (a range), b (b range)]"),
    )?;
    multi_member::joined(s, &mut b, "generation 2 by range, a leads []")?;
    Ok(b)
}

/// The leader assigns to both.
pub(super) fn assigned(
    s: &mut TestContext,
    a: &mut ClassicMember,
    b: &mut ClassicMember,
) -> Outcome {
    multi_member::send_sync(s, b, &[])?;
    multi_member::await_pending(s, 1)?;
    multi_member::send_sync_of_leader(s, a, "left", &[(b, "right")])?;
    multi_member::synced(s, a, "assigned \"left\"")?;
    multi_member::synced(s, b, "assigned \"right\"")
}

/// Both are members of a stable group.
fn pair(
    s: &mut TestContext,
    first: JoinParameters,
    second: JoinParameters,
) -> Result<(ClassicMember, ClassicMember), crate::suite::context::Stop> {
    let mut a = alone(s, first)?;
    let mut b = joined_by(s, &mut a, second)?;
    assigned(s, &mut a, &mut b)?;
    Ok((a, b))
}

pub(super) const CASES: &[Case] = &[
    fencepost_case(
        "party/01",
        "two-members",
        CLASSIC,
        "A second member triggers a rebalance; an unchanged rejoin gets the same response.",
        |s| {
            let mut a = alone(s, PLAIN)?;
            let mut b = joined_by(s, &mut a, PLAIN)?;
            // The generation is not assigned yet.
            classic::heartbeat(s, &a.member, "NONE")?;
            classic::commit_as(s, &a.member, 3, "REBALANCE_IN_PROGRESS")?;
            multi_member::join_at_once(s, &mut b, "generation 2 by range, a leads []")?;
            multi_member::join_at_once(
                s,
                &mut a,
                "generation 2 by range, a leads [a (a range), b (b range)]",
            )?;
            assigned(s, &mut a, &mut b)?;
            classic::commit_as(s, &b.member, 3, "NONE")?;
            // A follower gets the same response; a leader triggers a rebalance.
            multi_member::join_at_once(s, &mut b, "generation 2 by range, a leads []")?;
            multi_member::send_sync(s, &mut b, &[])?;
            multi_member::synced(s, &mut b, "assigned \"right\"")?;
            multi_member::send_join(s, &mut a)?;
            multi_member::await_pending(s, 1)?;
            classic::heartbeat(s, &b.member, "REBALANCE_IN_PROGRESS")?;
            classic::commit_as(s, &b.member, 4, "NONE")?;
            multi_member::send_join(s, &mut b)?;
            multi_member::joined(
                s,
                &mut a,
                "generation 3 by range, a leads [a (a range), b (b range)]",
            )?;
            multi_member::joined(s, &mut b, "generation 3 by range, a leads []")?;
            classic::heartbeat(
                s,
                &super::of_generation(&b.member, -1),
                "ILLEGAL_GENERATION",
            )?;
            assigned(s, &mut a, &mut b)?;
            group::fetch_offset(s, true)
        },
    ),
    fencepost_case(
        "party/02",
        "the-leader-leaves",
        CLASSIC,
        "A remaining member becomes the leader; a pending JoinGroup completes when the other member leaves.",
        |s| {
            let (a, mut b) = pair(s, PLAIN, PLAIN)?;
            classic::leave_as(s, &a.member, "NONE")?;
            classic::heartbeat(s, &b.member, "REBALANCE_IN_PROGRESS")?;
            multi_member::join_at_once(s, &mut b, "generation 3 by range, b leads [b (b range)]")?;
            multi_member::send_sync_of_leader(s, &mut b, "all", &[])?;
            multi_member::synced(s, &mut b, "assigned \"all\"")?;
            classic::heartbeat(s, &a.member, "UNKNOWN_MEMBER_ID")?;
            // A third one waits for the second, which leaves.
            let mut c = multi_member::new_member(s, "c", PLAIN);
            multi_member::request_member_id(s, &mut c)?;
            multi_member::send_join(s, &mut c)?;
            multi_member::await_pending(s, 1)?;
            classic::leave_as(s, &b.member, "NONE")?;
            multi_member::joined(s, &mut c, "generation 4 by range, c leads [c (c range)]")?;
            classic::leave_as(s, &c.member, "NONE")?;
            classic::heartbeat(s, &c.member, "UNKNOWN_MEMBER_ID")
        },
    ),
    fencepost_case(
        "party/03",
        "membership-changes-during-sync",
        CLASSIC,
        "A member waiting in SyncGroup must rejoin when another member joins or leaves.",
        |s| {
            let mut a = alone(s, PLAIN)?;
            let mut b = joined_by(s, &mut a, PLAIN)?;
            multi_member::send_sync(s, &mut b, &[])?;
            multi_member::await_pending(s, 1)?;
            classic::leave_as(s, &a.member, "NONE")?;
            multi_member::synced(s, &mut b, "REBALANCE_IN_PROGRESS")?;
            multi_member::join_at_once(s, &mut b, "generation 3 by range, b leads [b (b range)]")?;
            multi_member::send_sync_of_leader(s, &mut b, "all", &[])?;
            multi_member::synced(s, &mut b, "assigned \"all\"")?;
            classic::leave_as(s, &b.member, "NONE")
        },
    ),
    fencepost_case(
        "party/04",
        "pending-member-expires",
        "KIP-394: a pending member is awaited for one session timeout",
        "A rebalance waits for a pending member for exactly its session timeout.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let mut a = alone(s, PATIENT)?;
            let mut c = multi_member::new_member(s, "c", PLAIN);
            multi_member::request_member_id(s, &mut c)?;
            multi_member::send_join(s, &mut a)?;
            multi_member::await_pending(s, 1)?;
            broker::advance_ms(s, 9_999)?;
            multi_member::expect_pending(s, 1)?;
            broker::advance_ms(s, 1)?;
            multi_member::joined(s, &mut a, "generation 2 by range, a leads [a (a range)]")?;
            multi_member::join_at_once(s, &mut c, "UNKNOWN_MEMBER_ID")?;
            // The rebalance does not wait for a member that leaves either.
            multi_member::request_member_id_again(s, &mut c)?;
            multi_member::send_join(s, &mut a)?;
            multi_member::joined(s, &mut a, "generation 2 by range, a leads [a (a range)]")?;
            multi_member::send_sync_of_leader(s, &mut a, "all", &[])?;
            multi_member::synced(s, &mut a, "assigned \"all\"")?;
            multi_member::send_join(s, &mut a)?;
            multi_member::await_pending(s, 1)?;
            classic::leave_as(s, &c.member, "NONE")?;
            multi_member::joined(s, &mut a, "generation 3 by range, a leads [a (a range)]")?;
            classic::leave_as(s, &a.member, "NONE")
        },
    ),
    fencepost_case(
        "party/05",
        "session-and-rebalance-timeouts",
        CLASSIC,
        "A member waiting in JoinGroup does not expire; one that does not rejoin is removed at the rebalance timeout.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let a = alone(s, PATIENT)?;
            let mut b = multi_member::new_member(s, "b", PLAIN);
            multi_member::request_member_id(s, &mut b)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::await_pending(s, 1)?;
            for ms in [20_000, 20_000, 19_999] {
                broker::advance_ms(s, ms)?;
                classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
                multi_member::expect_pending(s, 1)?;
            }
            broker::advance_ms(s, 1)?;
            multi_member::joined(s, &mut b, "generation 2 by range, b leads [b (b range)]")?;
            classic::heartbeat(s, &a.member, "UNKNOWN_MEMBER_ID")?;
            multi_member::send_sync_of_leader(s, &mut b, "all", &[])?;
            multi_member::synced(s, &mut b, "assigned \"all\"")?;
            broker::advance_ms(s, 9_999)?;
            classic::heartbeat(s, &b.member, "NONE")?;
            broker::advance_ms(s, 10_000)?;
            classic::heartbeat(s, &b.member, "UNKNOWN_MEMBER_ID")
        },
    ),
    fencepost_case(
        "party/06",
        "a-leader-that-does-not-assign",
        "KAFKA-13435: members that do not sync are dropped after the rebalance timeout",
        "A member waiting in SyncGroup does not expire; a leader that sends no assignment is removed at the timeout.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let mut a = alone(s, PATIENT)?;
            let mut b = joined_by(s, &mut a, PLAIN)?;
            multi_member::send_sync(s, &mut b, &[])?;
            multi_member::await_pending(s, 1)?;
            for ms in [20_000, 20_000, 19_999] {
                broker::advance_ms(s, ms)?;
                classic::heartbeat(s, &a.member, "NONE")?;
                multi_member::expect_pending(s, 1)?;
            }
            broker::advance_ms(s, 1)?;
            multi_member::synced(s, &mut b, "REBALANCE_IN_PROGRESS")?;
            classic::heartbeat(s, &a.member, "UNKNOWN_MEMBER_ID")?;
            multi_member::join_at_once(s, &mut b, "generation 3 by range, b leads [b (b range)]")?;
            classic::leave_as(s, &b.member, "NONE")
        },
    ),
    fencepost_case(
        "party/07",
        "follower-session-timeout",
        CLASSIC,
        "A member's session timeout triggers a rebalance.",
        |s| {
            s.faults.apply(FaultCommand::StopClock)?;
            let (mut a, b) = pair(s, PATIENT, PLAIN)?;
            broker::advance_ms(s, 9_999)?;
            classic::heartbeat(s, &a.member, "NONE")?;
            broker::advance_ms(s, 1)?;
            classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
            classic::heartbeat(s, &b.member, "UNKNOWN_MEMBER_ID")?;
            multi_member::join_at_once(s, &mut a, "generation 3 by range, a leads [a (a range)]")?;
            // Members that never send SyncGroup expire.
            broker::advance_ms(s, 30_000)?;
            classic::heartbeat(s, &a.member, "UNKNOWN_MEMBER_ID")
        },
    ),
    fencepost_case(
        "party/08",
        "a-static-leader-restarts",
        "KIP-345, KIP-814: before version 9, a restarted static leader is not reported as the leader",
        "A static member that restarts in a stable group keeps its generation, assignment and leadership.",
        |s| {
            let (old, mut b) = pair(s, STATIC, PLAIN)?;
            let mut a = multi_member::new_member(s, "a", STATIC);
            multi_member::send_join(s, &mut a)?;
            multi_member::joined_after(s, &mut a, &old, "generation 2 by range, a leads []")?;
            classic::heartbeat(s, &old.member, "FENCED_INSTANCE_ID")?;
            multi_member::send_sync(s, &mut a, &[])?;
            multi_member::synced(s, &mut a, "assigned \"left\"")?;
            classic::heartbeat(s, &b.member, "NONE")?;
            for how in RestartKind::ALL {
                broker::restart_for_members(s, how)?;
                classic::heartbeat(s, &old.member, "FENCED_INSTANCE_ID")?;
                multi_member::join_at_once(s, &mut b, "generation 2 by range, a leads []")?;
                multi_member::send_sync(s, &mut b, &[])?;
                multi_member::synced(s, &mut b, "assigned \"right\"")?;
                multi_member::send_sync(s, &mut a, &[])?;
                multi_member::synced(s, &mut a, "assigned \"left\"")?;
            }
            multi_member::send_join(s, &mut a)?;
            multi_member::await_pending(s, 1)?;
            classic::heartbeat(s, &b.member, "REBALANCE_IN_PROGRESS")?;
            multi_member::send_join(s, &mut b)?;
            multi_member::joined(
                s,
                &mut a,
                "generation 3 by range, a leads [a as one (a range), b (b range)]",
            )?;
            multi_member::joined(s, &mut b, "generation 3 by range, a leads []")?;
            assigned(s, &mut a, &mut b)
        },
    ),
    fencepost_case(
        "party/09",
        "a-static-follower-restarts",
        "KIP-345: static membership",
        "A static member that restarts during a rebalance, or with other protocols, takes part in the rebalance.",
        |s| {
            let mut a = alone(s, PLAIN)?;
            let mut old = multi_member::new_member(s, "b", STATIC);
            multi_member::send_join(s, &mut old)?;
            multi_member::await_pending(s, 1)?;
            let mut b = multi_member::new_member(s, "b", STATIC);
            multi_member::send_join(s, &mut b)?;
            multi_member::joined(s, &mut old, "FENCED_INSTANCE_ID")?;
            multi_member::await_pending(s, 1)?;
            multi_member::send_join(s, &mut a)?;
            multi_member::joined(s, &mut b, "generation 2 by range, a leads []")?;
            multi_member::joined(
                s,
                &mut a,
                "generation 2 by range, a leads [a (a range), b as one (b range)]",
            )?;
            assigned(s, &mut a, &mut b)?;
            // The same protocol would be chosen: nothing changes.
            let mut again = multi_member::new_member(
                s,
                "b",
                JoinParameters {
                    protocols: OTHER.protocols,
                    ..STATIC
                },
            );
            multi_member::join_at_once(s, &mut again, "generation 2 by range, a leads []")?;
            classic::heartbeat(s, &a.member, "NONE")?;
            classic::heartbeat(s, &b.member, "FENCED_INSTANCE_ID")?;
            classic::leave_as(s, &again.member, "NONE")?;
            classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
            multi_member::join_at_once(s, &mut a, "generation 3 by range, a leads [a (a range)]")?;
            classic::leave_as(s, &a.member, "NONE")
        },
    ),
    fencepost_case(
        "party/10",
        "protocol-selection",
        CLASSIC,
        "Among the protocols that all members support, the one with the most votes is selected.",
        |s| {
            let mut nobody = multi_member::new_member(s, "nobody", NOTHING);
            multi_member::join_at_once(s, &mut nobody, "INCONSISTENT_GROUP_PROTOCOL")?;
            let mut a = alone(s, PLAIN)?;
            a.change(OTHER);
            multi_member::join_at_once(
                s,
                &mut a,
                "generation 2 by sticky, a leads [a (a sticky)]",
            )?;
            multi_member::send_sync_of_leader(s, &mut a, "all", &[])?;
            multi_member::synced(s, &mut a, "assigned \"all\"")?;
            let mut b = multi_member::new_member(s, "b", PLAIN);
            multi_member::request_member_id(s, &mut b)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::await_pending(s, 1)?;
            multi_member::send_join(s, &mut a)?;
            multi_member::joined(
                s,
                &mut a,
                "generation 3 by range, a leads [a (a range), b (b range)]",
            )?;
            multi_member::joined(s, &mut b, "generation 3 by range, a leads []")?;
            assigned(s, &mut a, &mut b)?;
            // A third member shares no protocol with both.
            let mut c = multi_member::new_member(s, "c", STICKY);
            multi_member::join_at_once(s, &mut c, "INCONSISTENT_GROUP_PROTOCOL")?;
            c.change(NOTHING);
            multi_member::join_at_once(s, &mut c, "INCONSISTENT_GROUP_PROTOCOL")?;
            // An existing member cannot drop the common protocol either.
            a.change(STICKY);
            multi_member::join_at_once(s, &mut a, "INCONSISTENT_GROUP_PROTOCOL")?;
            classic::heartbeat(s, &a.member, "NONE")
        },
    ),
    fencepost_case(
        "party/11",
        "group-survives-a-restart",
        "KIP-98: state is rebuilt from the log",
        "Members, leader, protocol and assignments survive clean and unclean restarts.",
        |s| {
            let (mut a, mut b) = pair(s, PLAIN, PATIENT)?;
            for how in RestartKind::ALL {
                s.faults.apply(FaultCommand::StopClock)?;
                broker::restart_for_members(s, how)?;
                multi_member::join_at_once(s, &mut b, "generation 2 by range, a leads []")?;
                multi_member::send_sync(s, &mut b, &[])?;
                multi_member::synced(s, &mut b, "assigned \"right\"")?;
                multi_member::send_sync(s, &mut a, &[])?;
                multi_member::synced(s, &mut a, "assigned \"left\"")?;
                broker::advance_ms(s, 9_999)?;
                classic::heartbeat(s, &a.member, "NONE")?;
            }
            // Sessions count from the restart.
            broker::restart_for_members(s, RestartKind::Killed)?;
            broker::advance_ms(s, 10_000)?;
            classic::heartbeat(s, &a.member, "UNKNOWN_MEMBER_ID")?;
            multi_member::join_at_once(s, &mut b, "generation 3 by range, b leads [b (b range)]")?;
            classic::leave_as(s, &b.member, "NONE")
        },
    ),
    fencepost_case(
        "party/12",
        "group-metadata-append-fails",
        "GroupMetadataManager: a SyncGroup whose record fails resets the assignment and begins a rebalance",
        "If the group metadata append fails, the assignment is discarded and members rejoin.",
        |s| {
            let mut a = alone(s, PLAIN)?;
            let mut b = joined_by(s, &mut a, PLAIN)?;
            multi_member::send_sync(s, &mut b, &[])?;
            multi_member::await_pending(s, 1)?;
            s.faults.apply(FaultCommand::FailWrite)?;
            multi_member::send_sync_of_leader(s, &mut a, "left", &[(&b, "right")])?;
            multi_member::synced(s, &mut a, "NOT_COORDINATOR")?;
            multi_member::synced(s, &mut b, "NOT_COORDINATOR")?;
            classic::heartbeat(s, &a.member, "REBALANCE_IN_PROGRESS")?;
            multi_member::send_join(s, &mut a)?;
            multi_member::await_pending(s, 1)?;
            multi_member::send_join(s, &mut b)?;
            multi_member::joined(
                s,
                &mut a,
                "generation 3 by range, a leads [a (a range), b (b range)]",
            )?;
            multi_member::joined(s, &mut b, "generation 3 by range, a leads []")?;
            assigned(s, &mut a, &mut b)?;
            classic::commit_as(s, &b.member, 5, "NONE")?;
            group::fetch_offset(s, true)
        },
    ),
];
