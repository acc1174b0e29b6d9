//! Zstandard through libzstd, as in Kafka: any number of frames, with their checksums verified.

use std::io::{self, BufRead, Cursor, Read, Write};

use zstd::zstd_safe::{CParameter, find_frame_compressed_size};
use zstd::{Decoder, Encoder};

use super::blocks::Strictness;

const MAGIC: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];
/// In the byte after the magic.
const CHECKSUM_FLAG: u8 = 1 << 2;
const CHECKSUM_BYTES: usize = 4;

pub(super) fn decoder(input: &[u8], strictness: Strictness) -> io::Result<Box<dyn Read + '_>> {
    let input = match strictness {
        Strictness::Kafka => Box::new(input),
        Strictness::Lenient => without_first_checksum(complete_frames(input)),
    };
    Ok(Box::new(Decoder::with_buffer(input)?))
}

fn complete_frames(input: &[u8]) -> &[u8] {
    let mut end = 0;
    while let Ok(size @ 1..) = find_frame_compressed_size(&input[end..]) {
        end += size;
    }
    &input[..end]
}

/// The batch's CRC already covers stored bytes.
fn without_first_checksum(input: &[u8]) -> Box<dyn BufRead + '_> {
    if let (Some(mut header), Ok(end)) = (
        input.first_chunk::<5>().copied(),
        find_frame_compressed_size(input),
    ) && header.starts_with(&MAGIC)
        && header[4] & CHECKSUM_FLAG != 0
    {
        header[4] &= !CHECKSUM_FLAG;
        let body = &input[header.len()..end - CHECKSUM_BYTES];
        return Box::new(Cursor::new(header).chain(body).chain(&input[end..]));
    }
    Box::new(input)
}

/// The bindings report libzstd's errors as text only.
pub(super) fn is_out_of_memory(error: &io::Error) -> bool {
    error.to_string().starts_with("Allocation error")
}

pub(super) fn encoder<W: Write>(output: W, level: i32) -> io::Result<Encoder<'static, W>> {
    let mut encoder = Encoder::new(output, level)?;
    if level > 8 {
        // For a stream of unknown length, high levels would allocate hundreds of MiB.
        encoder.set_parameter(CParameter::WindowLog(21))?;
        encoder.set_parameter(CParameter::HashLog(20))?;
        encoder.set_parameter(CParameter::ChainLog(21))?;
    }
    Ok(encoder)
}
