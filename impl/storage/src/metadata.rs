//! A node's persistent metadata: one record per change, and the image that results from applying them.
//!
//! A record is its kind (`u8`), the version 0 (`u8`) and these fields. Integers are big-endian and IDs have 16 bytes. A string follows
//! its `u32` length, and a config is a `u32` count of pairs of strings.
//!
//! | kind | record | fields |
//! |---|---|---|
//! | 1 | `Cluster` | cluster ID |
//! | 2 | `TopicCreated` | topic ID, name, partitions (`i32`), config |
//! | 3 | `PartitionsAdded` | topic ID, partitions (`i32`) |
//! | 4 | `TopicDeleted` | topic ID |
//! | 5 | `TopicConfigured` | topic ID, config |
//! | 6 | `TransactionVersion` | level (`i16`) |
//! | 7 | `NextProducerId` | producer ID (`i64`) |
//! | 8 | `LogStart` | topic ID, partition (`i32`), offset (`i64`) |
//! | 9 | `Truncated` | topic ID, partition (`i32`), offset (`i64`) |

use std::collections::BTreeMap;

use bytes::{Buf, BufMut, Bytes};
use fencepost::types::Offset;
use uuid::Uuid;

use crate::codec::{
    FormatError, finish, put_bytes, put_length, take_count, take_offset, take_text, take_uuid,
};

/// A partition, identified by topic ID, so that a deleted and re-created topic is distinct.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PartitionId {
    /// The topic.
    pub topic: Uuid,
    /// The partition's index, from 0.
    pub partition: i32,
}

/// Removes a topic's entries without visiting those of other topics.
pub(crate) fn remove_topic<T>(map: &mut BTreeMap<PartitionId, T>, topic: Uuid) {
    let [first, last] = [i32::MIN, i32::MAX].map(|partition| PartitionId { topic, partition });
    map.extract_if(first..=last, |_, _| true).for_each(drop);
}

/// Configs, keyed by their Kafka names.
pub type Config = BTreeMap<String, String>;

/// A change outside the partition logs. It is fsynced in every fsync mode, because reusing an ID or epoch does more harm than
/// losing a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Metadata {
    /// Sets the cluster ID.
    Cluster {
        /// The id.
        id: Uuid,
    },
    /// A topic was created.
    TopicCreated {
        /// Its id.
        id: Uuid,
        /// Its name.
        name: String,
        /// How many partitions it has.
        partitions: i32,
        /// Its overrides of the broker's default configs.
        config: Config,
    },
    /// Partitions were added to a topic.
    PartitionsAdded {
        /// Its id.
        id: Uuid,
        /// The new partition count.
        partitions: i32,
    },
    /// A topic was deleted, with all its partitions.
    TopicDeleted {
        /// Its id.
        id: Uuid,
    },
    /// A topic's configs changed.
    TopicConfigured {
        /// Its id.
        id: Uuid,
        /// The complete set of overrides.
        config: Config,
    },
    /// The level of the feature `transaction.version`.
    TransactionVersion(i16),
    /// Producer IDs below this one may have been issued.
    NextProducerId(i64),
    /// The log start offset advanced, by retention or DeleteRecords.
    LogStart {
        /// The partition.
        at: PartitionId,
        /// The new log start offset.
        offset: Offset,
    },
    /// A log was truncated.
    Truncated {
        /// The partition.
        at: PartitionId,
        /// The new log end.
        to: Offset,
    },
}

const CLUSTER: u8 = 1;
const TOPIC_CREATED: u8 = 2;
const PARTITIONS_ADDED: u8 = 3;
const TOPIC_DELETED: u8 = 4;
const TOPIC_CONFIGURED: u8 = 5;
const TRANSACTION_VERSION: u8 = 6;
const NEXT_PRODUCER_ID: u8 = 7;
const LOG_START: u8 = 8;
const TRUNCATED: u8 = 9;
/// Each record type is versioned independently; all are at their first version.
const VERSION: u8 = 0;

impl Metadata {
    pub(crate) fn put(&self, out: &mut Vec<u8>) {
        match self {
            Self::Cluster { id } => {
                out.extend_from_slice(&[CLUSTER, VERSION]);
                out.put_u128(id.as_u128());
            }
            Self::TopicCreated {
                id,
                name,
                partitions,
                config,
            } => {
                out.extend_from_slice(&[TOPIC_CREATED, VERSION]);
                out.put_u128(id.as_u128());
                put_bytes(out, name.as_bytes());
                out.put_i32(*partitions);
                put_config(out, config);
            }
            Self::PartitionsAdded { id, partitions } => {
                out.extend_from_slice(&[PARTITIONS_ADDED, VERSION]);
                out.put_u128(id.as_u128());
                out.put_i32(*partitions);
            }
            Self::TopicDeleted { id } => {
                out.extend_from_slice(&[TOPIC_DELETED, VERSION]);
                out.put_u128(id.as_u128());
            }
            Self::TopicConfigured { id, config } => {
                out.extend_from_slice(&[TOPIC_CONFIGURED, VERSION]);
                out.put_u128(id.as_u128());
                put_config(out, config);
            }
            Self::TransactionVersion(level) => {
                out.extend_from_slice(&[TRANSACTION_VERSION, VERSION]);
                out.put_i16(*level);
            }
            Self::NextProducerId(next) => {
                out.extend_from_slice(&[NEXT_PRODUCER_ID, VERSION]);
                out.put_i64(*next);
            }
            Self::LogStart { at, offset } => {
                out.extend_from_slice(&[LOG_START, VERSION]);
                put_partition(out, *at);
                out.put_i64(offset.get());
            }
            Self::Truncated { at, to } => {
                out.extend_from_slice(&[TRUNCATED, VERSION]);
                put_partition(out, *at);
                out.put_i64(to.get());
            }
        }
    }

