//! A shard's checkpoint in a backup, and whether another one continues its history.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use uuid::Uuid;

use crate::checkpoint::Checkpoint;
use crate::disk::Disk;
use crate::metadata::PartitionId;
use crate::transfer::{agree_below, total_bytes};

/// The topics of a shard and the extent of its logs, at one journal position.
#[derive(Clone, Debug)]
pub struct ShardState(pub(super) Arc<Checkpoint>);

impl ShardState {
    /// Decodes a sender's manifest. `disk` only locates it in errors.
    pub fn decode(disk: &dyn Disk, bytes: Bytes) -> io::Result<Self> {
        let checkpoint = Checkpoint::decode(disk, bytes).map_err(io::Error::other)?;
        Ok(Self(Arc::new(checkpoint)))
    }

    pub fn compress(&self) -> io::Result<Vec<u8>> {
        zstd::encode_all(&self.0.encode()[..], 1)
    }

    pub fn decompress(disk: &dyn Disk, bytes: &[u8]) -> io::Result<Self> {
        Self::decode(disk, zstd::decode_all(bytes)?.into())
    }

    /// The size of the segments and their indexes.
    pub fn bytes(&self) -> u64 {
        total_bytes(&self.0)
    }

    /// Tells apart two clusters of one name. Every release draws this topic's ID at random when it founds a cluster, and the topic
    /// cannot be deleted.
    fn founding_id(&self) -> Option<Uuid> {
        let mut topics = self.0.metadata.topics.iter();
        let (id, _) = topics.find(|(_, topic)| topic.name == "__consumer_offsets")?;
        Some(*id)
    }

    /// Fails with the reason if this cannot be a later state of the same shard.
    pub fn check_descent(&self, earlier: &Self) -> Result<(), String> {
        // A shard that has just been added has no topic until it has copied the controller's.
        if earlier.founding_id().is_some() && self.founding_id() != earlier.founding_id() {
            return Err("it has the same name, but was founded separately".to_owned());
        }
        let [position, before] = [self, earlier].map(|state| state.0.journal.applied.0);
        if position < before {
            return Err(format!(
                "its journal has gone back from position {before} to {position}"
            ));
        }
        // A broker that was started on an old copy of its directory may have overtaken that position since.
        for (at, old) in &earlier.0.partitions {
            let new = self.0.partitions.get(at).cloned().unwrap_or_default();
            let has_records = new.end >= old.end && agree_below(old, &new, old.end);
            if !has_records && self.0.metadata.topics.contains_key(&at.topic) {
                return Err(self.describe_divergence(*at));
            }
        }
        Ok(())
    }

    pub(super) fn describe_divergence(&self, at: PartitionId) -> String {
        let name = self
            .0
            .metadata
            .topics
            .get(&at.topic)
            .map_or("", |topic| topic.name.as_str());
        format!(
            "{}-{} has lost records that the backup has",
            name.escape_debug(),
            at.partition
        )
    }
}
