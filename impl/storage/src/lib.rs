//! Durable storage for the broker: a write-ahead journal in front of segments in Kafka's format.
//!
//! Appends to all partitions go through one totally ordered journal, with one fsync per group of entries. A crash loses at
//! most a suffix that was not fsynced. Checkpoints move entries into per-partition segments in the background, and recovery
//! replays the journal from the last checkpoint.
//!
//! | Type | Thread | Role |
//! |---|---|---|
//! | [`Journal`] | node | collects entries into groups, without I/O |
//! | [`Writer`] | journal | writes and fsyncs groups |
//! | [`Background`] | maintenance | checkpoints, retention and compaction |
//! | [`Reader`] | any | reads segments |
//!
//! All I/O goes through [`Disk`]. [`RealDisk`] requires a Unix system; [`SimDisk`] simulates power loss and I/O errors.
//!
//! ```
//! use std::sync::Arc;
//! use bytes::Bytes;
//! use fencepost::batch::{NewBatch, NewRecord};
//! use fencepost::types::{Offset, Timestamp};
//! use fencepost_storage::{Entry, Metadata, Options, PartitionId, SimDisk, Storage};
//! use uuid::Uuid;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let disk = SimDisk::new(1); // or RealDisk::new("/var/lib/fencepost")?
//! let (mut storage, recovered) = Storage::open(Arc::new(disk.clone()), Options::default())?;
//! assert!(recovered.partitions.is_empty());
//!
//! let topic = Uuid::from_u128(7);
//! let at = PartitionId { topic, partition: 0 };
//! storage.journal.append(Entry::Metadata(Metadata::TopicCreated {
//!     id: topic,
//!     name: "orders".into(),
//!     partitions: 1,
//!     config: Default::default(),
//! }));
//! let batch = NewBatch {
//!     base_offset: Offset::ZERO,
//!     leader_epoch: Some(recovered.leader_epoch),
//!     producer: None,
//!     is_transactional: false,
//!     is_control: false,
//!     records: vec![NewRecord::new(Timestamp::from_millis(0), None, Some(Bytes::from("1")))],
//! }
//! .write()?;
//! let after = storage.journal.append(Entry::Batch { at, batch: batch.clone() });
//!
//! // On the writer's thread, with all groups that have queued:
//! let group = storage.journal.take_group().expect("two entries");
//! let durable = storage.writer.write(&[group])?;
//! assert!(durable >= after, "the write can be acknowledged");
//!
//! // On the maintenance thread, periodically:
//! let stored = storage.background.checkpoint(Timestamp::from_millis(0))?;
//! assert_eq!(stored.below[&at], Offset::new(1), "the node may now evict the batch");
//!
//! drop(storage);
//! disk.lose_power();
//! let (storage, recovered) = Storage::open(Arc::new(disk), Options::default())?;
//! let log = &recovered.partitions[&at];
//! assert_eq!(recovered.metadata.topics[&topic].name, "orders");
//! assert_eq!(storage.reader.read(at, log.log_start_offset, log.log_end_offset, 1 << 20)?, [batch]);
//! # Ok(())
//! # }
//! ```

#[cfg(not(unix))]
compile_error!(
    "Fencepost requires a Unix system such as Linux or macOS. On Windows, use WSL 2 or a container."
);

mod background;
// Public for `fencepost-broker` only.
#[doc(hidden)]
pub mod backup;
mod bounds;
mod bulk_sync;
mod checkpoint;
mod cleaner;
mod cleaner_state;
mod codec;
pub mod compression;
mod directory;
mod disk;
mod downtime;
mod dry_run;
mod emptied;
mod error;
mod failure;
mod findings;
mod format;
mod in_memory;
mod issued;
mod journal;
mod lagging;
mod leftovers;
mod logs;
mod metadata;
mod migrations;
mod options;
mod partition_log;
mod random;
mod read_ahead;
mod reader;
mod recent;
mod recovery;
mod sync_failure;
// Public for `fencepost-cluster` only, and not covered by the compatibility promise.
#[doc(hidden)]
pub mod replica;
mod reserve;
mod segments;
mod settings;
mod sim_disk;
mod subdirectory;
mod transfer;
mod verified;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use fencepost::types::{LeaderEpoch, Offset};

use checkpoint::Checkpoint;
use issued::Issued;
use journal::Chunk;
use logs::Logs;
use settings::Defaults;

pub use background::{Background, Stored};
pub use bulk_sync::BulkSync;
pub use codec::FormatError;
pub use disk::{Disk, DiskFile, Lock, RealDisk};
pub use error::OpenError;
#[doc(hidden)]
pub use failure::is_environmental;
pub use findings::Finding;
pub use journal::{Entry, Group, Journal, Position, Writer};
pub use metadata::{Config, Metadata, MetadataImage, PartitionId, Topic};
pub use options::{Fsync, Options};
pub use partition_log::RecoveredPartition;
pub use random::Random;
pub use reader::Reader;
// Public for `fencepost-broker` only.
#[doc(hidden)]
pub use reader::ReadAhead;
#[doc(hidden)]
pub use recent::{FileWatch, RecentRange};
// Public for `fencepost-lockstep` only.
#[doc(hidden)]
pub use in_memory::{Cleaned, compact_in_memory};
pub use settings::{DYNAMIC_DEFAULT_PREFIX, METADATA_TOPIC_ID};
pub use sim_disk::SimDisk;
#[doc(hidden)]
pub use verified::{FileRange, FileVersion, Verified};

