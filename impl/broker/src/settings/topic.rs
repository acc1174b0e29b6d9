//! The topic configs of Kafka 4.4 (`LogConfig`): types, valid values, defaults and broker-level synonyms.
//!
//! `conformance/tests/it/differential/configs.rs` compares this table with a running Kafka.

use fencepost::partition::{RecordRules, TimestampType};
use fencepost_storage::Config;

use super::value::{
    BOOLEAN, Domain, INT_FROM_0, INT_FROM_1, LONG_FROM_0, LONG_FROM_1, Type, integers, items,
};

const MAX_LONG: &str = "9223372036854775807";
/// Kafka's limit on the length of any config value.
const MAX_VALUE_BYTES: usize = i16::MAX as usize;

#[derive(Clone, Copy, Debug)]
pub(crate) struct TopicConfig {
    pub(crate) name: &'static str,
    pub(crate) domain: Domain,
    pub(crate) default: &'static str,
    /// The broker settings that replace the default, highest precedence first.
    pub(super) synonyms: &'static [&'static str],
}

const fn config(
    name: &'static str,
    domain: Domain,
    default: &'static str,
    synonyms: &'static [&'static str],
) -> TopicConfig {
    TopicConfig {
        name,
        domain,
        default,
        synonyms,
    }
}

#[rustfmt::skip]
pub(super) const TOPIC_CONFIGS: &[TopicConfig] = &[
    config("cleanup.policy", CLEANUP_POLICY, "delete", &["log.cleanup.policy"]),
    config("compression.gzip.level", GZIP_LEVEL, "-1", &["compression.gzip.level"]),
    config("compression.lz4.level", LZ4_LEVEL, "9", &["compression.lz4.level"]),
    config("compression.type", COMPRESSION_TYPE, "producer", &["compression.type"]),
    config("compression.zstd.level", ZSTD_LEVEL, "3", &["compression.zstd.level"]),
    config("delete.retention.ms", LONG_FROM_0, "86400000", &["log.cleaner.delete.retention.ms"]),
    config("errors.deadletterqueue.group.enable", BOOLEAN, "false", &[]),
    config("file.delete.delay.ms", LONG_FROM_0, "60000", &["log.segment.delete.delay.ms"]),
    config("flush.messages", LONG_FROM_1, MAX_LONG, &["log.flush.interval.messages"]),
    config("flush.ms", LONG_FROM_0, MAX_LONG, &["log.flush.interval.ms", "log.flush.scheduler.interval.ms"]),
    config("follower.replication.throttled.replicas", REPLICAS, "", &[]),
    config("index.interval.bytes", INT_FROM_0, "4096", &["log.index.interval.bytes"]),
    config("internal.segment.bytes", ANY_INT, "", &[]),
    config("leader.replication.throttled.replicas", REPLICAS, "", &[]),
    config("local.retention.bytes", LOCAL_RETENTION, "-2", &["log.local.retention.bytes"]),
    config("local.retention.ms", LOCAL_RETENTION, "-2", &["log.local.retention.ms"]),
    config("max.compaction.lag.ms", LONG_FROM_1, MAX_LONG, &["log.cleaner.max.compaction.lag.ms"]),
    config("max.decompressed.message.bytes", RECORD_BYTES, "2147483639", &["max.decompressed.message.bytes"]),
    config("max.message.bytes", INT_FROM_0, "1048588", &["message.max.bytes"]),
    config("message.timestamp.after.max.ms", LONG_FROM_0, "3600000", &["log.message.timestamp.after.max.ms"]),
    config("message.timestamp.before.max.ms", LONG_FROM_0, MAX_LONG, &["log.message.timestamp.before.max.ms"]),
    config("message.timestamp.type", TIMESTAMP_TYPE, "CreateTime", &["log.message.timestamp.type"]),
    config("min.cleanable.dirty.ratio", RATIO, "0.5", &["log.cleaner.min.cleanable.ratio"]),
    config("min.compaction.lag.ms", LONG_FROM_0, "0", &["log.cleaner.min.compaction.lag.ms"]),
    config("min.insync.replicas", INT_FROM_1, "1", &["min.insync.replicas"]),
    config("preallocate", BOOLEAN, "false", &["log.preallocate"]),
    config("remote.copy.lag.bytes", COPY_LAG, "-1", &["log.remote.copy.lag.bytes"]),
    config("remote.copy.lag.ms", COPY_LAG, "0", &["log.remote.copy.lag.ms"]),
    config("remote.log.copy.disable", BOOLEAN, "false", &[]),
    config("remote.log.delete.on.disable", BOOLEAN, "false", &[]),
    config("remote.storage.enable", NO_TIERED_STORAGE, "false", &[]),
    config("retention.bytes", RETENTION_BYTES, "-1", &["log.retention.bytes"]),
    config("retention.ms", RETENTION_MS, "604800000", &["log.retention.ms", "log.retention.minutes", "log.retention.hours"]),
    config("segment.bytes", SEGMENT_BYTES, "1073741824", &["log.segment.bytes"]),
    config("segment.index.bytes", INDEX_BYTES, "10485760", &["log.index.size.max.bytes"]),
    config("segment.jitter.ms", LONG_FROM_0, "0", &["log.roll.jitter.ms", "log.roll.jitter.hours"]),
    config("segment.ms", LONG_FROM_1, "604800000", &["log.roll.ms", "log.roll.hours"]),
    config("unclean.leader.election.enable", BOOLEAN, "false", &["unclean.leader.election.enable"]),
];

