//! DescribeGroups, for groups of the classic protocol.

use fencepost::group::{GroupDescription, GroupError};
use fencepost::types::GroupId;
use kafka_protocol::messages::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use kafka_protocol::messages::{DescribeGroupsRequest, DescribeGroupsResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::text;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Groups;

/// The first version that returns GROUP_ID_NOT_FOUND in addition to the state Dead (KIP-1043).
const NOT_FOUND_VERSION: i16 = 6;

pub(super) fn handle(cx: RequestContext<'_>, groups: &Groups) -> Handled {
    let (request, version): (DescribeGroupsRequest, _) = (cx.decode()?, cx.version());
    limit_repeats(&request.groups)?;
    let described = request.groups.into_iter().map(|name| {
        if let Err(error) = cx.access.require(Resource::Group(&name)) {
            return DescribedGroup::default()
                .with_group_id(name)
                .with_error_code(error.code());
        }
        let id = GroupId::new(&name);
        let dead = || DescribedGroup::default().with_group_state(text("Dead"));
        let mut group = match groups.coordinator_of(&id).describe_group(&id) {
            Ok(group) => describe(group),
            Err(GroupError::NotFound) if version < NOT_FOUND_VERSION => dead(),
            Err(error @ GroupError::NotFound) => dead()
                .with_error_code(error.code())
                .with_error_message(Some(format!("Group {} not found.", id.as_str()).into())),
            Err(error) => DescribedGroup::default().with_error_code(error.code()),
        };
        if group.error_code == 0 && request.include_authorized_operations {
            group.authorized_operations = cx.access.authorized_operations(Resource::Group(&name));
        }
        group.with_group_id(name)
    });
    let described = described.collect();
    cx.respond(&DescribeGroupsResponse::default().with_groups(described))
}

fn describe(group: GroupDescription) -> DescribedGroup {
    let members = group.members.into_iter().map(|it| {
        DescribedGroupMember::default()
            .with_member_id(text(it.member_id.as_str()))
            .with_group_instance_id(it.instance_id.map(|id| text(id.as_str())))
            .with_client_id(text(&it.client_id))
            .with_client_host(text(&it.client_host))
            .with_member_metadata(it.subscription)
            .with_member_assignment(it.assignment)
    });
    DescribedGroup::default()
        .with_group_state(text(group.phase.name()))
        .with_protocol_type(text(&group.protocol_type))
        .with_protocol_data(text(&group.protocol))
        .with_members(members.collect())
}
