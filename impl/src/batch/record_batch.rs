//! One whole batch: its raw bytes and its header.

use bytes::{Bytes, BytesMut};

use super::control::ControlRecord;
use super::error::BatchError;
use super::header::{
    BatchProducer, CRC_AT, CRC_COVERS_FROM, Compression, HEADER_LEN, Header, LEADER_EPOCH_AT,
    LOG_APPEND_TIME_BIT, LOG_OVERHEAD, MAGIC, MAGIC_AT, MAX_TIMESTAMP_AT,
};
use super::record::Records;
use crate::types::{LeaderEpoch, Offset, Sequence, Timestamp};

/// A batch with a valid header and checksum. Its records are validated by [`RecordBatch::check_records`], or as
/// [`RecordBatch::records`] reads them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RecordBatch {
    bytes: Bytes,
    header: Header,
}

impl RecordBatch {
    /// Reads bytes that hold exactly one batch.
    ///
    /// # Errors
    /// Any [`BatchError`] of a header, and `TrailingBytes` when more follows.
    pub fn parse(bytes: Bytes) -> Result<Self, BatchError> {
        let (batch, rest) = Self::parse_first(bytes)?;
        if rest.is_empty() {
            Ok(batch)
        } else {
            Err(BatchError::TrailingBytes)
        }
    }

    /// Reads the first batch and returns it with the bytes after it.
    ///
    /// # Errors
    /// Any [`BatchError`] of a header.
    pub fn parse_first(mut bytes: Bytes) -> Result<(Self, Bytes), BatchError> {
        // Checked first, because older formats define the length differently.
        if let Some(magic) = bytes.get(MAGIC_AT).map(|byte| *byte as i8)
            && magic != MAGIC
        {
            return Err(BatchError::Magic(magic));
        }
        let available = bytes.len() as u64;
        let truncated = |needed: usize| BatchError::Truncated {
            needed: needed as u64,
            available,
        };
        let length = bytes
            .get(8..LOG_OVERHEAD)
            .and_then(|field| <[u8; 4]>::try_from(field).ok())
            .map(i32::from_be_bytes)
            .ok_or_else(|| truncated(HEADER_LEN))?;
        let whole = usize::try_from(length)
            .ok()
            .and_then(|length| length.checked_add(LOG_OVERHEAD))
            .filter(|whole| *whole >= HEADER_LEN)
            .ok_or(BatchError::Length(length))?;
        if bytes.len() < whole {
            return Err(truncated(whole));
        }
        let rest = bytes.split_off(whole);
        let header = Header::read(&bytes)?;
        Ok((Self { bytes, header }, rest))
    }

    /// The header.
    #[must_use]
    pub fn header(&self) -> &Header {
        &self.header
    }

    /// The raw bytes.
    #[must_use]
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The offset of the first record.
    #[must_use]
    pub fn base_offset(&self) -> Offset {
        self.header.base_offset
    }

    /// The offset of the last record.
    #[must_use]
    pub fn last_offset(&self) -> Offset {
        Offset::new(self.header.base_offset.get() + i64::from(self.header.last_offset_delta))
    }

    /// The offset after the last record.
    #[must_use]
    pub fn next_offset(&self) -> Offset {
        Offset::new(self.last_offset().get() + 1)
    }

    /// The producer, if it is idempotent or transactional.
    #[must_use]
    pub fn producer(&self) -> Option<BatchProducer> {
        self.header.producer
    }

    /// The sequence of the last record, where the batch has sequences.
    #[must_use]
    pub fn last_sequence(&self) -> Option<Sequence> {
        let first = self.header.producer?.base_sequence?;
        Some(first.plus(self.header.last_offset_delta))
    }

