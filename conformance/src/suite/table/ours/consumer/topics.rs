//! Subscriptions by name and regex, and topic creation, expansion and deletion.

use super::{Case, consumer};
use crate::suite::stage::{Beat, HAS, JOIN, KEEP, LEAVE};

/// Joins with only a regex subscription.
const MATCH: Beat = Beat {
    topics: None,
    regex: Some(".*"),
    ..JOIN
};

pub(super) const CASES: &[Case] = &[
    consumer(
        "consumer/20",
        "regex-subscription",
        "KIP-848: SubscribedTopicRegex",
        "A regex subscription takes effect once it is resolved; an invalid regex is rejected.",
        |s| {
            let mut a = s.consumer("a");
            let wrong = Beat {
                regex: Some("("),
                ..MATCH
            };
            s.pulse(&mut a, wrong, &["INVALID_REGULAR_EXPRESSION"])?;
            s.group_becomes("GROUP_ID_NOT_FOUND")?;
            // Kafka resolves the regex asynchronously.
            let early = ["epoch 1, assigned nothing", "epoch 2, assigned 0 1"];
            s.pulse(&mut a, MATCH, &early)?;
            s.comes_to(&mut a, "epoch 2 with 0 1")?;
            s.member_reads("[] Some(\".*\") type 1")?;
            s.pulse(
                &mut a,
                Beat {
                    regex: Some("["),
                    ..KEEP
                },
                &["INVALID_REGULAR_EXPRESSION"],
            )?;
            s.pulse(&mut a, KEEP, &["epoch 2"])?;
            s.group_becomes("Stable 2/2 uniform; a 2 has 0 1")?;
            // Subscribe to the same topic by name, and clear the regex.
            let by_name = Beat {
                topics: Some(&[""]),
                regex: Some(""),
                ..KEEP
            };
            s.pulse(&mut a, by_name, &["epoch 2", "epoch 3"])?;
            s.comes_to(&mut a, "epoch 3 with 0 1")?;
            s.member_reads("[\"\"] Some(\"\") type 1")
        },
    ),
    consumer(
        "consumer/21",
        "names-and-regex",
        "KIP-848: SubscribedTopicRegex",
        "Topic names and a regex combine; the regex must match the whole name.",
        |s| {
            s.create_topic("-b", 1)?;
            s.create_topic("-bc", 1)?;
            let mut a = s.consumer("a");
            let both = Beat {
                topics: Some(&[""]),
                regex: Some("-b"),
                ..JOIN
            };
            let early = ["epoch 2, assigned 0 1", "epoch 2, assigned -b/0 0 1"];
            s.pulse(&mut a, both, &early)?;
            s.comes_to_any(&mut a, &["epoch 2 with -b/0 0 1", "epoch 3 with -b/0 0 1"])?;
            s.delete_offset("-b", "GROUP_SUBSCRIBED_TO_TOPIC")?;
            s.delete_offset("-bc", "NONE")
        },
    ),
    consumer(
        "consumer/22",
        "range-assignor",
        "KIP-848: Server-side assignors",
        "The range assignor co-partitions topics; the assignor that most members request is used.",
        |s| {
            s.create_topic("-b", 2)?;
            let by_range = Beat {
                assignor: Some("range"),
                topics: Some(&["", "-b"]),
                ..JOIN
            };
            let (mut a, mut b) = (s.consumer("a"), s.consumer("b"));
            s.pulse(&mut a, by_range, &["epoch 2, assigned -b/0 -b/1 0 1"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            s.pulse(&mut b, by_range, &early)?;
            s.comes_to(&mut b, "epoch 3 with nothing")?;
            s.comes_to(&mut a, "epoch 3 with -b/0 0")?;
            s.comes_to(&mut b, "epoch 3 with -b/1 1")?;
            s.group_becomes("Stable 3/3 range; a 3 has -b/0 0; b 3 has -b/1 1")?;
            s.pulse(&mut b, LEAVE, &["epoch -1"])?;
            s.comes_to(&mut a, "epoch 4 with -b/0 -b/1 0 1")?;
            s.pulse(
                &mut a,
                Beat {
                    assignor: Some("uniform"),
                    ..KEEP
                },
                &["epoch 4", "epoch 5"],
            )?;
            s.comes_to(&mut a, "epoch 5 with -b/0 -b/1 0 1")?;
            s.group_becomes("Stable 5/5 uniform; a 5 has -b/0 -b/1 0 1")
        },
    ),
    consumer(
        "consumer/23",
        "topic-created-and-expanded",
        "KIP-848: Group epoch",
        "Creating or expanding a subscribed topic bumps the group epoch and assigns the new partitions.",
        |s| {
            let mut a = s.consumer("a");
            let later = Beat {
                topics: Some(&["-late"]),
                ..JOIN
            };
            s.pulse(&mut a, later, &["epoch 2, assigned nothing"])?;
            s.group_becomes("Stable 2/2 uniform; a 2 has nothing")?;
            s.create_topic("-late", 1)?;
            s.comes_to(&mut a, "epoch 3 with -late/0")?;
            s.grow("-late", 3)?;
            s.comes_to(&mut a, "epoch 4 with -late/0 -late/1 -late/2")?;
            s.group_becomes("Stable 4/4 uniform; a 4 has -late/0 -late/1 -late/2")
        },
    ),
    consumer(
        "consumer/24",
        "topic-deleted",
        "KIP-848: Group epoch",
        "A deleted topic is removed from the assignment.",
        |s| {
            s.create_topic("-b", 1)?;
            let mut a = s.consumer("a");
            let both = Beat {
                topics: Some(&["", "-b"]),
                ..JOIN
            };
            s.pulse(&mut a, both, &["epoch 2, assigned -b/0 0 1"])?;
            s.delete("-b")?;
            s.comes_to(&mut a, "epoch 3 with 0 1")?;
            s.group_becomes("Stable 3/3 uniform; a 3 has 0 1")
        },
    ),
    consumer(
        "consumer/25",
        "subscription-change",
        "CurrentAssignmentBuilder.updateCurrentAssignment",
        "A changed subscription revokes the old topics immediately, and assigns the new one in the next epoch.",
        |s| {
            s.create_topic("-b", 1)?;
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let other = Beat {
                topics: Some(&["-b"]),
                ..KEEP
            };
            s.pulse(&mut a, other, &["epoch 2, assigned nothing"])?;
            s.pulse(&mut a, HAS, &["epoch 2", "epoch 3, assigned -b/0"])?;
            s.comes_to(&mut a, "epoch 3 with -b/0")?;
            let none = Beat {
                topics: Some(&[]),
                ..KEEP
            };
            s.pulse(&mut a, none, &["epoch 3, assigned nothing"])?;
            s.comes_to(&mut a, "epoch 4 with nothing")?;
            s.group_becomes("Stable 4/4 uniform; a 4 has nothing")
        },
    ),
    consumer(
        "consumer/26",
        "empty-subscription",
        "ModernGroup: the first epoch is 1",
        "A member with an empty subscription joins at the first epoch.",
        |s| {
            let mut a = s.consumer("a");
            let none = Beat {
                topics: Some(&[]),
                ..JOIN
            };
            s.pulse(&mut a, none, &["epoch 1, assigned nothing"])?;
            s.pulse(&mut a, KEEP, &["epoch 1"])?;
            s.group_becomes("Stable 1/1 uniform; a 1 has nothing")
        },
    ),
    consumer(
        "consumer/27",
        "topic-recreated",
        "KIP-516: a recreated topic has a new ID",
        "A subscriber of a recreated topic is assigned the new topic's partitions.",
        |s| {
            s.create_topic("-b", 1)?;
            let mut a = s.consumer("a");
            let other = Beat {
                topics: Some(&["-b"]),
                ..JOIN
            };
            s.pulse(&mut a, other, &["epoch 2, assigned -b/0"])?;
            s.delete("-b")?;
            s.create_topic("-b", 2)?;
            // The coordinator may have seen the topic while it was deleted.
            let anew = ["epoch 3 with -b/0 -b/1", "epoch 4 with -b/0 -b/1"];
            s.comes_to_any(&mut a, &anew)
        },
    ),
];
