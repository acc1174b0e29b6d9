//! Reads the records of a possibly compressed batch, using the caller's codecs.

use std::io::{self, Read, Write};

use bytes::Bytes;

use super::codecs::{Codecs, Encoder};
use super::error::BatchError;
use super::header::{Compression, HEADER_LEN};
use super::record::Records;
use super::record_batch::RecordBatch;

/// Decompresses; the codec is never [`Compression::None`]. Returns `None` if the input is corrupt or exceeds the caller's
/// memory limit.
pub type Decompress<'a> = &'a dyn Fn(Compression, &[u8]) -> Option<Bytes>;

/// A decompressor that rejects every compressed batch.
#[must_use]
pub fn no_codecs(_compression: Compression, _records: &[u8]) -> Option<Bytes> {
    None
}

/// Adapts a [`Decompress`] function to [`Codecs`].
pub(crate) struct DecodeOnly<'a>(pub(crate) Decompress<'a>);

impl Codecs for DecodeOnly<'_> {
    fn decoder<'a>(
        &'a self,
        codec: Compression,
        input: &'a [u8],
    ) -> io::Result<Box<dyn Read + 'a>> {
        let plain = (self.0)(codec, input).ok_or(io::ErrorKind::InvalidData)?;
        Ok(Box::new(io::Cursor::new(plain)))
    }

    fn encoder<'a>(
        &self,
        _: Compression,
        _: &'a mut dyn Write,
    ) -> io::Result<Box<dyn Encoder + 'a>> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// The decompressed records of a batch.
#[derive(Clone, Debug)]
pub struct OpenedRecords<'a> {
    batch: &'a RecordBatch,
    plain: Bytes,
}

impl OpenedRecords<'_> {
    /// The records, in order. Iteration ends after an error.
    #[must_use]
    pub fn iter(&self) -> Records<'_> {
        self.batch.records_in(&self.plain)
    }
}

impl RecordBatch {
    /// The records, whether they are compressed or not.
    ///
    /// # Errors
    /// [`BatchError::Compressed`] if `decompress` fails.
    pub fn open(&self, decompress: Decompress<'_>) -> Result<OpenedRecords<'_>, BatchError> {
        let compression = self.header().compression;
        let stored = self.bytes().slice(HEADER_LEN..);
        let plain = match compression {
            Compression::None => Some(stored),
            Compression::Gzip | Compression::Snappy | Compression::Lz4 | Compression::Zstd => {
                decompress(compression, &stored)
            }
        };
        Ok(OpenedRecords {
            batch: self,
            plain: plain.ok_or(BatchError::Compressed)?,
        })
    }
}
