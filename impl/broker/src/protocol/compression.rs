//! Compression in the Produce path. The codecs are in [`fencepost_storage::compression`].

use bytes::Bytes;
use fencepost::batch::{Codecs, Compression};
use fencepost_storage::compression::KafkaCodecs;

/// Decompresses the records of a stored batch into memory; `None` if they are corrupt or exceed 256 MiB.
#[must_use]
pub fn decompress(compression: Compression, bytes: &[u8]) -> Option<Bytes> {
    let (codecs, mut plain) = (KafkaCodecs::for_log(), Vec::new());
    codecs
        .decoder(compression, bytes)
        .ok()?
        .read_to_end(&mut plain)
        .ok()?;
    Some(plain.into())
}
