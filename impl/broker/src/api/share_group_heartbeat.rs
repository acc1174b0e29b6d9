//! ShareGroupHeartbeat (KIP-932), rejected as by Kafka with `share.version=0`. If it is not advertised, librdkafka waits silently.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::ShareGroupHeartbeatResponse;

use super::context::{Handled, RequestContext};

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    cx.respond(
        &ShareGroupHeartbeatResponse::default()
            .with_error_code(ResponseError::UnsupportedVersion.code())
            .with_error_message(Some("share groups are not supported".into())),
    )
}
