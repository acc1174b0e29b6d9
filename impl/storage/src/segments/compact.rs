//! Compacts one log, in steps. `filter.rs` decides which records stay.
//!
//! A pass covers closed segments below the last stable offset. Keys are unique below [`StoredLog::compacted_to`], so only
//! the dirty section after it is indexed, as far as memory allows. All segments up to that point are then rewritten, one
//! group at a time. Each group is swapped in before the next is read, which is safe because a record is removed only if a
//! later one with its key stays.

use std::collections::BTreeMap;
use std::io;
use std::ops::Range;

use fencepost::partition::AbortedTxn;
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
        let latest = segment.latest().filter(|_| limits.min_lag_ms > 0);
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

/// What a step of a [`Compaction`] has done.
pub(crate) enum Step {
    /// It indexed keys; the log is unchanged.
    Indexed,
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
    /// The next step starts with the first segment that ends after this offset.
    next: Offset,
    now: Timestamp,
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
        producers.forget_silent(limits.now, limits.segments.producer_expiration_ms);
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
            now: limits.now,
        }))
    }

    /// Reads or writes some segments: no more than `segment.bytes`, or a single one.
    pub(crate) fn step(&mut self, files: &LogFiles<'_>, log: &StoredLog) -> io::Result<Step> {
        let group = self.next_group(log);
        let old = &log.segments[group.clone()];
        if self.has_indexed {
            return match old.last() {
                Some(last) => {
                    self.next = last.end;
                    let (new, emptied) = self.write(files, log, group)?;
                    Ok(Step::Written(new, emptied))
                }
                None => Ok(Step::Done),
            };
        }
        for segment in old {
            files.scan_from(segment, log.start, |batch| {
                self.filter.index(&batch, self.dirty_from)
            })?;
            self.next = segment.end;
        }
        if self.next_group(log).is_empty() {
            self.has_indexed = true;
            self.next = Offset::ZERO;
        }
        Ok(Step::Indexed)
    }

    /// The bytes that the next step reads, and those that it writes if it removes nothing.
    pub(crate) fn next_io(&self, log: &StoredLog) -> (u64, u64) {
        let group = &log.segments[self.next_group(log)];
        let bytes = group.iter().map(|it| it.log_bytes).sum();
        (bytes, if self.has_indexed { bytes } else { 0 })
    }

    /// The segments of the next step.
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

    /// Rewrites a group of segments into `.swap` files.
    fn write(
        &mut self,
        files: &LogFiles<'_>,
        log: &StoredLog,
        group: Range<usize>,
    ) -> io::Result<(StoredLog, Vec<Offset>)> {
        let old = &log.segments[group.clone()];
        let (begin, end) = (old[0].base, old[old.len() - 1].end);
        let mut producers = files.producers_before(log, group.start)?;
        let mut writer = SegmentWriter::new(files.clone(), self.limits, Vec::new(), true);
        let mut next_base = begin;
        let mut emptied = Vec::new();
        for segment in old {
            files.scan_from(segment, log.start, |batch| {
                let id = batch.producer().map(|it| it.producer_id);
                let has_records = id.is_some_and(|id| self.filter.has_records(id));
                if let Some(kept) = self.filter.apply(&batch)? {
                    if writer.is_full(&kept, self.now) {
                        if next_base > begin {
                            files.write_snapshot(next_base, &producers)?;
                        }
                        writer.roll(next_base)?;
                    }
                    writer.push(&kept)?;
                }
                match self.markers.get(&batch.last_offset()) {
                    Some(entry) if has_records => writer.push_aborted(*entry)?,
                    Some(entry) => emptied.push(entry.last_offset),
                    None => {}
                }
                producers.apply(&batch).map_err(io::Error::other)?;
                next_base = batch.next_offset();
                Ok(())
            })?;
        }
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
        new.compacted_to = new.compacted_to.max(end.min(self.filter.end()));
        Ok((new, emptied))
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
