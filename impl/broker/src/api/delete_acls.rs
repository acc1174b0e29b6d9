//! DeleteAcls (KIP-140). Every filter sees the ACLs as they were before the request.

use std::collections::BTreeSet;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::delete_acls_response::{
    DeleteAclsFilterResult, DeleteAclsMatchingAcl,
};
use kafka_protocol::messages::{DeleteAclsRequest, DeleteAclsResponse};

use super::context::{Handled, RequestContext};
use super::convert::{error_fields, text};
use super::describe_acls::{admit, reject_unknown};
use crate::metadata_log::record::Record;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Acl;
use crate::security::authorization::authorizer::Authorizer;
use crate::security::authorization::filter::AclFilter;
use crate::state::metadata_writer::MetadataWriter;
use fencepost_codec::limits::MAX_EXPANDED_BYTES;

/// As in Kafka.
const MAX_MATCHES: usize = 10_000;
/// The most comparisons of a filter with an ACL in one request.
const MAX_COMPARISONS: usize = 10_000_000;

type Matches = Result<Vec<Acl>, ApiError>;

pub(super) fn handle(cx: RequestContext<'_>, mut log: MetadataWriter<'_>) -> Handled {
    let request: DeleteAclsRequest = cx.decode()?;
    reject_unknown(
        &cx.access,
        request.filters.iter().flat_map(|it| from_wire(it).codes()),
    )?;
    let matches = admit(&cx.access)
        .and_then(|()| select(log.image.authorizer(), &request.filters))
        .unwrap_or_else(|error| vec![Err(error); request.filters.len()]);
    let deleted: BTreeSet<_> = matches.iter().flatten().flatten().collect();
    log.append(
        &cx.session.principal,
        deleted
            .into_iter()
            .cloned()
            .map(|acl| Record::Acl { acl, exists: false }),
    );
    // A filter without matches counts too: it may repeat a request that has timed out.
    let may_revoke = matches.iter().any(Result::is_ok);
    cx.respond_to_access_change(may_revoke, |confirmation| {
        let results = matches.iter().map(|matches| {
            let matches = matches.as_ref().map_err(Clone::clone);
            let matches = matches.and_then(|acls| confirmation.clone().map(|()| acls));
            let (code, message) = error_fields(&matches);
            DeleteAclsFilterResult::default()
                .with_error_code(code)
                .with_error_message(message)
                .with_matching_acls(matches.into_iter().flatten().map(to_wire).collect())
        });
        DeleteAclsResponse::default().with_filter_results(results.collect())
    })
}

fn select(authorizer: &Authorizer, filters: &[DeleteAclsFilter]) -> Result<Vec<Matches>, ApiError> {
    let invalid = |message| ApiError::new(ResponseError::InvalidRequest, message);
    let acls = authorizer.acls();
    let (mut comparisons, mut count, mut bytes) = (0, 0, 0);
    let results = filters.iter().map(from_wire).map(|filter| {
        if !filter.is_valid() {
            return Ok(Err(invalid("The filter has an unknown enum value.")));
        }
        let mut matches = Vec::new();
        for acl in acls.candidates(&filter) {
            comparisons += 1;
            if filter.matches(acl) {
                count += 1;
                bytes += acl.name.len() + acl.principal.len() + acl.host.len();
                matches.push(acl.clone());
            }
            if comparisons > MAX_COMPARISONS || count > MAX_MATCHES || bytes > MAX_EXPANDED_BYTES {
                return Err(invalid(
                    "The request covers too many ACLs. Use fewer or narrower filters.",
                ));
            }
        }
        Ok(Ok(matches))
    });
    results.collect()
}

fn from_wire(it: &DeleteAclsFilter) -> AclFilter<'_> {
    AclFilter {
        resource_type: it.resource_type_filter,
        name: it.resource_name_filter.as_deref(),
        pattern_type: it.pattern_type_filter,
        principal: it.principal_filter.as_deref(),
        host: it.host_filter.as_deref(),
        operation: it.operation,
        permission: it.permission_type,
    }
}

fn to_wire(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl::default()
        .with_error_message(None)
        .with_resource_type(acl.resource_type as i8)
        .with_resource_name(text(&acl.name))
        .with_pattern_type(acl.pattern_type as i8)
        .with_principal(text(&acl.principal))
        .with_host(text(&acl.host))
        .with_operation(acl.operation as i8)
        .with_permission_type(acl.permission as i8)
}
