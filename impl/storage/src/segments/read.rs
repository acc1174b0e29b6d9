//! Reads a partition's batches.

use std::io;

use bytes::Bytes;
use fencepost::batch::{BatchError, HEADER_LEN, RecordBatch};
use fencepost::types::Offset;
use rustix::io::Errno;

use super::corruption::{Corruption, LOOK_BYTES};
use super::files::LogFiles;
use super::layout::Kind;
use super::segment::Segment;
use super::stored_log::StoredLog;
use crate::disk::DiskFile;
use crate::verified::Verified;

/// The read size of a segment scan.
const SCAN_BYTES: usize = 1 << 20;

/// Where a batch begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FoundAt {
    segment: usize,
    position: u64,
}

impl FoundAt {
    /// The offset at which the segment ends.
    pub(crate) fn segment_end(self, log: &StoredLog) -> Offset {
        log.segments[self.segment].end
    }
}

/// Batches, or why the first one is corrupt.
pub(super) type Batches = Result<Vec<RecordBatch>, String>;

/// The complete batches at the start of these bytes, and the error that ends them.
fn parse(segment: &Segment, bytes: Vec<u8>) -> (Vec<RecordBatch>, Option<BatchError>) {
    let mut rest = Bytes::from(bytes);
    let mut batches = Vec::new();
    while !rest.is_empty() {
        match RecordBatch::parse_first(rest) {
            // The checksum does not cover the offset.
            Ok((batch, _)) if !segment.has(&batch) => {
                return (batches, Some(BatchError::OffsetRange));
            }
            Ok((batch, after)) => {
                batches.push(batch);
                rest = after;
            }
            Err(error) => return (batches, Some(error)),
        }
    }
    (batches, None)
}

/// A smaller read to try after a failed one, because a file may be truncated or have a bad sector.
fn less(file: &dyn DiskFile, position: u64, size: u64, error: io::Error) -> io::Result<(u64, u64)> {
    const LEAST: u64 = HEADER_LEN as u64;
    let there = file.len()?.saturating_sub(position);
    if there < size {
        return Ok((there, there));
    }
    match Errno::from_io_error(&error) {
        Some(Errno::IO) if size > LEAST => Ok((size - 1, (size / 2).max(LEAST))),
        Some(Errno::IO) => Ok((0, 0)),
        _ => Err(error),
    }
}

