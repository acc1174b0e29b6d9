//! The options of a data directory.

/// When a write may be acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fsync {
    /// After the fsync of its group. Acknowledged writes survive power loss.
    Group,
    /// After it reaches the page cache. Acknowledged writes survive a process crash. Metadata is still fsynced, and so are
    /// topics that set `flush.messages` or `flush.ms`.
    Never,
}

/// Settings of a data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Options {
    /// When a write may be acknowledged.
    pub fsync: Fsync,
    /// The size at which a journal file rolls.
    pub journal_file_bytes: u64,
    /// The default `segment.bytes`.
    pub segment_bytes: u64,
    /// The default `segment.ms`.
    pub segment_ms: i64,
    /// The default `retention.ms`; negative for no limit.
    pub retention_ms: i64,
    /// The default `retention.bytes`; negative for no limit.
    pub retention_bytes: i64,
    /// `producer.id.expiration.ms`.
    pub producer_expiration_ms: i64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            fsync: Fsync::Group,
            journal_file_bytes: 64 << 20,
            segment_bytes: 1 << 30,
            segment_ms: 7 * 86_400_000,
            retention_ms: 7 * 86_400_000,
            retention_bytes: -1,
            producer_expiration_ms: 86_400_000,
        }
    }
}
