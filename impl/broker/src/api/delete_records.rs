//! DeleteRecords (KIP-107).

use fencepost::types::{Offset, TopicPartition};
use kafka_protocol::ResponseError;
use kafka_protocol::messages::delete_records_response::{
    DeleteRecordsPartitionResult, DeleteRecordsTopicResult,
};
use kafka_protocol::messages::{DeleteRecordsRequest, DeleteRecordsResponse};

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;
use crate::state::topic_admin::TopicAdmin;
use crate::state::topics::is_internal;

/// The offset that stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;

pub(super) fn handle(cx: RequestContext<'_>, mut admin: TopicAdmin<'_>) -> Handled {
    let request: DeleteRecordsRequest = cx.decode()?;
    let topics = request.topics.into_iter().map(|topic| {
        let verdict = cx.access.require(Resource::Topic(&topic.name));
        let partitions = topic.partitions.iter().map(|it| {
            let result =
                DeleteRecordsPartitionResult::default().with_partition_index(it.partition_index);
            let at = TopicPartition::new(&topic.name, it.partition_index);
            match verdict.and_then(|()| delete(&mut admin, &at, it.offset)) {
                Ok(start) => result.with_low_watermark(start.get()),
                Err(error) => result.with_low_watermark(-1).with_error_code(error.code()),
            }
        });
        DeleteRecordsTopicResult::default()
            .with_partitions(partitions.collect())
            .with_name(topic.name)
    });
    let topics = topics.collect();
    cx.respond(&DeleteRecordsResponse::default().with_topics(topics))
}

fn delete(
    admin: &mut TopicAdmin<'_>,
    at: &TopicPartition,
    offset: i64,
) -> Result<Offset, ResponseError> {
    admin.topics.check_leader(at)?;
    let name = at.topic.as_str();
    if is_internal(name) {
        return Err(ResponseError::InvalidTopicException);
    }
    let topic = admin
        .topics
        .get(at)
        .and(admin.topics.topic(name))
        .ok_or(ResponseError::UnknownTopicOrPartition)?;
    if !admin.topics.has_cleanup_policy(topic, "delete") {
        return Err(ResponseError::PolicyViolation);
    }
    if offset < HIGH_WATERMARK {
        return Err(ResponseError::OffsetOutOfRange);
    }
    admin.delete_records(at, Offset::from_wire(offset))
}
