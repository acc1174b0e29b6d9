//! One partition's durable log: its segments, and the tail that is only in the journal.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Instant;

use fencepost::batch::RecordBatch;
use fencepost::partition::{AbortedIndex, AbortedTxn, AppendTimes, ProducerStates, Snapshot};
use fencepost::types::{LeaderEpoch, Offset, Timestamp};

use crate::bulk_sync::BulkSync;
use crate::read_ahead::Generation;
use crate::recent::RecentRange;
use crate::segments::{Appender, LogFiles, SegmentLimits, StoredLog};
use crate::verified::Verified;

/// The recovered state of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveredPartition {
    /// The log start offset.
    pub log_start_offset: Offset,
    /// The offset after the last record.
    pub log_end_offset: Offset,
    /// Everything below it is committed. On a standalone node, flushed data is committed.
    pub high_watermark: Offset,
    /// The leader epoch of the last batch.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The producers at the log end.
    pub snapshot: Snapshot,
    /// The transaction index of the whole log.
    pub aborted: AbortedIndex,
}

#[derive(Debug, Default)]
pub(crate) struct PartitionLog {
    start: Option<Offset>,
    end: Option<Offset>,
    stored: Arc<StoredLog>,
    /// Batches that are in no segment yet.
    tail: BTreeMap<Offset, RecordBatch>,
    /// The producer state at the end of `stored`, after a truncation that no snapshot reflects yet.
    cut: Option<ProducerStates>,
    /// Whether the next checkpoint closes the active segment.
    must_roll: bool,
    generation: Generation,
}

impl PartitionLog {
    pub(crate) fn new(stored: Arc<StoredLog>) -> Self {
        Self {
            start: Some(stored.start),
            end: Some(stored.end),
            stored,
            ..Self::default()
        }
    }

    pub(crate) fn start(&self) -> Offset {
        self.start.unwrap_or(Offset::ZERO)
    }

    pub(crate) fn end(&self) -> Offset {
        self.end.unwrap_or(Offset::ZERO)
    }

    pub(crate) fn stored(&self) -> &Arc<StoredLog> {
        &self.stored
    }

    pub(crate) fn generation(&self) -> &Generation {
        &self.generation
    }

    /// Bytes of the batches that are in no segment yet.
    pub(crate) fn tail_bytes(&self) -> usize {
        self.tail.values().map(|batch| batch.bytes().len()).sum()
    }

    /// Adds a batch; `false` when it begins below the log end.
    pub(crate) fn append(&mut self, batch: RecordBatch) -> bool {
        if batch.base_offset() < self.end() {
            return false;
        }
        self.end = Some(batch.next_offset());
        self.tail.insert(batch.base_offset(), batch);
        true
    }

    /// Truncates to `to`. Returns whether segments were affected; if so, a checkpoint must precede the next write to them.
    pub(crate) fn truncate(&mut self, files: &LogFiles<'_>, to: Offset) -> io::Result<bool> {
        self.generation = Generation::default();
        let reaches_segments = to < self.stored.end;
        if reaches_segments {
            let (stored, producers) = files.cut(&self.stored, to)?;
            self.stored = Arc::new(stored);
            self.cut = Some(producers);
            self.must_roll = false;
        }
        self.tail.retain(|_, batch| batch.next_offset() <= to);
        self.end = Some(self.end().min(to));
        // Only a log whose files were removed starts after `to`.
        self.start = self.start.map(|start| start.min(to));
        Ok(reaches_segments)
    }

    /// Moves the log start. The batches below go with their segment: until then producers are followed through them.
    pub(crate) fn delete_below(&mut self, to: Offset) {
        self.start = Some(self.start().max(to));
        self.end = Some(self.end().max(to));
    }

    /// Whether the log has changes that only the journal holds, or records that a checkpoint must date.
    pub(crate) fn is_dirty(&self) -> bool {
        self.has_file_changes()
            || self.start() != self.stored.start
            || self.stored.append_times.is_undated()
    }

    fn has_file_changes(&self) -> bool {
        !self.tail.is_empty() || self.cut.is_some() || self.must_roll
    }

    /// Writes the tail to segments and returns the new state, to be checkpointed and then passed to [`Self::install`].
    pub(crate) fn store(
        &self,
        files: LogFiles<'_>,
        bulk: Option<&dyn BulkSync>,
        limits: SegmentLimits,
        now: Timestamp,
    ) -> io::Result<StoredLog> {
        let mut log = StoredLog::clone(&self.stored);
        // Recovery has no clock.
        if now.as_millis() >= 0 {
            log.append_times.date(now);
        }
        if self.has_file_changes() {
            let producers = match &self.cut {
                Some(producers) => producers.clone(),
                None => files.producers(&log)?,
            };
            files.create_dir()?;
            let mut appender = Appender::new(files.deferring_to(bulk), log, producers, limits, now);
            for batch in self.tail.values() {
                appender.append(batch)?;
            }
            if self.must_roll {
                appender.roll_at_end()?;
            }
            log = appender.finish()?;
        }
        log.delete_below(self.start());
        Ok(log)
    }

    /// Makes the next checkpoint close the active segment, which must not be empty.
    pub(crate) fn request_roll(&mut self) {
        self.must_roll = true;
    }

