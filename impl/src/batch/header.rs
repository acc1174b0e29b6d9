//! The fixed 61 bytes in front of a batch's records.

use bytes::Buf;

use super::error::BatchError;
use crate::types::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

/// Bytes from the base offset to the record count.
pub const HEADER_LEN: usize = 61;
/// The size of the base offset and length fields, which the length excludes.
pub(super) const LOG_OVERHEAD: usize = 12;
/// The position of the leader epoch.
pub(super) const LEADER_EPOCH_AT: usize = 12;
/// The checksum covers everything from the attributes on.
pub(super) const CRC_COVERS_FROM: usize = 21;
/// The position of the checksum.
pub(super) const CRC_AT: usize = 17;
pub(super) const MAGIC: i8 = 2;

/// The position of the maximum timestamp.
pub(super) const MAX_TIMESTAMP_AT: usize = 35;
/// The position of the magic byte, in every format.
pub(super) const MAGIC_AT: usize = 16;

pub(super) const BASE_TIMESTAMP_AT: usize = 27;
const PRODUCER_AT: usize = 43;
pub(super) const RECORD_COUNT_AT: usize = 57;

/// Whether the base timestamp is a delete horizon, in the low byte of the attributes.
pub(super) const DELETE_HORIZON_BIT: u8 = 0b100_0000;
pub(super) const COMPRESSION_MASK: i16 = 0b0111;
/// The LogAppendTime flag, in the low byte of the attributes.
pub(super) const LOG_APPEND_TIME_BIT: u8 = 0b1000;
const TRANSACTIONAL_BIT: i16 = 0b1_0000;
const CONTROL_BIT: i16 = 0b10_0000;

/// How the records of a batch are compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Compression {
    /// Uncompressed.
    None,
    /// gzip.
    Gzip,
    /// snappy.
    Snappy,
    /// lz4.
    Lz4,
    /// zstd.
    Zstd,
}

impl Compression {
    /// The codec's number in the attributes, which is the order of the variants.
    pub(super) fn id(self) -> u8 {
        self as u8
    }

    fn from_attributes(attributes: i16) -> Result<Self, BatchError> {
        match attributes & COMPRESSION_MASK {
            0 => Ok(Self::None),
            1 => Ok(Self::Gzip),
            2 => Ok(Self::Snappy),
            3 => Ok(Self::Lz4),
            4 => Ok(Self::Zstd),
            unknown => Err(BatchError::Compression(unknown as u8)),
        }
    }
}

/// The producer fields of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct BatchProducer {
    /// The producer ID.
    pub producer_id: ProducerId,
    /// The epoch of that ID.
    pub producer_epoch: ProducerEpoch,
    /// The sequence of the first record; none on markers and on a group coordinator's records.
    pub base_sequence: Option<Sequence>,
}

impl BatchProducer {
    /// The producer fields of a batch that has not been validated, if it is long enough to have them.
    #[must_use]
    pub fn peek(batch: &[u8]) -> Option<Self> {
        let mut fields = batch.get(PRODUCER_AT..RECORD_COUNT_AT)?;
        producer(fields.get_i64(), fields.get_i16(), fields.get_i32()).ok()?
    }
}

/// A batch's header, read once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Header {
    /// The offset of the first record.
    pub base_offset: Offset,
    /// The partition leader epoch.
    pub leader_epoch: Option<LeaderEpoch>,
    /// How the records are compressed.
    pub compression: Compression,
    /// Whether the batch belongs to a transaction.
    pub is_transactional: bool,
    /// Whether the batch holds a marker rather than data.
    pub is_control: bool,
    /// Offsets from the first record to the last one; at least 0.
    pub last_offset_delta: i32,
    /// The base of the record timestamps, in milliseconds; -1 for none.
    pub base_timestamp: Timestamp,
    /// The maximum record timestamp, in milliseconds; -1 for none.
    pub max_timestamp: Timestamp,
    /// The producer, if it is idempotent or transactional.
    pub producer: Option<BatchProducer>,
    /// How many records follow; at least 0.
    pub record_count: i32,
}

impl Header {
    /// Reads the header. `batch` has exactly its declared length, which is at least [`HEADER_LEN`].
    ///
    /// # Errors
    /// An invalid header or checksum.
    pub(super) fn read(batch: &[u8]) -> Result<Self, BatchError> {
        let (mut head, _) = batch
            .split_at_checked(HEADER_LEN)
            .ok_or(BatchError::Truncated {
                needed: HEADER_LEN as u64,
                available: batch.len() as u64,
            })?;
        let base_offset = head.get_i64();
        let _length = head.get_i32();
        let leader_epoch = head.get_i32();
        let magic = head.get_i8();
        if magic != MAGIC {
            return Err(BatchError::Magic(magic));
        }
        let stored = head.get_u32();
        let computed = crc32c::crc32c(&batch[CRC_COVERS_FROM..]);
        if stored != computed {
            return Err(BatchError::Crc { stored, computed });
        }
        let attributes = head.get_i16();
        let last_offset_delta = head.get_i32();
        let base_timestamp = Timestamp::from_millis(head.get_i64());
        let max_timestamp = Timestamp::from_millis(head.get_i64());
        let producer = producer(head.get_i64(), head.get_i16(), head.get_i32())?;
        let record_count = head.get_i32();
        if record_count < 0 {
            return Err(BatchError::RecordCount(record_count));
        }
        Ok(Self {
            base_offset: checked_base(base_offset, last_offset_delta)?,
            leader_epoch: LeaderEpoch::from_wire(leader_epoch),
            compression: Compression::from_attributes(attributes)?,
            is_transactional: attributes & TRANSACTIONAL_BIT != 0,
            is_control: attributes & CONTROL_BIT != 0,
            last_offset_delta,
            base_timestamp,
            max_timestamp,
            producer,
            record_count,
        })
    }
}

fn producer(id: i64, epoch: i16, sequence: i32) -> Result<Option<BatchProducer>, BatchError> {
    let Some(producer_id) = ProducerId::from_wire(id) else {
        return Ok(None);
    };
    Ok(Some(BatchProducer {
        producer_id,
        producer_epoch: ProducerEpoch::from_wire(epoch).ok_or(BatchError::ProducerEpoch)?,
        base_sequence: Sequence::from_wire(sequence),
    }))
}

/// The base offset, if the batch's offset range is valid.
fn checked_base(base: i64, last_offset_delta: i32) -> Result<Offset, BatchError> {
    let base = Offset::from_wire(base).ok_or(BatchError::OffsetRange)?;
    base.plus(i64::from(last_offset_delta))
        .and_then(|last| last.plus(1))
        .ok_or(BatchError::OffsetRange)?;
    Ok(base)
}

/// The attributes field of an uncompressed batch with timestamps set by its writer.
pub(super) fn attributes(is_transactional: bool, is_control: bool) -> i16 {
    let transactional = if is_transactional {
        TRANSACTIONAL_BIT
    } else {
        0
    };
    let control = if is_control { CONTROL_BIT } else { 0 };
    transactional | control
}