pub(super) const CLEANUP_POLICY: Domain = Domain {
    kind: Type::List,
    expected: "a comma-separated list of delete and compact, or nothing",
    contains: |list| items(list).all(|it| matches!(it, "delete" | "compact")),
};
pub(super) const COMPRESSION_TYPE: Domain = Domain {
    kind: Type::String,
    expected: "producer, uncompressed, gzip, snappy, lz4 or zstd",
    contains: |it| {
        matches!(
            it,
            "producer" | "uncompressed" | "gzip" | "snappy" | "lz4" | "zstd"
        )
    },
};
pub(super) const TIMESTAMP_TYPE: Domain = Domain {
    kind: Type::String,
    expected: "CreateTime or LogAppendTime",
    contains: |it| matches!(it, "CreateTime" | "LogAppendTime"),
};
pub(super) const RATIO: Domain = Domain {
    kind: Type::Double,
    expected: "a number from 0 to 1",
    contains: |text| text.parse().is_ok_and(|it: f64| (0.0..=1.0).contains(&it)),
};
const NO_TIERED_STORAGE: Domain = Domain {
    kind: Type::Boolean,
    expected: "false, because tiered storage is not supported",
    contains: |it| it == "false",
};
const REPLICAS: Domain = Domain {
    kind: Type::List,
    expected: "a comma-separated list of PARTITION:BROKER, or *",
    contains: |list| {
        let is_id = |it: &str| !it.is_empty() && it.bytes().all(|it| it.is_ascii_digit());
        let is_pair = |it: &str| {
            it.split_once(':')
                .is_some_and(|(a, b)| is_id(a) && is_id(b))
        };
        list == "*" || items(list).all(|it| it.is_empty() || is_pair(it))
    },
};
pub(super) const GZIP_LEVEL: Domain = integers!(Int, -1 | 1..=9, "a number from 1 to 9, or -1");
pub(super) const LZ4_LEVEL: Domain = integers!(Int, 1..=17);
pub(super) const ZSTD_LEVEL: Domain = integers!(Int, -131072..=22);
pub(super) const RECORD_BYTES: Domain = integers!(Int, 1..=2147483639);
pub(super) const INDEX_BYTES: Domain = integers!(Int, 4..=2147483647);
pub(super) const RETENTION_BYTES: Domain = integers!(Long, i64::MIN.., "a number; -1 for no limit");
const RETENTION_MS: Domain = integers!(Long, -1.., "a number of at least 0, or -1 for no limit");
const SEGMENT_BYTES: Domain = integers!(Int, 1048576..=2147483647);
const ANY_INT: Domain = integers!(Int, -2147483648..=2147483647);
const LOCAL_RETENTION: Domain = integers!(Long, -2.., "a number of at least -2");
const COPY_LAG: Domain = integers!(Long, -1.., "a number of at least -1");

/// The name of each topic config that has a broker-wide default, with the name of that default.
pub fn with_synonyms() -> impl Iterator<Item = (&'static str, &'static str)> {
    TOPIC_CONFIGS
        .iter()
        .filter_map(|it| Some((it.name, *it.synonyms.first()?)))
}

pub(crate) fn find(name: &str) -> Option<&'static TopicConfig> {
    TOPIC_CONFIGS.iter().find(|it| it.name == name)
}

