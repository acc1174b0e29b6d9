//! Changes to the metadata log. Each is applied to the image and appended to the journal in one step.

use fencepost::batch::{NewBatch, NewRecord};
use fencepost::types::{LeaderEpoch, Timestamp};
use itertools::Itertools;
use tracing::info;

use super::config::NodeConfig;
use super::store::{LogChange, Store};
use crate::metadata_log::image::Image;
use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::ShardRecord;
use crate::metadata_log::{METADATA_PARTITION, creation};
use crate::security::credentials::ScramUsers;

/// The parts of the node that a change to the metadata log touches.
pub(crate) struct MetadataWriter<'a> {
    pub(crate) image: &'a mut Image,
    pub(crate) store: &'a mut Store,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) now: Timestamp,
}

impl MetadataWriter<'_> {
    /// Puts a loaded image into service.
    pub(crate) fn activate(&mut self, config: &NodeConfig) {
        if self.image.users().is_empty() && config.topology.is_in_controller() {
            self.create_initial_users(config.initial_credentials.clone());
        }
        self.image.publish(&config.credentials);
        let count = self.image.authorizer().acls().len();
        if count > 0 && !config.authorizer.is_enabled {
            self.store.report(format!(
                "{count} stored ACLs are not enforced, because authorizer.class.name is not set"
            ));
        }
    }

    /// Creates each user at most once, or a deleted one would return with its first password at the next start or election.
    fn create_initial_users(&mut self, mut credentials: ScramUsers) {
        credentials.retain(|(user, _), _| !self.image.was_initial_user(user));
        let users = credentials.keys().map(|(user, _)| user.clone()).unique();
        let markers: Vec<_> = users.map(Record::InitialUser).collect();
        let records = credentials
            .into_iter()
            .map(|((user, mechanism), it)| Record::Scram {
                user,
                mechanism,
                credential: Some(it),
            });
        self.append("--add-scram", records.chain(markers));
    }

    /// Appends the records as one batch, so that a crash keeps all or none. `by` identifies the author in the broker's log.
    pub(crate) fn append(&mut self, by: &str, records: impl IntoIterator<Item = Record>) {
        let records = records.into_iter().map(|record| {
            log(by, &record);
            let (key, value) = record.encode();
            NewRecord::new(self.now, Some(key), value)
        });
        let batch = NewBatch {
            base_offset: self.image.end_offset(),
            leader_epoch: Some(self.leader_epoch),
            producer: None,
            is_transactional: false,
            is_control: false,
            records: records.collect(),
        };
        if batch.records.is_empty() {
            return;
        }
        if self.image.is_empty() && !self.image.has_topic {
            self.store.record(creation());
        }
        let batch = batch.write().expect("the request limits bound the batch");
        let acls = self.image.authorizer().version();
        self.image
            .apply(&batch)
            .expect("an encoded record can be decoded");
        self.store.append_uncached(METADATA_PARTITION, batch);
        if acls != self.image.authorizer().version() {
            // Fetch sessions skip idle partitions, which must be authorized again.
            self.store.notify(LogChange::All);
        }
    }
}

fn log(by: &str, record: &Record) {
    match record {
        Record::InitialUser(_)
        | Record::Shard(
            ShardRecord::Placement(..) | ShardRecord::Fencing(_) | ShardRecord::Truncations(..),
        ) => {}
        Record::Shard(ShardRecord::Registration(shard, it)) => {
            let nodes = it.members.iter().map(|it| it.node).join(",");
            info!(shard, nodes, "shard registry updated");
        }
        Record::Configs { scope, config } => info!(by, ?scope, ?config, "configs altered"),
        Record::Acl { acl, exists } => info!(
            by,
            principal = acl.principal,
            host = acl.host,
            permission = ?acl.permission,
            operation = ?acl.operation,
            resource = ?acl.resource_type,
            pattern = ?acl.pattern_type,
            name = acl.name,
            "ACL {}", if *exists { "created" } else { "deleted" }
        ),
        Record::Scram {
            user,
            mechanism,
            credential,
        } => {
            let change = if credential.is_some() {
                "set"
            } else {
                "deleted"
            };
            info!(
                by,
                user,
                mechanism = mechanism.name(),
                "credential {change}"
            );
        }
    }
}
