//! A group changes its protocol while its members run.

use super::{Case, consumer_case};
use crate::suite::steps::{
    classic,
    consumer::{self, HAS, JOIN, LEAVE},
    group_admin, migration,
};

const POLICY: &str = "KIP-848: group.consumer.migration.policy is bidirectional";

pub(super) const CASES: &[Case] = &[
    consumer_case(
        "consumer/44",
        "online-upgrade-and-downgrade",
        POLICY,
        "Members of both protocols share the partitions; the group downgrades when its last KIP-848 member leaves.",
        |s| {
            let mut old = migration::new_member(None);
            migration::join_and_sync(s, &mut old, "generation 1 with 0 1, leads")?;
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned nothing"])?;
            group_admin::list_groups(s, &[], &[], "consumer Reconciling consumer")?;
            classic::heartbeat(s, &old, "REBALANCE_IN_PROGRESS")?;
            classic::sync(s, &old, "REBALANCE_IN_PROGRESS")?;
            group_admin::offset_commit(s, 7, &old, 3, "NONE")?;
            migration::join_and_sync(s, &mut old, "generation 2 with 0")?;
            classic::heartbeat(s, &old, "NONE")?;
            consumer::converges_to(s, &mut a, "epoch 2 with 1")?;
            consumer::group_becomes(s, "Stable 2/2 uniform; ? 2 has 0; a 2 has 1")?;
            group_admin::offset_commit(s, 7, &old, 4, "NONE")?;
            let ahead = fencepost_client::GroupMember {
                generation_id: 3,
                ..old.clone()
            };
            group_admin::offset_commit(s, 9, &ahead, 5, "ILLEGAL_GENERATION")?;
            classic::heartbeat(s, &ahead, "ILLEGAL_GENERATION")?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")?;
            group_admin::list_groups(s, &[], &[], "consumer PreparingRebalance classic")?;
            group_admin::offset_commit(s, 7, &old, 5, "NONE")?;
            classic::heartbeat(s, &old, "REBALANCE_IN_PROGRESS")?;
            migration::join_and_sync(s, &mut old, "generation 3 with 0 1, leads")?;
            group_admin::offset_fetch(s, None, -1, "NONE 5")?;
            classic::leave_as(s, &old, "NONE")
        },
    ),
    consumer_case(
        "consumer/45",
        "a-static-member-changes-its-protocol",
        POLICY,
        "A static member replaces its previous instance in either protocol.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let mut old = migration::new_member(Some("one"));
            // Apache Kafka assigns once a second: until then the member has nothing.
            migration::join_and_sync_until(s, &mut old, "generation 3 with nothing")?;
            consumer::converges_to(s, &mut a, "epoch 3 with 0")?;
            migration::join_and_sync_until(s, &mut old, "generation 3 with 1")?;
            let mut new = consumer::new_static_member(s, "new", "one");
            consumer::heartbeat(s, &mut new, JOIN, &["epoch 3, assigned 1"])?;
            classic::heartbeat(s, &old, "FENCED_INSTANCE_ID")?;
            consumer::heartbeat(s, &mut new, HAS, &["epoch 3"])?;
            consumer::group_becomes(s, "Stable 3/3 uniform; a 3 has 0; new as one 3 has 1")
        },
    ),
    consumer_case(
        "consumer/46",
        "unparsable-metadata-prevents-upgrade",
        "ConsumerGroup.fromClassicGroup",
        "A group whose member metadata cannot be parsed stays classic.",
        |s| {
            let a = super::super::multi_member::alone(s, super::super::multi_member::PLAIN)?;
            let mut new = consumer::new_member(s, "new");
            consumer::heartbeat(s, &mut new, JOIN, &["GROUP_ID_NOT_FOUND"])?;
            classic::heartbeat(s, &a.member, "NONE")?;
            classic::leave_as(s, &a.member, "NONE")?;
            consumer::heartbeat(s, &mut new, JOIN, &["epoch 2, assigned 0 1"])
        },
    ),
];
