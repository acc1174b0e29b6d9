//! Compacts one log, in steps. `filter.rs` decides which records stay.
//!
//! A pass covers closed segments below the last stable offset. Keys are unique below [`StoredLog::compacted_to`], so only
//! the dirty section after it is indexed, as far as memory allows. All segments up to that point are then rewritten, one
//! group at a time. Each group is swapped in before the next is read, which is safe because a record is removed only if a
//! later one with its key stays. A large group takes several steps, so that `segment.bytes` does not delay checkpoints.

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use fencepost::batch::RecordBatch;
use fencepost::partition::{AbortedTxn, ProducerStates};
use fencepost::types::{Offset, Timestamp};

use super::files::LogFiles;
use super::filter::Filter;
use super::layout::{Kind, SWAP};
use super::limits::{CompactionLimits, SegmentLimits};
use super::segment::Segment;
use super::stored_log::StoredLog;
use super::writer::SegmentWriter;

/// Whether the cleaner must close the active segment instead of waiting for an append to do so.
///
/// `max.compaction.lag.ms` is a deadline, also for an idle log. Records without timestamps are dated by the checkpoint
/// that stores them, so appends within one checkpoint never roll them by `segment.ms`.
pub(crate) fn must_roll(log: &StoredLog, limits: &CompactionLimits) -> bool {
    let active = log.segments.last().filter(|it| it.log_bytes > 0);
    active.is_some_and(|active| match active.has_timestamps() {
        true => active.age(limits.now) > limits.max_lag_ms,
        false => active.age(limits.now) > limits.segments.ms,
    })
}

/// Whether the log needs compaction if no transaction is open. This reads no file.
pub(crate) fn may_be_due(log: &StoredLog, limits: &CompactionLimits) -> bool {
    cleanable(log, log.end, limits).is_some()
}

/// The end of the cleanable section, if it is dirty enough or overdue.
fn cleanable(log: &StoredLog, below: Offset, limits: &CompactionLimits) -> Option<Offset> {
    let (_active, closed) = log.segments.split_last()?;
    let stable = &closed[..closed.partition_point(|it| it.end <= below)];
    let (clean, dirty) = stable.split_at(stable.partition_point(|it| it.end <= log.compacted_to));
    let is_young = |segment: &Segment| {
        let latest = log.aging_since(segment).filter(|_| limits.min_lag_ms > 0);
        latest.is_some_and(|time| limits.now.millis_since(time) < limits.min_lag_ms)
    };
    let dirty = &dirty[..dirty.iter().position(is_young).unwrap_or(dirty.len())];
    let end = dirty.last()?.end;
    let bytes = |segments: &[Segment]| segments.iter().map(|it| it.log_bytes).sum::<u64>() as f64;
    let ratio = bytes(dirty) / (bytes(clean) + bytes(dirty));
    let is_overdue = dirty
        .iter()
        .any(|it| it.age(limits.now) > limits.max_lag_ms);
    (ratio > limits.min_dirty_ratio || is_overdue).then_some(end)
}

/// The outcome of one step of a [`Compaction`].
pub(crate) enum Step {
    /// It indexed keys or rewrote part of a group; the log is unchanged.
    Continued,
    /// The log with rewritten segments, and the marker offsets of aborted transactions that lost their last batch. The
    /// caller checkpoints it and calls [`LogFiles::swap`] before the next step.
    Written(StoredLog, Vec<Offset>),
    /// There is nothing left to do.
    Done,
}

/// One pass over one log. Between steps, the log may grow or lose its oldest segments.
pub(crate) struct Compaction {
    filter: Filter,
    markers: BTreeMap<Offset, AbortedTxn>,
    limits: SegmentLimits,
    /// The start of the dirty section.
    dirty_from: Offset,
    has_indexed: bool,
    /// The current group starts with the first segment that ends after this offset.
    next: Offset,
    cursor: Cursor,
    output: Option<Output>,
    now: Timestamp,
}

/// Where reading resumes: a byte position in the segment with this base offset.
struct Cursor {
    base: Offset,
    position: u64,
}

impl Cursor {
    const START: Self = Self {
        base: Offset::ZERO,
        position: 0,
    };

    fn position_in(&self, segment: &Segment) -> u64 {
        match segment.base.cmp(&self.base) {
            Ordering::Less => segment.log_bytes,
            Ordering::Equal => self.position,
            Ordering::Greater => 0,
        }
    }

