//! Cluster-wide metadata other than topics: the cluster ID, producer ID blocks, the feature epoch and quorum changes.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use fencepost::coordinator::ProducerIdBlock;
use fencepost::types::{LeaderEpoch, ProducerId, TransactionVersion};
use fencepost_cluster::{CONTROLLER, Command, ShardId, first_producer_id};
use fencepost_storage::backup::Downtime;
use fencepost_storage::{Metadata, MetadataImage};
use ring::digest::{SHA256, digest};
use uuid::Uuid;

use super::store::Store;
use crate::metadata_log::{self, METADATA_PARTITION, Note, Notes};

/// The part of Kafka's controller that a broker depends on.
#[derive(Debug)]
pub(crate) struct Controller {
    cluster: Uuid,
    /// The ID given to `cluster init`.
    pub(crate) name: Option<String>,
    is_founded: bool,
    /// Commands for the replication engine, each with the token of its operation.
    commands: Vec<(u64, Command)>,
    next_producer_id: i64,
    block_size: i32,
    /// Changes of `transaction.version` since the node started.
    feature_changes: i64,
    /// On the other shards, the controller's features epoch, or 0 until it is known.
    pub(crate) copied_features_epoch: Option<i64>,
    pub(crate) notes: Notes,
}

impl Controller {
    pub(crate) fn new(random: Uuid, name: Option<String>, block_size: i32) -> Self {
        Self {
            cluster: name.as_deref().map_or(random, id_of),
            name,
            is_founded: false,
            commands: Vec::new(),
            next_producer_id: 0,
            block_size,
            feature_changes: 0,
            copied_features_epoch: None,
            notes: Notes::new(),
        }
    }

    pub(crate) fn recover(&mut self, image: &MetadataImage, shard: ShardId) {
        if let Some(id) = image.cluster {
            self.found(id);
        }
        self.next_producer_id = image.next_producer_id;
        if shard != CONTROLLER {
            self.next_producer_id = self.next_producer_id.max(first_producer_id(shard));
            self.copied_features_epoch = Some(0);
        }
        if let Some(log) = image.topics.get(&METADATA_PARTITION.topic) {
            self.notes = metadata_log::notes(&log.config);
        }
    }

    pub(crate) fn cluster(&self) -> Uuid {
        self.cluster
    }

    pub(crate) fn found(&mut self, cluster: Uuid) {
        (self.cluster, self.is_founded) = (cluster, true);
    }

    /// Whether the cluster ID comes from the journal.
    pub(crate) fn is_founded(&self) -> bool {
        self.is_founded
    }

    /// The ID that clients see. A single node that became a cluster keeps its own, because clients reject a change.
    pub(crate) fn cluster_id(&self) -> String {
        let name = self.name.clone().filter(|it| id_of(it) == self.cluster);
        name.unwrap_or_else(|| URL_SAFE_NO_PAD.encode(self.cluster))
    }

    pub(crate) fn downtime(&self) -> Downtime {
        Downtime::parse(self.notes.get(&Note::Downtime))
    }

    pub(crate) fn submit(&mut self, token: u64, command: Command) {
        self.commands.push((token, command));
    }

    pub(crate) fn take_commands(&mut self) -> Vec<(u64, Command)> {
        std::mem::take(&mut self.commands)
    }

    /// The first producer ID and the size of the next block.
    pub(crate) fn next_block(&self) -> (i64, i32) {
        (self.next_producer_id, self.block_size)
    }

    /// Allocates a block. Its journal entry precedes every response that contains one of its IDs.
    pub(crate) fn allocate_block(&mut self, store: &mut Store) -> Option<ProducerIdBlock> {
        let (mut first, mut len) = (
            ProducerId::from_wire(self.next_producer_id)?,
            self.block_size,
        );
        // InitProducerId takes a claim to producer ID 0 for a placeholder, so an instance with that ID could evade its fencing.
        if first.get() == 0 {
            (first, len) = (ProducerId::new(1), (len - 1).max(1));
        }
        self.next_producer_id = first.get().saturating_add(i64::from(len));
        store.record(Metadata::NextProducerId(self.next_producer_id));
        Some(ProducerIdBlock { first, len })
    }

    pub(crate) fn finalize(&mut self, version: TransactionVersion, store: &mut Store) {
        store.record(Metadata::TransactionVersion(version.level()));
        self.feature_changes += 1;
    }

    /// Clients accept features only from a higher epoch. The leader epoch rises at every start, so this epoch rises even if a change
    /// that clients saw was lost in a crash.
    pub(crate) fn features_epoch(&self, leader_epoch: LeaderEpoch) -> i64 {
        let own = (i64::from(leader_epoch.get()) << 32) + self.feature_changes;
        self.copied_features_epoch.unwrap_or(own)
    }
}

/// How the journal records a cluster's name.
pub(crate) fn id_of(name: &str) -> Uuid {
    Uuid::from_slice(&digest(&SHA256, name.as_bytes()).as_ref()[..16]).expect("16 bytes")
}
