//! DescribeAcls, as Kafka serves it without an authorizer.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::DescribeAclsResponse;

use super::context::{Handled, RequestContext};

pub(super) const NO_AUTHORIZER: &str = "No Authorizer is configured on the broker";

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    cx.respond(
        &DescribeAclsResponse::default()
            .with_error_code(ResponseError::SecurityDisabled.code())
            .with_error_message(Some(NO_AUTHORIZER.into())),
    )
}
