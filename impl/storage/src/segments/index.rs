//! The entries of Kafka's sparse indexes. Offsets are relative to the segment's base.
//!
//! A lookup uses an entry only if it matches a batch in the log; otherwise the scan starts at the beginning. The offset index of
//! a compacted segment has an entry for every batch, against which `placement.rs` verifies base offsets.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use fencepost::batch::HEADER_LEN;
use fencepost::types::Offset;

use super::files::LogFiles;
use super::layout::Kind;
use super::segment::{OFFSET_ENTRY, Segment, TIME_ENTRY};
use crate::disk::DiskFile;

/// The number of entries to try before ignoring an index.
const TRIES: usize = 16;

/// The entries of an index.
struct Entries<const SIZE: usize> {
    file: Arc<dyn DiskFile>,
    count: u64,
}

impl<const SIZE: usize> Entries<SIZE> {
    fn get(&self, number: u64) -> io::Result<[u8; SIZE]> {
        let mut entry = [0; SIZE];
        self.file.read_at(&mut entry, number * SIZE as u64)?;
        Ok(entry)
    }

    /// The number of entries that satisfy `holds`, which must be true for a prefix of the entries and false for the rest.
    fn count(&self, holds: impl Fn(&[u8; SIZE]) -> bool) -> io::Result<u64> {
        let (mut low, mut high) = (0, self.count);
        while low < high {
            let middle = low + (high - low) / 2;
            if holds(&self.get(middle)?) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        Ok(low)
    }
}

/// An offset index entry: a batch's last offset and its position.
fn known(entry: &[u8; OFFSET_ENTRY]) -> (i64, u64) {
    let [a, b, c, d, e, f, g, h] = *entry;
    let last = i32::from_be_bytes([a, b, c, d]);
    (i64::from(last), u64::from(u32::from_be_bytes([e, f, g, h])))
}

/// A time index entry: the timestamp and the relative offset.
fn known_time(entry: &[u8; TIME_ENTRY]) -> (i64, i32) {
    let [time @ .., i, j, k, l] = *entry;
    (i64::from_be_bytes(time), i32::from_be_bytes([i, j, k, l]))
}

impl LogFiles<'_> {
    /// Gives `kept`, a prefix of `whole`, the index entries that point into it. They are counted in the files, because
    /// `index.interval.bytes` may have changed since they were written. An unreadable index restarts empty.
    pub(super) fn truncate_indexes(&self, whole: &Segment, kept: &mut Segment) {
        let span = kept.end.get() - kept.base.get();
        let offsets = self
            .entries(whole, Kind::OffsetIndex)
            .and_then(|index| index.count(|it| known(it).1 < kept.log_bytes));
        let times = self
            .entries(whole, Kind::TimeIndex)
            .and_then(|index| index.count(|it| i64::from(known_time(it).1) < span));
        kept.offset_index_bytes = offsets.unwrap_or(0) * OFFSET_ENTRY as u64;
        kept.time_index_bytes = times.unwrap_or(0) * TIME_ENTRY as u64;
        kept.unindexed_bytes = kept.log_bytes - self.known_before(kept, kept.log_bytes);
        let indexed = self.indexed_time(kept, i64::MAX).ok().flatten();
        kept.indexed_timestamp = indexed.map_or(-1, |(time, _)| time.min(kept.max_timestamp));
    }

    fn entries<const SIZE: usize>(
        &self,
        segment: &Segment,
        kind: Kind,
    ) -> io::Result<Entries<SIZE>> {
        let file = self.disk.open(&self.path(&kind.name(segment.base)))?;
        // Whatever is missing at its end.
        let bytes = segment.bytes(kind).min(file.len()?);
        let count = bytes / SIZE as u64;
        Ok(Entries { file, count })
    }

    /// Whether the entry matches a batch header in the log.
    fn stands(
        &self,
        segment: &Segment,
        log: &dyn DiskFile,
        (last, position): (i64, u64),
    ) -> io::Result<bool> {
        /// The header prefix from the base offset through the last offset delta.
        const LOOKED_AT: usize = 27;
        // Only the first batch can end at the base offset. At offset 0, a header's many zeros would match elsewhere.
        if position + HEADER_LEN as u64 > segment.log_bytes || last == 0 && position > 0 {
            return Ok(false);
        }
        let mut header = [0; LOOKED_AT];
        log.read_at(&mut header, position)?;
        let [a, b, c, d, e, f, g, h, .., i, j, k, l] = header;
        let base = i64::from_be_bytes([a, b, c, d, e, f, g, h]);
        let delta = i64::from(i32::from_be_bytes([i, j, k, l]));
        Ok(base.checked_add(delta) == Some(segment.base.get() + last))
    }

