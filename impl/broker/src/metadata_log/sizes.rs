//! The total sizes of the ACLs, credentials and dynamic configs in an image.

use std::collections::BTreeMap;

use fencepost_storage::Config;

use super::record::Record;
use crate::protocol::limits::{check_metadata_size, config_bytes};
use crate::protocol::rejection::ApiError;
use crate::security::authorization::acl::Acl;
use crate::security::credentials::{ScramCredential, ScramUsers};
use crate::settings::dynamic::Scope;

/// The per-entry overhead, in addition to its strings.
const ENTRY: usize = 256;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sizes {
    acls: usize,
    credentials: usize,
    configs: usize,
}

impl Sizes {
    /// Counts a record in place of the entry that it replaces, which the other arguments look up.
    pub(super) fn apply(
        &mut self,
        record: &Record,
        has_acl: impl Fn(&Acl) -> bool,
        users: &ScramUsers,
        configs: &BTreeMap<Scope, Config>,
    ) {
        let (total, [old, new]) = match record {
            Record::Acl { acl, exists } => {
                let bytes = acl.name.len() + acl.principal.len() + acl.host.len();
                (
                    &mut self.acls,
                    [has_acl(acl), *exists].map(|it| it.then_some(bytes)),
                )
            }
            Record::Scram {
                user,
                mechanism,
                credential,
            } => {
                let bytes = |it: &ScramCredential| user.len() + it.salt.len();
                let old = users.get(&(user.clone(), *mechanism));
                (
                    &mut self.credentials,
                    [old, credential.as_ref()].map(|it| it.map(bytes)),
                )
            }
            Record::Configs { scope, config } => {
                let name = match scope {
                    Scope::Group(name) => name.len(),
                    Scope::Cluster | Scope::Broker(_) => 0,
                };
                let bytes = |it: &Config| (!it.is_empty()).then(|| name + config_bytes(it));
                (
                    &mut self.configs,
                    [configs.get(scope).and_then(bytes), bytes(config)],
                )
            }
            // No request can add a user, and `max.partitions` bounds the placements.
            Record::InitialUser(_) | Record::Shard(_) => return,
        };
        *total = *total + new.map_or(0, |it| ENTRY + it) - old.map_or(0, |it| ENTRY + it);
    }

    pub(super) fn check_change(self, after: Self) -> Result<(), ApiError> {
        check_metadata_size("ACLs", self.acls, after.acls)?;
        check_metadata_size("SCRAM credentials", self.credentials, after.credentials)?;
        check_metadata_size("dynamic configs", self.configs, after.configs)
    }
}
