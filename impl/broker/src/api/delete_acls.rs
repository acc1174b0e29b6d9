//! DeleteAcls, as Kafka serves it without an authorizer.

use kafka_protocol::ResponseError;
use kafka_protocol::messages::delete_acls_response::DeleteAclsFilterResult;
use kafka_protocol::messages::{DeleteAclsRequest, DeleteAclsResponse};

use super::context::{Handled, RequestContext};
use super::describe_acls::NO_AUTHORIZER;

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    let request: DeleteAclsRequest = cx.decode()?;
    let result = DeleteAclsFilterResult::default()
        .with_error_code(ResponseError::SecurityDisabled.code())
        .with_error_message(Some(NO_AUTHORIZER.into()));
    cx.respond(
        &DeleteAclsResponse::default().with_filter_results(vec![result; request.filters.len()]),
    )
}