    /// The position of the first of these entries that matches the log.
    fn first_that_stands(
        &self,
        segment: &Segment,
        index: &Entries<OFFSET_ENTRY>,
        numbers: impl Iterator<Item = u64>,
        fits: impl Fn((i64, u64)) -> bool,
    ) -> io::Result<Option<u64>> {
        let log = self.disk.open(&self.path(&Kind::Log.name(segment.base)))?;
        for number in numbers.take(TRIES) {
            let entry = known(&index.get(number)?);
            if fits(entry) && self.stands(segment, log.as_ref(), entry)? {
                return Ok(Some(entry.1));
            }
        }
        Ok(None)
    }

    /// The last valid indexed position in the prefix of entries that satisfy `fits`, or the start.
    fn last_known(&self, segment: &Segment, fits: impl Fn((i64, u64)) -> bool) -> u64 {
        let find = || {
            let index = self.entries(segment, Kind::OffsetIndex)?;
            let count = index.count(|it| fits(known(it)))?;
            self.first_that_stands(segment, &index, (0..count).rev(), &fits)
        };
        find().ok().flatten().unwrap_or(0)
    }

    /// A position at or shortly before the first batch that ends after `offset`.
    pub(super) fn position_before(&self, segment: &Segment, offset: Offset) -> u64 {
        let wanted = offset.get() - segment.base.get();
        self.last_known(segment, |(last, _)| last <= wanted)
    }

    /// The last indexed position before `position`, or the start.
    pub(super) fn known_before(&self, segment: &Segment, position: u64) -> u64 {
        self.last_known(segment, |(_, known)| known < position)
    }

    /// The first indexed position after `position`, or the end of the segment.
    pub(super) fn position_after(&self, segment: &Segment, position: u64) -> u64 {
        let find = || {
            let index = self.entries(segment, Kind::OffsetIndex)?;
            let first = index.count(|it| known(it).1 <= position)?;
            let is_behind = |(_, known)| known > position;
            self.first_that_stands(segment, &index, first..index.count, is_behind)
        };
        find().ok().flatten().unwrap_or(segment.log_bytes)
    }

    /// The last offsets of up to `count` batches from `position` on, by position. Empty unless compaction wrote the index: no
    /// other has an entry for the first batch.
    pub(super) fn compacted_offsets(
        &self,
        segment: &Segment,
        position: u64,
        count: usize,
    ) -> io::Result<BTreeMap<u64, i64>> {
        let index: Entries<OFFSET_ENTRY> = self.entries(segment, Kind::OffsetIndex)?;
        if index.count == 0 || known(&index.get(0)?).1 != 0 {
            return Ok(BTreeMap::new());
        }
        let first = index.count(|it| known(it).1 < position)?;
        let length = count.min((index.count - first) as usize) * OFFSET_ENTRY;
        let bytes = index.file.read_vec(length, first * OFFSET_ENTRY as u64)?;
        let entries = bytes.as_chunks().0.iter().map(known);
        Ok(entries
            .map(|(last, position)| (position, segment.base.get() + last))
            .collect())
    }

    /// The last entry of the time index that is older: a time, and the last offset of the batch that has it.
    pub(super) fn indexed_time(
        &self,
        segment: &Segment,
        timestamp: i64,
    ) -> io::Result<Option<(i64, Offset)>> {
        let index: Entries<TIME_ENTRY> = self.entries(segment, Kind::TimeIndex)?;
        let count = index.count(|it| known_time(it).0 < timestamp)?;
        let Some(number) = count.checked_sub(1) else {
            return Ok(None);
        };
        let (time, last) = known_time(&index.get(number)?);
        let last = segment.base.plus(i64::from(last));
        // The caller needs an entry strictly older than `timestamp`.
        Ok(last.filter(|_| time < timestamp).map(|last| (time, last)))
    }
}
