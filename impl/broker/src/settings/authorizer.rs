//! The settings of the authorizer.

use std::collections::BTreeSet;

#[derive(Clone, Debug, Default)]
pub(crate) struct AuthorizerConfig {
    /// Whether `authorizer.class.name` is set. Otherwise everything is allowed.
    pub(crate) is_enabled: bool,
    /// `super.users`.
    pub(crate) super_users: BTreeSet<String>,
    /// `allow.everyone.if.no.acl.found`.
    pub(crate) allows_without_acl: bool,
}

impl AuthorizerConfig {
    /// Whether no ACL can deny this principal anything.
    pub(crate) fn allows_everything(&self, principal: &str) -> bool {
        !self.is_enabled || self.super_users.contains(principal)
    }
}
