//! The metadata log: ACLs, SCRAM credentials and dynamic configs, as keyed records in one compacted partition.
//!
//! The partition is not in the topic catalogue, so no client API can reach it by name or by ID.

pub(crate) mod image;
pub(crate) mod record;

use fencepost_storage::{Metadata, PartitionId};
use uuid::Uuid;

/// Kafka reserves this name and this topic ID for its own metadata log.
pub(crate) const METADATA_TOPIC: &str = "__cluster_metadata";
pub(crate) const METADATA_PARTITION: PartitionId = PartitionId {
    topic: Uuid::from_u128(1),
    partition: 0,
};

/// The journal entry that precedes the first record.
pub(crate) fn creation() -> Metadata {
    let config = [
        ("cleanup.policy", "compact"),
        // A revoked permission must stay revoked after a power loss, also with fsync=never.
        ("flush.messages", "1"),
        ("min.compaction.lag.ms", "0"),
        ("segment.bytes", "1048576"),
    ];
    Metadata::TopicCreated {
        id: METADATA_PARTITION.topic,
        name: METADATA_TOPIC.to_owned(),
        partitions: 1,
        config: config
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
    }
}