impl LogFiles<'_> {
    /// Whole batches from `position` on, up to the first corrupt one. The first one comes even if it is larger than
    /// `max_bytes`.
    pub(super) fn batches(
        &self,
        segment: &Segment,
        position: u64,
        max_bytes: usize,
    ) -> io::Result<Batches> {
        self.batches_after(segment, (position, None), max_bytes)
    }

    /// As [`Self::batches`], given the offset at which the previous batch ends.
    fn batches_after(
        &self,
        segment: &Segment,
        from @ (position, _): (u64, Option<i64>),
        max_bytes: usize,
    ) -> io::Result<Batches> {
        let file = self.disk.open(&self.path(&Kind::Log.name(segment.base)))?;
        let mut left = segment.log_bytes.saturating_sub(position);
        let mut size = (max_bytes.max(HEADER_LEN) as u64).min(left);
        // The cause of a short read.
        let mut lacks = None;
        loop {
            let bytes = match file.read_vec(size as usize, position) {
                Ok(bytes) => bytes,
                Err(error) => {
                    let why = error.to_string();
                    (left, size) = less(file.as_ref(), position, size, error)?;
                    if size == 0 {
                        return Ok(Err(why));
                    }
                    lacks = Some(why);
                    continue;
                }
            };
            match parse(segment, bytes) {
                (batches, Some(error)) if batches.is_empty() => match error {
                    BatchError::Truncated { needed, .. } if needed > size && needed <= left => {
                        // A corrupt length must not cause a huge read.
                        let end = position + needed;
                        if needed > SCAN_BYTES as u64
                            && self.next_position(segment, position) != end
                        {
                            return Ok(Err(format!("invalid batch length {needed}")));
                        }
                        size = needed;
                    }
                    BatchError::Truncated { .. } => {
                        return Ok(Err(lacks.unwrap_or_else(|| error.to_string())));
                    }
                    error => return Ok(Err(error.to_string())),
                },
                (mut batches, _) => {
                    let count = self.count_in_place(segment, file.as_ref(), from, &batches);
                    if count == 0 && !batches.is_empty() {
                        return Ok(Err("the batch's offsets overlap another batch's".to_owned()));
                    }
                    batches.truncate(count);
                    let count = self.count_as_indexed(segment, file.as_ref(), position, &batches);
                    if count == 0 && !batches.is_empty() {
                        let why = "the batch's offsets differ from the offset index, which may be the corrupt file";
                        return Ok(Err(why.to_owned()));
                    }
                    batches.truncate(count);
                    return Ok(Ok(batches));
                }
            }
        }
    }

    /// Reads every batch of a segment, in pieces.
    pub(crate) fn scan(
        &self,
        segment: &Segment,
        mut visit: impl FnMut(RecordBatch) -> io::Result<()>,
    ) -> io::Result<()> {
        self.scan_while(segment, 0, Offset::ZERO, |batch| {
            visit(batch).map(|()| true)
        })
        .map(drop)
    }

    /// Reads batches from `position` until `visit` returns `false`, and returns the position after the last one visited.
    /// Tolerates corruption below the log start offset `start`.
    pub(crate) fn scan_while(
        &self,
        segment: &Segment,
        mut position: u64,
        start: Offset,
        mut visit: impl FnMut(RecordBatch) -> io::Result<bool>,
    ) -> io::Result<u64> {
        let mut previous_end = None;
        while position < segment.log_bytes {
            let max_bytes = self.disk.buffer_bytes(SCAN_BYTES);
            match self.batches_after(segment, (position, previous_end.take()), max_bytes)? {
                Ok(batches) => {
                    previous_end = batches.last().map(|it| it.next_offset().get());
                    for batch in batches {
                        position += batch.bytes().len() as u64;
                        if !visit(batch)? {
                            return Ok(position);
                        }
                    }
                }
                Err(why) => {
                    let corruption = self.corruption_at(segment, position, why);
                    if corruption.next_offset > start {
                        return Err(corruption.into());
                    }
                    position = corruption.end;
                }
            }
        }
        Ok(position)
    }

    /// Skips batches from `position` while `is_before` holds, and returns the next position. `may_pass` decides whether to
    /// skip corruption.
    fn pass(
        &self,
        segment: &Segment,
        mut position: u64,
        is_before: impl Fn(&RecordBatch) -> bool,
        may_pass: impl Fn(&Corruption) -> bool,
    ) -> io::Result<u64> {
        let mut previous_end = None;
        while position < segment.log_bytes {
            let max_bytes = self.disk.buffer_bytes(LOOK_BYTES);
            match self.batches_after(segment, (position, previous_end.take()), max_bytes)? {
                Ok(batches) => {
                    previous_end = batches.last().map(|it| it.next_offset().get());
                    for batch in batches {
                        if !is_before(&batch) {
                            return Ok(position);
                        }
                        position += batch.bytes().len() as u64;
                    }
                }
                Err(why) => {
                    let corruption = self.corruption_at(segment, position, why);
                    if !may_pass(&corruption) {
                        return Err(corruption.into());
                    }
                    position = corruption.end;
                }
            }
        }
        Ok(position)
    }

    /// The first batch that ends after `offset`. Fails if that batch may be corrupt.
    pub(crate) fn find(&self, log: &StoredLog, offset: Offset) -> io::Result<Option<FoundAt>> {
        let first = log.segments.partition_point(|it| it.end <= offset);
        let Some(segment) = log.segments.get(first) else {
            return Ok(None);
        };
        let near = self.position_before(segment, offset);
        let is_before = |batch: &RecordBatch| batch.next_offset() <= offset;
        let position = self.pass(segment, near, is_before, |it| it.next_offset <= offset)?;
        Ok(Some(FoundAt {
            segment: first,
            position,
        }))
    }

    /// Whole batches of one segment, from a result of [`Self::find`].
    pub(crate) fn read(
        &self,
        log: &StoredLog,
        from: FoundAt,
        max_bytes: usize,
    ) -> io::Result<Verified> {
        let segment = &log.segments[from.segment];
        let file = self.disk.version(&self.path(&Kind::Log.name(segment.base)));
        let batches = self.batches(segment, from.position, max_bytes)?;
        let batches = batches.map_err(|why| self.corruption_at(segment, from.position, why))?;
        let range =
            file.and_then(|it| it.range(from.position, batches.iter().map(RecordBatch::bytes)));
        let restored = batches.into_iter().map(|it| self.restore_epoch(log, it));
        Ok(Verified {
            batches: restored.collect::<io::Result<_>>()?,
            range,
        })
    }

    /// The first batch that ends after `start` and has a record at or after this time. Fails if a corrupt batch may be that one.
    pub(crate) fn find_time(
        &self,
        log: &StoredLog,
        start: Offset,
        timestamp: i64,
    ) -> io::Result<Option<RecordBatch>> {
        for segment in &log.segments {
            if segment.max_timestamp < timestamp || segment.end <= start {
                continue;
            }
            let near = self.position_before_time(segment, timestamp);
            let near = near.max(self.position_before(segment, start));
            let is_before = |it: &RecordBatch| {
                it.header().max_timestamp.as_millis() < timestamp || it.next_offset() <= start
            };
            let position = self.pass(segment, near, is_before, |it| it.next_offset <= start)?;
            if let Ok(found) = self.batches(segment, position, HEADER_LEN)?
                && let Some(found) = found.into_iter().next()
            {
                return self.restore_epoch(log, found).map(Some);
            }
        }
        Ok(None)
    }

    /// A position before which all batches are older than this time.
    fn position_before_time(&self, segment: &Segment, timestamp: i64) -> u64 {
        let find = || {
            let Some((time, last)) = self.indexed_time(segment, timestamp)? else {
                return Ok(0);
            };
            let near = self.position_before(segment, last);
            let position = self.pass(segment, near, |it| it.last_offset() < last, |_| true)?;
            let found = self.batches(segment, position, HEADER_LEN)?;
            let is_indexed = found.is_ok_and(|batches| {
                let batch = batches.first().filter(|it| it.last_offset() == last);
                batch.is_some_and(|it| it.header().max_timestamp.as_millis() == time)
            });
            Ok::<_, io::Error>(if is_indexed { position } else { 0 })
        };
        // Without a usable index, the search starts at the beginning.
        find().unwrap_or(0)
    }
}
