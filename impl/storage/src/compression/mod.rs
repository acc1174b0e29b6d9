//! Kafka's four compression codecs, for validating produced batches and for compacting stored ones.
//!
//! Decoders stream. Their memory is the codec's window: 32 KiB for gzip, at most 4 MiB for lz4 and 128 MiB for zstd, and
//! one block for snappy, which expands at most 22-fold.

mod blocks;
mod gzip;
mod lz4;
mod snappy;
#[cfg(test)]
pub(crate) mod tests;
mod zstd;

use std::cell::Cell;
use std::io::{self, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

use fencepost::batch::{Codecs, Compression, Encoder};

use blocks::{Strictness, corrupt};

/// The largest decompressed size of one batch.
const MAX_BATCH_BYTES: u64 = 256 << 20;
/// The most bytes decompressed for one Produce request. A recompressed batch is decoded twice.
const MAX_REQUEST_BYTES: u64 = 1 << 30;

/// Compression levels. The defaults are Kafka's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Levels {
    /// `compression.gzip.level`.
    pub gzip: i32,
    /// `compression.lz4.level`.
    pub lz4: i32,
    /// `compression.zstd.level`.
    pub zstd: i32,
}

impl Default for Levels {
    fn default() -> Self {
        Self {
            gzip: -1,
            lz4: lz4::DEFAULT_LEVEL,
            zstd: 3,
        }
    }
}

/// gzip, snappy, lz4 and zstd in Kafka's framing.
#[derive(Debug)]
pub struct KafkaCodecs {
    strictness: Strictness,
    levels: Levels,
    /// Bytes that all decoders together may still produce.
    budget: Cell<u64>,
}

impl KafkaCodecs {
    /// For the batches of one Produce request: accepts the streams that Kafka accepts, and decompresses at most 256 MiB
    /// per batch and 1 GiB in total.
    #[must_use]
    pub fn for_request() -> Self {
        Self {
            strictness: Strictness::Kafka,
            levels: Levels::default(),
            budget: Cell::new(MAX_REQUEST_BYTES),
        }
    }

    /// For batches in a log: has no total limit, and also reads the framing errors that earlier releases accepted.
    #[must_use]
    pub fn for_log() -> Self {
        Self {
            strictness: Strictness::Lenient,
            levels: Levels::default(),
            budget: Cell::new(u64::MAX),
        }
    }

    /// Sets the levels of subsequent encoders.
    pub fn set_levels(&mut self, levels: Levels) {
        self.levels = levels;
    }
}

impl Codecs for KafkaCodecs {
    fn decoder<'a>(
        &'a self,
        codec: Compression,
        input: &'a [u8],
    ) -> io::Result<Box<dyn Read + 'a>> {
        if self.budget.get() == 0 {
            return Err(too_large("request", MAX_REQUEST_BYTES));
        }
        let decoder = guarded(codec, || -> io::Result<Box<dyn Read + 'a>> {
            Ok(match codec {
                Compression::None => Box::new(input),
                Compression::Gzip => Box::new(gzip::Decoder::new(input)),
                Compression::Snappy => Box::new(snappy::decoder(input, MAX_BATCH_BYTES)),
                Compression::Lz4 => lz4::decoder(input, self.strictness)?,
                Compression::Zstd => zstd::decoder(input, self.strictness)?,
            })
        })?;
        Ok(Box::new(Metered {
            codec,
            decoder,
            produced: 0,
            budget: &self.budget,
        }))
    }

    fn encoder<'a>(
        &self,
        codec: Compression,
        output: &'a mut dyn Write,
    ) -> io::Result<Box<dyn Encoder + 'a>> {
        Ok(match codec {
            Compression::None => finishing(output, |_| Ok(())),
            Compression::Gzip => finishing(gzip::encoder(output, self.levels.gzip), |it| {
                it.finish().map(drop)
            }),
            Compression::Snappy => finishing(snappy::Encoder::new(output)?, |_| Ok(())),
            Compression::Lz4 => {
                finishing(lz4::encoder(output, self.levels.lz4)?, |it| it.finish().1)
            }
            Compression::Zstd => finishing(zstd::encoder(output, self.levels.zstd)?, |it| {
                it.finish().map(drop)
            }),
        })
    }
}

/// Enforces the size limits on a decoder.
struct Metered<'a> {
    codec: Compression,
    decoder: Box<dyn Read + 'a>,
    produced: u64,
    budget: &'a Cell<u64>,
}

impl Read for Metered<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let count = guarded(self.codec, || self.decoder.read(into))?;
        self.produced += count as u64;
        let budget = self.budget.get().checked_sub(count as u64);
        self.budget.set(budget.unwrap_or(0));
        if self.produced > MAX_BATCH_BYTES {
            return Err(too_large("batch", MAX_BATCH_BYTES));
        }
        budget
            .map(|_| count)
            .ok_or_else(|| too_large("request", MAX_REQUEST_BYTES))
    }
}

fn too_large(scope: &str, limit: u64) -> io::Error {
    corrupt(format!(
        "the {scope} decompresses to more than the broker's limit of {} MiB",
        limit >> 20
    ))
}

/// Names the codec in errors, and treats a library's panic on untrusted input as corruption.
fn guarded<T>(codec: Compression, decode: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let result = catch_unwind(AssertUnwindSafe(decode));
    result
        .unwrap_or_else(|_| Err(corrupt("the decoder panicked")))
        .map_err(|error| {
            let kind = match zstd::is_out_of_memory(&error) {
                true => io::ErrorKind::OutOfMemory,
                false => io::ErrorKind::InvalidData,
            };
            let codec = format!("{codec:?}").to_lowercase();
            io::Error::new(
                kind,
                format!("cannot decompress the {codec} batch: {error}"),
            )
        })
}

/// A library's encoder, with the call that writes its trailer.
struct Finishing<W>(W, fn(W) -> io::Result<()>);

fn finishing<'a, W: Write + 'a>(
    writer: W,
    finish: fn(W) -> io::Result<()>,
) -> Box<dyn Encoder + 'a> {
    Box::new(Finishing(writer, finish))
}

impl<W: Write> Write for Finishing<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl<W: Write> Encoder for Finishing<W> {
    fn finish(self: Box<Self>) -> io::Result<()> {
        (self.1)(self.0)
    }
}