    fn remaining(&self, group: &[Segment]) -> u64 {
        group
            .iter()
            .map(|it| it.log_bytes.saturating_sub(self.position_in(it)))
            .sum()
    }

    /// Visits batches until `max_bytes` are read. Returns whether the group is exhausted.
    fn advance(
        &mut self,
        files: &LogFiles<'_>,
        group: &[Segment],
        log_start: Offset,
        mut max_bytes: u64,
        mut visit: impl FnMut(&RecordBatch) -> io::Result<()>,
    ) -> io::Result<bool> {
        for segment in &group[group.partition_point(|it| it.base < self.base)..] {
            self.position =
                files.scan_while(segment, self.position_in(segment), log_start, |batch| {
                    max_bytes = max_bytes.saturating_sub(batch.bytes().len() as u64);
                    visit(&batch).map(|()| max_bytes > 0)
                })?;
            self.base = segment.base;
            if max_bytes == 0 {
                break;
            }
        }
        Ok(self.remaining(group) == 0)
    }
}

/// A partly rewritten group.
struct Output {
    /// The offsets of the original segments.
    replaces: Range<Offset>,
    segments: Vec<Segment>,
    /// The producer state at `next_base`.
    producers: ProducerStates,
    next_base: Offset,
    emptied: Vec<Offset>,
}

impl Output {
    /// Writes what the filter retains of a batch.
    fn push(
        &mut self,
        batch: &RecordBatch,
        writer: &mut SegmentWriter<'_>,
        filter: &mut Filter,
        markers: &BTreeMap<Offset, AbortedTxn>,
        now: Timestamp,
    ) -> io::Result<()> {
        let id = batch.producer().map(|it| it.producer_id);
        let has_records = id.is_some_and(|id| filter.has_records(id));
        if let Some(kept) = filter.apply(batch)? {
            if writer.is_full(&kept, now) {
                if self.next_base > self.replaces.start {
                    writer
                        .files
                        .write_snapshot(self.next_base, &self.producers)?;
                }
                writer.roll(self.next_base)?;
            }
            writer.push(&kept)?;
        }
        match markers.get(&batch.last_offset()) {
            Some(entry) if has_records => writer.push_aborted(*entry)?,
            Some(entry) => self.emptied.push(entry.last_offset),
            None => {}
        }
        self.producers.apply(batch).map_err(io::Error::other)?;
        self.next_base = batch.next_offset();
        Ok(())
    }
}

impl Compaction {
    /// Returns `None` if the log needs no compaction. `below` must not exceed the last stable offset.
    pub(crate) fn begin(
        files: &LogFiles<'_>,
        log: &StoredLog,
        below: Offset,
        limits: CompactionLimits,
    ) -> io::Result<Option<Self>> {
        let Some(end) = cleanable(log, below, &limits) else {
            return Ok(None);
        };
        let aborted = files.aborted(log)?;
        let mut producers = files.producers(log)?;
        // Snapshots keep expired producers for a while.
        log.expire(
            &mut producers,
            limits.now,
            limits.segments.producer_expiration_ms,
        );
        Ok(Some(Self {
            filter: Filter::new(end, log.end, &aborted, producers, &limits),
            markers: aborted.iter().map(|it| (it.last_offset, *it)).collect(),
            // Compacted segments roll by size only.
            limits: SegmentLimits {
                ms: i64::MAX,
                jitter_ms: 0,
                preallocate: false,
                ..limits.segments
            },
            dirty_from: log.compacted_to,
            has_indexed: false,
            next: log.compacted_to,
            cursor: Cursor::START,
            output: None,
            now: limits.now,
        }))
    }

    /// Indexes or rewrites about `max_bytes` of the current group.
    pub(crate) fn step(
        &mut self,
        files: &LogFiles<'_>,
        log: &StoredLog,
        max_bytes: u64,
    ) -> io::Result<Step> {
        let group = self.next_group(log);
        if self.has_indexed {
            return self.rewrite(files, log, group, max_bytes);
        }
        let old = &log.segments[group];
        let is_exhausted = self
            .cursor
            .advance(files, old, log.start, max_bytes, |batch| {
                self.filter.index(batch, self.dirty_from)
            })?;
        if is_exhausted && let Some(last) = old.last() {
            self.next = last.end;
        }
        if self.next_group(log).is_empty() {
            self.has_indexed = true;
            (self.next, self.cursor) = (Offset::ZERO, Cursor::START);
        }
        Ok(Step::Continued)
    }

