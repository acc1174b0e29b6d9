//! Appends batches to a stored log, with their index entries and producer snapshots.

use std::io;

use fencepost::batch::RecordBatch;
use fencepost::partition::{AbortedTxn, AppendTimes, ProducerStates};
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
    /// The first offset that it has appended.
    first: Option<Offset>,
    /// Whether the first batch needs a new segment, whatever its size and timestamp.
    is_overdue: bool,
}

/// Whether the active segment holds back retention. Segments roll as their timestamps advance, so a client that repeats an old
/// timestamp would keep one open, and young, until it is full. Such a segment takes the appends of one retention period.
fn is_overdue(log: &StoredLog, limits: &SegmentLimits, now: Timestamp) -> bool {
    let active = log.segments.last().filter(|it| it.has_timestamps());
    let Some((active, retention_ms)) = active.zip(limits.retention_ms) else {
        return false;
    };
    let period = |time: Timestamp| time.as_millis() / retention_ms.max(1);
    let appended = log.append_times.latest(active.base..active.end);
    now.millis_since(Timestamp::from_millis(active.max_timestamp)) > retention_ms
        && appended.is_some_and(|time| period(time) < period(now))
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
        let is_overdue = is_overdue(&log, &limits, now);
        let segments = std::mem::take(&mut log.segments);
        Self {
            first: None,
            is_overdue,
            now,
            log,
            writer: SegmentWriter::new(files, limits, segments, false),
            producers,
            limits,
        }
    }

    pub(crate) fn append(&mut self, batch: &RecordBatch) -> io::Result<()> {
        self.first
            .get_or_insert(self.log.end.min(batch.base_offset()));
        if std::mem::take(&mut self.is_overdue) || self.writer.is_full(batch, self.now) {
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

    /// Writes a snapshot of the unexpired producers, and fsyncs everything unless that is deferred.
    pub(crate) fn finish(mut self) -> io::Result<StoredLog> {
        let files = self.writer.files.clone();
        self.log.segments = self.writer.finish()?;
        // Recovery has no clock.
        let now = Some(self.now).filter(|now| now.as_millis() >= 0);
        if let Some(first) = self.first {
            self.log
                .date_from(first, now.unwrap_or(AppendTimes::UNDATED));
        }
        if let Some(now) = now {
            let expiration_ms = self.limits.producer_expiration_ms;
            self.log.merge_append_times(now, expiration_ms);
            // The partition keeps a producer until its next periodic check, and a restart must not lose its sequence before that.
            let checks_ms = self.limits.producer_check_ms.saturating_mul(2);
            let limit_ms = expiration_ms.saturating_add(checks_ms);
            self.log.expire(&mut self.producers, now, limit_ms);
        }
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
