//! The node's side of storage: appends to the journal, reads from segments, and the health of the disk.

use std::collections::BTreeMap;
use std::io;

use fencepost::batch::RecordBatch;
use fencepost::types::{Offset, TopicPartition};
use fencepost_storage::{Entry, Group, Journal, Metadata, PartitionId, Position, Reader};

use super::bounds::Bounds;
use super::config::NodeConfig;
use super::replicas::Replicas;
use super::tail_cache::TailCache;
use super::topics::Topics;
use super::write_budget::WriteBudget;
use crate::metadata_log::{METADATA_PARTITION, METADATA_TOPIC};

/// A change that may complete a waiting fetch.
#[derive(Debug)]
pub(crate) enum LogChange {
    /// A data batch was appended.
    Appended {
        at: TopicPartition,
        bytes: usize,
        is_transactional: bool,
    },
    /// The last stable offset or the log start offset moved, or the partition was deleted.
    Moved(TopicPartition),
    /// Any partition may have changed.
    All,
}

/// The node's storage. The default has no disk and only counts positions.
#[derive(Debug, Default)]
pub(crate) struct Store {
    disk: Option<Disk>,
    pub(super) bounds: Bounds,
    /// A follower reads sizes and findings, but appends nothing.
    follower: Option<Reader>,
    /// Why a coordinator could not load its log.
    unreadable_log: Option<String>,
    recovered: Position,
    position: Position,
    is_low_on_space: bool,
    budget: WriteBudget,
    /// Whether segment writes lag too far behind the journal.
    is_far_behind: bool,
    changes: Vec<LogChange>,
    problems: Vec<String>,
    /// The appended entries that change metadata, once [`Self::take_metadata_changes`] has been called.
    metadata_changes: Option<Vec<Entry>>,
}

#[derive(Debug)]
struct Disk {
    journal: Journal,
    reader: Reader,
    cache: TailCache,
}

impl Store {
    pub(crate) fn new(journal: Journal, reader: Reader, config: &NodeConfig) -> Self {
        let cache = TailCache::new(config.held_bytes);
        Self {
            bounds: config.bounds,
            recovered: journal.last(),
            position: journal.last(),
            disk: Some(Disk {
                journal,
                reader,
                cache,
            }),
            ..Self::default()
        }
    }

    pub(crate) fn following(reader: Reader) -> Self {
        Self {
            follower: Some(reader),
            ..Self::default()
        }
    }

    pub(crate) fn unreadable_log(&self) -> Option<&str> {
        self.unreadable_log.as_deref()
    }

    pub(crate) fn report_unreadable_log(&mut self, problem: String) {
        self.report(format!(
            "{problem}. Replace a cluster member. For a single broker, restore a backup or repair the disk, then restart it. \
             As a last resort, `fencepost cluster recover --drop-corrupt-records` gives up the corrupt records and all earlier ones"
        ));
        self.unreadable_log = Some(problem);
    }

    /// The position of the last append.
    pub(crate) fn position(&self) -> Position {
        self.position
    }

    /// The committed position when the node started.
    pub(crate) fn recovered(&self) -> Position {
        self.recovered
    }

    pub(crate) fn reader(&self) -> Option<&Reader> {
        self.disk
            .as_ref()
            .map(|it| &it.reader)
            .or(self.follower.as_ref())
    }

    /// Appends a metadata change to the journal.
    pub(crate) fn record(&mut self, change: Metadata) {
        self.position = self.append_entry(Entry::Metadata(change));
    }

    /// Appends a batch of an existing partition to the journal.
    pub(crate) fn append(&mut self, topics: &Topics, at: &TopicPartition, batch: RecordBatch) {
        let id = topics
            .partition_id(at)
            .expect("only a replica appends, and its topic exists");
        let (at, header) = (at.clone(), batch.header());
        self.notify(match header.is_control {
            true => LogChange::Moved(at),
            false => LogChange::Appended {
                at,
                bytes: batch.bytes().len(),
                is_transactional: header.is_transactional,
            },
        });
        if let Some(disk) = &mut self.disk {
            disk.cache.push(id, &batch);
        }
        self.append_uncached(id, batch);
    }

    /// Appends a batch that no replica keeps in memory.
    pub(crate) fn append_uncached(&mut self, id: PartitionId, batch: RecordBatch) {
        self.budget.append(batch.bytes().len());
        self.position = self.append_entry(Entry::Batch { at: id, batch });
    }

    fn append_entry(&mut self, entry: Entry) -> Position {
        if let Some(changes) = &mut self.metadata_changes
            && is_shared_metadata(&entry)
        {
            changes.push(entry.clone());
        }
        match &mut self.disk {
            Some(disk) => disk.journal.append(entry),
            None => Position(self.position.0 + 1),
        }
    }

    /// The changes since the last call that other shards must copy.
    pub(crate) fn take_metadata_changes(&mut self) -> Vec<Entry> {
        self.metadata_changes
            .replace(Vec::new())
            .unwrap_or_default()
    }

    pub(crate) fn take_group(&mut self) -> Option<Group> {
        self.budget.propose();
        self.disk.as_mut()?.journal.take_group()
    }

    pub(crate) fn notify(&mut self, change: LogChange) {
        self.changes.push(change);
    }