/// The parts of an open data directory, one per thread. The directory stays locked until all are dropped.
#[derive(Debug)]
pub struct Storage {
    /// For the node's thread.
    pub journal: Journal,
    /// For the journal thread.
    pub writer: Writer,
    /// For any thread; it can be cloned.
    pub reader: Reader,
    /// For the maintenance thread.
    pub background: Background,
}

/// The state recovered from a data directory.
#[derive(Debug)]
pub struct Recovered {
    /// The new term, higher than all earlier ones. It is both the leader epoch and the coordinator epoch.
    pub leader_epoch: LeaderEpoch,
    /// Cluster and topic metadata.
    pub metadata: MetadataImage,
    /// Every partition that ever had a batch. Its batches are read by [`Reader::read`], in pieces of any size.
    pub partitions: BTreeMap<PartitionId, RecoveredPartition>,
    /// A log message, if recovery discarded a torn write.
    pub torn: Option<String>,
}

impl Storage {
    /// Locks the directory, recovers its state and starts a new term.
    ///
    /// # Errors
    /// [`OpenError`]. A failed attempt loses no data, but may leave an initialised directory and an empty journal file.
    pub fn open(disk: Arc<dyn Disk>, options: Options) -> Result<(Self, Recovered), OpenError> {
        Self::open_with_defaults(disk, options, Config::new())
    }

    /// Like [`Self::open`], with broker-wide defaults by topic config name. They take precedence over `options`.
    ///
    /// # Errors
    /// As [`Self::open`].
    pub fn open_with_defaults(
        disk: Arc<dyn Disk>,
        options: Options,
        topic_defaults: Config,
    ) -> Result<(Self, Recovered), OpenError> {
        let defaults = Defaults {
            options,
            config: topic_defaults,
            producer_check_ms: 600_000,
        };
        let (lock, format) = directory::claim(disk.as_ref())?;
        directory::reject_replica(disk.as_ref())?;
        let (saved, mut metadata, mut stored) = match Checkpoint::read(disk.as_ref())? {
            Some(it) => (Some(it.journal), it.metadata, it.partitions),
            None => Default::default(),
        };
        let ends = stored.iter().map(|(at, log)| (*at, log.end)).collect();
        let issued = Issued::read(disk.as_ref());
        let replayed = journal::replay(disk.as_ref(), format.salt, saved, ends);
        if let Err(OpenError::Damaged { .. }) = replayed {
            // The message offers to truncate the journal. If this write fails, the next start reports one more step.
            let _ = issued.allow_truncation(disk.as_ref());
        }
        let (replayed, entries) = replayed?;
        issued.check_journal_end(disk.as_ref(), replayed.last.0)?;
        let deleted = entries.iter().filter_map(Entry::deleted_topic);
        segments::claim_root(disk.as_ref(), &stored, &deleted.collect())?;
        let term = replayed.term.max(issued.term) + 1;
        metadata.apply(&Metadata::NextProducerId(issued.next_producer_id));
        let issued = issued.begin(term);
        if saved.map(|start| start.at.file.term) < issued.compacts_compressed_since {
            // The checkpoint's writer may have skipped compressed batches, so keys can repeat in its clean sections.
            // Trusting them would remove a tombstone and keep the value that it deletes.
            for log in stored.values_mut() {
                Arc::make_mut(log).compacted_to = Offset::ZERO;
            }
        }
        let noted = issued.write(disk.as_ref());
        noted.map_err(|it| OpenError::io(disk.as_ref(), issued::NAME, it))?;
        let lock = Arc::new(lock);
        let logs = Arc::new(Logs::new(disk.clone(), lock.clone(), &options, stored));
        let mut writer = Writer::begin(
            disk.clone(),
            lock,
            logs.backlog.clone(),
            defaults.clone(),
            (issued, format.salt),
            replayed.last,
        )
        .map_err(|it| OpenError::io(disk.as_ref(), journal::DIR, it))?;
        let chunk = Chunk::replayed(replayed.start, entries, replayed.last, writer.location());
        let mut background = Background::new(logs.clone(), defaults, metadata, saved, chunk);
        let partitions = background.recover()?;
        let metadata = background.metadata().clone();
        writer.configure(&metadata);
        let torn = replayed.torn.map(|at| {
            let path = disk.display(&at.file.path());
            format!("discarded a torn write in {path} at byte {}", at.offset)
        });
        let storage = Self {
            journal: Journal::new(replayed.last, metadata.clone(), logs.ends()),
            writer,
            reader: Reader { logs },
            background,
        };
        let recovered = Recovered {
            leader_epoch: LeaderEpoch::new(term),
            metadata,
            partitions,
            torn,
        };
        Ok((storage, recovered))
    }
}
