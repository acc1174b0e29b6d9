//! Verifies the two header fields that a batch's checksum does not cover: its base offset and its leader epoch.
//!
//! A batch whose base offset has changed overlaps one neighbour and leaves a gap to the other, unless it has moved within a gap
//! left by compaction. There it differs from the offset index.

use std::io;

use fencepost::batch::RecordBatch;

use super::files::LogFiles;
use super::segment::Segment;
use super::stored_log::StoredLog;
use crate::disk::DiskFile;
use crate::findings::Finding;

/// The base offset and length fields, which the length excludes.
const OVERHEAD: u64 = 12;

/// The offsets and size in a batch header, unverified.
struct Extent {
    base: i64,
    next: i64,
    bytes: u64,
}

impl Extent {
    /// `None` if the header is unreadable or cannot belong to the segment.
    fn read(segment: &Segment, file: &dyn DiskFile, position: u64) -> Option<Self> {
        let mut header = [0; 27];
        file.read_at(&mut header, position).ok()?;
        let [a, b, c, d, e, f, g, h, i, j, k, l, .., m, n, o, p] = header;
        let base = i64::from_be_bytes([a, b, c, d, e, f, g, h]);
        let next = base.checked_add(i64::from(i32::from_be_bytes([m, n, o, p])) + 1)?;
        let bytes = OVERHEAD + u64::try_from(i32::from_be_bytes([i, j, k, l])).ok()?;
        (segment.base.get() <= base && base < next && next <= segment.end.get()).then_some(Self {
            base,
            next,
            bytes,
        })
    }
}

impl LogFiles<'_> {
    /// How many of these consecutive batches, the first at `position`, precede the first one with a corrupt base offset.
    /// `previous_end` is where the batch before them ends, if the caller has read it.
    pub(super) fn count_in_place(
        &self,
        segment: &Segment,
        file: &dyn DiskFile,
        (mut position, mut previous_end): (u64, Option<i64>),
        batches: &[RecordBatch],
    ) -> usize {
        previous_end = previous_end.or((position == 0).then(|| segment.base.get()));
        for (index, batch) in batches.iter().enumerate() {
            let (base, next) = (batch.base_offset().get(), batch.next_offset().get());
            let end = position + batch.bytes().len() as u64;
            if previous_end != Some(base) {
                let following = match batches.get(index + 1) {
                    Some(following) => Some(following.base_offset().get()),
                    None if end == segment.log_bytes => Some(segment.end.get()),
                    None => Extent::read(segment, file, end).map(|it| it.base),
                };
                if following != Some(next) {
                    let previous =
                        previous_end.or_else(|| self.end_before(segment, file, position));
                    let overlaps = previous.is_some_and(|it| it > base)
                        || following.is_some_and(|it| it < next);
                    if overlaps && previous != Some(base) {
                        return index;
                    }
                }
            }
            (position, previous_end) = (end, Some(next));
        }
        batches.len()
    }

    /// How many of these consecutive batches precede the first one that the index of a compacted segment contradicts. An entry
    /// that would make its batch overlap a neighbour is itself corrupt. Otherwise either may be, so the batch is not served.
    pub(super) fn count_as_indexed(
        &self,
        segment: &Segment,
        file: &dyn DiskFile,
        mut position: u64,
        batches: &[RecordBatch],
    ) -> usize {
        // A lost index does not stop reads.
        let indexed = self.compacted_offsets(segment, position, batches.len());
        let indexed = indexed.unwrap_or_default();
        for (number, batch) in batches.iter().enumerate() {
            let end = position + batch.bytes().len() as u64;
            let moved_by = indexed
                .get(&position)
                .map_or(0, |last| batch.last_offset().get() - last);
            if moved_by != 0 {
                let previous = match position {
                    0 => None,
                    _ => self.end_before(segment, file, position),
                };
                let following = (end < segment.log_bytes).then(|| Extent::read(segment, file, end));
                let following = following.flatten().map(|it| it.base);
                if previous.unwrap_or(segment.base.get()) <= batch.base_offset().get() - moved_by
                    && batch.next_offset().get() - moved_by
                        <= following.unwrap_or(segment.end.get())
                {
                    return number;
                }
            }
            position = end;
        }
        batches.len()
    }

    /// The offset after the batch that ends at `position`.
    fn end_before(&self, segment: &Segment, file: &dyn DiskFile, position: u64) -> Option<i64> {
        let mut at = self.known_before(segment, position);
        loop {
            let extent = Extent::read(segment, file, at)?;
            at += extent.bytes;
            if at >= position {
                return (at == position).then_some(extent.next);
            }
        }
    }

    /// Gives a batch the leader epoch that the checkpoint has for its offset.
    pub(super) fn restore_epoch(
        &self,
        log: &StoredLog,
        batch: RecordBatch,
    ) -> io::Result<RecordBatch> {
        let base = batch.base_offset();
        let has_none = batch.bytes()[OVERHEAD as usize..][..4] == (-1_i32).to_be_bytes();
        match log.epoch_at(base) {
            Some(epoch) if !has_none && batch.header().leader_epoch != Some(epoch) => {
                let description = format!(
                    "a batch in {} has a corrupt leader epoch, and is served with the checkpointed one. Check the disk",
                    self.display("")
                );
                self.found(Finding::new(self.at, description));
                batch.placed_at(base, Some(epoch)).map_err(io::Error::other)
            }
            Some(_) | None => Ok(batch),
        }
    }
}
