//! CreateAcls, as Kafka serves it without an authorizer.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_acls_response::AclCreationResult;
use kafka_protocol::messages::{CreateAclsRequest, CreateAclsResponse};

use super::context::{Handled, RequestContext};
use super::describe_acls::NO_AUTHORIZER;

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    let request: CreateAclsRequest = cx.decode()?;
    let result = AclCreationResult::default()
        .with_error_code(ResponseError::SecurityDisabled.code())
        .with_error_message(Some(NO_AUTHORIZER.into()));
    cx.respond(&CreateAclsResponse::default().with_results(vec![result; request.creations.len()]))
}
