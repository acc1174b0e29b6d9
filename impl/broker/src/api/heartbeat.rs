//! Heartbeat, of the classic group protocol.

use fencepost::group::{Event, Heartbeat};
use kafka_protocol::messages::{HeartbeatRequest, HeartbeatResponse};

use super::classic_member;
use super::context::{Handled, RequestContext};
use super::convert::member_identity;
use crate::state::replicas::Groups;

pub(super) fn handle(mut cx: RequestContext<'_>, groups: &Groups) -> Handled {
    let request: HeartbeatRequest = cx.decode()?;
    let member = member_identity(
        request.generation_id,
        &request.member_id,
        request.group_instance_id.as_deref(),
    );
    match classic_member::generation(&cx.access, groups, &request.group_id, &member) {
        Err(error) => cx.reject(error),
        Ok(generation) => cx.submit_to_group(&request.group_id, |request, group| {
            Event::Heartbeat(Heartbeat {
                request,
                group,
                member_id: member.member_id,
                instance_id: member.instance_id,
                generation,
            })
        }),
    }
    cx.respond_to_one(|outcome| HeartbeatResponse::default().with_error_code(outcome.code()))
}