    /// The bytes that the next step reads, and those that it writes if it removes nothing.
    pub(crate) fn next_io(&self, log: &StoredLog, max_bytes: u64) -> (u64, u64) {
        let bytes = self
            .cursor
            .remaining(&log.segments[self.next_group(log)])
            .min(max_bytes);
        (bytes, if self.has_indexed { bytes } else { 0 })
    }

    /// The files of a partly rewritten group, which no checkpoint references yet.
    pub(crate) fn unfinished_files(&self) -> Vec<String> {
        let mut names = Vec::new();
        for segment in self.output.iter().flat_map(|it| &it.segments) {
            names.push(Kind::Snapshot.name(segment.base));
            names.extend(Kind::OF_SEGMENT.map(|kind| kind.name(segment.base) + SWAP));
        }
        names
    }

    /// The segments that are read and replaced together: up to `segment.bytes`, or a single one.
    fn next_group(&self, log: &StoredLog) -> Range<usize> {
        let first = log.segments.partition_point(|it| it.end <= self.next);
        let mut bytes = 0;
        let more = log.segments[first..].iter().take_while(|segment| {
            let is_first = bytes == 0;
            bytes += segment.log_bytes;
            segment.base < self.filter.end() && (is_first || bytes <= self.limits.bytes)
        });
        first..first + more.count()
    }

    /// Continues to rewrite a group of segments into `.swap` files.
    fn rewrite(
        &mut self,
        files: &LogFiles<'_>,
        log: &StoredLog,
        group: Range<usize>,
        max_bytes: u64,
    ) -> io::Result<Step> {
        let old = &log.segments[group.clone()];
        let Some((begin, end)) = old.last().map(|last| (old[0].base, last.end)) else {
            return Ok(Step::Done);
        };
        let mut output = match self.output.take() {
            Some(output) if output.replaces == (begin..end) => output,
            // Retention has deleted part of the group. The next pass starts again.
            Some(_) => return Ok(Step::Done),
            None => Output {
                replaces: begin..end,
                segments: Vec::new(),
                producers: files.producers_before(log, group.start)?,
                next_base: begin,
                emptied: Vec::new(),
            },
        };
        let mut writer = SegmentWriter::new(
            files.clone(),
            self.limits,
            std::mem::take(&mut output.segments),
            true,
        );
        let is_exhausted = self
            .cursor
            .advance(files, old, log.start, max_bytes, |batch| {
                output.push(
                    batch,
                    &mut writer,
                    &mut self.filter,
                    &self.markers,
                    self.now,
                )
            })?;
        if !is_exhausted {
            output.segments = writer.finish()?;
            self.output = Some(output);
            return Ok(Step::Continued);
        }
        self.next = end;
        writer.close()?;
        let mut segments = writer.finish()?;
        files.sync_names()?;
        let latest = old.iter().filter_map(Segment::latest).max();
        for segment in &mut segments {
            segment.written(latest.map_or(-1, Timestamp::as_millis));
        }
        if let Some(last) = segments.last_mut() {
            last.end = end;
        }
        let mut new = log.clone();
        new.segments.splice(group, segments);
        // A segment that began below the log start offset may have been split there, and no later deletion need follow.
        new.delete_below(log.start);
        new.compacted_to = new.compacted_to.max(end.min(self.filter.end()));
        Ok(Step::Written(new, output.emptied))
    }
}

impl LogFiles<'_> {
    /// The last stable offset.
    pub(crate) fn stable_offset(&self, log: &StoredLog) -> io::Result<Offset> {
        let producers = self.producers(log)?;
        let first_open = producers.ongoing().next().map(|(first, _)| first);
        Ok(first_open.unwrap_or(log.end))
    }

    /// Renames `.swap` files over the segments that they replace. Idempotent.
    pub(crate) fn swap(&self, log: &StoredLog) -> io::Result<StoredLog> {
        let mut log = log.clone();
        let names = self.names()?;
        for segment in log.segments.iter_mut().filter(|it| it.is_swapping) {
            for kind in Kind::OF_SEGMENT {
                let name = kind.name(segment.base);
                let unswapped = format!("{name}{SWAP}");
                if names.contains(&unswapped) {
                    self.rename(&unswapped, &name)?;
                }
            }
            segment.is_swapping = false;
        }
        self.sync_names()?;
        Ok(log)
    }
}
