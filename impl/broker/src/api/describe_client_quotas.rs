//! DescribeClientQuotas (KIP-546). There are no quotas, but `kafka-configs.sh` lists them before it describes SCRAM users.

use kafka_protocol::messages::DescribeClientQuotasResponse;

use super::context::{Handled, RequestContext};
use crate::security::authorization::acl::Resource;

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    let response = DescribeClientQuotasResponse::default().with_error_message(None);
    let response = match cx.access.require(Resource::Cluster) {
        Ok(()) => response.with_entries(Some(Vec::new())),
        Err(error) => response.with_error_code(error.code()).with_entries(None),
    };
    cx.respond(&response)
}
