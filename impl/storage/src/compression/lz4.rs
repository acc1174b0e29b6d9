//! The subset of the LZ4 frame format that Kafka's `Lz4BlockInputStream` reads.
//!
//! No library's frame decoder matches it: Kafka requires independent blocks and an end mark, but ignores the content size,
//! the content checksum and everything after the first frame.

use std::io::{self, Read, Write};

use lz4::liblz4::BlockChecksum;
use lz4::{BlockMode, BlockSize, ContentChecksum, EncoderBuilder};
use twox_hash::XxHash32;

use super::blocks::{BlockReader, Blocks, Strictness, corrupt, front, take, take_array};

/// Kafka uses the fast compressor for this level, and the high-compression one for all others.
pub(super) const DEFAULT_LEVEL: i32 = 9;

const MAGIC: u32 = 0x184d_2204;
const VERSION_AND_RESERVED: u8 = 0b1100_0011;
const VERSION_1: u8 = 0b0100_0000;
const INDEPENDENT_BLOCKS: u8 = 1 << 5;
const BLOCK_CHECKSUM: u8 = 1 << 4;
const CONTENT_SIZE: u8 = 1 << 3;
const CONTENT_CHECKSUM: u8 = 1 << 2;
const UNCOMPRESSED_BLOCK: u32 = 1 << 31;
/// One input byte extends a match by at most this much.
const MAX_EXPANSION: usize = 255;

struct Frame<'a> {
    input: &'a [u8],
    flags: u8,
    max_block_bytes: usize,
    strictness: Strictness,
}

pub(super) fn decoder(frame: &[u8], strictness: Strictness) -> io::Result<Box<dyn Read + '_>> {
    let mut input = frame;
    if u32::from_le_bytes(take_array(&mut input)?) != MAGIC {
        return Err(corrupt("wrong magic number"));
    }
    let has_size = input.first().is_some_and(|flags| flags & CONTENT_SIZE != 0);
    let descriptor = take(&mut input, if has_size { 10 } else { 2 })?;
    if take_array(&mut input)? != [(XxHash32::oneshot(0, descriptor) >> 8) as u8] {
        return Err(corrupt("frame descriptor checksum mismatch"));
    }
    let (flags, block_size) = (descriptor[0], descriptor[1]);
    if flags & VERSION_AND_RESERVED != VERSION_1 || ![0x40, 0x50, 0x60, 0x70].contains(&block_size)
    {
        return Err(corrupt("unsupported frame descriptor"));
    }
    if flags & INDEPENDENT_BLOCKS == 0 {
        return match strictness {
            Strictness::Kafka => Err(corrupt(
                "Kafka consumers cannot read linked blocks; use independent blocks",
            )),
            Strictness::Lenient => Ok(Box::new(lz4::Decoder::new(frame)?)),
        };
    }
    let max_block_bytes = 1 << (8 + 2 * (block_size >> 4));
    Ok(Box::new(BlockReader::new(Frame {
        input,
        flags,
        max_block_bytes,
        strictness,
    })))
}

impl Blocks for Frame<'_> {
    fn next_block(&mut self, buffer: &mut Vec<u8>) -> io::Result<Option<usize>> {
        let input = &mut self.input;
        let header = match (take_array(input), self.strictness) {
            (Ok(header), _) => u32::from_le_bytes(header),
            (Err(_), Strictness::Kafka) => return Err(corrupt("the frame has no end mark")),
            (Err(_), Strictness::Lenient) => return Ok(None),
        };
        let size = (header & !UNCOMPRESSED_BLOCK) as usize;
        if size == 0 {
            if self.flags & CONTENT_CHECKSUM != 0 {
                take(input, 4)?;
            }
            return Ok(None);
        }
        if size > self.max_block_bytes {
            return Err(corrupt("a block exceeds the frame's maximum block size"));
        }
        let block = take(input, size)?;
        if self.flags & BLOCK_CHECKSUM != 0
            && take_array(input)? != XxHash32::oneshot(0, block).to_le_bytes()
        {
            return Err(corrupt("block checksum mismatch"));
        }
        if header & UNCOMPRESSED_BLOCK != 0 {
            front(buffer, size).copy_from_slice(block);
            return Ok(Some(size));
        }
        let capacity = self.max_block_bytes.min(size * MAX_EXPANSION);
        lz4::block::decompress_to_buffer(block, Some(capacity as i32), front(buffer, capacity))
            .map(Some)
    }
}

pub(super) fn encoder<W: Write>(output: W, level: i32) -> io::Result<lz4::Encoder<W>> {
    let level = if level == DEFAULT_LEVEL {
        0
    } else {
        level.max(2)
    };
    EncoderBuilder::new()
        .block_size(BlockSize::Max64KB)
        .block_mode(BlockMode::Independent)
        .block_checksum(BlockChecksum::NoBlockChecksum)
        .checksum(ContentChecksum::NoChecksum)
        .level(level.cast_unsigned())
        .build(output)
}
