//! The requests of the classic protocol that take production's groups through the model's rebalances.
//!
//! Each group also has a leader that commits nothing. It starts a rebalance by joining again.

use super::input::{GROUPS, Rebalance};
use bytes::Bytes;
use fencepost::group::{Event, Group, JoinGroup, LeaveGroup, MemberIdentity, SyncGroup};
use fencepost::types::{GenerationId, GroupId, MemberId, RequestId};
use fencepost_spec::message::GroupMember;
use fencepost_spec::types::ProducerIndex;

/// The ID of every membership request. No tag is this large.
pub(super) const REQUEST: RequestId = RequestId(u64::MAX);

const LEADER: &str = "leader";
const TIMEOUT_MS: i32 = 1_800_000;

pub(super) fn group_id(group: usize) -> GroupId {
    GroupId::new(GROUPS[group])
}

/// Both groups use the same member IDs.
fn member_id(member: ProducerIndex) -> MemberId {
    MemberId::new(&format!("member-{}", member.0))
}

pub(super) fn identity(member: Option<GroupMember>) -> MemberIdentity {
    member.map_or_else(MemberIdentity::anonymous, |member| MemberIdentity {
        generation: Some(GenerationId::new(member.generation.0.into())),
        member_id: member_id(member.id),
        instance_id: None,
    })
}

/// The leader and the model's first member join a new group.
pub(super) fn first_joins(group: usize) -> [Event; 2] {
    [MemberId::new(LEADER), member_id(ProducerIndex(0))].map(|id| join(group, None, id))
}

/// The leader joins again, unless it already waits for the others.
pub(super) fn prepare(group: usize, state: &Group) -> Option<Event> {
    rejoin(group, state, MemberId::new(LEADER))
}

/// The requests that end a rebalance which has begun.
pub(super) fn complete(rebalance: Rebalance, state: &Group) -> Vec<Event> {
    let (group, owner) = (rebalance.group, member_id(rebalance.owner));
    let leaving = rebalance.leaving.map(member_id);
    let mut events = Vec::new();
    // The rebalance ends with the last request of an existing member, so a new one comes first.
    if !state.members().contains_key(&owner) {
        events.push(join(group, Some(state), owner));
    }
    events.extend(leaving.clone().map(|member_id| {
        Event::LeaveGroup(LeaveGroup {
            request: REQUEST,
            group: group_id(group),
            member_id,
            instance_id: None,
        })
    }));
    let staying = state
        .members()
        .keys()
        .filter(|id| Some(*id) != leaving.as_ref());
    events.extend(staying.filter_map(|id| rejoin(group, state, id.clone())));
    events
}

/// The leader's SyncGroup, which makes the coordinator log the generation.
pub(super) fn sync(group: usize, state: &Group) -> Option<Event> {
    Some(Event::SyncGroup(SyncGroup {
        request: REQUEST,
        group: group_id(group),
        member_id: state.leader()?.clone(),
        instance_id: None,
        generation: state.generation()?,
        assignments: Vec::new(),
    }))
}

fn rejoin(group: usize, state: &Group, id: MemberId) -> Option<Event> {
    let is_waiting = state.members().get(&id)?.joining.is_some();
    (!is_waiting).then(|| join(group, Some(state), id))
}

fn join(group: usize, state: Option<&Group>, id: MemberId) -> Event {
    let is_known = state.is_some_and(|it| it.members().contains_key(&id));
    Event::JoinGroup(JoinGroup {
        request: REQUEST,
        group: group_id(group),
        member_id: if is_known {
            id.clone()
        } else {
            MemberId::new("")
        },
        instance_id: None,
        fresh_member_id: id,
        require_known_member_id: false,
        client_id: String::new(),
        client_host: String::new(),
        session_timeout_ms: TIMEOUT_MS,
        rebalance_timeout_ms: TIMEOUT_MS,
        protocol_type: "consumer".to_owned(),
        protocols: vec![("range".to_owned(), Bytes::new())],
    })
}
