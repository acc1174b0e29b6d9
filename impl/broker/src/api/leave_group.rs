//! LeaveGroup, of the classic group protocol.

use fencepost::group::{Event, LeaveGroup};
use fencepost::types::{GroupInstanceId, MemberId};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::leave_group_response::MemberResponse;
use kafka_protocol::messages::{LeaveGroupRequest, LeaveGroupResponse};

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;

/// The first version that batches members (KIP-345).
const BATCHED_VERSION: i16 = 3;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let (request, version): (LeaveGroupRequest, _) = (cx.decode()?, cx.version());
    if let Err(error) = cx.access.require(Resource::Group(&request.group_id)) {
        return cx.respond(&LeaveGroupResponse::default().with_error_code(error.code()));
    }
    if request.group_id.is_empty() {
        return cx.respond(
            &LeaveGroupResponse::default().with_error_code(ResponseError::InvalidGroupId.code()),
        );
    }
    let mut leave = |member_id: &str, instance_id: Option<&str>| {
        cx.submit_to_group(&request.group_id, |request, group| {
            Event::LeaveGroup(LeaveGroup {
                request,
                group,
                member_id: MemberId::new(member_id),
                instance_id: instance_id.map(GroupInstanceId::new),
            })
        });
    };
    if version < BATCHED_VERSION {
        leave(&request.member_id, None);
        return cx.respond_to_one(|outcome| {
            LeaveGroupResponse::default().with_error_code(outcome.code())
        });
    }
    for member in &request.members {
        leave(&member.member_id, member.group_instance_id.as_deref());
    }
    cx.respond_to_all(|outcomes| {
        let members = request
            .members
            .into_iter()
            .zip(outcomes)
            .map(|(member, outcome)| {
                MemberResponse::default()
                    .with_member_id(member.member_id)
                    .with_group_instance_id(member.group_instance_id)
                    .with_error_code(outcome.code())
            });
        LeaveGroupResponse::default().with_members(members.collect())
    })
}
