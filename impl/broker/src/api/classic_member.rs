//! Authorization and validation that Heartbeat and SyncGroup share.

use fencepost::group::MemberIdentity;
use fencepost::types::{GenerationId, GroupId};
use kafka_protocol::ResponseError;

use crate::protocol::rejection::response_error;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Groups;

/// The generation to pass to the coordinator. A negative one is always illegal, but errors about the member take precedence:
/// only they make a client reset its member ID.
pub(super) fn generation(
    access: &Access,
    groups: &Groups,
    group: &str,
    member: &MemberIdentity,
) -> Result<GenerationId, ResponseError> {
    access.require(Resource::Group(group))?;
    if group.is_empty() {
        return Err(ResponseError::InvalidGroupId);
    }
    if let Some(generation) = member.generation {
        return Ok(generation);
    }
    let id = GroupId::new(group);
    let coordinator = groups.coordinator_of(&id);
    let consumer = coordinator
        .consumer_group(&id)
        .and_then(|it| it.member(&member.member_id));
    if !consumer.is_some_and(|it| it.speaks_classic()) {
        let classic = coordinator
            .group(&id)
            .ok_or(ResponseError::UnknownMemberId)?;
        classic
            .check_member(&member.member_id, member.instance_id.as_ref())
            .map_err(response_error)?;
    }
    Err(ResponseError::IllegalGeneration)
}
