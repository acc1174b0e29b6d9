//! DescribeAcls (KIP-140).

use std::collections::BTreeMap;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::describe_acls_response::{AclDescription, DescribeAclsResource};
use kafka_protocol::messages::{DescribeAclsRequest, DescribeAclsResponse};

use super::context::{Handled, RequestContext};
use super::convert::{error_fields, text};
use crate::protocol::rejection::{ApiError, RequestError};
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::security::authorization::filter::AclFilter;

pub(super) fn handle(cx: RequestContext<'_>) -> Handled {
    let request: DescribeAclsRequest = cx.decode()?;
    let filter = AclFilter {
        resource_type: request.resource_type_filter,
        name: request.resource_name_filter.as_deref(),
        pattern_type: request.pattern_type_filter,
        principal: request.principal_filter.as_deref(),
        host: request.host_filter.as_deref(),
        operation: request.operation,
        permission: request.permission_type,
    };
    reject_unknown(&cx.access, filter.codes())?;
    let resources = admit(&cx.access).map(|()| describe(&cx.access, &filter));
    let (code, message) = error_fields(&resources);
    cx.respond(
        &DescribeAclsResponse::default()
            .with_error_code(code)
            .with_error_message(message)
            .with_resources(resources.unwrap_or_default()),
    )
}

/// As in Kafka, the enum value UNKNOWN closes the connection. Without an authorizer, SECURITY_DISABLED takes precedence.
pub(super) fn reject_unknown(
    access: &Access,
    codes: impl IntoIterator<Item = i8>,
) -> Result<(), RequestError> {
    match access.authorizer().is_enabled() && codes.into_iter().any(|it| it == 0) {
        true => Err(RequestError::Malformed(
            "an ACL field is UNKNOWN".to_owned(),
        )),
        false => Ok(()),
    }
}

/// The precondition of all ACL requests.
pub(super) fn admit(access: &Access) -> Result<(), ApiError> {
    if !access.authorizer().is_enabled() {
        return Err(ApiError::new(
            ResponseError::SecurityDisabled,
            "No Authorizer is configured on the broker",
        ));
    }
    Ok(access.require(Resource::Cluster)?)
}

fn describe(access: &Access, filter: &AclFilter<'_>) -> Vec<DescribeAclsResource> {
    let acls = access.authorizer().acls();
    let mut patterns = BTreeMap::<_, Vec<_>>::new();
    for acl in acls.candidates(filter).filter(|it| filter.matches(it)) {
        let description = AclDescription::default()
            .with_principal(text(&acl.principal))
            .with_host(text(&acl.host))
            .with_operation(acl.operation as i8)
            .with_permission_type(acl.permission as i8);
        patterns
            .entry((acl.resource_type, &acl.name, acl.pattern_type))
            .or_default()
            .push(description);
    }
    let resources = patterns
        .into_iter()
        .map(|((resource_type, name, pattern_type), acls)| {
            DescribeAclsResource::default()
                .with_resource_type(resource_type as i8)
                .with_resource_name(text(name))
                .with_pattern_type(pattern_type as i8)
                .with_acls(acls)
        });
    resources.collect()
}
