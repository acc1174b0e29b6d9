//! Validates a produced batch against its topic's configuration, like Kafka's `LogValidator`.
//!
//! This needs no partition state, so it runs on the connection's thread and not on the one that owns the state machines.

use bytes::Bytes;
use thiserror::Error;

use crate::batch::{
    BatchError, Codecs, Compression, DecodeOnly, Decompress, RecordBatch, RecordSummary, Rewrite,
    StreamError,
};
use crate::error_code::ErrorCode;
use crate::types::Timestamp;

/// The most record errors reported for one batch.
const MAX_RECORD_ERRORS: usize = 10_000;

/// `message.timestamp.type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum TimestampType {
    /// The producer sets timestamps.
    CreateTime,
    /// The broker sets timestamps.
    LogAppendTime,
}

/// The topic configs that govern record validation. The defaults are Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct RecordRules {
    /// The largest batch, in bytes: `max.message.bytes`.
    pub max_message_bytes: usize,
    /// Whether records need a key: `cleanup.policy` has `compact`.
    pub is_compacted: bool,
    /// `message.timestamp.type`.
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`: how far a timestamp may be behind the broker's clock.
    pub timestamp_before_max_ms: i64,
    /// `message.timestamp.after.max.ms`: how far a timestamp may be ahead of the broker's clock.
    pub timestamp_after_max_ms: i64,
}

impl Default for RecordRules {
    fn default() -> Self {
        Self {
            max_message_bytes: 1_048_588,
            is_compacted: false,
            timestamp_type: TimestampType::CreateTime,
            timestamp_before_max_ms: i64::MAX,
            timestamp_after_max_ms: 3_600_000,
        }
    }
}

/// The topic configs that govern compression. The defaults are Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct CompressionRules {
    /// `compression.type`; `None` keeps the producer's codec.
    pub codec: Option<Compression>,
    /// `max.decompressed.message.bytes`: the largest record of a compressed batch.
    pub max_record_bytes: usize,
}

impl Default for CompressionRules {
    fn default() -> Self {
        Self {
            codec: None,
            max_record_bytes: 2_147_483_639,
        }
    }
}

/// Why a client's records are rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Error)]
pub enum RecordsRefused {
    /// An error shared with other APIs.
    #[error("{0:?}")]
    With(ErrorCode),
    /// zstd requires Produce version 7.
    #[error("UNSUPPORTED_COMPRESSION_TYPE")]
    CompressionType,
}

impl RecordsRefused {
    /// The number on the wire.
    #[must_use]
    pub const fn code(self) -> i16 {
        match self {
            Self::With(code) => code.code(),
            Self::CompressionType => 76,
        }
    }
}

impl From<BatchError> for RecordsRefused {
    fn from(error: BatchError) -> Self {
        Self::With(error.code())
    }
}

/// A rejected batch, with the details for the Produce response.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct BatchRejection {
    /// The error code.
    pub reason: RecordsRefused,
    /// Why the records could not be decoded or re-encoded.
    pub message: Option<String>,
    /// The invalid records by index (KIP-467); empty if the batch is invalid as a whole.
    pub record_errors: Vec<(i32, ErrorCode)>,
}

impl From<RecordsRefused> for BatchRejection {
    fn from(reason: RecordsRefused) -> Self {
        Self {
            reason,
            message: None,
            record_errors: Vec::new(),
        }
    }
}

impl From<StreamError> for BatchRejection {
    fn from(error: StreamError) -> Self {
        let code = match error {
            StreamError::Malformed(error) => error.code(),
            StreamError::Codec(_) | StreamError::RecordTooLarge { .. } => ErrorCode::InvalidRecord,
            StreamError::BatchTooLarge(_) => ErrorCode::MessageTooLarge,
        };
        Self {
            message: Some(error.to_string()),
            ..RecordsRefused::With(code).into()
        }
    }
}

/// A client's batch that has passed validation.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CheckedRecords {
    batch: RecordBatch,
}

impl CheckedRecords {
    /// Like [`Self::validate`], for a caller that only decompresses: the batch is never re-encoded.
    ///
    /// # Errors
    /// [`RecordsRefused`]: INVALID_RECORD, CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP,
    /// INVALID_PRODUCER_EPOCH, or UNSUPPORTED_COMPRESSION_TYPE.
    pub fn check(
        records: Bytes,
        version: i16,
        rules: &RecordRules,
        decompress: Decompress<'_>,
        now: Timestamp,
    ) -> Result<Self, RecordsRefused> {
        let batch = parse(records, version, rules)?;
        let scan = RecordScan::of(&batch, rules, usize::MAX, &DecodeOnly(decompress), now);
        let scan = scan.map_err(|it| it.reason)?;
        scan.check_offsets().map_err(|it| it.batch_error())?;
        Ok(Self::stamped(batch, &scan, rules, now))
    }

    /// Validates one partition's records of a Produce request while decompressing them, converts them to the topic's codec,
    /// and sets the batch's timestamps.
    ///
    /// # Errors
    /// The codes of [`Self::check`], with details.
    pub fn validate(
        records: Bytes,
        version: i16,
        rules: &RecordRules,
        compression: &CompressionRules,
        codecs: &dyn Codecs,
        now: Timestamp,
    ) -> Result<Self, BatchRejection> {
        let mut batch = parse(records, version, rules)?;
        let scan = RecordScan::of(&batch, rules, compression.max_record_bytes, codecs, now)?;
        let source = batch.header().compression;
        let target = compression.codec.unwrap_or(source);
        if target != source {
            let rewrite = Rewrite::of(&batch).codec(target).renumber();
            batch = rewrite.max_bytes(rules.max_message_bytes).write(codecs)?;
        } else if let Some(index) = scan.misnumbered
            && source != Compression::None
        {
            // Kafka 4.4 repairs offset deltas only when it converts a batch, and ignores them only in an uncompressed one.
            return Err(StreamError::from(BatchError::Record { index }).into());
        } else {
            scan.check_offsets()?;
        }
        Ok(Self::stamped(batch, &scan, rules, now))
    }

    fn stamped(batch: RecordBatch, scan: &RecordScan, rules: &RecordRules, now: Timestamp) -> Self {
        let batch = match rules.timestamp_type {
            TimestampType::CreateTime => batch.with_max_timestamp(scan.max_timestamp, false),
            TimestampType::LogAppendTime => batch.with_max_timestamp(now, true),
        };
        Self { batch }
    }

    /// The batch.
    #[must_use]
    pub fn batch(&self) -> &RecordBatch {
        &self.batch
    }

    pub(super) fn into_batch(self) -> RecordBatch {
        self.batch
    }
}

/// The checks that need only the header.
fn parse(records: Bytes, version: i16, rules: &RecordRules) -> Result<RecordBatch, RecordsRefused> {
    if records.is_empty() {
        return Err(RecordsRefused::With(ErrorCode::InvalidRecord));
    }
    let batch = RecordBatch::parse(records)?;
    if version < 7 && batch.header().compression == Compression::Zstd {
        return Err(RecordsRefused::CompressionType);
    }
    if batch.bytes().len() > rules.max_message_bytes {
        return Err(RecordsRefused::With(ErrorCode::MessageTooLarge));
    }
    Ok(batch)
}

/// The result of one pass over valid records.
struct RecordScan {
    max_timestamp: Timestamp,
    /// The first record whose offset delta is not its index.
    misnumbered: Option<i32>,
    /// The first record whose offset is outside the batch.
    out_of_range: Option<i32>,
}

impl RecordScan {
    fn of(
        batch: &RecordBatch,
        rules: &RecordRules,
        max_record_bytes: usize,
        codecs: &dyn Codecs,
        now: Timestamp,
    ) -> Result<Self, BatchRejection> {
        let mut scan = Self {
            max_timestamp: Timestamp::from_millis(-1),
            misnumbered: None,
            out_of_range: None,
        };
        let mut record_errors = Vec::new();
        // A few compressed bytes can hold millions of invalid records; the response must stay proportional to the request.
        let max_errors = MAX_RECORD_ERRORS.min(batch.bytes().len());
        // Only the broker may set LogAppendTime.
        let mut has_wrong_time = batch.has_append_time();
        batch.visit_records(codecs, max_record_bytes, |record| {
            scan.max_timestamp = scan.max_timestamp.max(record.timestamp);
            if record.offset != batch.base_offset().plus(record.index.into()) {
                scan.misnumbered.get_or_insert(record.index);
            }
            if record.offset.is_none() {
                scan.out_of_range.get_or_insert(record.index);
            }
            if let Some(code) = record_error(&record, rules, now) {
                has_wrong_time |= code == ErrorCode::InvalidTimestamp;
                if record_errors.len() < max_errors {
                    record_errors.push((record.index, code));
                }
            }
        })?;
        let code = match (has_wrong_time, record_errors.is_empty()) {
            (true, _) => ErrorCode::InvalidTimestamp,
            (false, false) => ErrorCode::InvalidRecord,
            (false, true) => return Ok(scan),
        };
        Err(BatchRejection {
            record_errors,
            ..RecordsRefused::With(code).into()
        })
    }

    fn check_offsets(&self) -> Result<(), StreamError> {
        self.out_of_range
            .map_or(Ok(()), |index| Err(BatchError::Record { index }.into()))
    }
}

/// The [`BatchRejection::record_errors`] of a batch that [`CheckedRecords::check`] rejected.
#[must_use]
pub fn rejected_records(
    records: Bytes,
    rules: &RecordRules,
    decompress: Decompress<'_>,
    now: Timestamp,
) -> Vec<(i32, ErrorCode)> {
    let Ok(batch) = RecordBatch::parse(records) else {
        return Vec::new();
    };
    let scan = RecordScan::of(&batch, rules, usize::MAX, &DecodeOnly(decompress), now);
    scan.err().map(|it| it.record_errors).unwrap_or_default()
}

fn record_error(record: &RecordSummary, rules: &RecordRules, now: Timestamp) -> Option<ErrorCode> {
    if rules.is_compacted && !record.has_key {
        return Some(ErrorCode::InvalidRecord);
    }
    (!has_valid_time(record, rules, now)).then_some(ErrorCode::InvalidTimestamp)
}

fn has_valid_time(record: &RecordSummary, rules: &RecordRules, now: Timestamp) -> bool {
    match rules.timestamp_type {
        TimestampType::LogAppendTime => true,
        // -1 means no timestamp.
        TimestampType::CreateTime if record.timestamp.as_millis() == -1 => true,
        TimestampType::CreateTime => {
            now.millis_since(record.timestamp) <= rules.timestamp_before_max_ms
                && record.timestamp.millis_since(now) <= rules.timestamp_after_max_ms
        }
    }
}
