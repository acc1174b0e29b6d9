//! Validates the records of a batch while they are decompressed. Values and headers are never buffered.

use std::io::BufRead;

use super::codecs::{Codecs, StreamError, buffered};
use super::cursor::Cursor;
use super::error::BatchError;
use super::header::{Compression, HEADER_LEN};
use super::record_batch::RecordBatch;
use crate::types::{Offset, Timestamp};

/// A record without its key, value and headers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RecordSummary {
    /// Its index in the batch.
    pub index: i32,
    /// Its offset; `None` if the offset delta is outside the batch's range.
    pub offset: Option<Offset>,
    /// Its timestamp.
    pub timestamp: Timestamp,
    /// Whether the key is non-null.
    pub has_key: bool,
    /// Whether the value is non-null.
    pub has_value: bool,
}

#[derive(Clone, Copy)]
struct Options {
    max_record_bytes: usize,
    reads_keys: bool,
}

impl RecordBatch {
    /// Visits every record in constant memory. As in Kafka, `max_record_bytes` applies to compressed batches only.
    ///
    /// # Errors
    /// The first [`StreamError`]; the records before it have been visited.
    pub fn visit_records(
        &self,
        codecs: &dyn Codecs,
        max_record_bytes: usize,
        mut visit: impl FnMut(RecordSummary),
    ) -> Result<(), StreamError> {
        let options = Options {
            max_record_bytes,
            reads_keys: false,
        };
        self.visit(codecs, options, |record, _| visit(record))
    }

    /// Visits every record with its key, buffering one key at a time.
    ///
    /// # Errors
    /// As [`Self::visit_records`].
    pub fn visit_keys(
        &self,
        codecs: &dyn Codecs,
        mut visit: impl FnMut(RecordSummary, Option<&[u8]>),
    ) -> Result<(), StreamError> {
        let options = Options {
            max_record_bytes: usize::MAX,
            reads_keys: true,
        };
        self.visit(codecs, options, |record, key| {
            visit(record, record.has_key.then_some(key))
        })
    }

    fn visit(
        &self,
        codecs: &dyn Codecs,
        mut options: Options,
        visit: impl FnMut(RecordSummary, &[u8]),
    ) -> Result<(), StreamError> {
        let (codec, payload) = (self.header().compression, &self.bytes()[HEADER_LEN..]);
        if self.header().record_count == 0 {
            return Ok(());
        }
        if codec == Compression::None {
            options.max_record_bytes = usize::MAX;
            return self.visit_stream(payload, options, visit);
        }
        self.visit_stream(buffered(codecs.decoder(codec, payload)?), options, visit)
    }

    fn visit_stream(
        &self,
        mut input: impl BufRead,
        options: Options,
        mut visit: impl FnMut(RecordSummary, &[u8]),
    ) -> Result<(), StreamError> {
        let header = self.header();
        let append_time = self.has_append_time().then_some(header.max_timestamp);
        let mut key = Vec::new();
        for index in 0..header.record_count {
            let mut cursor = Cursor::begin(&mut input, index)?;
            let (bytes, limit) = (cursor.remaining(), options.max_record_bytes);
            if bytes > limit {
                return Err(StreamError::RecordTooLarge {
                    index,
                    bytes,
                    limit,
                });
            }
            let prefix = cursor.prefix()?;
            key.clear();
            let has_key = match options.reads_keys {
                true => cursor.field(&mut key)?,
                false => cursor.skip_field()?,
            };
            let has_value = cursor.skip_field()?;
            skip_headers(cursor)?;
            let offset = header.base_offset.plus(prefix.offset_delta.into());
            let create_time = header.base_timestamp.plus_millis(prefix.timestamp_delta);
            let record = RecordSummary {
                index,
                offset: offset.filter(|_| prefix.offset_delta <= header.last_offset_delta),
                timestamp: append_time.unwrap_or(create_time),
                has_key,
                has_value,
            };
            visit(record, &key);
        }
        // Reading to the end also makes the decoder verify its trailer.
        match input.fill_buf()?.is_empty() {
            true => Ok(()),
            false => Err(BatchError::TrailingBytes.into()),
        }
    }
}

/// Headers have non-null keys and fill the rest of the record.
fn skip_headers(mut cursor: Cursor<'_, impl BufRead>) -> Result<(), StreamError> {
    for _ in 0..cursor.length()? {
        if !cursor.skip_field()? {
            return Err(cursor.malformed());
        }
        cursor.skip_field()?;
    }
    match cursor.remaining() {
        0 => Ok(()),
        1.. => Err(cursor.malformed()),
    }
}
