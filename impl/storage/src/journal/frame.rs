//! The layout of entries in a journal file.
//!
//! Each write is a frame: a header, entries, and zero padding to the next page, or to the next sector with `fsync=never`. So a torn
//! write cannot corrupt an earlier, durable frame.
//!
//! | bytes | field (big-endian) |
//! |---|---|
//! | 0..4 | magic, `FPJ1` |
//! | 4..8 | length of the frame, with its padding |
//! | 8..12 | CRC-32C of the bytes from 12 to that length |
//! | 12..20 | the directory's salt |
//! | 20..24 | term |
//! | 24..32 | position of the first entry |
//! | 32..40 | position that was durable when the frame was written |
//! | 40..44 | number of entries |
//! | 44.. | the [entries](super::entry), or in a replica's journal records that each follow their `u32` length |

use bytes::{Buf, BufMut, Bytes};

use super::entry::{Entry, Position};
use crate::codec::{FormatError, put_bytes, take_bytes};

/// Frames begin at multiples of this.
pub(super) const SECTOR: usize = 512;
/// Bytes before the first entry.
pub(super) const HEADER_LEN: usize = 44;
const MAGIC: u32 = 0x4650_4a31;
const CRC_AT: usize = 8;
const CRC_COVERS_FROM: usize = 12;

/// The header of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// The frame's size in bytes, including padding.
    pub(super) length: usize,
    crc: u32,
    /// The data directory's salt: see [`crate::format::Format::salt`].
    pub(super) salt: u64,
    /// The term in which the frame was written.
    pub(super) term: i32,
    /// The position of the first entry, or of the next entry if the frame is empty.
    pub(super) first: Position,
    /// The journal's durable position when the frame was written.
    pub(super) synced: Position,
    /// How many entries follow.
    pub(super) count: u32,
}

impl Header {
    /// Parses a frame header. Returns `None` if the bytes are not a valid header.
    pub(super) fn read(mut bytes: &[u8]) -> Option<Self> {
        if bytes.len() < HEADER_LEN || bytes.get_u32() != MAGIC {
            return None;
        }
        let header = Self {
            length: usize::try_from(bytes.get_u32()).ok()?,
            crc: bytes.get_u32(),
            salt: bytes.get_u64(),
            term: bytes.get_i32(),
            first: Position(bytes.get_u64()),
            synced: Position(bytes.get_u64()),
            count: bytes.get_u32(),
        };
        let fits = header.length >= HEADER_LEN && header.length.is_multiple_of(SECTOR);
        fits.then_some(header)
    }

    /// Whether these bytes are the complete, uncorrupted frame.
    pub(super) fn covers(&self, frame: &[u8]) -> bool {
        frame.len() == self.length && crc32c::crc32c(&frame[CRC_COVERS_FROM..]) == self.crc
    }

    /// The position after the last entry.
    pub(super) fn end(&self) -> Position {
        Position(self.first.0 + u64::from(self.count))
    }
}

/// Builds successive frames in one reused buffer.
#[derive(Debug)]
pub(super) struct Frame {
    salt: u64,
    full_bytes: usize,
    bytes: Vec<u8>,
    count: u32,
}

impl Frame {
    pub(super) fn new(salt: u64, full_bytes: usize) -> Self {
        Self {
            salt,
            full_bytes,
            bytes: Vec::new(),
            count: 0,
        }
    }

    pub(super) fn begin(&mut self) {
        self.bytes.clear();
        self.bytes.resize(HEADER_LEN, 0);
        self.count = 0;
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes.len() >= self.full_bytes
    }

    pub(super) fn count(&self) -> u32 {
        self.count
    }

    pub(super) fn push(&mut self, entry: &Entry) {
        entry.put(&mut self.bytes);
        self.count += 1;
    }

    /// Adds an opaque record, in a replica's journal.
    pub(super) fn push_record(&mut self, record: &[u8]) {
        put_bytes(&mut self.bytes, record);
        self.count += 1;
    }

    /// Fills in the header, pads to a multiple of `align`, and returns the bytes to write.
    pub(super) fn finish(
        &mut self,
        term: i32,
        first: Position,
        synced: Position,
        align: usize,
    ) -> &[u8] {
        let length = self.bytes.len().next_multiple_of(align);
        self.bytes.resize(length, 0);
        let mut header = Vec::with_capacity(HEADER_LEN);
        header.put_u32(MAGIC);
        header.put_u32(u32::try_from(length).expect("a frame has less than 4 GiB"));
        header.put_u32(0);
        header.put_u64(self.salt);
        header.put_i32(term);
        header.put_u64(first.0);
        header.put_u64(synced.0);
        header.put_u32(self.count);
        self.bytes[..HEADER_LEN].copy_from_slice(&header);
        let crc = crc32c::crc32c(&self.bytes[CRC_COVERS_FROM..]);
        self.bytes[CRC_AT..CRC_COVERS_FROM].copy_from_slice(&crc.to_be_bytes());
        &self.bytes
    }
}

/// Decodes the entries of a frame with a valid checksum.
pub(super) fn entries(header: &Header, mut frame: Bytes) -> Result<Vec<Entry>, FormatError> {
    frame.advance(HEADER_LEN);
    (0..header.count).map(|_| Entry::take(&mut frame)).collect()
}

/// Like [`entries`], for a frame of opaque records.
pub(super) fn records(header: &Header, mut frame: Bytes) -> Result<Vec<Bytes>, FormatError> {
    frame.advance(HEADER_LEN);
    (0..header.count).map(|_| take_bytes(&mut frame)).collect()
}

#[cfg(test)]
mod tests {
    use super::{Frame, Header, SECTOR, entries};
    use crate::journal::{Entry, Position};
    use crate::metadata::Metadata;
    use bytes::Bytes;

    fn frame() -> Vec<u8> {
        let mut frame = Frame::new(1, usize::MAX);
        frame.begin();
        frame.push(&Entry::Metadata(Metadata::NextProducerId(7)));
        frame.finish(3, Position(5), Position(4), SECTOR).to_vec()
    }

    #[test]
    fn frames_round_trip() {
        let bytes = frame();
        let header = Header::read(&bytes).unwrap();
        assert!(header.covers(&bytes));
        assert_eq!(
            (header.term, header.first, header.end()),
            (3, Position(5), Position(6))
        );
        let read = entries(&header, Bytes::from(bytes)).unwrap();
        assert_eq!(read, [Entry::Metadata(Metadata::NextProducerId(7))]);
    }

    #[test]
    fn every_changed_byte_is_detected() {
        let good = frame();
        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 0x10;
            let seen = Header::read(&bad).is_none_or(|header| !header.covers(&bad));
            assert!(seen, "byte {at}");
        }
    }
}
