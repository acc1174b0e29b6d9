//! ListGroups (KIP-518, KIP-848).

use std::collections::HashSet;

use fencepost::types::GroupId;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::{ListGroupsRequest, ListGroupsResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Groups;

pub(super) fn handle(cx: RequestContext<'_>, groups: &Groups, is_handing_over: bool) -> Handled {
    let request: ListGroupsRequest = cx.decode()?;
    // Kafka trims states, but not types.
    let states = request
        .states_filter
        .iter()
        .map(|it| it.trim().to_ascii_lowercase());
    let types = request
        .types_filter
        .iter()
        .map(|it| it.to_ascii_lowercase());
    let [states, types] = [states.collect(), types.collect()].map(|filter: HashSet<String>| {
        move |value: &str| filter.is_empty() || filter.contains(&value.to_ascii_lowercase())
    });
    let mut response = ListGroupsResponse::default();
    if is_handing_over {
        return cx
            .respond(&response.with_error_code(ResponseError::CoordinatorLoadInProgress.code()));
    }
    let sees_all = cx.access.allows(Resource::Cluster);
    let mut list = |id: &GroupId, group_type, protocol_type: &str, state| {
        if states(state)
            && types(group_type)
            && (sees_all || cx.access.allows(Resource::Group(id.as_str())))
        {
            response.groups.push(
                ListedGroup::default()
                    .with_group_id(text(id.as_str()).into())
                    .with_protocol_type(text(protocol_type))
                    .with_group_state(text(state))
                    .with_group_type(text(group_type)),
            );
        }
    };
    for coordinator in groups.iter() {
        match coordinator.list_groups() {
            Ok(classic) => classic
                .iter()
                .for_each(|it| list(&it.group, "classic", &it.protocol_type, it.phase.name())),
            // Each broker lists its own groups, and a follower has none.
            Err(fencepost::error_code::ErrorCode::NotCoordinator) => {}
            Err(error) => response.error_code = error.code(),
        }
        for (id, state) in coordinator.consumer_groups().unwrap_or_default() {
            list(&id, "consumer", "consumer", state.name());
        }
    }
    cx.respond(&response)
}
