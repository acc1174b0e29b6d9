//! The interface to compression libraries. This crate depends on none; `fencepost_storage::compression` implements it.

use std::io::{self, BufRead, Read, Write};

use thiserror::Error;

use super::error::BatchError;
use super::header::Compression;

/// Streaming compression. Neither method is called for [`Compression::None`].
pub trait Codecs {
    /// Returns a reader of the decompressed `input`.
    ///
    /// # Errors
    /// The stream header is invalid, or the codec is unavailable.
    fn decoder<'a>(&'a self, codec: Compression, input: &'a [u8])
    -> io::Result<Box<dyn Read + 'a>>;

    /// Returns a writer that compresses into `output`.
    ///
    /// # Errors
    /// `output` fails, or the codec is unavailable.
    fn encoder<'a>(
        &self,
        codec: Compression,
        output: &'a mut dyn Write,
    ) -> io::Result<Box<dyn Encoder + 'a>>;
}

/// A compressed stream that is being written.
pub trait Encoder: Write {
    /// Writes buffered data and the stream's trailer.
    ///
    /// # Errors
    /// The output fails.
    fn finish(self: Box<Self>) -> io::Result<()>;
}

/// Why the records of a batch cannot be streamed.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum StreamError {
    /// The records are malformed.
    #[error(transparent)]
    Malformed(#[from] BatchError),
    /// The compressed stream is corrupt, or exceeds a limit of the [`Codecs`].
    #[error(transparent)]
    Codec(#[from] io::Error),
    /// A compressed record exceeds `max.decompressed.message.bytes`.
    #[error(
        "record {index} decompresses to {bytes} bytes, more than max.decompressed.message.bytes ({limit})"
    )]
    RecordTooLarge {
        /// The record's index in its batch.
        index: i32,
        /// Its declared size.
        bytes: usize,
        /// The configured limit.
        limit: usize,
    },
    /// The rewritten batch exceeds the given size.
    #[error("the batch exceeds {0} bytes after recompression")]
    BatchTooLarge(usize),
}

impl StreamError {
    /// The closest [`BatchError`].
    pub(crate) fn batch_error(&self) -> BatchError {
        match self {
            Self::Malformed(error) => *error,
            Self::Codec(_) | Self::RecordTooLarge { .. } => BatchError::Compressed,
            Self::BatchTooLarge(_) => BatchError::Length(i32::MAX),
        }
    }
}

/// Buffers a decoder, because record fields are read a byte at a time.
pub(super) fn buffered(decoder: impl Read) -> impl BufRead {
    io::BufReader::with_capacity(32 << 10, decoder)
}
