//! OffsetDelete (KIP-496).

use fencepost::group::{Event, GroupError, Response};
use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::offset_delete_response::{
    OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use kafka_protocol::messages::{OffsetDeleteRequest, OffsetDeleteResponse};

use super::context::{Handled, RequestContext};
use super::convert::{by_topic, topic_partitions};
use super::verdicts::Verdicts;
use crate::security::authorization::acl::Resource;
use crate::state::pending::Outcome;
use crate::state::replicas::Replicas;

pub(super) fn handle(mut cx: RequestContext<'_>, replicas: &Replicas) -> Handled {
    let request: OffsetDeleteRequest = cx.decode()?;
    if let Err(error) = cx.access.require(Resource::Group(&request.group_id)) {
        return cx.respond(&OffsetDeleteResponse::default().with_error_code(error.code()));
    }
    if request.group_id.is_empty() {
        return cx.respond(
            &OffsetDeleteResponse::default().with_error_code(ResponseError::InvalidGroupId.code()),
        );
    }
    let topics = request
        .topics
        .into_iter()
        .map(|topic| {
            (
                topic.name,
                topic
                    .partitions
                    .iter()
                    .map(|it| it.partition_index)
                    .collect(),
            )
        })
        .collect();
    let verdicts = Verdicts::new(&cx.access, Ok(()), &topics);
    let partitions = verdicts.authorized(topic_partitions(&topics));
    let exists = partitions
        .iter()
        .map(|at| replicas.get(at).is_some())
        .collect_vec();
    cx.submit_to_group(&request.group_id, |request, group| Event::DeleteOffsets {
        request,
        group,
        partitions,
    });
    cx.respond_to_one(move |outcome| {
        let response = OffsetDeleteResponse::default().with_error_code(outcome.code());
        let Outcome::Group(Response::DeleteOffsets(Ok(results))) = outcome else {
            return response;
        };
        let codes = results
            .into_iter()
            .zip(exists)
            .map(|((_, result), exists)| match exists {
                true => result.err().map_or(0, GroupError::code),
                false => ResponseError::UnknownTopicOrPartition.code(),
            });
        response.with_topics(by_topic(
            topics,
            verdicts.merge(codes),
            |index, code| {
                OffsetDeleteResponsePartition::default()
                    .with_partition_index(index)
                    .with_error_code(code)
            },
            |name, partitions| {
                OffsetDeleteResponseTopic::default()
                    .with_name(name)
                    .with_partitions(partitions)
            },
        ))
    })
}
