//! The classic member that the model knows: joining, rebalancing and leaving.

use fencepost_client::{CoordinatorKey, ErrorCode, GroupMember, timed_out};

use crate::suite::context::{Outcome, Stop, TestContext};

/// The time allowed for the second member's JoinGroup to reach the broker.
const SECOND_MEMBER: std::time::Duration = std::time::Duration::from_millis(300);

/// The case's client joins or rejoins the group as its only member; the generation it is given.
pub(crate) fn join(s: &mut TestContext) -> Result<u8, Stop> {
    let (generation, member) = join_without_sync(s, None)?;
    sync(s, &member)?;
    Ok(generation)
}

/// A new process joins as the group's only member, and replaces any earlier one with this instance ID.
pub(crate) fn join_static(s: &mut TestContext, instance_id: &str) -> Result<GroupMember, Stop> {
    s.group.replace_member(None);
    let (_, member) = join_without_sync(s, Some(instance_id))?;
    sync(s, &member)?;
    Ok(member)
}

/// The only member joins, and leaves the group waiting for its assignment.
pub(crate) fn join_without_sync(
    s: &mut TestContext,
    instance_id: Option<&str>,
) -> Result<(u8, GroupMember), Stop> {
    let group = s.group.id();
    let key = CoordinatorKey::Group(&group);
    let known = s.group.member().map(|member| member.member_id.clone());
    let mut member_id = known.unwrap_or_default();
    let member = loop {
        let response = s.retry(|router| {
            router
                .coordinator(key)?
                .join_group(&group, &member_id, instance_id)
        })?;
        if response.error == ErrorCode::NONE {
            break response.member;
        }
        if response.error == ErrorCode::MEMBER_ID_REQUIRED {
            member_id = response.member.member_id;
        } else if response.error == ErrorCode::UNKNOWN_MEMBER_ID {
            member_id.clear();
        }
        if !s.router.pause(std::time::Duration::from_millis(10)) {
            return Err(timed_out(&format!("the group: {}", response.error)).into());
        }
    };
    let generation = u8::try_from(member.generation_id)
        .map_err(|_| Stop::Unclear(format!("generation {}", member.generation_id)))?;
    s.oracle.set_generation(generation);
    s.history.joined(generation);
    s.group.replace_member(Some(member.clone()));
    Ok((generation, member))
}

fn sync(s: &mut TestContext, member: &GroupMember) -> Outcome {
    let group = s.group.id();
    let key = CoordinatorKey::Group(&group);
    let error = s.retry(|router| router.coordinator(key)?.sync_group(&group, member))?;
    s.expect(
        "SyncGroup v3",
        &error.to_string(),
        &["NONE"],
        "classic group protocol",
    )
}

/// A second member joins, and the rebalance waits for the first.
pub(crate) fn begin_rebalance(s: &mut TestContext) -> Outcome {
    let group = s.group.id();
    let key = CoordinatorKey::Group(&group);
    // This request does not block, so it uses the normal timeout.
    let joining = s.retry(|router| router.coordinator(key)?.join_group(&group, "", None))?;
    s.group.set_joining(joining.member.clone());
    let mut router = s.router.fork(SECOND_MEMBER);
    if joining.error == ErrorCode::MEMBER_ID_REQUIRED {
        let coordinator = router.coordinator(key)?;
        let joined = coordinator.join_group(&group, &joining.member.member_id, None);
        if let Ok(response) = joined {
            return Err(Stop::Unclear(format!("JoinGroup: {}", response.error)));
        }
    }
    s.group.keep_open(router);
    s.oracle.begin_rebalance();
    Ok(())
}

/// The member leaves, so that the group is empty.
pub(crate) fn leave(s: &mut TestContext) -> Outcome {
    let (Some(member), group) = (s.group.replace_member(None), s.group.id()) else {
        return Ok(());
    };
    let key = CoordinatorKey::Group(&group);
    s.retry(|router| router.coordinator(key)?.leave_group(&group, &member))?;
    Ok(())
}
