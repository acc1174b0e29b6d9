//! Snappy as snappy-java reads it: one raw block (librdkafka), or concatenated xerial streams (Java).

use std::io::{self, Read, Write};

use super::blocks::{BlockReader, Blocks, corrupt, front, take, take_array};

const MAGIC: &[u8] = b"\x82SNAPPY\0";
/// The magic, the version and the oldest compatible version.
const HEADER: &[u8; 16] = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
const BLOCK_BYTES: usize = 32 << 10;
/// The densest element copies 64 bytes and takes 3.
const MAX_EXPANSION: usize = 22;

struct Stream<'a> {
    input: &'a [u8],
    is_framed: bool,

    max_block_bytes: u64,
}

pub(super) fn decoder(input: &[u8], max_block_bytes: u64) -> impl Read {
    let is_framed = input.starts_with(MAGIC);
    BlockReader::new(Stream {
        input,
        is_framed,
        max_block_bytes,
    })
}

impl<'a> Stream<'a> {
    fn next_compressed(&mut self) -> io::Result<Option<&'a [u8]>> {
        let input = &mut self.input;
        if !self.is_framed {
            return Ok(Some(std::mem::take(input)).filter(|it| !it.is_empty()));
        }
        while input.starts_with(MAGIC) {
            take(input, HEADER.len())?;
        }
        // snappy-java treats an incomplete length as the end of the stream.
        let length = take_array(input).ok().map(u32::from_be_bytes);
        length
            .map(|length| take(input, length as usize))
            .transpose()
    }
}

impl Blocks for Stream<'_> {
    fn next_block(&mut self, buffer: &mut Vec<u8>) -> io::Result<Option<usize>> {
        let Some(block) = self.next_compressed()? else {
            return Ok(None);
        };
        let (size, length) = (block.len(), snap::raw::decompress_len(block)?);
        if length / MAX_EXPANSION > size || length as u64 > self.max_block_bytes {
            return Err(corrupt(format!(
                "a block of {size} bytes declares {length} decompressed bytes"
            )));
        }
        Ok(Some(
            snap::raw::Decoder::new().decompress(block, front(buffer, length))?,
        ))
    }
}

/// Writes a xerial stream, one block per call: the caller buffers.
pub(super) struct Encoder<W> {
    output: W,
    encoder: snap::raw::Encoder,
}

impl<W: Write> Encoder<W> {
    pub(super) fn new(mut output: W) -> io::Result<Self> {
        output.write_all(HEADER)?;
        Ok(Self {
            output,
            encoder: snap::raw::Encoder::new(),
        })
    }
}

impl<W: Write> Write for Encoder<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = bytes.len().min(BLOCK_BYTES);
        let block = self.encoder.compress_vec(&bytes[..count])?;
        self.output.write_all(&(block.len() as u32).to_be_bytes())?;
        self.output.write_all(&block)?;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}
