//! DeleteTopics.

use std::collections::HashSet;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::delete_topics_response::DeletableTopicResult;
use kafka_protocol::messages::{DeleteTopicsRequest, DeleteTopicsResponse, TopicName};
use uuid::Uuid;

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::metadata_log::Notes;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::{Operation, Resource};
use crate::state::topic_admin::TopicAdmin;

pub(super) fn handle(
    cx: RequestContext<'_>,
    mut admin: TopicAdmin<'_>,
    notes: &mut Notes,
) -> Handled {
    let request: DeleteTopicsRequest = cx.decode()?;
    // A request has one of the two lists: from version 6, a topic may be identified by its ID.
    let named = request
        .topic_names
        .into_iter()
        .map(|name| (Some(name), Uuid::nil()));
    let requested = request
        .topics
        .into_iter()
        .map(|it| (it.name, it.topic_id))
        .chain(named);
    let resolved = requested
        .map(|(name, id)| {
            let is_well_formed = name.is_some() == id.is_nil();
            (
                name.or_else(|| Some(text(admin.topics.name(id)?).into())),
                id,
                is_well_formed,
            )
        })
        .collect_vec();
    let duplicates: HashSet<_> = resolved.iter().flat_map(|it| &it.0).duplicates().collect();
    let access = cx.access.clone();
    let may_delete_all = access.allows(Resource::Cluster);
    // A rejection must not reveal which name an ID has.
    let is_hidden = |name: &str| {
        !may_delete_all && !access.allows_to(Operation::Describe, Resource::Topic(name))
    };
    let admit = |(name, id, is_well_formed): &(Option<TopicName>, Uuid, bool)| match name {
        _ if !is_well_formed => Err(ResponseError::InvalidRequest),
        Some(name) if id.is_nil() && is_hidden(name) => access
            .require_to(Operation::Describe, Resource::Topic(name))
            .and(Err(ResponseError::TopicAuthorizationFailed)),
        Some(name) if duplicates.contains(name) && !is_hidden(name) => {
            Err(ResponseError::InvalidRequest)
        }
        Some(name) => check(&access, &admin, name).map(|()| name.clone()),
        None => Err(ResponseError::UnknownTopicId),
    };
    let admitted = resolved.iter().map(admit).collect_vec();
    let names = Vec::from_iter(admitted.iter().flatten().map(|name| name.as_str()));
    admin.reserve_names(&names, notes);
    let results = resolved.iter().zip(admitted);
    let results = results.map(|((name, id, is_well_formed), admitted)| {
        let deleted = admitted.and_then(|name| admin.delete(&name).map_err(|it| it.error));
        let hides_name = *is_well_formed
            && !id.is_nil()
            && deleted.is_err()
            && name.as_ref().is_some_and(|it| is_hidden(it));
        DeletableTopicResult::default()
            .with_name(name.clone().filter(|_| !hides_name))
            .with_topic_id(deleted.unwrap_or(*id))
            .with_error_code(deleted.err().map_or(0, |it| it.code()))
    });
    cx.respond(&DeleteTopicsResponse::default().with_responses(results.collect()))
}

/// As in Kafka, Describe suffices to learn that a topic does not exist.
fn check(access: &Access, admin: &TopicAdmin<'_>, name: &str) -> Result<(), ResponseError> {
    if admin.topics.topic(name).is_some() {
        access.require_cluster_or(Resource::Topic(name))?;
    }
    admin.check_deletion(name)
}
