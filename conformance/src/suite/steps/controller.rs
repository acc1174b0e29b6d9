//! Requests for the controller.

use fencepost_client::{Connection, ErrorCode, WireError};
use kafka_protocol::ResponseError::{self, UnknownTopicOrPartition};

use crate::suite::context::{Stop, TestContext};

const NOT_CONTROLLER: ErrorCode = ErrorCode(41);

/// Sends a request that only the controller handles. Kafka's brokers forward it, but those of kfake return NOT_CONTROLLER.
/// `already_applied` is the error of a retry whose first attempt has taken effect.
pub(super) fn administer(
    s: &mut TestContext,
    already_applied: ResponseError,
    send: impl Fn(&mut Connection) -> Result<ErrorCode, WireError>,
) -> Result<ErrorCode, Stop> {
    // Kafka names a random broker as the controller, which may be one that a case has paused.
    s.retry_change(already_applied, |router| match send(router.any()?)? {
        NOT_CONTROLLER => send(router.controller()?),
        error => Ok(error),
    })
}

/// Deletes a topic. One that does not exist counts as deleted.
pub(super) fn delete_topic(s: &mut TestContext, topic: &str) -> Result<ErrorCode, Stop> {
    administer(s, UnknownTopicOrPartition, |broker| {
        match broker.delete_topic(topic)? {
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => Ok(ErrorCode::NONE),
            error => Ok(error),
        }
    })
}
