//! What operators do with consumer groups, and groups that change their protocol.

use fencepost_wire::GroupMember;

use super::{Case, consumer};
use crate::suite::stage::{Beat, JOIN, KEEP, LEAVE};

pub(super) const CASES: &[Case] = &[
    consumer(
        "consumer/40",
        "delete-group-and-offsets",
        "ConsumerGroup.validateDeleteGroup, isSubscribedToTopic",
        "A group with members cannot be deleted, nor can the offsets of its subscribed topics.",
        |s| {
            s.create_topic("-b", 1)?;
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.commits(9, &a.at(2), 3, "NONE")?;
            s.delete_group_now("NON_EMPTY_GROUP")?;
            s.delete_offset("", "GROUP_SUBSCRIBED_TO_TOPIC")?;
            s.delete_offset("-b", "NONE")?;
            s.fetches(None, -1, "NONE 3")?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            s.delete_offset("", "NONE")?;
            s.fetches(None, -1, "NONE -1")?;
            s.delete_group_now("NONE")?;
            s.delete_group_now("GROUP_ID_NOT_FOUND")?;
            s.group_becomes("GROUP_ID_NOT_FOUND")
        },
    ),
    consumer(
        "consumer/41",
        "list-and-describe-groups",
        "KIP-848: ListGroups",
        "ListGroups filters consumer groups by type and state; DescribeGroups does not find them.",
        |s| {
            let mut a = s.consumer("a");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.listed(&[], &[], "consumer Stable consumer")?;
            s.listed(&["consumer"], &["stable"], "consumer Stable consumer")?;
            s.listed(&["Consumer"], &[], "consumer Stable consumer")?;
            s.listed(&["classic"], &[], "not listed")?;
            s.listed(&["strange"], &[], "not listed")?;
            s.listed(&["consumer"], &["Empty"], "not listed")?;
            s.described_by_the_old_request("GROUP_ID_NOT_FOUND Dead")?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            s.listed(
                &["classic", "consumer"],
                &["Empty"],
                "consumer Empty consumer",
            )?;
            s.described_by_the_old_request("GROUP_ID_NOT_FOUND Dead")
        },
    ),
    consumer(
        "consumer/42",
        "empty-group-changes-protocol",
        "KIP-848: an empty group changes its protocol",
        "An empty group accepts members of either protocol and keeps its offsets.",
        |s| {
            let old = s.join_as(None)?;
            s.commits(7, &old, 3, "NONE")?;
            s.leave_as(&old, "NONE")?;
            s.group_becomes("GROUP_ID_NOT_FOUND")?;
            let mut a = s.consumer("a");
            s.pulse(
                &mut a,
                Beat {
                    epoch: Some(1),
                    ..KEEP
                },
                &["GROUP_ID_NOT_FOUND"],
            )?;
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            s.listed(&[], &[], "consumer Stable consumer")?;
            s.fetches(Some(&a.id), 2, "NONE 3")?;
            s.pulse(&mut a, LEAVE, &["epoch -1"])?;
            let again = s.join_as(None)?;
            s.listed(&[], &[], "consumer Stable classic")?;
            s.fetches(None, -1, "NONE 3")?;
            s.commits(9, &again, 4, "NONE")?;
            s.commits(9, &GroupMember::unknown(), 5, "UNKNOWN_MEMBER_ID")?;
            s.group_becomes("GROUP_ID_NOT_FOUND")?;
            s.leave_as(&again, "NONE")?;
            s.fetches(None, -1, "NONE 4")
        },
    ),
    consumer(
        "consumer/43",
        "classic-requests",
        "GroupMetadataManager.classicGroupLeaveToConsumerGroup",
        "LeaveGroup removes members by member ID or instance ID; Heartbeat and SyncGroup reject them.",
        |s| {
            let mut a = s.consumer_as("a", "one");
            s.pulse(&mut a, JOIN, &["epoch 2, assigned 0 1"])?;
            let old = a.at(2);
            s.beat(&old, "UNKNOWN_MEMBER_ID")?;
            s.sync(&old, "UNKNOWN_MEMBER_ID")?;
            let by_instance = |member_id: &str, instance_id: &str| GroupMember {
                member_id: member_id.to_owned(),
                instance_id: Some(instance_id.to_owned()),
                generation_id: -1,
            };
            s.leave_as(&by_instance("", "two"), "UNKNOWN_MEMBER_ID")?;
            s.leave_as(&by_instance("stranger", "one"), "FENCED_INSTANCE_ID")?;
            s.leave_as(&s.consumer("b").at(2), "UNKNOWN_MEMBER_ID")?;
            s.group_becomes("Stable 2/2 uniform; a as one 2 has 0 1")?;
            s.leave_as(&by_instance("", "one"), "NONE")?;
            s.group_becomes("Empty 3/3 uniform")?;
            s.pulse(&mut a, JOIN, &["epoch 4, assigned 0 1"])?;
            s.leave_as(&old, "NONE")?;
            s.group_becomes("Empty 5/5 uniform")
        },
    ),
];
