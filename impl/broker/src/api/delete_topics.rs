//! DeleteTopics.

use std::collections::HashSet;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::delete_topics_response::DeletableTopicResult;
use kafka_protocol::messages::{DeleteTopicsRequest, DeleteTopicsResponse};
use uuid::Uuid;

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::state::topic_admin::TopicAdmin;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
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
    let results = resolved.iter().map(|(name, id, is_well_formed)| {
        let deleted = match name {
            _ if !is_well_formed => Err(ResponseError::InvalidRequest),
            Some(name) if duplicates.contains(name) => Err(ResponseError::InvalidRequest),
            Some(name) => admin.delete(name).map_err(|it| it.error),
            None => Err(ResponseError::UnknownTopicId),
        };
        DeletableTopicResult::default()
            .with_name(name.clone())
            .with_topic_id(deleted.unwrap_or(*id))
            .with_error_code(deleted.err().map_or(0, |it| it.code()))
    });
    cx.respond(&DeleteTopicsResponse::default().with_responses(results.collect()))
}
