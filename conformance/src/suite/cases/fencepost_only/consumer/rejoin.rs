//! Static members that leave and return.

use super::{Case, consumer_case};
use crate::suite::steps::{
    consumer::{self, HAS, Heartbeat, JOIN, KEEP, LEAVE, PAUSE},
    group_admin,
};

pub(super) const CASES: &[Case] = &[
    consumer_case(
        "consumer/10",
        "static-member-replacement",
        "KIP-848: Static Membership",
        "An instance ID is released only by a temporary leave, and its next member inherits the assignment.",
        |s| {
            let (mut a, mut b) = (
                consumer::new_static_member(s, "a", "one"),
                consumer::new_static_member(s, "b", "one"),
            );
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            consumer::heartbeat(s, &mut b, JOIN, &["UNRELEASED_INSTANCE_ID"])?;
            consumer::heartbeat(
                s,
                &mut b,
                Heartbeat {
                    epoch: Some(2),
                    ..KEEP
                },
                &["FENCED_INSTANCE_ID"],
            )?;
            consumer::heartbeat(s, &mut b, LEAVE, &["FENCED_INSTANCE_ID"])?;
            consumer::heartbeat(s, &mut a, JOIN, &["UNRELEASED_INSTANCE_ID"])?;
            consumer::heartbeat(s, &mut a, PAUSE, &["epoch -2"])?;
            consumer::heartbeat(
                s,
                &mut a,
                Heartbeat {
                    epoch: Some(2),
                    ..KEEP
                },
                &["FENCED_MEMBER_EPOCH"],
            )?;
            group_admin::offset_commit(s, 9, &a.at(2), 1, "STALE_MEMBER_EPOCH")?;
            consumer::group_becomes(s, "Reconciling 2/2 uniform; a as one -2 has 0 1")?;
            consumer::heartbeat(s, &mut b, JOIN, &["epoch 2, assigned 0 1"])?;
            consumer::group_becomes(s, "Stable 2/2 uniform; b as one 2 has 0 1")?;
            consumer::heartbeat(
                s,
                &mut a,
                Heartbeat {
                    epoch: Some(2),
                    ..KEEP
                },
                &["FENCED_INSTANCE_ID"],
            )?;
            consumer::heartbeat(s, &mut a, PAUSE, &["FENCED_INSTANCE_ID"])?;
            let other = Heartbeat {
                instance_id: Some("two"),
                ..KEEP
            };
            consumer::heartbeat(s, &mut b, other, &["UNKNOWN_MEMBER_ID"])?;
            consumer::heartbeat(s, &mut b, KEEP, &["epoch 2"])?;
            consumer::heartbeat(s, &mut b, LEAVE, &["epoch -1"])?;
            consumer::group_becomes(s, "Empty 3/3 uniform")
        },
    ),
    consumer_case(
        "consumer/11",
        "absent-static-member",
        "KIP-848: Static Membership",
        "An absent static member keeps its partitions, and revokes them when it returns.",
        |s| {
            let (mut a, mut b) = (
                consumer::new_static_member(s, "a", "one"),
                consumer::new_member(s, "b"),
            );
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            consumer::heartbeat(s, &mut a, PAUSE, &["epoch -2"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            consumer::heartbeat(s, &mut b, JOIN, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
            consumer::heartbeat(s, &mut b, HAS, &["epoch 3"])?;
            let mut back = consumer::new_static_member(s, "c", "one");
            consumer::heartbeat(s, &mut back, JOIN, &["epoch 3, assigned 0"])?;
            consumer::heartbeat(s, &mut b, HAS, &["epoch 3, assigned 1"])?;
            consumer::group_becomes(s, "Stable 3/3 uniform; b 3 has 1; c as one 3 has 0")?;
            // Leaving reset its assignment epochs.
            group_admin::offset_commit(s, 9, &back.at(1), 3, "NONE")?;
            group_admin::offset_commit(s, 9, &b.at(2), 3, "STALE_MEMBER_EPOCH")
        },
    ),
    consumer_case(
        "consumer/12",
        "static-member-changes-subscription",
        "GroupMetadataManager.replaceMember",
        "A static member that returns with another subscription bumps the group epoch.",
        |s| {
            group_admin::create_topic(s, "-b", 2)?;
            let (mut a, mut b) = (
                consumer::new_static_member(s, "a", "one"),
                consumer::new_static_member(s, "b", "one"),
            );
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            consumer::heartbeat(s, &mut a, PAUSE, &["epoch -2"])?;
            let other = Heartbeat {
                topics: Some(&["-b"]),
                ..JOIN
            };
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned -b/0 -b/1"];
            consumer::heartbeat(s, &mut b, other, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with -b/0 -b/1")?;
            consumer::group_becomes(s, "Stable 3/3 uniform; b as one 3 has -b/0 -b/1")
        },
    ),
    consumer_case(
        "consumer/13",
        "partitions-pending-revocation",
        "CurrentAssignmentBuilder: UNREVOKED_PARTITIONS",
        "A member can commit partitions pending revocation; rejoining counts as revoking them.",
        |s| {
            let (mut a, mut b) = (consumer::new_member(s, "a"), consumer::new_member(s, "b"));
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            consumer::heartbeat(s, &mut b, JOIN, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2, assigned 0"])?;
            s.topics.select(1);
            group_admin::offset_commit(s, 9, &a.at(2), 5, "NONE")?;
            group_admin::offset_commit(s, 9, &b.at(2), 6, "STALE_MEMBER_EPOCH")?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 3, assigned 0"])?;
            group_admin::offset_commit(s, 9, &a.at(2), 6, "STALE_MEMBER_EPOCH")?;
            consumer::heartbeat(s, &mut b, HAS, &["epoch 3, assigned 1"])?;
            group_admin::offset_fetch(s, Some(&b.id), 3, "NONE 5")
        },
    ),
];
