//! Subscriptions by name and regex, and topic creation, expansion and deletion.

use super::{Case, consumer_case};
use crate::suite::steps::{
    consumer::{self, HAS, Heartbeat, JOIN, KEEP, LEAVE},
    group_admin,
};

/// Joins with only a regex subscription.
const MATCH: Heartbeat = Heartbeat {
    topics: None,
    regex: Some(".*"),
    ..JOIN
};

pub(super) const CASES: &[Case] = &[
    consumer_case(
        "consumer/20",
        "regex-subscription",
        "KIP-848: SubscribedTopicRegex",
        "A regex subscription takes effect once it is resolved; an invalid regex is rejected.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            let wrong = Heartbeat {
                regex: Some("("),
                ..MATCH
            };
            consumer::heartbeat(s, &mut a, wrong, &["INVALID_REGULAR_EXPRESSION"])?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")?;
            // Kafka resolves the regex asynchronously.
            let early = ["epoch 1, assigned nothing", "epoch 2, assigned 0 1"];
            consumer::heartbeat(s, &mut a, MATCH, &early)?;
            consumer::converges_to(s, &mut a, "epoch 2 with 0 1")?;
            group_admin::subscription(s, "[] Some(\".*\") type 1")?;
            consumer::heartbeat(
                s,
                &mut a,
                Heartbeat {
                    regex: Some("["),
                    ..KEEP
                },
                &["INVALID_REGULAR_EXPRESSION"],
            )?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 2"])?;
            consumer::group_becomes(s, "Stable 2/2 uniform; a 2 has 0 1")?;
            // Subscribe to the same topic by name, and clear the regex.
            let by_name = Heartbeat {
                topics: Some(&[""]),
                regex: Some(""),
                ..KEEP
            };
            consumer::heartbeat(s, &mut a, by_name, &["epoch 2", "epoch 3"])?;
            consumer::converges_to(s, &mut a, "epoch 3 with 0 1")?;
            group_admin::subscription(s, "[\"\"] Some(\"\") type 1")
        },
    ),
    consumer_case(
        "consumer/21",
        "names-and-regex",
        "KIP-848: SubscribedTopicRegex",
        "Topic names and a regex combine; the regex must match the whole name.",
        |s| {
            group_admin::create_topic(s, "-b", 1)?;
            group_admin::create_topic(s, "-bc", 1)?;
            let mut a = consumer::new_member(s, "a");
            let both = Heartbeat {
                topics: Some(&[""]),
                regex: Some("-b"),
                ..JOIN
            };
            let early = ["epoch 2, assigned 0 1", "epoch 2, assigned -b/0 0 1"];
            consumer::heartbeat(s, &mut a, both, &early)?;
            consumer::converges_to_any(
                s,
                &mut a,
                &["epoch 2 with -b/0 0 1", "epoch 3 with -b/0 0 1"],
            )?;
            group_admin::delete_offset(s, "-b", "GROUP_SUBSCRIBED_TO_TOPIC")?;
            group_admin::delete_offset(s, "-bc", "NONE")
        },
    ),
    consumer_case(
        "consumer/22",
        "range-assignor",
        "KIP-848: Server-side assignors",
        "The range assignor co-partitions topics; the assignor that most members request is used.",
        |s| {
            group_admin::create_topic(s, "-b", 2)?;
            let by_range = Heartbeat {
                assignor: Some("range"),
                topics: Some(&["", "-b"]),
                ..JOIN
            };
            let (mut a, mut b) = (consumer::new_member(s, "a"), consumer::new_member(s, "b"));
            consumer::heartbeat(s, &mut a, by_range, &["epoch 2, assigned -b/0 -b/1 0 1"])?;
            let early = ["epoch 2, assigned nothing", "epoch 3, assigned nothing"];
            consumer::heartbeat(s, &mut b, by_range, &early)?;
            consumer::converges_to(s, &mut b, "epoch 3 with nothing")?;
            consumer::converges_to(s, &mut a, "epoch 3 with -b/0 0")?;
            consumer::converges_to(s, &mut b, "epoch 3 with -b/1 1")?;
            consumer::group_becomes(s, "Stable 3/3 range; a 3 has -b/0 0; b 3 has -b/1 1")?;
            consumer::heartbeat(s, &mut b, LEAVE, &["epoch -1"])?;
            consumer::converges_to(s, &mut a, "epoch 4 with -b/0 -b/1 0 1")?;
            consumer::heartbeat(
                s,
                &mut a,
                Heartbeat {
                    assignor: Some("uniform"),
                    ..KEEP
                },
                &["epoch 4", "epoch 5"],
            )?;
            consumer::converges_to(s, &mut a, "epoch 5 with -b/0 -b/1 0 1")?;
            consumer::group_becomes(s, "Stable 5/5 uniform; a 5 has -b/0 -b/1 0 1")
        },
    ),
    consumer_case(
        "consumer/23",
        "topic-created-and-expanded",
        "KIP-848: Group epoch",
        "Creating or expanding a subscribed topic bumps the group epoch and assigns the new partitions.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            let later = Heartbeat {
                topics: Some(&["-late"]),
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, later, &["epoch 2, assigned nothing"])?;
            consumer::group_becomes(s, "Stable 2/2 uniform; a 2 has nothing")?;
            group_admin::create_topic(s, "-late", 1)?;
            consumer::converges_to(s, &mut a, "epoch 3 with -late/0")?;
            group_admin::add_partitions(s, "-late", 3)?;
            consumer::converges_to(s, &mut a, "epoch 4 with -late/0 -late/1 -late/2")?;
            consumer::group_becomes(s, "Stable 4/4 uniform; a 4 has -late/0 -late/1 -late/2")
        },
    ),
    consumer_case(
        "consumer/24",
        "topic-deleted",
        "KIP-848: Group epoch",
        "A deleted topic is removed from the assignment.",
        |s| {
            group_admin::create_topic(s, "-b", 1)?;
            let mut a = consumer::new_member(s, "a");
            let both = Heartbeat {
                topics: Some(&["", "-b"]),
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, both, &["epoch 2, assigned -b/0 0 1"])?;
            group_admin::delete_topic(s, "-b")?;
            consumer::converges_to(s, &mut a, "epoch 3 with 0 1")?;
            consumer::group_becomes(s, "Stable 3/3 uniform; a 3 has 0 1")
        },
    ),
    consumer_case(
        "consumer/25",
        "subscription-change",
        "CurrentAssignmentBuilder.updateCurrentAssignment",
        "A changed subscription revokes the old topics immediately, and assigns the new one in the next epoch.",
        |s| {
            group_admin::create_topic(s, "-b", 1)?;
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let other = Heartbeat {
                topics: Some(&["-b"]),
                ..KEEP
            };
            consumer::heartbeat(s, &mut a, other, &["epoch 2, assigned nothing"])?;
            consumer::heartbeat(s, &mut a, HAS, &["epoch 2", "epoch 3, assigned -b/0"])?;
            consumer::converges_to(s, &mut a, "epoch 3 with -b/0")?;
            let none = Heartbeat {
                topics: Some(&[]),
                ..KEEP
            };
            consumer::heartbeat(s, &mut a, none, &["epoch 3, assigned nothing"])?;
            consumer::converges_to(s, &mut a, "epoch 4 with nothing")?;
            consumer::group_becomes(s, "Stable 4/4 uniform; a 4 has nothing")
        },
    ),
    consumer_case(
        "consumer/26",
        "empty-subscription",
        "ModernGroup: the first epoch is 1",
        "A member with an empty subscription joins at the first epoch.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            let none = Heartbeat {
                topics: Some(&[]),
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, none, &["epoch 1, assigned nothing"])?;
            consumer::heartbeat(s, &mut a, KEEP, &["epoch 1"])?;
            consumer::group_becomes(s, "Stable 1/1 uniform; a 1 has nothing")
        },
    ),
    consumer_case(
        "consumer/27",
        "topic-recreated",
        "KIP-516: a recreated topic has a new ID",
        "A subscriber of a recreated topic is assigned the new topic's partitions.",
        |s| {
            group_admin::create_topic(s, "-b", 1)?;
            let mut a = consumer::new_member(s, "a");
            let other = Heartbeat {
                topics: Some(&["-b"]),
                ..JOIN
            };
            consumer::heartbeat(s, &mut a, other, &["epoch 2, assigned -b/0"])?;
            group_admin::delete_topic(s, "-b")?;
            group_admin::create_topic(s, "-b", 2)?;
            // The coordinator may have seen the topic while it was deleted.
            let anew = ["epoch 3 with -b/0 -b/1", "epoch 4 with -b/0 -b/1"];
            consumer::converges_to_any(s, &mut a, &anew)
        },
    ),
];
