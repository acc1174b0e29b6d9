//! gzip as Java's `GZIPInputStream` reads it: any number of members, and bytes after the last one are ignored.

use std::io::{self, Read, Write};

use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;

/// The current member; `None` after the last one.
pub(super) struct Decoder<'a>(Option<GzDecoder<&'a [u8]>>);

impl<'a> Decoder<'a> {
    pub(super) fn new(input: &'a [u8]) -> Self {
        Self(Some(GzDecoder::new(input)))
    }
}

impl Read for Decoder<'_> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let count = member.read(into)?;
            if count > 0 || into.is_empty() {
                return Ok(count);
            }
            let rest = *member.get_ref();
            let next = (!rest.is_empty()).then(|| GzDecoder::new(rest));
            self.0 = next.filter(|next| next.header().is_some());
        }
        Ok(0)
    }
}

/// Level -1 is zlib's default.
pub(super) fn encoder<W: Write>(output: W, level: i32) -> GzEncoder<W> {
    let level = u32::try_from(level.min(9)).map(Compression::new);
    GzEncoder::new(output, level.unwrap_or_default())
}