    /// Reads from these files from now on.
    pub(crate) fn install(&mut self, stored: Arc<StoredLog>) {
        self.stored = stored;
        self.tail.clear();
        self.cut = None;
        self.must_roll = false;
    }

    /// Switches to compacted segments. The tail stays, since a checkpoint step may have deferred it.
    pub(crate) fn install_compacted(&mut self, stored: StoredLog) {
        self.stored = Arc::new(stored);
        self.generation = Generation::default();
    }

    /// Drops the segments wholly below the log start offset. The log stays dirty.
    pub(crate) fn forget_deleted(&mut self) {
        let start = self.start();
        if self.stored.segments.iter().any(|it| it.end <= start) {
            Arc::make_mut(&mut self.stored)
                .segments
                .retain(|it| it.end > start);
        }
    }

    /// See [`crate::Reader::read`].
    pub(crate) fn read(
        &self,
        files: &LogFiles<'_>,
        from: Offset,
        below: Offset,
        max_bytes: usize,
    ) -> io::Result<Verified> {
        let from = from.max(self.start());
        let mut next = from;
        while let Some(found) = files.find(&self.stored, next)? {
            let Verified {
                batches: mut read,
                range,
            } = files.read(&self.stored, found, max_bytes)?;
            if !read.is_empty() {
                read.retain(|batch| batch.next_offset() <= below);
                return Ok(Verified {
                    batches: read,
                    range,
                });
            }
            // Compaction or a truncation has left nothing between the last batch of this segment and its end.
            next = found.segment_end(&self.stored);
        }
        Ok(Verified {
            batches: self.read_tail(from, below, max_bytes),
            range: None,
        })
    }

    /// See [`crate::Reader::select_recent`].
    pub(crate) fn select_recent(
        &self,
        from: Offset,
        below: Offset,
        max_bytes: usize,
        now: Instant,
    ) -> Option<RecentRange> {
        let (from, segments) = (from.max(self.start()), &self.stored.segments);
        let segment = segments.get(segments.partition_point(|it| it.end <= from))?;
        segment.recent.select(from, below, max_bytes, now)
    }

    fn read_tail(&self, from: Offset, below: Offset, max_bytes: usize) -> Vec<RecordBatch> {
        let mut read = Vec::new();
        let mut bytes = 0_usize;
        let first = self.tail.range(..=from).next_back().map(|(base, _)| *base);
        for batch in self.tail.range(first.unwrap_or(from)..).map(|(_, it)| it) {
            if batch.next_offset() <= from {
                continue;
            }
            bytes = bytes.saturating_add(batch.bytes().len());
            if batch.next_offset() > below || (bytes > max_bytes && !read.is_empty()) {
                break;
            }
            read.push(batch.clone());
        }
        read
    }

    /// See [`crate::Reader::leader_epoch`].
    pub(crate) fn leader_epoch(&self, offset: Offset) -> Option<LeaderEpoch> {
        match self.tail.range(..=offset).next_back() {
            Some((_, batch)) => batch.header().leader_epoch,
            None => self.stored.epoch_at(offset),
        }
    }

    /// See [`crate::Reader::leader_epochs`].
    pub(crate) fn leader_epochs(&self) -> Vec<(LeaderEpoch, Offset)> {
        let mut epochs = self.stored.epochs.clone();
        for batch in self.tail.values() {
            let last = epochs.last().map(|(epoch, _)| *epoch);
            let new = batch.header().leader_epoch.filter(|it| Some(*it) > last);
            epochs.extend(new.map(|epoch| (epoch, batch.base_offset())));
        }
        epochs
    }

    /// See [`crate::Reader::append_times`].
    pub(crate) fn append_times(&self) -> AppendTimes {
        let mut times = self.stored.append_times.clone();
        times.record(self.stored.end..self.end(), AppendTimes::UNDATED);
        times
    }

    /// See [`crate::Reader::find_time`].
    pub(crate) fn find_time(
        &self,
        files: &LogFiles<'_>,
        timestamp: i64,
    ) -> io::Result<Option<RecordBatch>> {
        let found = files.find_time(&self.stored, self.start(), timestamp)?;
        let in_tail = || {
            let batches = self
                .tail
                .values()
                .filter(|it| it.next_offset() > self.start());
            let mut late = batches.filter(|it| it.header().max_timestamp.as_millis() >= timestamp);
            late.next().cloned()
        };
        Ok(found.or_else(in_tail))
    }

    pub(crate) fn recovered(&self, files: &LogFiles<'_>) -> io::Result<RecoveredPartition> {
        let mut producers = match &self.cut {
            Some(producers) => producers.clone(),
            None => files.producers(&self.stored)?,
        };
        let mut aborted = files.aborted(&self.stored)?;
        let mut leader_epoch = self.stored.epochs.last().map(|(epoch, _)| *epoch);
        for batch in self.tail.values() {
            leader_epoch = leader_epoch.max(batch.header().leader_epoch);
            let completed = producers.apply(batch).map_err(io::Error::other)?;
            if let Some(entry) = completed.and_then(|it| AbortedTxn::of(it, &producers)) {
                aborted.append(entry);
            }
        }
        Ok(RecoveredPartition {
            log_start_offset: self.start(),
            log_end_offset: self.end(),
            high_watermark: self.end(),
            leader_epoch,
            snapshot: Snapshot {
                offset: self.end(),
                producers,
            },
            aborted,
        })
    }
}
