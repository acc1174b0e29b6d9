//! DeleteGroups (KIP-229).

use fencepost::group::Event;
use kafka_protocol::messages::delete_groups_response::DeletableGroupResult;
use kafka_protocol::messages::{DeleteGroupsRequest, DeleteGroupsResponse};

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;

pub(super) fn handle(mut cx: RequestContext<'_>) -> Handled {
    let request: DeleteGroupsRequest = cx.decode()?;
    for name in &request.groups_names {
        match cx.access.require(Resource::Group(name)) {
            Ok(()) => {
                cx.submit_to_group(name, |request, group| Event::DeleteGroup { request, group })
            }
            Err(error) => cx.reject(error),
        }
    }
    cx.respond_to_all(|outcomes| {
        let results = request
            .groups_names
            .into_iter()
            .zip(outcomes)
            .map(|(name, outcome)| {
                DeletableGroupResult::default()
                    .with_group_id(name)
                    .with_error_code(outcome.code())
            });
        DeleteGroupsResponse::default().with_results(results.collect())
    })
}
