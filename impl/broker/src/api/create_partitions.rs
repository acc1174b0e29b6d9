//! CreatePartitions (KIP-195).

use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_partitions_response::CreatePartitionsTopicResult;
use kafka_protocol::messages::{CreatePartitionsRequest, CreatePartitionsResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use crate::protocol::rejection::ApiError;
use crate::state::controller::BROKER_ID;
use crate::state::topic_admin::TopicAdmin;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let request: CreatePartitionsRequest = cx.decode()?;
    let results = request.topics.into_iter().map(|topic| {
        let is_local = topic
            .assignments
            .iter()
            .flatten()
            .all(|it| it.broker_ids == [BROKER_ID]);
        let (code, message) = error_fields(&match is_local {
            true => admin.grow(&topic.name, topic.count, request.validate_only),
            false => Err(ApiError::new(
                ResponseError::InvalidReplicaAssignment,
                "The cluster has one broker.",
            )),
        });
        CreatePartitionsTopicResult::default()
            .with_name(topic.name)
            .with_error_code(code)
            .with_error_message(message)
    });
    cx.respond(&CreatePartitionsResponse::default().with_results(results.collect()))
}
