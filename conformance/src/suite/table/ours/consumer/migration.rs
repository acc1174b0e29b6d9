//! A group changes its protocol while its members run.

use super::{Case, consumer};
use crate::suite::stage::{HAS, JOIN, LEAVE};

const POLICY: &str = "KIP-848: group.consumer.migration.policy is bidirectional";

pub(super) const CASES: &[Case] = &[
    consumer(
        "consumer/44",
        "online-upgrade-and-downgrade",
        POLICY,
        "Members of both protocols share the partitions; the group downgrades when its last KIP-848 member leaves.",
        |s| {
            let mut old = s.classic(None);
            s.reads(&mut old, "generation 1 with 0 1, leads")?;
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned nothing"])?;
            s.listed(&[], &[], "consumer Reconciling consumer")?;
            s.beat(&old, "REBALANCE_IN_PROGRESS")?;
            s.sync(&old, "REBALANCE_IN_PROGRESS")?;
            s.commits(7, &old, 3, "NONE")?;
            s.reads(&mut old, "generation 2 with 0")?;
            s.beat(&old, "NONE")?;
            s.comes_to(&mut a, "epoch 2 with 1")?;
            s.group_becomes("Stable 2/2 uniform; ? 2 has 0; a 2 has 1")?;
            s.commits(7, &old, 4, "NONE")?;
            let ahead = fencepost_wire::GroupMember {
                generation_id: 3,
                ..old.clone()
            };
            s.commits(9, &ahead, 5, "ILLEGAL_GENERATION")?;
            s.beat(&ahead, "ILLEGAL_GENERATION")?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            s.group_becomes("GROUP_ID_NOT_FOUND")?;
            s.listed(&[], &[], "consumer PreparingRebalance classic")?;
            s.commits(7, &old, 5, "NONE")?;
            s.beat(&old, "REBALANCE_IN_PROGRESS")?;
            s.reads(&mut old, "generation 3 with 0 1, leads")?;
            s.fetches(None, -1, "NONE 5")?;
            s.leave_as(&old, "NONE")
        },
    ),
    consumer(
        "consumer/45",
        "a-static-member-changes-its-protocol",
        POLICY,
        "A static member replaces its previous instance in either protocol.",
        |s| {
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let mut old = s.classic(Some("one"));
            // Apache Kafka assigns once a second: until then the member has nothing.
            s.reads_until(&mut old, "generation 3 with nothing")?;
            s.comes_to(&mut a, "epoch 3 with 0")?;
            s.reads_until(&mut old, "generation 3 with 1")?;
            let mut new = s.consumer_as("new", "one");
            s.pulse(&mut new, JOIN, &["epoch 3, assigned 1"])?;
            s.beat(&old, "FENCED_INSTANCE_ID")?;
            s.pulse(&mut new, HAS, &["epoch 3"])?;
            s.group_becomes("Stable 3/3 uniform; a 3 has 0; new as one 3 has 1")
        },
    ),
    consumer(
        "consumer/46",
        "unparsable-metadata-prevents-upgrade",
        "ConsumerGroup.fromClassicGroup",
        "A group whose member metadata cannot be parsed stays classic.",
        |s| {
            let a = super::super::party::alone(s, super::super::party::PLAIN)?;
            let mut new = s.consumer("new");
            s.pulse(&mut new, JOIN, &["GROUP_ID_NOT_FOUND"])?;
            s.beat(&a.member, "NONE")?;
            s.leave_as(&a.member, "NONE")?;
            s.pulse(&mut new, JOIN, &["epoch 2, assigned 0 1"])
        },
    ),
];
