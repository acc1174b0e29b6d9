//! The state that the records of the metadata log add up to.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use fencepost::batch::RecordBatch;
use fencepost::types::Offset;
use fencepost_storage::{Config, Reader};

use super::record::Record;
use super::registry::Registry;
use super::sizes::Sizes;
use super::{METADATA_PARTITION, METADATA_TOPIC};
use crate::protocol::rejection::ApiError;
use crate::security::authorization::authorizer::Authorizer;
use crate::security::credentials::{CredentialStore, ScramUsers};
use crate::settings::dynamic::Scope;

/// After an error the image is incomplete and must not be used: a missing record could be a Deny or a revocation.
#[derive(Debug)]
pub(crate) struct Image {
    authorizer: Authorizer,
    users: ScramUsers,
    initial_users: BTreeSet<String>,
    configs: BTreeMap<Scope, Config>,
    registry: Registry,
    sizes: Sizes,
    published: Option<CredentialStore>,
    end_offset: Offset,
    /// Whether the log's topic exists even if the log is empty. A note creates it, and a crash can lose its first batch.
    pub(crate) has_topic: bool,
}

impl Image {
    /// The image of an empty log. `authorizer` must have no ACLs.
    pub(crate) fn new(authorizer: Authorizer) -> Self {
        Self {
            authorizer,
            users: ScramUsers::new(),
            initial_users: BTreeSet::new(),
            configs: BTreeMap::new(),
            registry: Registry::default(),
            sizes: Sizes::default(),
            published: None,
            end_offset: Offset::ZERO,
            has_topic: false,
        }
    }

    /// Applies the rest of a stored log that spans these offsets.
    pub(crate) fn load(
        &mut self,
        reader: &Reader,
        log: Range<Offset>,
        read_bytes: usize,
    ) -> io::Result<()> {
        // Compaction never moves the log start offset, so files were lost.
        if log.start > Offset::ZERO {
            return Err(unusable(format!(
                "the records below offset {} are missing",
                log.start
            )));
        }
        while self.end_offset < log.end {
            let batches = reader
                .read(METADATA_PARTITION, self.end_offset, log.end, read_bytes)
                .map_err(unusable)?;
            if batches.is_empty() {
                // Compaction has removed the last tombstones.
                self.end_offset = log.end;
            }
            batches.iter().try_for_each(|it| self.apply(it))?;
        }
        Ok(())
    }

    /// Applies the next batch: on the leader, on a follower and during recovery. Other threads see all its ACLs or none.
    pub(crate) fn apply(&mut self, batch: &RecordBatch) -> io::Result<()> {
        let records = batch.records().map_err(unusable)?.map(|record| {
            let record = record.map_err(unusable)?;
            let decoded = record.key.and_then(|key| Record::decode(key, record.value));
            decoded.ok_or_else(|| {
                unusable(format!(
                    "the record at offset {} is corrupt or from a later release",
                    record.offset
                ))
            })
        });
        let records = records.collect::<io::Result<Vec<_>>>()?;
        let mut acls = self.authorizer.acls_mut();
        for record in records {
            self.sizes
                .apply(&record, |it| acls.contains(it), &self.users, &self.configs);
            match record {
                Record::Acl { acl, exists } => acls.set(acl, exists),
                Record::Configs { scope, config } if config.is_empty() => {
                    drop(self.configs.remove(&scope))
                }
                Record::Configs { scope, config } => drop(self.configs.insert(scope, config)),
                Record::InitialUser(user) => drop(self.initial_users.insert(user)),
                Record::Shard(record) => self.registry.apply(record),
                Record::Scram {
                    user,
                    mechanism,
                    credential,
                } => {
                    if let Some(store) = &self.published {
                        store.set(&user, mechanism, credential.clone());
                    }
                    match credential {
                        Some(credential) => self.users.insert((user, mechanism), credential),
                        None => self.users.remove(&(user, mechanism)),
                    };
                }
            }
        }
        self.end_offset = batch.next_offset();
        Ok(())
    }

    /// Checks that records with distinct keys keep the image within its size limits.
    pub(crate) fn check_size<'a>(
        &self,
        records: impl IntoIterator<Item = &'a Record>,
    ) -> Result<(), ApiError> {
        let (mut after, acls) = (self.sizes, self.authorizer.acls());
        for record in records {
            after.apply(record, |it| acls.contains(it), &self.users, &self.configs);
        }
        self.sizes.check_change(after)
    }

    /// Makes connections authenticate against this image from now on. Call it after loading, or old passwords would briefly work.
    pub(crate) fn publish(&mut self, store: &CredentialStore) {
        store.replace(self.users.clone());
        self.published = Some(store.clone());
    }

    /// The records that other shards copy.
    pub(crate) fn records(&self) -> Vec<Record> {
        let acls = self.authorizer.acls();
        let acls = acls
            .iter()
            .cloned()
            .map(|acl| Record::Acl { acl, exists: true });
        let users = self
            .users
            .clone()
            .into_iter()
            .map(|((user, mechanism), it)| Record::Scram {
                user,
                mechanism,
                credential: Some(it),
            });
        let configs = self
            .configs
            .clone()
            .into_iter()
            .map(|(scope, config)| Record::Configs { scope, config });
        let shards = self.registry.records().map(Record::Shard);
        acls.chain(users).chain(configs).chain(shards).collect()
    }

    pub(crate) fn registry(&self) -> &Registry {
        &self.registry
    }

    pub(crate) fn authorizer(&self) -> &Authorizer {
        &self.authorizer
    }

    pub(crate) fn users(&self) -> &ScramUsers {
        &self.users
    }

    pub(crate) fn was_initial_user(&self, user: &str) -> bool {
        self.initial_users.contains(user)
    }

    pub(crate) fn configs(&self) -> &BTreeMap<Scope, Config> {
        &self.configs
    }

    pub(crate) fn config(&self, scope: &Scope) -> Config {
        self.configs.get(scope).cloned().unwrap_or_default()
    }

    /// Whether the log has never had a record.
    pub(crate) fn is_empty(&self) -> bool {
        self.end_offset == Offset::ZERO
    }

    pub(crate) fn end_offset(&self) -> Offset {
        self.end_offset
    }
}

fn unusable(cause: impl std::fmt::Display) -> io::Error {
    let message = format!(
        "{METADATA_TOPIC}-0 cannot be loaded: {cause}. It holds the ACLs and credentials, so the broker does not run without it. \
         Replace a cluster member, or restore a single broker from a backup"
    );
    io::Error::new(io::ErrorKind::InvalidData, message)
}
