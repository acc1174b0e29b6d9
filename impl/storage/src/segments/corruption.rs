//! Finds the extent of corruption in a segment, and where reading can resume.

use std::io;

use fencepost::batch::HEADER_LEN;
use fencepost::types::Offset;
use thiserror::Error;

use super::files::LogFiles;
use super::layout::Kind;

use super::segment::Segment;
use crate::findings::Finding;

/// Bytes that are read at a time where only the headers of batches matter.
pub(super) const LOOK_BYTES: usize = 16 << 10;

/// A part of a segment that cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{path} is corrupt at byte {position}: {why}")]
pub(super) struct Corruption {
    path: String,
    position: u64,
    why: String,
    /// Where the next whole batch begins, or the end of the segment.
    pub(super) end: u64,
    /// The first readable offset after it.
    pub(super) next_offset: Offset,
}

impl From<Corruption> for io::Error {
    fn from(corruption: Corruption) -> Self {
        Self::new(io::ErrorKind::InvalidData, corruption)
    }
}

impl LogFiles<'_> {
    /// Measures the corruption at `position` and reports it to the operator.
    pub(super) fn corruption_at(
        &self,
        segment: &Segment,
        position: u64,
        why: String,
    ) -> Corruption {
        let (end, next_offset) = self.behind(segment, position);
        let path = self.display(&Kind::Log.name(segment.base));
        let corruption = Corruption {
            path,
            position,
            why,
            end,
            next_offset,
        };
        let first = self.offset_at(segment, position);
        let last = next_offset.get() - 1;
        let description = format!(
            "{corruption}. The records from offset {first} to {last} cannot be read; all others can. Replace a \
             cluster member, restore a single broker from a backup, or let consumers resume at offset {next_offset}: reset \
             their group offsets to it, or delete the records below it"
        );
        self.found(Finding::new(self.at, description).below(next_offset));
        corruption
    }

    /// The position and offset of the first valid batch after a corrupt one.
    pub(crate) fn behind(&self, segment: &Segment, corrupt: u64) -> (u64, Offset) {
        let mut position = self.next_position(segment, corrupt);
        while position < segment.log_bytes {
            if let Ok(Ok(batches)) = self.batches(segment, position, HEADER_LEN)
                && let Some(batch) = batches.first()
            {
                return (position, batch.base_offset());
            }
            position = self.next_position(segment, position);
        }
        (segment.log_bytes, segment.end)
    }

    /// The position of the next batch. A corrupt batch's length is trusted only if the chain of lengths reaches an indexed
    /// position, which no record can forge.
    pub(super) fn next_position(&self, segment: &Segment, position: u64) -> u64 {
        let known = self.position_after(segment, position);
        let mut next = position;
        let mut first = None;
        while next < known {
            let Some(length) = self.length_at(segment, next) else {
                return known;
            };
            next += length;
            first = first.or(Some(next));
        }
        first.filter(|_| next == known).unwrap_or(known)
    }

    /// The length in a batch header.
    fn length_at(&self, segment: &Segment, position: u64) -> Option<u64> {
        /// The base offset and length fields.
        const OVERHEAD: usize = 12;
        let log = self.disk.open(&self.path(&Kind::Log.name(segment.base)));
        let mut front = [0; OVERHEAD];
        log.ok()?.read_at(&mut front, position).ok()?;
        let [.., a, b, c, d] = front;
        let length = u64::try_from(i32::from_be_bytes([a, b, c, d])).ok()?;
        let length = length + OVERHEAD as u64;
        (length >= HEADER_LEN as u64).then_some(length)
    }

    /// The lowest possible base offset of the batch at `position`.
    fn offset_at(&self, segment: &Segment, position: u64) -> Offset {
        let mut offset = segment.base;
        let mut next = self.known_before(segment, position);
        while next < position {
            match self.batches(segment, next, LOOK_BYTES) {
                Ok(Ok(batches)) => {
                    for batch in batches {
                        offset = batch.next_offset();
                        next += batch.bytes().len() as u64;
                    }
                }
                Ok(Err(_)) | Err(_) => next = self.next_position(segment, next),
            }
        }
        offset
    }
}
