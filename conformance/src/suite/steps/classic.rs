//! Requests of one classic group member, with the expected response.

use crate::suite::context::{Outcome, Stop, TestContext};
use fencepost_client::{CoordinatorKey, ErrorCode, GroupMember};

const CLASSIC: &str = "the classic group protocol";

/// OffsetCommit of a member.
pub(crate) fn commit_as(
    s: &mut TestContext,
    member: &GroupMember,
    offset: u8,
    allowed: &str,
) -> Outcome {
    let (group, partition) = (s.group.id(), s.topics.partition());
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.offset_commit(&group, member, &partition, i64::from(offset))?;
    let request = format!("OffsetCommit v7 of {member:?}, offset {offset}");
    s.expect(&request, &error.to_string(), &[allowed], CLASSIC)?;
    if error == ErrorCode::NONE {
        s.oracle.commit_plainly(offset);
    }
    Ok(())
}

/// A static member joins as the group's only member.
pub(crate) fn join_as(s: &mut TestContext, instance: Option<&str>) -> Result<GroupMember, Stop> {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let mut response = coordinator.join_group(&group, "", instance)?;
    if response.error == ErrorCode::MEMBER_ID_REQUIRED {
        response = coordinator.join_group(&group, &response.member.member_id, instance)?;
    }
    let error = response.error.to_string();
    if response.error == ErrorCode::NONE && response.leader == response.member.member_id {
        coordinator.sync_group(&group, &response.member)?;
    }
    let request = format!("JoinGroup v5 as {instance:?}");
    s.expect(&request, &error, &["NONE"], CLASSIC)?;
    Ok(response.member)
}

/// JoinGroup with any member ID.
pub(crate) fn try_join(
    s: &mut TestContext,
    member_id: &str,
    instance: Option<&str>,
    as_what: (&str, i32),
    allowed: &str,
) -> Result<GroupMember, Stop> {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let response = coordinator.join_group_as(&group, member_id, instance, as_what)?;
    let request = format!("JoinGroup v5 of {member_id:?} as {instance:?}, {as_what:?}");
    s.expect(&request, &response.error.to_string(), &[allowed], CLASSIC)?;
    Ok(response.member)
}

/// SyncGroup of a member.
pub(crate) fn sync(s: &mut TestContext, member: &GroupMember, allowed: &str) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.sync_group(&group, member)?.to_string();
    s.expect(
        &format!("SyncGroup v3 of {member:?}"),
        &error,
        &[allowed],
        CLASSIC,
    )
}

/// LeaveGroup of a member.
pub(crate) fn leave_as(s: &mut TestContext, member: &GroupMember, allowed: &str) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.leave_group(&group, member)?.to_string();
    s.expect(
        &format!("LeaveGroup v3 of {member:?}"),
        &error,
        &[allowed],
        CLASSIC,
    )
}

/// OffsetCommit with metadata of this length.
pub(crate) fn commit_with_metadata(
    s: &mut TestContext,
    letters: usize,
    offset: u8,
    allowed: &str,
) -> Outcome {
    let (group, at) = (s.group.id(), s.topics.partition());
    let (nobody, words) = (GroupMember::unknown(), "x".repeat(letters));
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.offset_commit_beside(&group, &nobody, (&at, offset.into()), &words)?;
    let request = format!("OffsetCommit v7 with {letters} bytes of metadata");
    s.expect(&request, &error.to_string(), &[allowed], CLASSIC)?;
    if error == ErrorCode::NONE {
        s.oracle.commit_plainly(offset);
    }
    Ok(())
}

/// Heartbeat.
pub(crate) fn heartbeat(s: &mut TestContext, member: &GroupMember, allowed: &str) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.heartbeat(&group, member)?.to_string();
    let request = format!("Heartbeat v3 of {member:?}");
    s.expect(&request, &error, &[allowed], CLASSIC)
}

/// OffsetFetch without naming partitions.
pub(crate) fn fetch_every_offset(
    s: &mut TestContext,
    require_stable: bool,
    allowed: &str,
) -> Outcome {
    let (group, topic) = (s.group.id(), s.topics.name().to_owned());
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let found = coordinator.offset_fetch_all(&group, require_stable)?;
    let lines: Vec<String> = found
        .iter()
        .map(|(at, it)| {
            let name = at.topic.replacen(&topic, "", 1);
            format!("{name}/{} {} {}", at.partition, it.error, it.offset)
        })
        .collect();
    let stable = if require_stable { " requireStable" } else { "" };
    let request = format!("OffsetFetch v7{stable} of all partitions");
    s.expect(&request, &lines.join("; "), &[allowed], CLASSIC)
}
