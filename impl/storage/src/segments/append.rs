//! Appends batches to a stored log, with their index entries and producer snapshots.

use std::io;

use fencepost::batch::RecordBatch;
use fencepost::partition::{AbortedTxn, ProducerStates};
use fencepost::types::{Offset, Timestamp};

use super::files::LogFiles;
use super::limits::SegmentLimits;
use super::stored_log::StoredLog;
use super::writer::SegmentWriter;

/// Appends to a log. The result takes effect only when a checkpoint records it, so a failed append can be repeated.
#[derive(Debug)]
pub(crate) struct Appender<'a> {
    log: StoredLog,
    writer: SegmentWriter<'a>,
    producers: ProducerStates,
    limits: SegmentLimits,
    now: Timestamp,
}

impl<'a> Appender<'a> {
    /// `producers` are those at the end of the log.
    pub(crate) fn new(
        files: LogFiles<'a>,
        mut log: StoredLog,
        producers: ProducerStates,
        limits: SegmentLimits,
        now: Timestamp,
    ) -> Self {
        let segments = std::mem::take(&mut log.segments);
        Self {
            now,
            log,
            writer: SegmentWriter::new(files, limits, segments, false),
            producers,
            limits,
        }
    }

    pub(crate) fn append(&mut self, batch: &RecordBatch) -> io::Result<()> {
        if self.writer.is_full(batch, self.now) {
            // The first batch may begin below the end of the log, where DeleteRecords has cut into it.
            self.roll(self.log.end.min(batch.base_offset()))?;
        }
        let epochs = &mut self.log.epochs;
        if let Some(epoch) = batch.header().leader_epoch
            && epochs.last().is_none_or(|(last, _)| *last < epoch)
        {
            epochs.push((epoch, batch.base_offset()));
        }
        self.log.end = batch.next_offset();
        self.writer.push(batch)?;
        self.writer.appended_at(self.now);
        let completed = self.producers.apply(batch).map_err(io::Error::other)?;
        match completed.and_then(|it| AbortedTxn::of(it, &self.producers)) {
            Some(aborted) => self.writer.push_aborted(aborted),
            None => Ok(()),
        }
    }

    /// Closes the active segment and starts an empty one.
    pub(crate) fn roll_at_end(&mut self) -> io::Result<()> {
        self.roll(self.log.end)
    }

    fn roll(&mut self, base: Offset) -> io::Result<()> {
        if base > Offset::ZERO {
            self.writer
                .files
                .update_snapshot(&self.log, base, &self.producers)?;
            self.log.snapshot = Some(base);
        }
        self.writer.roll(base)
    }

    /// Drops producers that the partition has expired too.
    ///
    /// Expiry goes by record timestamps, so a producer of old records qualifies at once, but the partition keeps it until its
    /// next periodic check. Dropping it earlier would lose sequence numbers in a restart. So a producer must have qualified
    /// two check intervals ago, and have written nothing since.
    fn expire_producers(&mut self) {
        // Recovery has no clock.
        if self.now.as_millis() < 0 {
            return;
        }
        if let Some((then, end)) = self.log.last_expiry {
            if self.now.millis_since(then) / 2 < self.limits.producer_check_ms {
                return;
            }
            self.producers.expire_if(|state| {
                then.millis_since(state.last_timestamp) >= self.limits.producer_expiration_ms
                    && state.batches.iter().all(|it| it.last_offset < end)
            });
        }
        self.log.last_expiry = Some((self.now, self.log.end));
    }

    /// Writes a snapshot of the unexpired producers, and fsyncs everything unless that is deferred.
    pub(crate) fn finish(mut self) -> io::Result<StoredLog> {
        self.expire_producers();
        let files = self.writer.files.clone();
        self.log.segments = self.writer.finish()?;
        let has_producers = self.producers.iter().next().is_some();
        if has_producers {
            files.update_snapshot(&self.log, self.log.end, &self.producers)?;
        }
        self.log.snapshot = has_producers.then_some(self.log.end);
        files.write_for_tools(&self.log)?;
        files.sync_names()?;
        Ok(self.log)
    }
}
