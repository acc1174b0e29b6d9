//! The authorization checks of one request.

use std::sync::Arc;

use fencepost::types::Timestamp;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::ApiKey;

use super::acl::{Operation, Resource};
use super::authorizer::Authorizer;
use super::table::permissions;
use crate::security::session::Session;

/// The error is that of the resource's type.
pub(crate) type Verdict = Result<(), ResponseError>;

/// A session's permissions for one API. They reflect later ACL changes.
#[derive(Clone, Debug)]
pub(crate) struct Access {
    authorizer: Authorizer,
    session: Arc<Session>,
    api: ApiKey,
    now: Timestamp,
}

impl Access {
    pub(crate) fn new(
        authorizer: &Authorizer,
        session: &Arc<Session>,
        api: ApiKey,
        now: Timestamp,
    ) -> Self {
        Self {
            authorizer: authorizer.clone(),
            session: Arc::clone(session),
            api,
            now,
        }
    }

    pub(crate) fn authorizer(&self) -> &Authorizer {
        &self.authorizer
    }

    /// Requires the API's operation on a resource. A denial is logged and counted.
    pub(crate) fn require(&self, resource: Resource<'_>) -> Verdict {
        self.require_to(self.operation(resource), resource)
    }

    /// As [`Self::require`], for a further entry of the API's row.
    pub(crate) fn require_to(&self, operation: Operation, resource: Resource<'_>) -> Verdict {
        if self.allows_to(operation, resource) {
            return Ok(());
        }
        self.authorizer
            .denials()
            .record(&self.session, self.api, operation, resource, self.now);
        Err(resource.error())
    }

    /// As [`Self::require`], where the API's operation on the cluster also suffices.
    pub(crate) fn require_cluster_or(&self, resource: Resource<'_>) -> Verdict {
        if self.allows(Resource::Cluster) {
            Ok(())
        } else {
            self.require(resource)
        }
    }

    /// Tests the API's operation without recording a denial: for filtering a listing, or where there is an alternative.
    pub(crate) fn allows(&self, resource: Resource<'_>) -> bool {
        self.allows_to(self.operation(resource), resource)
    }

    /// As [`Self::allows`], for a further entry of the API's row.
    pub(crate) fn allows_to(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_declared = permissions(self.api).contains(&(operation, resource.parts().0));
        debug_assert!(
            is_declared,
            "{:?} does not declare {operation:?} on {resource:?}",
            self.api
        );
        is_declared && self.authorizer.allows(&self.session, operation, resource)
    }

    pub(crate) fn allows_some_topic(&self) -> bool {
        self.authorizer
            .allows_some_topic(&self.session, self.operation(Resource::Topic("")))
    }

    /// The bit set of KIP-430. That of the cluster is empty for a client that may not describe it.
    pub(crate) fn authorized_operations(&self, resource: Resource<'_>) -> i32 {
        if matches!(resource, Resource::Cluster) && self.require(resource).is_err() {
            return 0;
        }
        let operations = resource.operations().iter();
        let allowed = operations.filter(|it| self.authorizer.allows(&self.session, **it, resource));
        allowed.map(|it| 1 << *it as i32).sum()
    }

    /// No row declares `All`, so an undeclared resource type is denied.
    fn operation(&self, resource: Resource<'_>) -> Operation {
        let declared = permissions(self.api)
            .iter()
            .find(|it| it.1 == resource.parts().0);
        declared.map_or(Operation::All, |it| it.0)
    }
}
