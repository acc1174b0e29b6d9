//! Static members that leave and return.

use super::{Case, consumer};
use crate::suite::stage::{Beat, HAS, JOIN, KEEP, LEAVE, PAUSE};

pub(super) const CASES: &[Case] = &[
    consumer(
        "consumer/10",
        "static-member-replacement",
        "KIP-848: Static Membership",
        "An instance ID is released only by a temporary leave, and its next member inherits the assignment.",
        |s| {
            let (mut a, mut b) = (s.consumer_as("a", "one"), s.consumer_as("b", "one"));
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.pulse(&mut b, JOIN, &["UNRELEASED_INSTANCE_ID"])?;
            s.pulse(
                &mut b,
                Beat {
                    epoch: Some(2),
                    ..KEEP
                },
                &["FENCED_INSTANCE_ID"],
            )?;
            s.pulse(&mut b, LEAVE, &["FENCED_INSTANCE_ID"])?;
            s.pulse(&mut a, JOIN, &["UNRELEASED_INSTANCE_ID"])?;
            s.pulse(&mut a, PAUSE, &["epoch -2"])?;
            s.pulse(
                &mut a,
                Beat {
                    epoch: Some(2),
                    ..KEEP
                },
                &["FENCED_MEMBER_EPOCH"],
            )?;
            s.commits(9, &a.at(2), 1, "STALE_MEMBER_EPOCH")?;
            s.group_becomes("Reconciling 2/2 uniform; a as one -2 has 0 1")?;
            s.pulse(&mut b, JOIN, &["epoch 2, assigned 0 1"])?;
            s.group_becomes("Stable 2/2 uniform; b as one 2 has 0 1")?;
            s.pulse(
                &mut a,
                Beat {
                    epoch: Some(2),
                    ..KEEP
                },
                &["FENCED_INSTANCE_ID"],
            )?;
            s.pulse(&mut a, PAUSE, &["FENCED_INSTANCE_ID"])?;
            let other = Beat {
                instance_id: Some("two"),
                ..KEEP
            };
            s.pulse(&mut b, other, &["UNKNOWN_MEMBER_ID"])?;
            s.pulse(&mut b, KEEP, &["epoch 2"])?;
            s.pulse(&mut b, LEAVE, &["epoch -1"])?;
            s.group_becomes("Empty 3/3 uniform")
        },
    ),
    consumer(
        "consumer/11",
        "absent-static-member",
        "KIP-848: Static Membership",
        "An absent static member keeps its partitions, and revokes them when it returns.",
        |s| {
            let (mut a, mut b) = (s.consumer_as("a", "one"), s.consumer("b"));
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.pulse(&mut a, PAUSE, &["epoch -2"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            s.pulse(&mut b, JOIN, &early)?;
            s.comes_to(&mut b, "epoch 3 with nothing")?;
            s.pulse(&mut b, HAS, &["epoch 3"])?;
            let mut back = s.consumer_as("c", "one");
            s.pulse(&mut back, JOIN, &["epoch 3, assigned 0"])?;
            s.pulse(&mut b, HAS, &["epoch 3, assigned 1"])?;
            s.group_becomes("Stable 3/3 uniform; b 3 has 1; c as one 3 has 0")?;
            // Leaving reset its assignment epochs.
            s.commits(9, &back.at(1), 3, "NONE")?;
            s.commits(9, &b.at(2), 3, "STALE_MEMBER_EPOCH")
        },
    ),
    consumer(
        "consumer/12",
        "static-member-changes-subscription",
        "GroupMetadataManager.replaceMember",
        "A static member that returns with another subscription bumps the group epoch.",
        |s| {
            s.create_topic("-b", 2)?;
            let (mut a, mut b) = (s.consumer_as("a", "one"), s.consumer_as("b", "one"));
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.pulse(&mut a, PAUSE, &["epoch -2"])?;
            let other = Beat {
                topics: Some(&["-b"]),
                ..JOIN
            };
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned -b/0 -b/1"];
            s.pulse(&mut b, other, &early)?;
            s.comes_to(&mut b, "epoch 3 with -b/0 -b/1")?;
            s.group_becomes("Stable 3/3 uniform; b as one 3 has -b/0 -b/1")
        },
    ),
    consumer(
        "consumer/13",
        "partitions-pending-revocation",
        "CurrentAssignmentBuilder: UNREVOKED_PARTITIONS",
        "A member can commit partitions pending revocation; rejoining counts as revoking them.",
        |s| {
            let (mut a, mut b) = (s.consumer("a"), s.consumer("b"));
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            s.pulse(&mut b, JOIN, &early)?;
            s.comes_to(&mut b, "epoch 3 with nothing")?;
            s.pulse(&mut a, KEEP, &["epoch 2, assigned 0"])?;
            s.partition = 1;
            s.commits(9, &a.at(2), 5, "NONE")?;
            s.commits(9, &b.at(2), 6, "STALE_MEMBER_EPOCH")?;
            s.pulse(&mut a, JOIN, &["epoch 3, assigned 0"])?;
            s.commits(9, &a.at(2), 6, "STALE_MEMBER_EPOCH")?;
            s.pulse(&mut b, HAS, &["epoch 3, assigned 1"])?;
            s.fetches(Some(&b.id), 3, "NONE 5")
        },
    ),
];
