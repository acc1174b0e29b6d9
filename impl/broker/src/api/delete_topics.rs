//! DeleteTopics.

use std::collections::HashSet;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::delete_topics_response::DeletableTopicResult;
use kafka_protocol::messages::{DeleteTopicsRequest, DeleteTopicsResponse};

use super::context::{Handled, RequestContext};
use super::convert::text;
use crate::state::topic_admin::TopicAdmin;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let request: DeleteTopicsRequest = cx.decode()?;
    // A request has one of the two lists: from version 6, a topic may be identified by its ID.
    let resolved = request.topics.into_iter().map(|it| {
        it.name
            .or_else(|| Some(text(admin.topics.name(it.topic_id)?).into()))
    });
    let names = resolved
        .chain(request.topic_names.into_iter().map(Some))
        .collect_vec();
    let duplicates: HashSet<_> = names.iter().flatten().duplicates().collect();
    let results = names.iter().map(|name| {
        let deleted = match name {
            Some(name) if duplicates.contains(name) => Err(ResponseError::InvalidRequest),
            Some(name) => admin.delete(name).map_err(|it| it.error),
            None => Err(ResponseError::UnknownTopicId),
        };
        let result = DeletableTopicResult::default().with_name(name.clone());
        match deleted {
            Ok(id) => result.with_topic_id(id),
            Err(error) => result.with_error_code(error.code()),
        }
    });
    cx.respond(&DeleteTopicsResponse::default().with_responses(results.collect()))
}