    /// Reads one record that fills `from`.
    pub(crate) fn take(mut from: Bytes) -> Result<Self, FormatError> {
        let kind = from.try_get_u8()?;
        let version = from.try_get_u8()?;
        let unknown = FormatError::Unknown { kind, version };
        if version != VERSION {
            return Err(unknown);
        }
        let from = &mut from;
        let read = match kind {
            CLUSTER => Self::Cluster {
                id: take_uuid(from)?,
            },
            TOPIC_CREATED => Self::TopicCreated {
                id: take_uuid(from)?,
                name: take_text(from)?,
                partitions: take_partitions(from)?,
                config: take_config(from)?,
            },
            PARTITIONS_ADDED => Self::PartitionsAdded {
                id: take_uuid(from)?,
                partitions: take_partitions(from)?,
            },
            TOPIC_DELETED => Self::TopicDeleted {
                id: take_uuid(from)?,
            },
            TOPIC_CONFIGURED => Self::TopicConfigured {
                id: take_uuid(from)?,
                config: take_config(from)?,
            },
            TRANSACTION_VERSION => Self::TransactionVersion(from.try_get_i16()?),
            NEXT_PRODUCER_ID => Self::NextProducerId(from.try_get_i64()?),
            LOG_START => Self::LogStart {
                at: take_partition(from)?,
                offset: take_offset(from)?,
            },
            TRUNCATED => Self::Truncated {
                at: take_partition(from)?,
                to: take_offset(from)?,
            },
            _ => return Err(unknown),
        };
        finish(from)?;
        Ok(read)
    }
}

pub(crate) fn put_partition(out: &mut Vec<u8>, at: PartitionId) {
    out.put_u128(at.topic.as_u128());
    out.put_i32(at.partition);
}

pub(crate) fn take_partition(from: &mut Bytes) -> Result<PartitionId, FormatError> {
    let topic = take_uuid(from)?;
    let partition = from.try_get_i32()?;
    if partition < 0 {
        return Err(FormatError::Field("partition"));
    }
    Ok(PartitionId { topic, partition })
}

fn take_partitions(from: &mut Bytes) -> Result<i32, FormatError> {
    let partitions = from.try_get_i32()?;
    if partitions < 1 {
        return Err(FormatError::Field("partitions"));
    }
    Ok(partitions)
}

fn put_config(out: &mut Vec<u8>, config: &Config) {
    put_length(out, config.len());
    for (key, value) in config {
        put_bytes(out, key.as_bytes());
        put_bytes(out, value.as_bytes());
    }
}

fn take_config(from: &mut Bytes) -> Result<Config, FormatError> {
    let count = take_count(from, 8)?;
    let mut config = Config::new();
    for _ in 0..count {
        config.insert(take_text(from)?, take_text(from)?);
    }
    Ok(config)
}

/// A topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its name.
    pub name: String,
    /// How many partitions it has.
    pub partitions: i32,
    /// Its overrides of the broker's default configs.
    pub config: Config,
}

/// The result of applying all metadata records up to some position.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MetadataImage {
    /// The cluster's id; none in a new directory.
    pub cluster: Option<Uuid>,
    /// The topics, by id.
    pub topics: BTreeMap<Uuid, Topic>,
    /// The level of `transaction.version`; none in a new directory.
    pub transaction_version: Option<i16>,
    /// The first producer ID that is guaranteed unused.
    pub next_producer_id: i64,
}

impl MetadataImage {
    /// Whether there is such a partition.
    #[must_use]
    pub fn has(&self, at: PartitionId) -> bool {
        self.topics
            .get(&at.topic)
            .is_some_and(|topic| (0..topic.partitions).contains(&at.partition))
    }

    /// Applies a change. A record for an unknown topic has no effect.
    pub(crate) fn apply(&mut self, change: &Metadata) {
        match change {
            Metadata::Cluster { id } => self.cluster = Some(*id),
            Metadata::TopicCreated {
                id,
                name,
                partitions,
                config,
            } => {
                let topic = Topic {
                    name: name.clone(),
                    partitions: *partitions,
                    config: config.clone(),
                };
                self.topics.insert(*id, topic);
            }
            Metadata::PartitionsAdded { id, partitions } => {
                if let Some(topic) = self.topics.get_mut(id) {
                    topic.partitions = topic.partitions.max(*partitions);
                }
            }
            Metadata::TopicDeleted { id } => {
                self.topics.remove(id);
            }
            Metadata::TopicConfigured { id, config } => {
                if let Some(topic) = self.topics.get_mut(id) {
                    topic.config.clone_from(config);
                }
            }
            Metadata::TransactionVersion(level) => self.transaction_version = Some(*level),
            Metadata::NextProducerId(next) => {
                self.next_producer_id = self.next_producer_id.max(*next);
            }
            Metadata::LogStart { .. } | Metadata::Truncated { .. } => {}
        }
    }

    /// The records that reproduce this image.
    pub fn records(&self) -> impl Iterator<Item = Metadata> {
        let cluster = self.cluster.map(|id| Metadata::Cluster { id });
        let level = self.transaction_version.map(Metadata::TransactionVersion);
        let topics = self.topics.iter().map(|(id, topic)| {
            let topic = topic.clone();
            Metadata::TopicCreated {
                id: *id,
                name: topic.name,
                partitions: topic.partitions,
                config: topic.config,
            }
        });
        cluster
            .into_iter()
            .chain(level)
            .chain([Metadata::NextProducerId(self.next_producer_id)])
            .chain(topics)
    }
}
