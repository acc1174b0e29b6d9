//! A test codec that reverses its input, and batches that use it under the lz4 attribute.

use bytes::Bytes;

use super::header::{CRC_AT, CRC_COVERS_FROM};
use super::{Compression, HEADER_LEN, RecordBatch};

const LZ4: u8 = 3;

/// Undoes [`compressed`].
pub(crate) fn mirrored(compression: Compression, records: &[u8]) -> Option<Bytes> {
    (compression == Compression::Lz4).then(|| records.iter().rev().copied().collect())
}

/// The batch as a producer with that codec sends it.
pub(crate) fn compressed(batch: &RecordBatch) -> RecordBatch {
    let mut bytes = batch.bytes().to_vec();
    bytes[HEADER_LEN..].reverse();
    bytes[CRC_COVERS_FROM + 1] |= LZ4;
    let crc = crc32c::crc32c(&bytes[CRC_COVERS_FROM..]);
    bytes[CRC_AT..CRC_COVERS_FROM].copy_from_slice(&crc.to_be_bytes());
    RecordBatch::parse(bytes.into()).unwrap()
}