    pub(crate) fn take_changes(&mut self) -> impl Iterator<Item = LogChange> {
        self.changes.drain(..)
    }

    /// Reads a range of a log from segments, in chunks. It blocks, so it is for start-up only.
    pub(crate) fn scan(
        &self,
        id: PartitionId,
        mut from: Offset,
        below: Offset,
    ) -> impl Iterator<Item = io::Result<Vec<RecordBatch>>> + use<> {
        let (reader, bytes) = (self.reader().cloned(), self.bounds.load_bytes);
        std::iter::from_fn(move || {
            let chunk = reader
                .as_ref()
                .filter(|_| from < below)?
                .read(id, from, below, bytes);
            from = match &chunk {
                Ok(batches) => batches.last()?.next_offset(),
                Err(_) => below,
            };
            Some(chunk)
        })
    }

    /// Reads the batch that ends at this offset from its segment. It blocks, so it is only for a producer's retry.
    pub(crate) fn read_batch(&self, id: PartitionId, last: Offset) -> Option<RecordBatch> {
        self.reader()?.read(id, last, last.plus(1)?, 1).ok()?.pop()
    }

    /// Handles a checkpoint after which segments hold everything below these offsets.
    pub(crate) fn stored(&mut self, below: BTreeMap<PartitionId, Offset>, replicas: &mut Replicas) {
        self.catch_up(replicas);
        self.check_health();
        let Some(disk) = &mut self.disk else { return };
        for (id, below) in disk.cache.evict(below, &replicas.topics) {
            if let Some(at) = replicas.topics.partition_name(id) {
                replicas.evict(&at, below);
            }
        }
    }

    /// Applies what other threads have found or compacted. This must precede the use of anything that they have read.
    pub(crate) fn catch_up(&mut self, replicas: &mut Replicas) {
        self.report_findings(replicas, None);
        for (id, markers) in self.reader().map(Reader::take_emptied).unwrap_or_default() {
            if let Some(at) = replicas.topics.partition_name(id) {
                replicas.forget_aborted(&at, &markers);
            }
        }
    }

    /// Reports corrupt or missing files, unless their records have been deleted since.
    pub(crate) fn report_findings(&mut self, replicas: &Replicas, except: Option<PartitionId>) {
        for finding in self.reader().map(Reader::take_findings).unwrap_or_default() {
            if finding.at() == METADATA_PARTITION {
                self.report(format!("{METADATA_TOPIC}-0: {finding}"));
            } else if except != Some(finding.at())
                && let Some(at) = replicas.topics.partition_name(finding.at())
                && let Some(replica) = replicas.get(&at)
                && !finding.is_past(replica.log().start_offset())
            {
                self.report(format!("{}-{}: {finding}", at.topic, at.partition));
            }
        }
    }

    /// Polls storage for back-pressure, because the maintenance thread may be too busy to report it.
    pub(crate) fn check_health(&mut self) {
        let Some(Disk { reader, .. }) = &self.disk else {
            return;
        };
        let is_far_behind = reader.is_far_behind();
        if reader.is_low_on_space() {
            self.set_low_on_space(true);
        }
        if is_far_behind != std::mem::replace(&mut self.is_far_behind, is_far_behind) {
            self.report(match is_far_behind {
                true => {
                    "segment writes lag behind the journal: Produce is rejected until they catch up"
                }
                false => "segment writes have caught up: Produce is accepted",
            });
        }
    }

    pub(crate) fn set_low_on_space(&mut self, is_low: bool) {
        if is_low != std::mem::replace(&mut self.is_low_on_space, is_low) {
            self.report(match is_low {
                true => "the disk is nearly full: Produce is rejected until space is freed",
                false => "the disk has free space again: Produce is accepted",
            });
        }
    }

    /// See [`fencepost_cluster::Status::spare_bytes`].
    pub(crate) fn set_spare_bytes(&mut self, spare: Option<u64>) {
        let was_full = self.budget.is_quorum_full();
        self.budget.report(spare);
        match (was_full, spare) {
            (false, Some(0)) => self.report(
                "the quorum's disks are nearly full: Produce is rejected until space is freed",
            ),
            (true, Some(1..)) => self.report("the quorum's disks have free space again"),
            _ => {}
        }
    }

    pub(crate) fn lacks_space(&self) -> bool {
        self.is_low_on_space || self.budget.is_exhausted()
    }

    /// Whether clients may write to a partition.
    pub(crate) fn accepts_writes(&self, id: Option<PartitionId>) -> bool {
        let is_stuck = self
            .reader()
            .zip(id)
            .is_some_and(|(reader, id)| reader.is_stuck(id));
        !(self.lacks_space() || self.is_far_behind || is_stuck)
    }

    /// Queues a warning for the operator.
    pub(crate) fn report(&mut self, problem: impl Into<String>) {
        self.problems.push(problem.into());
    }

    pub(crate) fn take_problems(&mut self) -> Vec<String> {
        std::mem::take(&mut self.problems)
    }
}

fn is_shared_metadata(entry: &Entry) -> bool {
    match entry {
        Entry::Batch { at, .. } => *at == METADATA_PARTITION,
        Entry::Metadata(it) => !matches!(
            it,
            Metadata::NextProducerId(_) | Metadata::LogStart { .. } | Metadata::Truncated { .. }
        ),
    }
}
