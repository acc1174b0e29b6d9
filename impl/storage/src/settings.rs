//! Resolves the topic configs that storage obeys: the topic's value, else the broker's default, else Kafka's.

use std::str::FromStr;

use fencepost::types::Timestamp;
use uuid::Uuid;

use crate::metadata::{Config, MetadataImage, PartitionId};
use crate::options::Options;
use crate::segments::{CompactionLimits, SegmentLimits};

/// The topic ID of the broker's metadata log.
pub const METADATA_TOPIC_ID: Uuid = Uuid::from_u128(1);
/// A config of that topic with this prefix overrides the broker's default for all topics. Such defaults are journaled, so they apply
/// during recovery and on every replica.
pub const DYNAMIC_DEFAULT_PREFIX: &str = "default.";

/// The broker-wide settings.
#[derive(Clone, Debug)]
pub(crate) struct Defaults {
    pub(crate) options: Options,
    /// By topic config name. These take precedence over `options`.
    pub(crate) config: Config,
    /// `producer.id.expiration.check.interval.ms`.
    pub(crate) producer_check_ms: i64,
}

impl Defaults {
    pub(crate) fn of<'a>(&'a self, image: &'a MetadataImage, at: PartitionId) -> Settings<'a> {
        let config = |id| image.topics.get(&id).map(|topic| &topic.config);
        self.with(config(at.topic), config(METADATA_TOPIC_ID))
    }

    pub(crate) fn with<'a>(
        &'a self,
        config: Option<&'a Config>,
        dynamic: Option<&'a Config>,
    ) -> Settings<'a> {
        Settings {
            defaults: self,
            dynamic,
            config,
        }
    }
}

/// The effective settings of one topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings<'a> {
    defaults: &'a Defaults,
    /// The configs of the metadata topic.
    dynamic: Option<&'a Config>,
    config: Option<&'a Config>,
}

fn parse<T: FromStr>(config: &Config, name: &str) -> Option<T> {
    config.get(name)?.trim().parse().ok()
}

impl Settings<'_> {
    fn of_topic<T: FromStr>(&self, name: &str) -> Option<T> {
        parse(self.config?, name)
    }

    fn get<T: FromStr>(&self, name: &str) -> Option<T> {
        self.of_topic(name).or_else(|| self.of_broker(name))
    }

    fn of_broker<T: FromStr>(&self, name: &str) -> Option<T> {
        let dynamic = self
            .dynamic
            .and_then(|it| parse(it, &[DYNAMIC_DEFAULT_PREFIX, name].concat()));
        dynamic.or_else(|| parse(&self.defaults.config, name))
    }

    fn has_policy(&self, policy: &str) -> Option<bool> {
        let policies: String = self.get("cleanup.policy")?;
        Some(policies.split(',').any(|it| it.trim() == policy))
    }

    pub(crate) fn deletes(&self) -> bool {
        self.has_policy("delete").unwrap_or(true)
    }

    pub(crate) fn compacts(&self) -> bool {
        self.has_policy("compact").unwrap_or(false)
    }

    /// `None` if unlimited.
    pub(crate) fn retention_ms(&self) -> Option<i64> {
        let ms = self
            .get("retention.ms")
            .unwrap_or(self.defaults.options.retention_ms);
        (ms >= 0).then_some(ms)
    }

    /// `None` if unlimited.
    pub(crate) fn retention_bytes(&self) -> Option<u64> {
        let bytes = self.get("retention.bytes");
        u64::try_from(bytes.unwrap_or(self.defaults.options.retention_bytes)).ok()
    }

    /// `None` if unlimited.
    pub(crate) fn flush_messages(&self) -> Option<u64> {
        self.get("flush.messages")
            .filter(|it| *it < i64::MAX as u64)
    }

    /// `None` if unlimited.
    pub(crate) fn flush_ms(&self) -> Option<u64> {
        self.get("flush.ms").filter(|it| *it < i64::MAX as u64)
    }

    /// When to remove a file that is deleted `now`. `None` without a delay.
    pub(crate) fn file_removal_time(&self, now: Timestamp) -> Option<Timestamp> {
        let delay_ms = self.get("file.delete.delay.ms").filter(|it| *it > 0)?;
        Some(now.plus_millis(delay_ms))
    }

    fn max_compaction_lag_ms(&self) -> i64 {
        self.get("max.compaction.lag.ms").unwrap_or(i64::MAX)
    }

    pub(crate) fn segments(&self) -> SegmentLimits {
        let options = &self.defaults.options;
        let mut ms = self.get("segment.ms").unwrap_or(options.segment_ms);
        if self.compacts() {
            ms = ms.min(self.max_compaction_lag_ms());
        }
        let bytes = self
            .get("internal.segment.bytes")
            .or_else(|| self.get("segment.bytes"));
        SegmentLimits {
            bytes: bytes.unwrap_or(options.segment_bytes),
            ms,
            retention_ms: self.retention_ms().filter(|_| self.deletes()),
            jitter_ms: self.get("segment.jitter.ms").unwrap_or(0),
            index_bytes: self.get("segment.index.bytes").unwrap_or(10 << 20),
            index_interval: self.get("index.interval.bytes").unwrap_or(4096),
            producer_expiration_ms: options.producer_expiration_ms,
            producer_check_ms: self.defaults.producer_check_ms,
            preallocate: self.get("preallocate").unwrap_or(false),
        }
    }

    pub(crate) fn compaction(&self, now: Timestamp, key_bytes: usize) -> CompactionLimits {
        CompactionLimits {
            segments: self.segments(),
            delete_retention_ms: self.get("delete.retention.ms").unwrap_or(86_400_000),
            min_lag_ms: self.get("min.compaction.lag.ms").unwrap_or(0),
            max_lag_ms: self.max_compaction_lag_ms(),
            min_dirty_ratio: self.get("min.cleanable.dirty.ratio").unwrap_or(0.5),
            key_bytes,
            now,
        }
    }
}
