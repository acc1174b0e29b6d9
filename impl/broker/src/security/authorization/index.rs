//! ACLs by resource pattern, principal and address. A decision visits no ACL of another resource, principal or single address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use itertools::Either;

use super::acl::{Acl, Operation, PatternType, Permission, Resource, ResourceType, WILDCARD};
use super::filter::AclFilter;
use super::host::Host;
use crate::security::session::Session;

const ANY_USER: &str = "User:*";

/// `None` holds the ACLs whose host is not a single address.
type ByAddress = BTreeMap<Option<IpAddr>, Vec<(Arc<Acl>, Option<Host>)>>;
type ByPrincipal = BTreeMap<String, ByAddress>;
type ByName = BTreeMap<String, ByPrincipal>;

#[derive(Debug, Default)]
pub(crate) struct AclIndex {
    all: BTreeSet<Arc<Acl>>,
    /// A name is present only while it has an ACL.
    patterns: BTreeMap<(ResourceType, PatternType), ByName>,
    version: u64,
}

impl AclIndex {
    /// Adds or removes an ACL.
    pub(crate) fn set(&mut self, acl: Acl, exists: bool) {
        let acl = Arc::new(acl);
        let is_change = if exists {
            self.all.insert(Arc::clone(&acl))
        } else {
            self.all.remove(&acl)
        };
        if !is_change {
            return;
        }
        self.version += 1;
        let host = Host::parse(&acl.host);
        let address = match host {
            Some(Host::Address(address)) => Some(address),
            Some(Host::Any | Host::Range(..)) | None => None,
        };
        let names = self
            .patterns
            .entry((acl.resource_type, acl.pattern_type))
            .or_default();
        let principals = names.entry(acl.name.clone()).or_default();
        let addresses = principals.entry(acl.principal.clone()).or_default();
        let acls = addresses.entry(address).or_default();
        match acls.binary_search_by(|it| it.0.cmp(&acl)) {
            Ok(at) => drop(acls.remove(at)),
            Err(at) => return acls.insert(at, (acl, host)),
        }
        if acls.is_empty() {
            addresses.remove(&address);
        }
        if addresses.is_empty() {
            principals.remove(&acl.principal);
        }
        if principals.is_empty() {
            names.remove(&acl.name);
        }
    }

    pub(crate) fn contains(&self, acl: &Acl) -> bool {
        self.all.contains(acl)
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Changes whenever the ACLs do.
    pub(super) fn version(&self) -> u64 {
        self.version
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Acl> {
        self.all.iter().map(Arc::as_ref)
    }

    /// A superset of the ACLs that match a filter.
    pub(crate) fn candidates(&self, filter: &AclFilter<'_>) -> impl Iterator<Item = &Acl> {
        match filter.principal {
            Some(principal) => Either::Left(self.of_principal(principal, filter.resource())),
            None => Either::Right(self.iter()),
        }
    }

    /// Any Deny wins. `None` only if no principal at all has an ACL for the resource (KAFKA-14435).
    pub(super) fn decide(
        &self,
        session: &Session,
        operation: Operation,
        resource: Resource<'_>,
    ) -> Option<bool> {
        let mut decision = None;
        for principals in self.matching(resource) {
            decision.get_or_insert(false);
            for addresses in [&session.principal, ANY_USER]
                .iter()
                .filter_map(|it| principals.get(*it))
            {
                for (acl, host) in [None, session.address]
                    .iter()
                    .filter_map(|it| addresses.get(it))
                    .flatten()
                {
                    if host.is_some_and(|it| it.contains(session.address)) && acl.covers(operation)
                    {
                        match acl.permission {
                            Permission::Deny => return Some(false),
                            Permission::Allow => decision = Some(true),
                        }
                    }
                }
            }
        }
        decision
    }

    /// Whether the ACLs allow the operation on at least one topic name.
    pub(super) fn allows_some_topic(&self, session: &Session, operation: Operation) -> bool {
        let acls = [&session.principal, ANY_USER]
            .into_iter()
            .flat_map(|it| self.of_principal(it, None));
        acls.filter(|it| {
            it.resource_type == ResourceType::Topic
                && it.permission == Permission::Allow
                && it.covers(operation)
        })
        .filter(|it| Host::parse(&it.host).is_some_and(|it| it.contains(session.address)))
        .any(|acl| {
            // A prefix stands for a longer name that has no ACL of its own.
            let suffix = if acl.pattern_type == PatternType::Prefixed {
                "\0"
            } else {
                ""
            };
            self.decide(
                session,
                operation,
                Resource::Topic(&[&acl.name, suffix].concat()),
            ) == Some(true)
        })
    }

    fn of_principal(
        &self,
        principal: &str,
        resource: Option<(ResourceType, &str)>,
    ) -> impl Iterator<Item = &Acl> {
        let (resource_type, name) = resource.unwrap_or((ResourceType::Topic, ""));
        let first = Acl {
            principal: principal.to_owned(),
            resource_type,
            name: name.to_owned(),
            pattern_type: PatternType::Literal,
            host: String::new(),
            operation: Operation::All,
            permission: Permission::Deny,
        };
        let later = self.all.range(first..).map(Arc::as_ref);
        later.take_while(move |acl| {
            acl.principal == principal
                && resource.is_none_or(|it| it == (acl.resource_type, &acl.name))
        })
    }

    fn matching(&self, resource: Resource<'_>) -> impl Iterator<Item = &ByPrincipal> {
        let (resource_type, name) = resource.parts();
        let [literal, prefixed] = [PatternType::Literal, PatternType::Prefixed]
            .map(|it| self.patterns.get(&(resource_type, it)));
        let literal = [name, WILDCARD]
            .into_iter()
            .filter_map(move |it| literal?.get(it));
        literal.chain(prefixed.into_iter().flat_map(move |it| prefixes(it, name)))
    }
}

/// The entries whose key is a prefix of `name`. Each seek shortens the name to what it shares with its predecessor.
fn prefixes<'a>(names: &'a ByName, mut name: &str) -> impl Iterator<Item = &'a ByPrincipal> {
    std::iter::from_fn(move || {
        while !name.is_empty() {
            let (key, principals) = names
                .range::<str, _>((Unbounded, Included(name)))
                .next_back()?;
            let shared = key
                .bytes()
                .zip(name.bytes())
                .take_while(|(a, b)| a == b)
                .count();
            let is_prefix = shared == key.len();
            name = &name[..name.floor_char_boundary(shared.saturating_sub(is_prefix.into()))];
            if is_prefix {
                return Some(principals);
            }
        }
        None
    })
}
