//! Decides from the broker's settings and the ACLs whether a session may perform an operation.

use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use super::acl::{Operation, Resource};
use super::denials::Denials;
use super::index::AclIndex;
use crate::security::session::Session;
use crate::settings::authorizer::AuthorizerConfig;

/// Clones share the ACLs across threads.
#[derive(Clone, Debug, Default)]
pub(crate) struct Authorizer(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    config: AuthorizerConfig,
    acls: RwLock<AclIndex>,
    denials: Denials,
}

impl Authorizer {
    pub(crate) fn new(config: AuthorizerConfig, denials: Denials) -> Self {
        Self(Arc::new(Shared {
            config,
            acls: RwLock::default(),
            denials,
        }))
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.0.config.is_enabled
    }

    pub(crate) fn allows_without_acl(&self) -> bool {
        self.0.config.allows_without_acl
    }

    // No update can panic half-way, so a poisoned lock is safe to use.
    pub(crate) fn acls(&self) -> RwLockReadGuard<'_, AclIndex> {
        self.0.acls.read().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn acls_mut(&self) -> RwLockWriteGuard<'_, AclIndex> {
        self.0.acls.write().unwrap_or_else(PoisonError::into_inner)
    }

    /// A decision stays valid while this number is the same.
    pub(crate) fn version(&self) -> u64 {
        self.acls().version()
    }

    pub(super) fn denials(&self) -> &Denials {
        &self.0.denials
    }

    pub(super) fn allows(
        &self,
        session: &Session,
        operation: Operation,
        resource: Resource<'_>,
    ) -> bool {
        let config = &self.0.config;
        config.allows_everything(&session.principal)
            || self
                .acls()
                .decide(session, operation, resource)
                .unwrap_or(config.allows_without_acl)
    }

    /// Kafka's `authorizeByResourceType` (KIP-679). The empty name stands for a topic without ACLs of its own.
    pub(super) fn allows_some_topic(&self, session: &Session, operation: Operation) -> bool {
        self.allows(session, operation, Resource::Topic(""))
            || self.acls().allows_some_topic(session, operation)
    }
}
