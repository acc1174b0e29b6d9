//! Joining, reconciliation and leaving.

use super::{Case, consumer_case, pair};
use crate::suite::steps::{
    consumer::{self, HAS, Heartbeat, JOIN, KEEP, LEAVE, Owned},
    group_admin,
};

pub(super) const CASES: &[Case] = &[
    consumer_case(
        "consumer/01",
        "single-member",
        "KIP-848: ConsumerGroupHeartbeat",
        "A sole member is assigned all partitions immediately; an unchanged assignment is not resent.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2"])?;
            consumer::heartbeat(s, &mut a, HAS, &["epoch 2"])?;
            consumer::group_becomes(s, "Stable 2/2 uniform; a 2 has 0 1")?;
            // A full heartbeat gets the full assignment.
            let full = Heartbeat {
                epoch: None,
                owned: Owned::Told,
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, full, &["epoch 2, assigned 0 1"])?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            consumer::group_becomes(s, "Empty 3/3 uniform")?;
            consumer::heartbeat(s, &mut a, LEAVE, &["UNKNOWN_MEMBER_ID"])?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 4, assigned 0 1"])
        },
    ),
    consumer_case(
        "consumer/02",
        "revocation-before-assignment",
        "KIP-848: Rebalance Process",
        "A second member receives a partition only after the first has revoked it.",
        |s| {
            let (mut a, mut b) = (consumer::new_member(s, "a"), consumer::new_member(s, "b"));
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            // Assignments are computed at most once a second, so the old one may come first.
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            consumer::heartbeat(s, &mut b, JOIN, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
            consumer::group_becomes(
                s,
                "Reconciling 3/3 uniform; a 2 has 0 1 for 0; b 3 has nothing for 1",
            )?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2, assigned 0"])?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2"])?;
            consumer::heartbeat(s, &mut b, HAS, &["epoch 3"])?;
            consumer::group_becomes(
                s,
                "Reconciling 3/3 uniform; a 2 has 0 1 for 0; b 3 has nothing for 1",
            )?;
            consumer::heartbeat(s, &mut a, HAS, &["epoch 3"])?;
            consumer::heartbeat(s, &mut b, KEEP, &["epoch 3, assigned 1"])?;
            consumer::group_becomes(s, "Stable 3/3 uniform; a 3 has 0; b 3 has 1")
        },
    ),
    consumer_case(
        "consumer/03",
        "member-leaves",
        "KIP-848: Rebalance Process",
        "A leaving member's partitions are assigned to the remaining member.",
        |s| {
            let (mut a, mut b) = pair(s)?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            consumer::converges_to(s, &mut b, "epoch 4 with 0 1")?;
            a.epoch = 3;
            consumer::heartbeat(s, &mut a, KEEP, &["UNKNOWN_MEMBER_ID"])?;
            consumer::group_becomes(s, "Stable 4/4 uniform; b 4 has 0 1")
        },
    ),
    consumer_case(
        "consumer/04",
        "heartbeat-retry",
        "ConsumerGroup: the previous epoch is valid if the member owns only assigned partitions",
        "A heartbeat may be retried with the previous epoch; any other epoch fences the member.",
        |s| {
            let (mut a, _) = pair(s)?;
            let with = |epoch, owned| Heartbeat {
                epoch: Some(epoch),
                owned,
                ..KEEP
            };
            const FENCED: &[&str] = &["FENCED_MEMBER_EPOCH"];
            consumer::heartbeat(s, &mut a, with(2, Owned::Only(&[0])), &["epoch 3"])?;
            consumer::heartbeat(s, &mut a, with(2, Owned::Nothing), &["epoch 3"])?;
            consumer::heartbeat(s, &mut a, with(2, Owned::Only(&[0, 1])), FENCED)?;
            consumer::heartbeat(s, &mut a, with(2, Owned::Only(&[1])), FENCED)?;
            consumer::heartbeat(s, &mut a, with(2, Owned::Unsaid), FENCED)?;
            consumer::heartbeat(s, &mut a, with(1, Owned::Only(&[0])), FENCED)?;
            consumer::heartbeat(s, &mut a, with(4, Owned::Only(&[0])), FENCED)?;
            consumer::heartbeat(s, &mut a, with(3, Owned::Only(&[0, 1])), &["epoch 3"])?;
            // None of that changed the group. A fenced member rejoins with its assignment.
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 3"])?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 3, assigned 0"])?;
            consumer::group_becomes(s, "Stable 3/3 uniform; a 3 has 0; b 3 has 1")
        },
    ),
    consumer_case(
        "consumer/05",
        "unknown-group-or-member",
        "KIP-848: ConsumerGroupHeartbeat, errors",
        "Only a joining heartbeat creates a group or member.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            let at = |epoch| Heartbeat {
                epoch: Some(epoch),
                ..KEEP
            };
            consumer::heartbeat(s, &mut a, at(1), &["GROUP_ID_NOT_FOUND"])?;
            consumer::heartbeat(s, &mut a, LEAVE, &["GROUP_ID_NOT_FOUND"])?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let mut b = consumer::new_member(s, "b");
            consumer::heartbeat(s, &mut b, at(2), &["UNKNOWN_MEMBER_ID"])?;
            consumer::heartbeat(s, &mut b, LEAVE, &["UNKNOWN_MEMBER_ID"])?;
            consumer::group_becomes(s, "Stable 2/2 uniform; a 2 has 0 1")
        },
    ),
    consumer_case(
        "consumer/06",
        "member-id-generation",
        "KIP-1082: clients generate member IDs from version 1",
        "Version 0 generates a missing member ID; version 1 does not.",
        |s| {
            let nameless = |version, epoch| Heartbeat {
                version,
                member_id: Some(""),
                epoch,
                ..JOIN
            };
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, nameless(1, Some(0)), &["INVALID_REQUEST"])?;
            consumer::heartbeat(s, &mut a, nameless(0, Some(1)), &["INVALID_REQUEST"])?;
            consumer::heartbeat(s, &mut a, nameless(0, Some(0)), &["epoch 2, assigned 0 1"])?;
            group_admin::has_generated_id(s, &a)?;
            let keep = Heartbeat { version: 0, ..KEEP };
            consumer::heartbeat(s, &mut a, keep, &["epoch 2"])?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2"])
        },
    ),
    consumer_case(
        "consumer/07",
        "invalid-heartbeats",
        "GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid",
        "An invalid heartbeat is rejected and creates no group.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            let wrong = [
                Heartbeat {
                    group_id: Some(""),
                    ..JOIN
                },
                Heartbeat {
                    group_id: Some(" "),
                    ..JOIN
                },
                Heartbeat {
                    member_id: Some(" "),
                    ..JOIN
                },
                Heartbeat {
                    instance_id: Some(""),
                    ..JOIN
                },
                Heartbeat {
                    instance_id: Some(" "),
                    ..JOIN
                },
                Heartbeat {
                    rack_id: Some(""),
                    ..JOIN
                },
                Heartbeat {
                    rebalance_ms: -1,
                    ..JOIN
                },
                Heartbeat {
                    owned: Owned::Unsaid,
                    ..JOIN
                },
                Heartbeat {
                    owned: Owned::Only(&[0]),
                    ..JOIN
                },
                Heartbeat {
                    topics: None,
                    ..JOIN
                },
                Heartbeat {
                    epoch: Some(-2),
                    ..KEEP
                },
                Heartbeat {
                    epoch: Some(-3),
                    ..JOIN
                },
            ];
            for beat in wrong {
                consumer::heartbeat(s, &mut a, beat, &["INVALID_REQUEST"])?;
            }
            let stranger = Heartbeat {
                assignor: Some("strange"),
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, stranger, &["UNSUPPORTED_ASSIGNOR"])?;
            let nothing = Heartbeat {
                assignor: Some(""),
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, nothing, &["UNSUPPORTED_ASSIGNOR"])?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")
        },
    ),
    consumer_case(
        "consumer/08",
        "revocation-timeout",
        "KIP-848: Rebalance Timeout",
        "A member that does not revoke within the rebalance timeout is removed, and its partitions are reassigned.",
        |s| {
            let (mut a, mut b) = (consumer::new_member(s, "a"), consumer::new_member(s, "b"));
            let hasty = Heartbeat {
                rebalance_ms: 500,
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, hasty, &["epoch 2, assigned 0 1"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            consumer::heartbeat(s, &mut b, JOIN, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2, assigned 0"])?;
            consumer::converges_to(s, &mut b, "epoch 4 with 0 1")?;
            consumer::heartbeat(s, &mut a, HAS, &["UNKNOWN_MEMBER_ID"])
        },
    ),
    consumer_case(
        "consumer/09",
        "uniform-assignor",
        "KIP-848: Server-side assignors",
        "The uniform assignor balances partitions and moves as few as possible.",
        |s| {
            group_admin::create_topic(s, "-b", 7)?;
            let (mut a, mut b, mut c) = (
                consumer::new_member(s, "a"),
                consumer::new_member(s, "b"),
                consumer::new_member(s, "c"),
            );
            let join = Heartbeat {
                topics: Some(&["-b"]),
                ..JOIN
            };
            consumer::heartbeat(
                s,
                &mut a,
                join,
                &["epoch 2, assigned -b/0 -b/1 -b/2 -b/3 -b/4 -b/5 -b/6"],
            )?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            consumer::heartbeat(s, &mut b, join, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
            consumer::converges_to(s, &mut a, "epoch 3 with -b/0 -b/1 -b/2 -b/3")?;
            consumer::converges_to(s, &mut b, "epoch 3 with -b/4 -b/5 -b/6")?;
            let early = ["epoch 3, assigned nothing", "epoch 4, assigned nothing"];
            consumer::heartbeat(s, &mut c, join, &early)?;
            consumer::converges_to(s, &mut c, "epoch 4 with nothing")?;
            // Which member keeps three of the seven is the assignor's choice.
            let of_a = ["epoch 4 with -b/0 -b/1 -b/2", "epoch 4 with -b/0 -b/1"];
            consumer::converges_to_any(s, &mut a, &of_a)?;
            let of_b = ["epoch 4 with -b/4 -b/5", "epoch 4 with -b/4 -b/5 -b/6"];
            consumer::converges_to_any(s, &mut b, &of_b)?;
            let of_c = ["epoch 4 with -b/3 -b/6", "epoch 4 with -b/2 -b/3"];
            consumer::converges_to_any(s, &mut c, &of_c)
        },
    ),
];
