//! What operators do with consumer groups, and groups that change their protocol.

use fencepost_client::GroupMember;

use super::{Case, consumer_case};
use crate::suite::steps::{
    classic,
    consumer::{self, Heartbeat, JOIN, KEEP, LEAVE},
    group_admin,
};

pub(super) const CASES: &[Case] = &[
    consumer_case(
        "consumer/40",
        "delete-group-and-offsets",
        "ConsumerGroup.validateDeleteGroup, isSubscribedToTopic",
        "A group with members cannot be deleted, nor can the offsets of its subscribed topics.",
        |s| {
            group_admin::create_topic(s, "-b", 1)?;
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            group_admin::offset_commit(s, 9, &a.at(2), 3, "NONE")?;
            group_admin::delete_group(s, "NON_EMPTY_GROUP")?;
            group_admin::delete_offset(s, "", "GROUP_SUBSCRIBED_TO_TOPIC")?;
            group_admin::delete_offset(s, "-b", "NONE")?;
            group_admin::offset_fetch(s, None, -1, "NONE 3")?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            group_admin::delete_offset(s, "", "NONE")?;
            group_admin::offset_fetch(s, None, -1, "NONE -1")?;
            group_admin::delete_group(s, "NONE")?;
            group_admin::delete_group(s, "GROUP_ID_NOT_FOUND")?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")
        },
    ),
    consumer_case(
        "consumer/41",
        "list-and-describe-groups",
        "KIP-848: ListGroups",
        "ListGroups filters consumer groups by type and state; DescribeGroups does not find them.",
        |s| {
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            group_admin::list_groups(s, &[], &[], "consumer Stable consumer")?;
            group_admin::list_groups(s, &["consumer"], &["stable"], "consumer Stable consumer")?;
            group_admin::list_groups(s, &["Consumer"], &[], "consumer Stable consumer")?;
            group_admin::list_groups(s, &["classic"], &[], "not listed")?;
            group_admin::list_groups(s, &["strange"], &[], "not listed")?;
            group_admin::list_groups(s, &["consumer"], &["Empty"], "not listed")?;
            group_admin::describe_groups(s, "GROUP_ID_NOT_FOUND Dead")?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            group_admin::list_groups(
                s,
                &["classic", "consumer"],
                &["Empty"],
                "consumer Empty consumer",
            )?;
            group_admin::describe_groups(s, "GROUP_ID_NOT_FOUND Dead")
        },
    ),
    consumer_case(
        "consumer/42",
        "empty-group-changes-protocol",
        "KIP-848: an empty group changes its protocol",
        "An empty group accepts members of either protocol and keeps its offsets.",
        |s| {
            let old = classic::join_as(s, None)?;
            group_admin::offset_commit(s, 7, &old, 3, "NONE")?;
            classic::leave_as(s, &old, "NONE")?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")?;
            let mut a = consumer::new_member(s, "a");
            consumer::heartbeat(
                s,
                &mut a,
                Heartbeat {
                    epoch: Some(1),
                    ..KEEP
                },
                &["GROUP_ID_NOT_FOUND"],
            )?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            group_admin::list_groups(s, &[], &[], "consumer Stable consumer")?;
            group_admin::offset_fetch(s, Some(&a.id), 2, "NONE 3")?;
            consumer::heartbeat(s, &mut a, LEAVE, &["epoch -1"])?;
            let again = classic::join_as(s, None)?;
            group_admin::list_groups(s, &[], &[], "consumer Stable classic")?;
            group_admin::offset_fetch(s, None, -1, "NONE 3")?;
            group_admin::offset_commit(s, 9, &again, 4, "NONE")?;
            group_admin::offset_commit(s, 9, &GroupMember::unknown(), 5, "UNKNOWN_MEMBER_ID")?;
            consumer::group_becomes(s, "GROUP_ID_NOT_FOUND")?;
            classic::leave_as(s, &again, "NONE")?;
            group_admin::offset_fetch(s, None, -1, "NONE 4")
        },
    ),
    consumer_case(
        "consumer/43",
        "classic-requests",
        "GroupMetadataManager.classicGroupLeaveToConsumerGroup",
        "LeaveGroup removes members by member ID or instance ID; Heartbeat and SyncGroup reject them.",
        |s| {
            let mut a = consumer::new_static_member(s, "a", "one");
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let old = a.at(2);
            classic::heartbeat(s, &old, "UNKNOWN_MEMBER_ID")?;
            classic::sync(s, &old, "UNKNOWN_MEMBER_ID")?;
            let by_instance = |member_id: &str, instance_id: &str| GroupMember {
                member_id: member_id.to_owned(),
                instance_id: Some(instance_id.to_owned()),
                generation_id: -1,
            };
            classic::leave_as(s, &by_instance("", "two"), "UNKNOWN_MEMBER_ID")?;
            classic::leave_as(s, &by_instance("stranger", "one"), "FENCED_INSTANCE_ID")?;
            classic::leave_as(s, &consumer::new_member(s, "b").at(2), "UNKNOWN_MEMBER_ID")?;
            consumer::group_becomes(s, "Stable 2/2 uniform; a as one 2 has 0 1")?;
            classic::leave_as(s, &by_instance("", "one"), "NONE")?;
            consumer::group_becomes(s, "Empty 3/3 uniform")?;
            consumer::heartbeat(s, &mut a, JOIN, &["epoch 4, assigned 0 1"])?;
            classic::leave_as(s, &old, "NONE")?;
            consumer::group_becomes(s, "Empty 5/5 uniform")
        },
    ),
];
