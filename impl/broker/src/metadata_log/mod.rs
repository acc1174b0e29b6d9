//! The metadata log: ACLs, SCRAM credentials, dynamic configs and shards, as keyed records in one compacted partition.
//!
//! The partition is not in the topic catalogue, so no client API can reach it by name or by ID.

pub(crate) mod image;
pub(crate) mod record;
pub(crate) mod registry;
pub(crate) mod shard_record;
mod sizes;

use std::collections::BTreeMap;

use fencepost_cluster::{CONTROLLER, MAX_SHARDS, ShardId};
use fencepost_storage::backup::Downtime;
use fencepost_storage::{Config, DYNAMIC_DEFAULT_PREFIX, METADATA_TOPIC_ID, Metadata, PartitionId};

/// Kafka reserves this name and this topic ID for its own metadata log.
pub(crate) const METADATA_TOPIC: &str = "__cluster_metadata";
pub(crate) const METADATA_PARTITION: PartitionId = PartitionId {
    topic: METADATA_TOPIC_ID,
    partition: 0,
};

/// What a shard's leader notes for its successors, in the config of this topic. Earlier releases ignore an unknown config, but
/// would stop at an unknown record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Note {
    /// What another shard has committed: the controller after its last update, and on the controller, each shard early in its term.
    Progress(ShardId),
    /// The journal position since which no other shard has had a heartbeat from this one.
    Unreported,
    /// The client addresses of another shard's leader, or of this shard's members.
    Listeners(ShardId),
    /// The transactions of a restored backup have not all ended yet.
    Restoring,
    /// See [`Downtime`].
    Downtime,
    /// The instant of the last complete backup, in Unix milliseconds.
    LastBackup,
    /// On the controller, the deleted topics that some shard may still have.
    ReservedNames,
    /// See [`crate::state::recreation::DeletedTopics`].
    DeletedTopics,
}

pub(crate) type Notes = BTreeMap<Note, String>;

impl Note {
    pub(crate) fn key(self) -> String {
        match self {
            Self::Progress(CONTROLLER) => "controller.progress".to_owned(),
            Self::Progress(shard) => format!("shard.{shard}.progress"),
            Self::Listeners(shard) => format!("shard.{shard}.listeners"),
            Self::Restoring => "restore.pending".to_owned(),
            Self::Downtime => Downtime::KEY.to_owned(),
            Self::LastBackup => "backup.last".to_owned(),
            Self::ReservedNames => "reserved.names".to_owned(),
            Self::DeletedTopics => "deleted.topics".to_owned(),
            Self::Unreported => "unreported.since".to_owned(),
        }
    }
}

/// The notes in this topic's config.
pub(crate) fn notes(config: &Config) -> Notes {
    let all = (0..MAX_SHARDS)
        .flat_map(|shard| [Note::Progress(shard), Note::Listeners(shard)])
        .chain([
            Note::Unreported,
            Note::Restoring,
            Note::Downtime,
            Note::LastBackup,
            Note::ReservedNames,
            Note::DeletedTopics,
        ]);
    all.filter_map(|note| Some((note, config.get(&note.key())?.clone())))
        .collect()
}

/// The journal entry that precedes the first record.
pub(crate) fn creation() -> Metadata {
    Metadata::TopicCreated {
        id: METADATA_PARTITION.topic,
        name: METADATA_TOPIC.to_owned(),
        partitions: 1,
        config: topic_config(),
    }
}

/// The journal entry that passes the dynamic defaults of topic configs to storage, which does not read the records.
pub(crate) fn config_entry(defaults: &Config, notes: &Notes) -> Metadata {
    let mut config = topic_config();
    config.extend(notes.iter().map(|(note, text)| (note.key(), text.clone())));
    config.extend(
        defaults
            .iter()
            .map(|(name, value)| (format!("{DYNAMIC_DEFAULT_PREFIX}{name}"), value.clone())),
    );
    Metadata::TopicConfigured {
        id: METADATA_PARTITION.topic,
        config,
    }
}

pub(crate) fn topic_config() -> Config {
    let config = [
        ("cleanup.policy", "compact"),
        // A revoked permission must stay revoked after a power loss, also with fsync=never.
        ("flush.messages", "1"),
        ("min.compaction.lag.ms", "0"),
        ("segment.bytes", "1048576"),
    ];
    config
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .into()
}