    /// The records of an uncompressed batch.
    ///
    /// # Errors
    /// [`BatchError::Compressed`]; later items are errors where a record is malformed.
    pub fn records(&self) -> Result<Records<'_>, BatchError> {
        if self.header.compression != Compression::None {
            return Err(BatchError::Compressed);
        }
        Ok(self.records_in(&self.bytes[HEADER_LEN..]))
    }

    /// Iterates over this batch's decompressed bytes.
    pub(super) fn records_in<'a>(&'a self, plain: &'a [u8]) -> Records<'a> {
        let append_time = self.has_append_time().then_some(self.header.max_timestamp);
        Records::new(&self.header, plain, append_time)
    }

    /// Whether the timestamp type is LogAppendTime rather than CreateTime.
    #[must_use]
    pub fn has_append_time(&self) -> bool {
        self.bytes[CRC_COVERS_FROM + 1] & LOG_APPEND_TIME_BIT != 0
    }

    /// Sets the maximum timestamp and updates the checksum. Under LogAppendTime it applies to every record.
    #[must_use]
    pub fn with_max_timestamp(self, max_timestamp: Timestamp, is_append_time: bool) -> Self {
        let has_append_time = self.has_append_time();
        let header = Header {
            max_timestamp,
            ..self.header
        };
        if self.header == header && has_append_time == is_append_time {
            return self;
        }
        let mut bytes = into_mut(self.bytes);
        let attributes = &mut bytes[CRC_COVERS_FROM + 1];
        *attributes = if is_append_time {
            *attributes | LOG_APPEND_TIME_BIT
        } else {
            *attributes & !LOG_APPEND_TIME_BIT
        };
        bytes[MAX_TIMESTAMP_AT..MAX_TIMESTAMP_AT + 8]
            .copy_from_slice(&max_timestamp.as_millis().to_be_bytes());
        let crc = crc32c::crc32c(&bytes[CRC_COVERS_FROM..]);
        bytes[CRC_AT..CRC_COVERS_FROM].copy_from_slice(&crc.to_be_bytes());
        Self {
            bytes: bytes.freeze(),
            header,
        }
    }

    /// Validates every record of an uncompressed batch. A compressed batch is not checked.
    ///
    /// # Errors
    /// The error of the first malformed record.
    pub fn check_records(&self) -> Result<(), BatchError> {
        match self.header.compression {
            Compression::None => self.records()?.try_for_each(|record| record.map(drop)),
            Compression::Gzip | Compression::Snappy | Compression::Lz4 | Compression::Zstd => {
                Ok(())
            }
        }
    }

    /// The control record. `None` for a data batch, or a control batch that compaction has emptied (KAFKA-8335).
    ///
    /// # Errors
    /// A malformed record, or a key or value that is not a control record's.
    pub fn control_record(&self) -> Result<Option<ControlRecord>, BatchError> {
        if !self.header.is_control {
            return Ok(None);
        }
        match self.records()?.next() {
            None => Ok(None),
            Some(record) => ControlRecord::read(&record?).map(Some),
        }
    }

    /// The batch with another base offset and leader epoch, neither of which the checksum covers.
    ///
    /// # Errors
    /// [`BatchError::OffsetRange`] when the last offset would be past the largest one.
    pub fn placed_at(
        self,
        base_offset: Offset,
        leader_epoch: Option<LeaderEpoch>,
    ) -> Result<Self, BatchError> {
        let mut header = self.header;
        base_offset
            .plus(i64::from(header.last_offset_delta))
            .and_then(|last| last.plus(1))
            .ok_or(BatchError::OffsetRange)?;
        header.base_offset = base_offset;
        header.leader_epoch = leader_epoch;
        let mut bytes = into_mut(self.bytes);
        bytes[..8].copy_from_slice(&base_offset.get().to_be_bytes());
        bytes[LEADER_EPOCH_AT..LEADER_EPOCH_AT + 4]
            .copy_from_slice(&LeaderEpoch::to_wire(leader_epoch).to_be_bytes());
        Ok(Self {
            bytes: bytes.freeze(),
            header,
        })
    }
}

/// Copies the bytes only if they are shared.
fn into_mut(bytes: Bytes) -> BytesMut {
    bytes
        .try_into_mut()
        .unwrap_or_else(|shared| BytesMut::from(&shared[..]))
}
