//! Cluster-wide metadata other than topics: the cluster ID, producer ID blocks and the feature epoch.

use fencepost::coordinator::ProducerIdBlock;
use fencepost::types::{LeaderEpoch, ProducerId, TransactionVersion};
use fencepost_storage::{Metadata, MetadataImage};
use uuid::Uuid;

use super::store::Store;

/// The ID of this broker.
pub(crate) const BROKER_ID: i32 = 1;

/// The part of Kafka's controller that a broker depends on.
#[derive(Debug)]
pub(crate) struct Controller {
    cluster: Uuid,
    next_producer_id: i64,
    block_size: i32,
    /// Changes of `transaction.version` since the node started.
    feature_changes: i64,
}

impl Controller {
    pub(crate) fn new(cluster: Uuid, block_size: i32) -> Self {
        Self {
            cluster,
            next_producer_id: 0,
            block_size,
            feature_changes: 0,
        }
    }

    pub(crate) fn recover(&mut self, image: &MetadataImage) {
        self.cluster = image.cluster.unwrap_or(self.cluster);
        self.next_producer_id = image.next_producer_id;
    }

    pub(crate) fn cluster(&self) -> Uuid {
        self.cluster
    }

    /// The cluster ID as Kafka prints it: URL-safe Base64 without padding.
    pub(crate) fn cluster_id(&self) -> String {
        const DIGITS: &[u8; 64] =
            b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
        let id = self.cluster.as_u128();
        // The last of the 22 digits holds only two bits.
        let digit = |at: u32| match at {
            21 => (id << 4) & 0x3f,
            _ => (id >> (122 - 6 * at)) & 0x3f,
        };
        (0..22)
            .map(|at| char::from(DIGITS[digit(at) as usize]))
            .collect()
    }

    /// The first producer ID and the size of the next block.
    pub(crate) fn next_block(&self) -> (i64, i32) {
        (self.next_producer_id, self.block_size)
    }

    /// Allocates a block. Its journal entry precedes every response that contains one of its IDs.
    pub(crate) fn allocate_block(&mut self, store: &mut Store) -> Option<ProducerIdBlock> {
        let (first, len) = (
            ProducerId::from_wire(self.next_producer_id)?,
            self.block_size,
        );
        self.next_producer_id = self.next_producer_id.saturating_add(i64::from(len));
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
        (i64::from(leader_epoch.get()) << 32) + self.feature_changes
    }
}
