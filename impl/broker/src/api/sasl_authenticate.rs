//! SaslAuthenticate outside of an authentication exchange, which the connection itself handles.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::SaslAuthenticateResponse;

use super::context::{Handled, RequestContext};

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    cx.respond(
        &SaslAuthenticateResponse::default()
            .with_error_code(ResponseError::IllegalSaslState.code())
            .with_error_message(Some("no SASL exchange is in progress".into())),
    )
}
