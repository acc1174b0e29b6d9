//! Compression in the Produce path. The codecs are in [`fencepost_storage::compression`].

use bytes::Bytes;
use fencepost::batch::{Codecs, Compression};
use fencepost::partition::CompressionRules;
use fencepost_storage::Config;
use fencepost_storage::compression::{KafkaCodecs, Levels};

/// A topic's `compression.*` configs and `max.decompressed.message.bytes`.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CompressionConfig {
    pub(crate) rules: CompressionRules,
    pub(crate) levels: Levels,
}

impl CompressionConfig {
    pub(crate) fn new(topic: &Config, defaults: &Config) -> Self {
        let value = |name: &str| Some(topic.get(name).or_else(|| defaults.get(name))?.trim());
        let level = |name| value(name)?.parse().ok();
        let Self {
            mut rules,
            mut levels,
        } = Self::default();
        rules.codec = match value("compression.type") {
            Some("uncompressed") => Some(Compression::None),
            Some("gzip") => Some(Compression::Gzip),
            Some("snappy") => Some(Compression::Snappy),
            Some("lz4") => Some(Compression::Lz4),
            Some("zstd") => Some(Compression::Zstd),
            Some(_) | None => None,
        };
        let limit = value("max.decompressed.message.bytes").and_then(|it| it.parse().ok());
        rules.max_record_bytes = limit.unwrap_or(rules.max_record_bytes);
        levels.gzip = level("compression.gzip.level").unwrap_or(levels.gzip);
        levels.lz4 = level("compression.lz4.level").unwrap_or(levels.lz4);
        levels.zstd = level("compression.zstd.level").unwrap_or(levels.zstd);
        Self { rules, levels }
    }
}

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
