//! A classic consumer in a group with KIP-848 members.

use std::time::Instant;

use fencepost_client::{CoordinatorKey, ErrorCode, GroupMember};

use super::consumer;
use super::consumer::TIMEOUT;
use crate::suite::context::{Outcome, RETRY_DELAY, Stop, TRANSIENT, TestContext};

const KIP: &str = "KIP-848: online migration";
const MEMBER_ID_REQUIRED: i16 = 79;
const REBALANCE_IN_PROGRESS: i16 = 27;

/// A client that has not joined yet.
pub(crate) fn new_member(instance_id: Option<&str>) -> GroupMember {
    GroupMember {
        instance_id: instance_id.map(str::to_owned),
        ..GroupMember::unknown()
    }
}

/// Repeats JoinGroup and SyncGroup until the rebalance ends, giving the generation and assignment. As leader it takes both
/// partitions.
pub(crate) fn join_and_sync(
    s: &mut TestContext,
    member: &mut GroupMember,
    allowed: &str,
) -> Outcome {
    let found = loop {
        let found = try_join_and_sync(s, member)?;
        let is_settled = match &found {
            Ok(_) => true,
            Err(error) => !TRANSIENT.contains(&error.0) && error.0 != REBALANCE_IN_PROGRESS,
        };
        if is_settled || !s.router.pause(RETRY_DELAY) {
            break found;
        }
    };
    let found = found.unwrap_or_else(|error| error.to_string());
    let request = format!("JoinGroup v5 and SyncGroup v5 of {member:?}");
    s.expect(&request, &found, &[allowed], KIP)
}

/// Repeats that while other members revoke their partitions.
pub(crate) fn join_and_sync_until(
    s: &mut TestContext,
    member: &mut GroupMember,
    expected: &str,
) -> Outcome {
    let since = Instant::now();
    loop {
        let found = try_join_and_sync(s, member)?;
        let found = found.unwrap_or_else(|error| error.to_string());
        let is_over = since.elapsed() > TIMEOUT;
        if found == expected || is_over || !consumer::await_next_assignment(s)? {
            let request = format!("JoinGroup v5 and SyncGroup v5 of {member:?}");
            return s.expect(&request, &found, &[expected], KIP);
        }
    }
}

fn try_join_and_sync(
    s: &mut TestContext,
    member: &mut GroupMember,
) -> Result<Result<String, ErrorCode>, Stop> {
    let (group, topic) = (s.group.id(), s.topics.name().to_owned());
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let mut joined = coordinator.join_to_read(&group, member, &topic)?;
    if joined.error.0 == MEMBER_ID_REQUIRED {
        joined = coordinator.join_to_read(&group, &joined.member, &topic)?;
    }
    if joined.error != ErrorCode::NONE {
        return Ok(Err(joined.error));
    }
    let leads = joined.leader == joined.member.member_id;
    *member = joined.member;
    let both = leads.then_some((topic.as_str(), &[0, 1][..]));
    let (error, assigned) = coordinator.sync_to_read(&group, member, both)?;
    if error != ErrorCode::NONE {
        return Ok(Err(error));
    }
    let assigned = assigned.map_or("an undecodable assignment".to_owned(), |it| {
        let all: Vec<String> = it.iter().map(i32::to_string).collect();
        if all.is_empty() {
            "nothing".to_owned()
        } else {
            all.join(" ")
        }
    });
    let leads = if leads { ", leads" } else { "" };
    Ok(Ok(format!(
        "generation {} with {assigned}{leads}",
        member.generation_id
    )))
}
