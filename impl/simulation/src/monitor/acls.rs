//! ACLs (KIP-140, KIP-290): every change was requested, and each response is complete for one state of the metadata log.

use itertools::Itertools;
use kafka_protocol::ResponseError::{InvalidRequest, SecurityDisabled};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::delete_acls_request::DeleteAclsFilter;
use kafka_protocol::messages::*;

use super::request::{Body, Request};
use super::view::{UNREQUESTED, UNWRITTEN, Verdict, View, WRONG_RESPONSE, ensure};
use crate::reference::{Acl, Security};

const ANY: i8 = 1;
const MATCH: i8 = 2;
const LITERAL: i8 = 3;
const CLUSTER: i8 = 4;

fn binding(it: &AclCreation) -> Acl {
    Acl {
        resource_type: it.resource_type,
        pattern_type: it.resource_pattern_type,
        operation: it.operation,
        permission: it.permission_type,
        name: it.resource_name.to_string(),
        principal: it.principal.to_string(),
        host: it.host.to_string(),
    }
}

fn is_valid(acl: &Acl) -> bool {
    !acl.name.is_empty()
        && acl.principal.contains(':')
        && (acl.resource_type != CLUSTER || acl.name == "kafka-cluster")
}

fn matches(filter: &DeleteAclsFilter, acl: &Acl) -> bool {
    let codes = [
        (filter.resource_type_filter, acl.resource_type),
        (filter.operation, acl.operation),
        (filter.permission_type, acl.permission),
    ];
    let strings = [
        (&filter.principal_filter, &acl.principal),
        (&filter.host_filter, &acl.host),
    ];
    let name = filter.resource_name_filter.as_deref();
    let has_pattern = match (filter.pattern_type_filter, name) {
        (ANY | MATCH, None) => true,
        (MATCH, Some(name)) if acl.pattern_type == LITERAL => acl.name == name || acl.name == "*",
        (MATCH, Some(name)) => name.starts_with(&acl.name),
        (pattern_type, name) => {
            [ANY, acl.pattern_type].contains(&pattern_type) && name.is_none_or(|it| it == acl.name)
        }
    };
    has_pattern
        && codes.iter().all(|it| [ANY, it.1].contains(&it.0))
        && strings
            .iter()
            .all(|(filter, value)| filter.as_deref().is_none_or(|it| it == *value))
}

/// In ascending order.
fn select(state: &Security, filter: &DeleteAclsFilter) -> Vec<Acl> {
    let selected = state.acls.iter().filter(|it| matches(filter, it));
    selected.cloned().collect()
}

/// The error code of every ACL request that is valid.
fn usual_code(view: &View<'_>) -> i16 {
    match view.conditions.has_authorizer {
        true => 0,
        false => SecurityDisabled.code(),
    }
}

/// The metadata log creates or deletes an ACL.
pub(super) fn logged(view: &View<'_>, acl: &Acl, exists: bool) -> Verdict {
    let is_requested = view.is_requested(|body| match body {
        Body::CreateAcls(it) => exists && it.creations.iter().any(|it| binding(it) == *acl),
        Body::DeleteAcls(it) => !exists && it.filters.iter().any(|it| matches(it, acl)),
        _ => false,
    });
    ensure!(
        is_requested && is_valid(acl),
        UNREQUESTED,
        "no pending request {} {acl:?}",
        if exists { "creates" } else { "deletes" }
    );
    Ok(())
}

pub(super) fn created(
    view: &View<'_>,
    request: &Request,
    create: &CreateAclsRequest,
    response: &CreateAclsResponse,
) -> Verdict {
    let acls = create.creations.iter().map(binding).collect_vec();
    let expected = acls.iter().map(|it| match usual_code(view) {
        0 if !is_valid(it) => InvalidRequest.code(),
        code => code,
    });
    let codes = response.results.iter().map(|it| it.error_code);
    ensure!(
        expected.eq(codes.clone()),
        WRONG_RESPONSE,
        "the error codes {:?} for {acls:?}",
        codes.collect_vec()
    );
    let created = acls.iter().zip(codes).filter(|it| it.1 == 0).collect_vec();
    let mut states = view.reference.security.since(request.since);
    ensure!(
        states.any(|state| created.iter().all(|it| state.acls.contains(it.0))),
        UNWRITTEN,
        "{created:?} are not all stored"
    );
    Ok(())
}

pub(super) fn deleted(
    view: &View<'_>,
    request: &Request,
    delete: &DeleteAclsRequest,
    response: &DeleteAclsResponse,
) -> Verdict {
    let results = response.filter_results.iter().map(|result| {
        let acls = result.matching_acls.iter().filter(|it| it.error_code == 0);
        let acls = acls.map(|it| Acl {
            resource_type: it.resource_type,
            pattern_type: it.pattern_type,
            operation: it.operation,
            permission: it.permission_type,
            name: it.resource_name.to_string(),
            principal: it.principal.to_string(),
            host: it.host.to_string(),
        });
        (result.error_code, acls.sorted().collect_vec())
    });
    let results = results.collect_vec();
    let expected = |state| {
        let filters = delete.filters.iter();
        Vec::from_iter(filters.map(|it| (usual_code(view), select(state, it))))
    };
    let states = view.reference.security.since(request.since);
    let mut states = states.skip_while(|it| expected(it) != results).peekable();
    ensure!(
        states.peek().is_some(),
        WRONG_RESPONSE,
        "{:?} return {results:?} instead of {:?}",
        delete.filters,
        expected(view.reference.security.at(request.since))
    );
    let deleted = results.iter().flat_map(|it| &it.1).collect_vec();
    ensure!(
        states.any(|state| !deleted.iter().any(|it| state.acls.contains(it))),
        UNWRITTEN,
        "{deleted:?} are not all deleted"
    );
    if !deleted.is_empty() {
        view.reach("ACL deleted");
    }
    Ok(())
}

pub(super) fn described(
    view: &View<'_>,
    request: &Request,
    describe: &DescribeAclsRequest,
    response: &DescribeAclsResponse,
) -> Verdict {
    let filter = DeleteAclsFilter::default()
        .with_resource_type_filter(describe.resource_type_filter)
        .with_resource_name_filter(describe.resource_name_filter.clone())
        .with_pattern_type_filter(describe.pattern_type_filter)
        .with_principal_filter(describe.principal_filter.clone())
        .with_host_filter(describe.host_filter.clone())
        .with_operation(describe.operation)
        .with_permission_type(describe.permission_type);
    let acls = response.resources.iter().flat_map(|resource| {
        resource.acls.iter().map(|it| Acl {
            resource_type: resource.resource_type,
            pattern_type: resource.pattern_type,
            operation: it.operation,
            permission: it.permission_type,
            name: resource.resource_name.to_string(),
            principal: it.principal.to_string(),
            host: it.host.to_string(),
        })
    });
    let (acls, security) = (acls.sorted().collect_vec(), &view.reference.security);
    let mut states = security.since(request.since);
    ensure!(
        response.error_code == usual_code(view) && states.any(|it| select(it, &filter) == acls),
        WRONG_RESPONSE,
        "{filter:?} returns error code {} and {acls:?} instead of {:?}",
        response.error_code,
        select(security.latest(), &filter)
    );
    if !acls.is_empty() && !security.has_changed_since(view.conditions.term_start) {
        view.reach("ACLs of an earlier term described");
    }
    Ok(())
}
