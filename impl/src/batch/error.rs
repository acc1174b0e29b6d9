//! Errors in the encoding of a batch.

use thiserror::Error;

use crate::error_code::ErrorCode;

/// An error in a batch's header or records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum BatchError {
    /// Fewer bytes than the header, or than the header announces.
    #[error("{available} bytes where {needed} are needed")]
    Truncated {
        /// The size that the batch requires.
        needed: u64,
        /// The bytes available.
        available: u64,
    },
    /// The length field is smaller than a header.
    #[error("a batch length of {0} is too small for a header")]
    Length(i32),
    /// Not message format v2.
    #[error("magic {0}, not 2")]
    Magic(i8),
    /// The CRC-32C, which covers everything from the attributes on, does not match.
    #[error("checksum {stored:#010x} stored, {computed:#010x} computed")]
    Crc {
        /// The header's field.
        stored: u32,
        /// The computed checksum.
        computed: u32,
    },
    /// The base offset or the last offset delta is negative, or their sum is past the largest offset.
    #[error("the offset range is not valid")]
    OffsetRange,
    /// A producer ID without an epoch.
    #[error("a producer ID without a producer epoch")]
    ProducerEpoch,
    /// A compression codec that format v2 does not have.
    #[error("compression codec {0} does not exist")]
    Compression(u8),
    /// The record count is negative, or does not fit the offsets or the bytes.
    #[error("invalid record count {0}")]
    RecordCount(i32),
    /// The records are compressed, so they cannot be read here.
    #[error("the records are compressed")]
    Compressed,
    /// A record's own lengths contradict each other or leave the batch.
    #[error("record {index} is malformed")]
    Record {
        /// The record's position in the batch, from 0.
        index: i32,
    },
    /// Bytes remain after the last record.
    #[error("bytes remain after the last record")]
    TrailingBytes,
    /// A control record has a malformed key or value.
    #[error("a control record has a malformed key or value")]
    ControlRecord,
}

impl BatchError {
    /// The error code for a Produce response.
    #[must_use]
    pub const fn code(self) -> ErrorCode {
        match self {
            Self::Length(_) | Self::Crc { .. } => ErrorCode::CorruptMessage,
            // Since Kafka 4.0, Produce starts at version 3 and supports only this format. A truncated batch counts as no
            // batch.
            Self::Truncated { .. }
            | Self::Magic(_)
            | Self::OffsetRange
            | Self::Compression(_)
            | Self::RecordCount(_)
            | Self::Compressed
            | Self::Record { .. }
            | Self::TrailingBytes
            | Self::ControlRecord => ErrorCode::InvalidRecord,
            Self::ProducerEpoch => ErrorCode::InvalidProducerEpoch,
        }
    }
}
