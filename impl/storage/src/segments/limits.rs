//! The topic configs that segment files obey.

use fencepost::types::Timestamp;

/// When a segment rolls, and how it is indexed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SegmentLimits {
    /// `segment.bytes`.
    pub(crate) bytes: u64,
    /// `segment.ms`, or `max.compaction.lag.ms` if that is lower in a compacted topic.
    pub(crate) ms: i64,
    /// `retention.ms`, if the topic deletes records by their age.
    pub(crate) retention_ms: Option<i64>,
    /// `segment.jitter.ms`.
    pub(crate) jitter_ms: i64,
    /// `segment.index.bytes`.
    pub(crate) index_bytes: u64,
    /// `index.interval.bytes`.
    pub(crate) index_interval: u64,
    /// `producer.id.expiration.ms`.
    pub(crate) producer_expiration_ms: i64,
    /// `producer.id.expiration.check.interval.ms`.
    pub(crate) producer_check_ms: i64,
    /// `preallocate`.
    pub(crate) preallocate: bool,
}

/// When a log is compacted, and how long tombstones stay.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CompactionLimits {
    pub(crate) segments: SegmentLimits,
    /// `delete.retention.ms`.
    pub(crate) delete_retention_ms: i64,
    /// `min.compaction.lag.ms`.
    pub(crate) min_lag_ms: i64,
    /// `max.compaction.lag.ms` (KIP-354).
    pub(crate) max_lag_ms: i64,
    /// `min.cleanable.dirty.ratio`.
    pub(crate) min_dirty_ratio: f64,
    /// `log.cleaner.dedupe.buffer.size`.
    pub(crate) key_bytes: usize,
    pub(crate) now: Timestamp,
}
