//! The partition logs of a node, shared between the maintenance thread and readers.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io;
use std::sync::{Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use fencepost::types::Offset;

use crate::disk::{Disk, Lock};
use crate::emptied::Emptied;
use crate::findings::Findings;
use crate::journal::{Backlog, Entry, Position};
use crate::metadata::{Metadata, PartitionId, remove_topic};
use crate::options::Options;
use crate::partition_log::PartitionLog;
use crate::read_ahead::Plans;
use crate::recent::Budget;
use crate::segments::{LogFiles, StoredLog};
use crate::sync_failure::SyncFailure;
use crate::transfer::ExportRequests;

pub(crate) type SharedLog = Arc<RwLock<PartitionLog>>;

#[derive(Debug)]
pub(crate) struct Logs {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) backlog: Arc<Backlog>,
    pub(crate) sync_failure: SyncFailure,
    pub(crate) findings: Findings,
    /// The first corruption that made a read fail.
    pub(crate) corruption: OnceLock<String>,
    pub(crate) emptied: Emptied,
    pub(crate) read_ahead: Plans,
    recent: Budget,
    pub(crate) export_requests: ExportRequests,
    /// Partitions whose segments cannot be written.
    pub(crate) stuck: RwLock<BTreeSet<PartitionId>>,
    /// The journal is needed only after this position.
    pub(crate) checkpointed: RwLock<Position>,
    /// `producer.id.expiration.ms`.
    pub(crate) producer_expiration_ms: i64,
    partitions: RwLock<BTreeMap<PartitionId, SharedLog>>,
    /// Holds the directory lock for as long as any reader or writer exists.
    _lock: Arc<Lock>,
}

/// A poisoned lock is safe to use: each change to a log is a single step.
pub(crate) fn read<T>(lock: &RwLock<T>) -> RwLockReadGuard<'_, T> {
    lock.read().unwrap_or_else(PoisonError::into_inner)
}

pub(crate) fn write<T>(lock: &RwLock<T>) -> RwLockWriteGuard<'_, T> {
    lock.write().unwrap_or_else(PoisonError::into_inner)
}

impl Logs {
    pub(crate) fn new(
        disk: Arc<dyn Disk>,
        lock: Arc<Lock>,
        options: &Options,
        stored: BTreeMap<PartitionId, Arc<StoredLog>>,
    ) -> Self {
        let log = |(at, stored)| (at, Arc::new(RwLock::new(PartitionLog::new(stored))));
        Self {
            disk,
            backlog: Arc::new(Backlog::new(options.journal_file_bytes)),
            sync_failure: SyncFailure::default(),
            findings: Findings::default(),
            corruption: OnceLock::new(),
            emptied: Emptied::default(),
            read_ahead: Plans::default(),
            recent: Budget::default(),
            export_requests: ExportRequests::default(),
            stuck: RwLock::default(),
            checkpointed: RwLock::default(),
            producer_expiration_ms: options.producer_expiration_ms,
            partitions: RwLock::new(stored.into_iter().map(log).collect()),
            _lock: lock,
        }
    }

    pub(crate) fn files(&self, at: PartitionId) -> LogFiles<'_> {
        LogFiles::new(
            self.disk.as_ref(),
            &self.sync_failure,
            &self.findings,
            at,
            self.producer_expiration_ms,
        )
        .indexing_in(&self.recent)
    }

    pub(crate) fn get(&self, at: PartitionId) -> Option<SharedLog> {
        read(&self.partitions).get(&at).cloned()
    }

    fn get_or_make(&self, at: PartitionId) -> SharedLog {
        write(&self.partitions).entry(at).or_default().clone()
    }

    /// Every log, by partition.
    pub(crate) fn all(&self) -> Vec<(PartitionId, SharedLog)> {
        let partitions = read(&self.partitions);
        let all = partitions.iter().map(|(at, log)| (*at, log.clone()));
        all.collect()
    }

    /// Applies a durable entry. Returns whether segments were truncated: see [`PartitionLog::truncate`].
    pub(crate) fn apply(&self, entry: &Entry) -> io::Result<bool> {
        match entry {
            Entry::Batch { at, batch } => {
                let log = self.get_or_make(*at);
                let mut log = write(&log);
                if !log.append(batch.clone()) {
                    let (end, base) = (log.end(), batch.base_offset());
                    let why = format!("{at:?} ends at {end}, and a batch begins at {base}");
                    return Err(io::Error::new(io::ErrorKind::InvalidData, why));
                }
            }
            Entry::Metadata(Metadata::Truncated { at, to }) => {
                return write(&self.get_or_make(*at)).truncate(&self.files(*at), *to);
            }
            Entry::Metadata(Metadata::LogStart { at, offset }) => {
                write(&self.get_or_make(*at)).delete_below(*offset);
            }
            Entry::Metadata(Metadata::TopicDeleted { id }) => {
                remove_topic(&mut write(&self.partitions), *id);
            }
            Entry::Metadata(
                Metadata::Cluster { .. }
                | Metadata::TopicCreated { .. }
                | Metadata::PartitionsAdded { .. }
                | Metadata::TopicConfigured { .. }
                | Metadata::TransactionVersion(_)
                | Metadata::NextProducerId(_),
            ) => {}
        }
        Ok(false)
    }

    pub(crate) fn ends(&self) -> HashMap<PartitionId, Offset> {
        let ends = |(at, log): (_, SharedLog)| (at, read(&log).end());
        self.all().into_iter().map(ends).collect()
    }
}
