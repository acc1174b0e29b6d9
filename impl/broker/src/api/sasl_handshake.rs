//! SaslHandshake. As in Kafka, a listener without SASL rejects it.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::SaslHandshakeResponse;

use super::context::{Handled, RequestContext};

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    cx.respond(
        &SaslHandshakeResponse::default().with_error_code(ResponseError::IllegalSaslState.code()),
    )
}
