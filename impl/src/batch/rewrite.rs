//! Re-encodes a batch for compaction or recompression, streaming from a decoder to an encoder.

use std::io::{self, BufRead, BufWriter, Write};

use super::codecs::{Codecs, StreamError, buffered};
use super::cursor::Cursor;
use super::header::{
    BASE_TIMESTAMP_AT, COMPRESSION_MASK, CRC_AT, CRC_COVERS_FROM, Compression, DELETE_HORIZON_BIT,
    HEADER_LEN, LOG_OVERHEAD, MAX_TIMESTAMP_AT, RECORD_COUNT_AT,
};
use super::record_batch::RecordBatch;
use crate::types::Timestamp;
use crate::varint::{put_i32, put_i64};

/// Changes to one batch. The offset range, producer and sequences always stay, even if no record does.
///
/// Keys, values and headers are copied unchecked: validate them first with [`RecordBatch::visit_records`].
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct Rewrite<'a> {
    batch: &'a RecordBatch,
    codec: Compression,
    retained: Option<&'a [bool]>,
    delete_horizon: Option<Timestamp>,
    renumbers: bool,
    max_bytes: usize,
}

/// Header fields that depend on the retained records.
#[derive(Default)]
struct Totals {
    count: i32,
    max_timestamp: Option<Timestamp>,
}

impl<'a> Rewrite<'a> {
    /// Changes nothing yet.
    pub fn of(batch: &'a RecordBatch) -> Self {
        Self {
            batch,
            codec: batch.header().compression,
            retained: None,
            delete_horizon: None,
            renumbers: false,
            max_bytes: i32::MAX as usize,
        }
    }

    /// Compresses with this codec.
    pub fn codec(mut self, codec: Compression) -> Self {
        self.codec = codec;
        self
    }

    /// Keeps the records whose index is `true` in `retained`; an empty slice keeps none.
    pub fn retain(mut self, retained: &'a [bool]) -> Self {
        self.retained = Some(retained);
        self
    }

    /// Sets the delete horizon (KIP-534). Records keep their timestamps.
    pub fn delete_horizon(mut self, horizon: Timestamp) -> Self {
        self.delete_horizon = Some(horizon);
        self
    }

    /// Assigns consecutive offset deltas.
    pub(crate) fn renumber(mut self) -> Self {
        self.renumbers = true;
        self
    }

    /// Fails as soon as the result exceeds this size.
    pub(crate) fn max_bytes(mut self, max_bytes: usize) -> Self {
        self.max_bytes = self.max_bytes.min(max_bytes);
        self
    }

    /// Writes the new batch.
    ///
    /// # Errors
    /// The records cannot be decoded, or the result is too large.
    pub fn write(mut self, codecs: &dyn Codecs) -> Result<RecordBatch, StreamError> {
        let mut out = Bounded {
            bytes: self.batch.bytes()[..HEADER_LEN].to_vec(),
            limit: self.max_bytes,
            has_overflowed: false,
        };
        let totals = if self.retained.is_some_and(|it| !it.contains(&true)) {
            // As in Kafka, an empty batch is a bare header.
            self.codec = Compression::None;
            Ok(Totals::default())
        } else {
            self.encode(codecs, &mut out)
        };
        if out.has_overflowed {
            return Err(StreamError::BatchTooLarge(self.max_bytes));
        }
        self.seal(out.bytes, &totals?)
    }

    fn encode(&self, codecs: &dyn Codecs, out: &mut Bounded) -> Result<Totals, StreamError> {
        if self.codec == Compression::None {
            return self.decode(codecs, out);
        }
        let mut out = BufWriter::with_capacity(32 << 10, codecs.encoder(self.codec, out)?);
        let totals = self.decode(codecs, &mut out)?;
        out.into_inner().map_err(io::Error::from)?.finish()?;
        Ok(totals)
    }

    fn decode(&self, codecs: &dyn Codecs, out: &mut impl Write) -> Result<Totals, StreamError> {
        let (codec, payload) = (
            self.batch.header().compression,
            &self.batch.bytes()[HEADER_LEN..],
        );
        if codec == Compression::None {
            return self.copy_records(payload, out);
        }
        self.copy_records(buffered(codecs.decoder(codec, payload)?), out)
    }

    fn copy_records(
        &self,
        mut input: impl BufRead,
        out: &mut impl Write,
    ) -> Result<Totals, StreamError> {
        let header = self.batch.header();
        let mut totals = Totals::default();
        let (mut length, mut fields) = (Vec::new(), Vec::new());
        for index in 0..header.record_count {
            let mut cursor = Cursor::begin(&mut input, index)?;
            if self
                .retained
                .is_some_and(|it| it.get(index as usize) != Some(&true))
            {
                cursor.copy(cursor.remaining(), &mut io::sink())?;
                continue;
            }
            let mut prefix = cursor.prefix()?;
            let timestamp = header.base_timestamp.plus_millis(prefix.timestamp_delta);
            if let Some(horizon) = self.delete_horizon {
                prefix.timestamp_delta = timestamp.millis_since(horizon);
            }
            if self.renumbers {
                prefix.offset_delta = index;
            }
            fields.clear();
            fields.push(prefix.attributes);
            put_i64(&mut fields, prefix.timestamp_delta);
            put_i32(&mut fields, prefix.offset_delta);
            let size = i32::try_from(fields.len() + cursor.remaining());
            length.clear();
            put_i32(&mut length, size.map_err(|_| cursor.malformed())?);
            out.write_all(&length)?;
            out.write_all(&fields)?;
            cursor.copy(cursor.remaining(), out)?;
            totals.count += 1;
            totals.max_timestamp = totals.max_timestamp.max(Some(timestamp));
        }
        Ok(totals)
    }

    /// Updates the header in front of the new records.
    fn seal(&self, mut out: Vec<u8>, totals: &Totals) -> Result<RecordBatch, StreamError> {
        let length = (out.len() - LOG_OVERHEAD) as i32;
        let mut attributes = out[CRC_COVERS_FROM + 1] & !(COMPRESSION_MASK as u8) | self.codec.id();
        let mut set = |at: usize, bytes: &[u8]| out[at..at + bytes.len()].copy_from_slice(bytes);
        set(LOG_OVERHEAD - 4, &length.to_be_bytes());
        set(RECORD_COUNT_AT, &totals.count.to_be_bytes());
        if let Some(horizon) = self.delete_horizon {
            attributes |= DELETE_HORIZON_BIT;
            set(BASE_TIMESTAMP_AT, &horizon.as_millis().to_be_bytes());
        }
        set(CRC_COVERS_FROM + 1, &[attributes]);
        if let Some(latest) = totals.max_timestamp
            && totals.count < self.batch.header().record_count
            && !self.batch.has_append_time()
        {
            set(MAX_TIMESTAMP_AT, &latest.as_millis().to_be_bytes());
        }
        let crc = crc32c::crc32c(&out[CRC_COVERS_FROM..]);
        out[CRC_AT..CRC_COVERS_FROM].copy_from_slice(&crc.to_be_bytes());
        out.shrink_to_fit();
        Ok(RecordBatch::parse(out.into())?)
    }
}

/// A buffer that rejects writes past its limit.
struct Bounded {
    bytes: Vec<u8>,
    limit: usize,
    has_overflowed: bool,
}

impl Write for Bounded {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.has_overflowed |= self.bytes.len() + bytes.len() > self.limit;
        match self.has_overflowed {
            true => Err(io::ErrorKind::FileTooLarge.into()),
            false => self.bytes.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
