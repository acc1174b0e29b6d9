//! CreateAcls (KIP-140).

use std::collections::BTreeSet;

use itertools::Itertools;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::create_acls_response::AclCreationResult;
use kafka_protocol::messages::{CreateAclsRequest, CreateAclsResponse};

use super::context::{Handled, RequestContext};
use super::convert::error_fields;
use super::describe_acls::{admit, reject_unknown};
use crate::metadata_log::record::Record;
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::{Acl, Operation, PatternType, Permission, ResourceType};
use crate::security::authorization::filter::{ANY, MATCH};
use crate::state::metadata_writer::MetadataWriter;

pub(super) fn handle(cx: RequestContext<'_>, mut log: MetadataWriter<'_>) -> Handled {
    let request: CreateAclsRequest = cx.decode()?;
    let codes = |it: &AclCreation| {
        [
            it.resource_type,
            it.resource_pattern_type,
            it.operation,
            it.permission_type,
        ]
    };
    reject_unknown(&cx.access, request.creations.iter().flat_map(codes))?;
    let mut admitted = admit(&cx.access);
    // As in Kafka, this fails the whole request.
    if request
        .creations
        .iter()
        .any(|it| codes(it).contains(&ANY) || it.resource_pattern_type == MATCH)
    {
        admitted = admitted.and(Err(ApiError::new(
            ResponseError::InvalidRequest,
            "ANY and MATCH are valid only in filters.",
        )));
    }
    let mut acls = request
        .creations
        .iter()
        .map(|it| admitted.clone().and_then(|()| validate(it)))
        .collect_vec();
    let new: BTreeSet<_> = acls
        .iter()
        .flatten()
        .filter(|it| !log.image.authorizer().acls().contains(it))
        .collect();
    let records = new
        .into_iter()
        .cloned()
        .map(|acl| Record::Acl { acl, exists: true })
        .collect_vec();
    match log.image.check_size(&records) {
        Ok(()) => log.append(&cx.session.principal, records),
        Err(error) => acls.fill(Err(error)),
    }
    // With `allow.everyone.if.no.acl.found`, a resource's first ACL shuts everyone else out.
    let may_revoke = acls.iter().flatten().any(|acl| {
        acl.permission == Permission::Deny || log.image.authorizer().allows_without_acl()
    });
    cx.respond_to_access_change(may_revoke, |confirmation| {
        let results = acls.iter().map(|acl| {
            let (code, message) = error_fields(&acl.clone().and(confirmation.clone()));
            AclCreationResult::default()
                .with_error_code(code)
                .with_error_message(message)
        });
        CreateAclsResponse::default().with_results(results.collect())
    })
}

fn validate(creation: &AclCreation) -> Result<Acl, ApiError> {
    let invalid = |message: &str| ApiError::new(ResponseError::InvalidRequest, message);
    let acl = from_wire(creation).ok_or_else(|| {
        invalid("An ACL needs a specific resource type, pattern type, operation and permission.")
    })?;
    acl.validate().map_err(invalid)?;
    Ok(acl)
}

fn from_wire(it: &AclCreation) -> Option<Acl> {
    Some(Acl {
        principal: it.principal.to_string(),
        resource_type: ResourceType::from_code(it.resource_type)?,
        name: it.resource_name.to_string(),
        pattern_type: PatternType::from_code(it.resource_pattern_type)?,
        host: it.host.to_string(),
        operation: Operation::from_code(it.operation)?,
        permission: Permission::from_code(it.permission_type)?,
    })
}
