//! Joining, reconciliation and leaving.

use super::{Case, consumer, pair};
use crate::suite::stage::{Beat, HAS, JOIN, KEEP, LEAVE, Owned};

pub(super) const CASES: &[Case] = &[
    consumer(
        "consumer/01",
        "single-member",
        "KIP-848: ConsumerGroupHeartbeat",
        "A sole member is assigned all partitions immediately; an unchanged assignment is not resent.",
        |s| {
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.pulse(&mut a, KEEP, &["epoch 2"])?;
            s.pulse(&mut a, HAS, &["epoch 2"])?;
            s.group_becomes("Stable 2/2 uniform; a 2 has 0 1")?;
            // A full heartbeat gets the full assignment.
            let full = Beat {
                epoch: None,
                owned: Owned::Told,
                ..JOIN
            };
            s.pulse(&mut a, full, &["epoch 2, assigned 0 1"])?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            s.group_becomes("Empty 3/3 uniform")?;
            s.pulse(&mut a, LEAVE, &["UNKNOWN_MEMBER_ID"])?;
            s.pulse(&mut a, JOIN, &["epoch 4, assigned 0 1"])
        },
    ),
    consumer(
        "consumer/02",
        "revocation-before-assignment",
        "KIP-848: Rebalance Process",
        "A second member receives a partition only after the first has revoked it.",
        |s| {
            let (mut a, mut b) = (s.consumer("a"), s.consumer("b"));
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            // Assignments are computed at most once a second, so the old one may come first.
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            s.pulse(&mut b, JOIN, &early)?;
            s.comes_to(&mut b, "epoch 3 with nothing")?;
            s.group_becomes("Reconciling 3/3 uniform; a 2 has 0 1 for 0; b 3 has nothing for 1")?;
            s.pulse(&mut a, KEEP, &["epoch 2, assigned 0"])?;
            s.pulse(&mut a, KEEP, &["epoch 2"])?;
            s.pulse(&mut b, HAS, &["epoch 3"])?;
            s.group_becomes("Reconciling 3/3 uniform; a 2 has 0 1 for 0; b 3 has nothing for 1")?;
            s.pulse(&mut a, HAS, &["epoch 3"])?;
            s.pulse(&mut b, KEEP, &["epoch 3, assigned 1"])?;
            s.group_becomes("Stable 3/3 uniform; a 3 has 0; b 3 has 1")
        },
    ),
    consumer(
        "consumer/03",
        "member-leaves",
        "KIP-848: Rebalance Process",
        "A leaving member's partitions are assigned to the remaining member.",
        |s| {
            let (mut a, mut b) = pair(s)?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            s.comes_to(&mut b, "epoch 4 with 0 1")?;
            a.epoch = 3;
            s.pulse(&mut a, KEEP, &["UNKNOWN_MEMBER_ID"])?;
            s.group_becomes("Stable 4/4 uniform; b 4 has 0 1")
        },
    ),
    consumer(
        "consumer/04",
        "heartbeat-retry",
        "ConsumerGroup: the previous epoch is valid if the member owns only assigned partitions",
        "A heartbeat may be retried with the previous epoch; any other epoch fences the member.",
        |s| {
            let (mut a, _) = pair(s)?;
            let with = |epoch, owned| Beat {
                epoch: Some(epoch),
                owned,
                ..KEEP
            };
            const FENCED: &[&str] = &["FENCED_MEMBER_EPOCH"];
            s.pulse(&mut a, with(2, Owned::Only(&[0])), &["epoch 3"])?;
            s.pulse(&mut a, with(2, Owned::Nothing), &["epoch 3"])?;
            s.pulse(&mut a, with(2, Owned::Only(&[0, 1])), FENCED)?;
            s.pulse(&mut a, with(2, Owned::Only(&[1])), FENCED)?;
            s.pulse(&mut a, with(2, Owned::Unsaid), FENCED)?;
            s.pulse(&mut a, with(1, Owned::Only(&[0])), FENCED)?;
            s.pulse(&mut a, with(4, Owned::Only(&[0])), FENCED)?;
            s.pulse(&mut a, with(3, Owned::Only(&[0, 1])), &["epoch 3"])?;
            // None of that changed the group. A fenced member rejoins with its assignment.
            s.pulse(&mut a, KEEP, &["epoch 3"])?;
            s.pulse(&mut a, JOIN, &["epoch 3, assigned 0"])?;
            s.group_becomes("Stable 3/3 uniform; a 3 has 0; b 3 has 1")
        },
    ),
    consumer(
        "consumer/05",
        "unknown-group-or-member",
        "KIP-848: ConsumerGroupHeartbeat, errors",
        "Only a joining heartbeat creates a group or member.",
        |s| {
            let mut a = s.consumer("a");
            let at = |epoch| Beat {
                epoch: Some(epoch),
                ..KEEP
            };
            s.pulse(&mut a, at(1), &["GROUP_ID_NOT_FOUND"])?;
            s.pulse(&mut a, LEAVE, &["GROUP_ID_NOT_FOUND"])?;
            s.group_becomes("GROUP_ID_NOT_FOUND")?;
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let mut b = s.consumer("b");
            s.pulse(&mut b, at(2), &["UNKNOWN_MEMBER_ID"])?;
            s.pulse(&mut b, LEAVE, &["UNKNOWN_MEMBER_ID"])?;
            s.group_becomes("Stable 2/2 uniform; a 2 has 0 1")
        },
    ),
    consumer(
        "consumer/06",
        "member-id-generation",
        "KIP-1082: clients generate member IDs from version 1",
        "Version 0 generates a missing member ID; version 1 does not.",
        |s| {
            let nameless = |version, epoch| Beat {
                version,
                member_id: Some(""),
                epoch,
                ..JOIN
            };
            let mut a = s.consumer("a");
            s.pulse(&mut a, nameless(1, Some(0)), &["INVALID_REQUEST"])?;
            s.pulse(&mut a, nameless(0, Some(1)), &["INVALID_REQUEST"])?;
            s.pulse(&mut a, nameless(0, Some(0)), &["epoch 2, assigned 0 1"])?;
            s.was_given_an_id(&a)?;
            let keep = Beat { version: 0, ..KEEP };
            s.pulse(&mut a, keep, &["epoch 2"])?;
            s.pulse(&mut a, KEEP, &["epoch 2"])
        },
    ),
    consumer(
        "consumer/07",
        "invalid-heartbeats",
        "GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid",
        "An invalid heartbeat is rejected and creates no group.",
        |s| {
            let mut a = s.consumer("a");
            let wrong = [
                Beat {
                    group_id: Some(""),
                    ..JOIN
                },
                Beat {
                    group_id: Some(" "),
                    ..JOIN
                },
                Beat {
                    member_id: Some(" "),
                    ..JOIN
                },
                Beat {
                    instance_id: Some(""),
                    ..JOIN
                },
                Beat {
                    instance_id: Some(" "),
                    ..JOIN
                },
                Beat {
                    rack_id: Some(""),
                    ..JOIN
                },
                Beat {
                    rebalance_ms: -1,
                    ..JOIN
                },
                Beat {
                    owned: Owned::Unsaid,
                    ..JOIN
                },
                Beat {
                    owned: Owned::Only(&[0]),
                    ..JOIN
                },
                Beat {
                    topics: None,
                    ..JOIN
                },
                Beat {
                    epoch: Some(-2),
                    ..KEEP
                },
                Beat {
                    epoch: Some(-3),
                    ..JOIN
                },
            ];
            for beat in wrong {
                s.pulse(&mut a, beat, &["INVALID_REQUEST"])?;
            }
            let stranger = Beat {
                assignor: Some("strange"),
                ..JOIN
            };
            s.pulse(&mut a, stranger, &["UNSUPPORTED_ASSIGNOR"])?;
            let nothing = Beat {
                assignor: Some(""),
                ..JOIN
            };
            s.pulse(&mut a, nothing, &["UNSUPPORTED_ASSIGNOR"])?;
            s.group_becomes("GROUP_ID_NOT_FOUND")
        },
    ),
    consumer(
        "consumer/08",
        "revocation-timeout",
        "KIP-848: Rebalance Timeout",
        "A member that does not revoke within the rebalance timeout is removed, and its partitions are reassigned.",
        |s| {
            let (mut a, mut b) = (s.consumer("a"), s.consumer("b"));
            let hasty = Beat {
                rebalance_ms: 500,
                ..JOIN
            };
            s.pulse(&mut a, hasty, &["epoch 2, assigned 0 1"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            s.pulse(&mut b, JOIN, &early)?;
            s.comes_to(&mut b, "epoch 3 with nothing")?;
            s.pulse(&mut a, KEEP, &["epoch 2, assigned 0"])?;
            s.comes_to(&mut b, "epoch 4 with 0 1")?;
            s.pulse(&mut a, HAS, &["UNKNOWN_MEMBER_ID"])
        },
    ),
    consumer(
        "consumer/09",
        "uniform-assignor",
        "KIP-848: Server-side assignors",
        "The uniform assignor balances partitions and moves as few as possible.",
        |s| {
            s.create_topic("-b", 7)?;
            let (mut a, mut b, mut c) = (s.consumer("a"), s.consumer("b"), s.consumer("c"));
            let join = Beat {
                topics: Some(&["-b"]),
                ..JOIN
            };
            s.pulse(
                &mut a,
                join,
                &["epoch 2, assigned -b/0 -b/1 -b/2 -b/3 -b/4 -b/5 -b/6"],
            )?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            s.pulse(&mut b, join, &early)?;
            s.comes_to(&mut b, "epoch 3 with nothing")?;
            s.comes_to(&mut a, "epoch 3 with -b/0 -b/1 -b/2 -b/3")?;
            s.comes_to(&mut b, "epoch 3 with -b/4 -b/5 -b/6")?;
            let early = ["epoch 3, assigned nothing", "epoch 4, assigned nothing"];
            s.pulse(&mut c, join, &early)?;
            s.comes_to(&mut c, "epoch 4 with nothing")?;
            // Which member keeps three of the seven is the assignor's choice.
            let of_a = ["epoch 4 with -b/0 -b/1 -b/2", "epoch 4 with -b/0 -b/1"];
            s.comes_to_any(&mut a, &of_a)?;
            let of_b = ["epoch 4 with -b/4 -b/5", "epoch 4 with -b/4 -b/5 -b/6"];
            s.comes_to_any(&mut b, &of_b)?;
            let of_c = ["epoch 4 with -b/3 -b/6", "epoch 4 with -b/2 -b/3"];
            s.comes_to_any(&mut c, &of_c)
        },
    ),
];