/// Validates the overrides that a topic is to have, and returns them normalized.
///
/// Values that the topic has already are not checked again: a stored value that is out of range must not block changes
/// to other configs.
pub(crate) fn validate(
    mut proposed: Config,
    current: &Config,
    defaults: &Config,
) -> Result<Config, String> {
    for (name, value) in &mut proposed {
        if current.get(name) == Some(value) {
            continue;
        }
        let config = find(name).ok_or_else(|| format!("Unknown topic config name: {name:.100}"))?;
        check_length(name, value)?;
        *value = config.domain.parse(value).ok_or_else(|| {
            let expected = config.domain.expected;
            format!("Invalid value {value:.100} for configuration {name}: expected {expected}")
        })?;
    }
    check_compaction_lags(&proposed, defaults)?;
    Ok(proposed)
}

pub(crate) fn check_length(name: &str, value: &str) -> Result<(), String> {
    match value.len() > MAX_VALUE_BYTES {
        true => Err(format!(
            "The value of {name} is longer than {MAX_VALUE_BYTES} bytes"
        )),
        false => Ok(()),
    }
}

pub(crate) fn check_compaction_lags(overrides: &Config, defaults: &Config) -> Result<(), String> {
    let lag = |name| effective(name, overrides, defaults).parse::<i64>();
    match (lag("min.compaction.lag.ms"), lag("max.compaction.lag.ms")) {
        (Ok(min), Ok(max)) if min > max => Err(format!(
            "min.compaction.lag.ms ({min}) exceeds max.compaction.lag.ms ({max})"
        )),
        _ => Ok(()),
    }
}

/// The topic's override, or else the broker's default, or else Kafka's.
pub(super) fn effective<'a>(name: &str, overrides: &'a Config, defaults: &'a Config) -> &'a str {
    match overrides.get(name).or_else(|| defaults.get(name)) {
        Some(value) => value,
        None => find(name).map_or("", |it| it.default),
    }
}

/// The rules against which Produce validates each batch of a topic.
pub(crate) fn record_rules(overrides: &Config, defaults: &Config) -> RecordRules {
    let value = |name| effective(name, overrides, defaults);
    let default = RecordRules::default();
    RecordRules {
        max_message_bytes: value("max.message.bytes")
            .parse()
            .unwrap_or(default.max_message_bytes),
        is_compacted: items(value("cleanup.policy")).any(|it| it == "compact"),
        timestamp_type: match value("message.timestamp.type") {
            "LogAppendTime" => TimestampType::LogAppendTime,
            _ => TimestampType::CreateTime,
        },
        timestamp_before_max_ms: value("message.timestamp.before.max.ms")
            .parse()
            .unwrap_or(default.timestamp_before_max_ms),
        timestamp_after_max_ms: value("message.timestamp.after.max.ms")
            .parse()
            .unwrap_or(default.timestamp_after_max_ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn configs(pairs: &[(&str, &str)]) -> Config {
        pairs
            .iter()
            .map(|&(name, value)| (name.into(), value.into()))
            .collect()
    }

    #[test]
    fn values_are_normalized_or_rejected() {
        for (name, value, expected) in [
            ("cleanup.policy", "", Some("")),
            (
                "cleanup.policy",
                " compact , delete,compact",
                Some("compact,delete"),
            ),
            ("cleanup.policy", ",", None),
            ("preallocate", "False", Some("false")),
            ("retention.bytes", "-2", Some("-2")),
            ("retention.ms", " +010 ", Some("10")),
            ("max.message.bytes", "2147483648", None),
            ("compression.zstd.level", "99", None),
            ("min.cleanable.dirty.ratio", "0.0001", Some("1.0E-4")),
        ] {
            let validated = validate(configs(&[(name, value)]), &Config::new(), &Config::new());
            assert_eq!(
                validated.ok(),
                expected.map(|it| configs(&[(name, it)])),
                "{name}={value}"
            );
        }
    }

    #[test]
    fn a_stored_value_that_is_out_of_range_does_not_block_other_changes() {
        let stored = configs(&[("segment.bytes", "1000")]);
        let proposed = configs(&[("segment.bytes", "1000"), ("retention.ms", "5")]);
        let none = Config::new();
        assert_eq!(
            validate(proposed.clone(), &stored, &none),
            Ok(proposed.clone())
        );
        assert_eq!(
            validate(proposed, &none, &none).unwrap_err(),
            "Invalid value 1000 for configuration segment.bytes: expected a number from 1048576 to 2147483647"
        );
    }
}
