//! JoinGroup, of the classic group protocol.

use bytes::Bytes;
use fencepost::group::{Answer, Event, JoinGroup, Joined, LeaveGroup, Response};
use fencepost::types::{GroupId, GroupInstanceId, MemberId, RequestId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::join_group_response::JoinGroupResponseMember;
use kafka_protocol::messages::{JoinGroupRequest, JoinGroupResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::security::authorization::acl::Resource;
use crate::state::config::NodeConfig;
use crate::state::ids::IdGenerator;
use crate::state::pending::Outcome;
use crate::state::queue::Work;
use crate::state::replicas::Groups;

/// The first version in which a rejection has a null protocol name (KIP-559).
const NULLABLE_PROTOCOL_VERSION: i16 = 7;
/// The first version that tells a returning static leader to skip the assignment (KIP-814).
const SKIP_ASSIGNMENT_VERSION: i16 = 9;

pub(super) fn handle(
    mut cx: RequestContext<'_>,
    config: &NodeConfig,
    groups: &Groups,
    ids: &mut IdGenerator,
) -> Handled {
    let (request, version): (JoinGroupRequest, _) = (cx.decode()?, cx.version());
    let join = JoinGroup {
        request: RequestId(0),
        group: GroupId::new(&request.group_id),
        member_id: MemberId::new(&request.member_id),
        instance_id: request
            .group_instance_id
            .as_deref()
            .map(GroupInstanceId::new),
        fresh_member_id: ids.member_id(&cx.head.client_id),
        require_known_member_id: version >= 4,
        client_id: cx.head.client_id.clone(),
        client_host: cx.client_host(),
        session_timeout_ms: request.session_timeout_ms,
        rebalance_timeout_ms: match version {
            0 => request.session_timeout_ms,
            _ => request.rebalance_timeout_ms,
        },
        protocol_type: request.protocol_type.to_string(),
        // A copy, because a slice would keep the whole request in memory for as long as the member lives.
        protocols: request
            .protocols
            .iter()
            .map(|it| (it.name.to_string(), Bytes::copy_from_slice(&it.metadata)))
            .collect(),
    };
    let coordinator = groups.coordinator_of(&join.group);
    let returning_leader = (version >= SKIP_ASSIGNMENT_VERSION)
        .then(|| coordinator.returning_leader(&join, cx.now))
        .flatten();
    // INVALID_SESSION_TIMEOUT, which the coordinator returns, takes precedence over `group.max.size` (KIP-389).
    let timeouts = config.group.min_session_timeout_ms..=config.group.max_session_timeout_ms;
    if let Err(error) = cx.access.require(Resource::Group(&request.group_id)) {
        cx.reject(error);
    } else if timeouts.contains(&join.session_timeout_ms)
        && !coordinator.has_room(&join, config.group_max_size)
    {
        reject_as_full(&mut cx, join);
    } else {
        cx.submit_to_group(&request.group_id, |request, _| {
            Event::JoinGroup(JoinGroup { request, ..join })
        });
    }
    cx.respond_to_one(move |outcome| {
        let rejected = JoinGroupResponse::default()
            .with_error_code(outcome.code())
            .with_generation_id(-1)
            .with_protocol_name((version < NULLABLE_PROTOCOL_VERSION).then(|| text("")));
        let Outcome::Group(Response::Classic(Answer::JoinGroup(result))) = outcome else {
            return rejected;
        };
        let response = match (result, returning_leader) {
            (Err(error), _) => return rejected.with_member_id(text(error.member_id.as_str())),
            (Ok(joined), None) => success(joined),
            (Ok(joined), Some(members)) => success(Joined {
                leader: joined.member_id.clone(),
                members,
                ..joined
            })
            .with_skip_assignment(true),
        };
        response.with_protocol_type(Some(request.protocol_type))
    })
}

/// As in Kafka, a member that rejoins a full group is also removed, so that the rebalance does not wait for it.
fn reject_as_full(cx: &mut RequestContext<'_>, join: JoinGroup) {
    cx.reject(ResponseError::GroupMaxSizeReached);
    if !join.member_id.as_str().is_empty() {
        let partition = cx.group_partition(join.group.as_str());
        let leave = LeaveGroup {
            request: join.request,
            group: join.group,
            member_id: join.member_id,
            instance_id: join.instance_id,
        };
        cx.notify(Work::Group(partition, Event::LeaveGroup(leave)));
    }
}

fn success(joined: Joined) -> JoinGroupResponse {
    let members = joined.members.into_iter().map(|it| {
        JoinGroupResponseMember::default()
            .with_member_id(text(it.member_id.as_str()))
            .with_group_instance_id(it.instance_id.map(|id| text(id.as_str())))
            .with_metadata(it.subscription)
    });
    JoinGroupResponse::default()
        .with_generation_id(joined.generation.get())
        .with_protocol_name(Some(text(&joined.protocol)))
        .with_leader(text(joined.leader.as_str()))
        .with_member_id(text(joined.member_id.as_str()))
        .with_members(members.collect())
}
