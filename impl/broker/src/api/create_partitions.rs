//! CreatePartitions (KIP-195).

use indexmap::IndexSet;
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_partitions_response::CreatePartitionsTopicResult;
use kafka_protocol::messages::{CreatePartitionsRequest, CreatePartitionsResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topics::is_internal;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let request: CreatePartitionsRequest = cx.decode()?;
    let duplicates: IndexSet<_> = request
        .topics
        .iter()
        .map(|it| &it.name)
        .duplicates()
        .collect();
    let rejected = duplicates.iter().map(|name| {
        (
            *name,
            Err(ApiError::new(
                ResponseError::InvalidRequest,
                "Duplicate topic name.",
            )),
        )
    });
    let others = request
        .topics
        .iter()
        .filter(|it| !duplicates.contains(&it.name));
    let others = others.map(|topic| {
        (
            &topic.name,
            grow(&cx.access, &mut admin, topic, request.validate_only),
        )
    });
    let results = rejected.chain(others).map(|(name, result)| {
        let (code, message) = error_fields(&result);
        CreatePartitionsTopicResult::default()
            .with_name(name.clone())
            .with_error_code(code)
            .with_error_message(message)
    });
    let results = results.collect();
    cx.respond(&CreatePartitionsResponse::default().with_results(results))
}

fn grow(
    access: &Access,
    admin: &mut TopicAdmin<'_>,
    topic: &CreatePartitionsTopic,
    validate_only: bool,
) -> Result<(), ApiError> {
    access.require(Resource::Topic(&topic.name))?;
    if is_internal(&topic.name) {
        let message = "The partition count of an internal topic is fixed: it determines the coordinator of each ID.";
        return Err(ApiError::new(ResponseError::InvalidTopicException, message));
    }
    if !admin.topics.losses.is_empty() {
        let message = "A recovery is in progress, and another shard may have partitions that the controller has lost.";
        return Err(ApiError::new(
            ResponseError::ReassignmentInProgress,
            message,
        ));
    }
    let current = admin.user_topic(&topic.name)?.partition_count();
    admin.check_count(current, topic.count)?;
    let mut assigned = None;
    if let Some(assignments) = &topic.assignments {
        let added = topic.count.abs_diff(current) as usize;
        let topology = &admin.config.topology;
        let shard_of = topology.assigned_shard();
        assigned = assignments
            .iter()
            .map(|it| shard_of(&it.broker_ids))
            .collect();
        if assignments.len() != added || assigned.is_none() {
            let message = format!(
                "Each of the {added} new partition(s) must be assigned to {}.",
                topology.assignable()
            );
            return Err(ApiError::new(
                ResponseError::InvalidReplicaAssignment,
                message,
            ));
        }
    }
    admin.grow(&topic.name, topic.count, assigned, validate_only)
}
