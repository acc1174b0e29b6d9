//! The settings that a topic may have, under Kafka's names, and what each may be here.

use fencepost::partition::{RecordRules, TimestampType};
use fencepost_storage::Config;

const NEVER: &str = "9223372036854775807";

/// What kind of value it is, as DescribeConfigs numbers them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Boolean = 1,
    String = 2,
    Int = 3,
    Long = 5,
    Double = 6,
    List = 7,
}

/// What a value may be. What only says how data lies on the disk may be anything that Kafka takes.
#[derive(Clone, Copy, Debug)]
struct Allowed {
    is: fn(&str) -> bool,
    /// The same in words.
    says: &'static str,
}

/// A setting of a topic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TopicSetting {
    pub(crate) name: &'static str,
    pub(crate) kind: Kind,
    pub(crate) default: &'static str,
    allowed: Allowed,
}

const fn of(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    allowed: Allowed,
) -> TopicSetting {
    TopicSetting {
        name,
        kind,
        default,
        allowed,
    }
}

fn number(text: &str) -> Option<i64> {
    text.parse().ok()
}

const NOT_NEGATIVE: Allowed = Allowed {
    is: |text| number(text).is_some_and(|it| it >= 0),
    says: "a number from 0",
};
const POSITIVE: Allowed = Allowed {
    is: |text| number(text).is_some_and(|it| it > 0),
    says: "a number from 1",
};
const OR_NO_LIMIT: Allowed = Allowed {
    is: |text| number(text).is_some_and(|it| it >= -1),
    says: "a number from 0, or -1 for no limit",
};
const FLAG: Allowed = Allowed {
    is: |text| matches!(text, "true" | "false"),
    says: "true or false",
};
const POLICIES: Allowed = Allowed {
    is: |text| {
        let mut policies = text.split(',');
        policies.all(|it| matches!(it.trim(), "delete" | "compact"))
    },
    says: "delete, compact, or both with a comma between",
};
const TIMESTAMP_TYPE: Allowed = Allowed {
    is: |text| matches!(text, "CreateTime" | "LogAppendTime"),
    says: "CreateTime or LogAppendTime",
};
const RATIO: Allowed = Allowed {
    is: |text| {
        let ratio = text.parse::<f64>();
        ratio.is_ok_and(|it| (0.0..=1.0).contains(&it))
    },
    says: "a number from 0 to 1",
};
/// Batches are kept as they come, whatever it is.
const CODEC: Allowed = Allowed {
    is: |text| {
        let codecs = ["producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"];
        codecs.contains(&text)
    },
    says: "producer, uncompressed, gzip, snappy, lz4 or zstd",
};
const NUMBER: Allowed = Allowed {
    is: |text| number(text).is_some(),
    says: "a number",
};
const ANYTHING: Allowed = Allowed {
    is: |_| true,
    says: "anything",
};
const ON_THIS_DISK: Allowed = Allowed {
    is: |text| text == "false",
    says: "false, since all data is on this machine's disk",
};
const NO_LONGEST_WAIT: Allowed = Allowed {
    is: |text| number(text) == Some(i64::MAX),
    says: "9223372036854775807, since no record has to be compacted by a certain time",
};

/// By name, with Kafka's defaults.
pub(crate) const TOPIC_SETTINGS: &[TopicSetting] = &[
    of("cleanup.policy", Kind::List, "delete", POLICIES),
    of("compression.gzip.level", Kind::Int, "-1", NUMBER),
    of("compression.lz4.level", Kind::Int, "9", NUMBER),
    of("compression.type", Kind::String, "producer", CODEC),
    of("compression.zstd.level", Kind::Int, "3", NUMBER),
    of("delete.retention.ms", Kind::Long, "86400000", NOT_NEGATIVE),
    of("file.delete.delay.ms", Kind::Long, "60000", NOT_NEGATIVE),
    of("flush.messages", Kind::Long, NEVER, POSITIVE),
    of("flush.ms", Kind::Long, NEVER, NOT_NEGATIVE),
    of(
        "follower.replication.throttled.replicas",
        Kind::List,
        "",
        ANYTHING,
    ),
    of("index.interval.bytes", Kind::Int, "4096", NOT_NEGATIVE),
    of(
        "leader.replication.throttled.replicas",
        Kind::List,
        "",
        ANYTHING,
    ),
    of("local.retention.bytes", Kind::Long, "-2", NUMBER),
    of("local.retention.ms", Kind::Long, "-2", NUMBER),
    of("max.compaction.lag.ms", Kind::Long, NEVER, NO_LONGEST_WAIT),
    of("max.message.bytes", Kind::Int, "1048588", NOT_NEGATIVE),
    of(
        "message.timestamp.after.max.ms",
        Kind::Long,
        "3600000",
        NOT_NEGATIVE,
    ),
    of(
        "message.timestamp.before.max.ms",
        Kind::Long,
        NEVER,
        NOT_NEGATIVE,
    ),
    of(
        "message.timestamp.type",
        Kind::String,
        "CreateTime",
        TIMESTAMP_TYPE,
    ),
    of("min.cleanable.dirty.ratio", Kind::Double, "0.5", RATIO),
    of("min.compaction.lag.ms", Kind::Long, "0", NOT_NEGATIVE),
    // More than there are replicas ask for all of them, as in Kafka.
    of("min.insync.replicas", Kind::Int, "1", POSITIVE),
    of("preallocate", Kind::Boolean, "false", FLAG),
    of(
        "remote.storage.enable",
        Kind::Boolean,
        "false",
        ON_THIS_DISK,
    ),
    of("retention.bytes", Kind::Long, "-1", OR_NO_LIMIT),
    of("retention.ms", Kind::Long, "604800000", OR_NO_LIMIT),
    of("segment.bytes", Kind::Int, "1073741824", POSITIVE),
    of("segment.index.bytes", Kind::Int, "10485760", POSITIVE),
    of("segment.jitter.ms", Kind::Long, "0", NOT_NEGATIVE),
    of("segment.ms", Kind::Long, "604800000", POSITIVE),
    of(
        "unclean.leader.election.enable",
        Kind::Boolean,
        "false",
        FLAG,
    ),
];

/// The setting of this name.
pub(crate) fn setting(name: &str) -> Option<&'static TopicSetting> {
    TOPIC_SETTINGS.iter().find(|it| it.name == name)
}

/// Whether a topic may have these settings.
///
/// # Errors
/// The first that it may not have, in words.
pub(crate) fn check(config: &Config) -> Result<(), String> {
    for (name, value) in config {
        let known = setting(name).ok_or_else(|| format!("a topic has no setting {name}"))?;
        let allowed = known.allowed;
        if !(allowed.is)(value) {
            let says = allowed.says;
            return Err(format!(
                "{name} cannot be {value} on this broker: expected {says}"
            ));
        }
    }
    Ok(())
}

/// What a topic of these settings asks of each record, under a broker with these defaults.
pub(crate) fn record_rules(config: &Config, defaults: &Config) -> RecordRules {
    let value = |name: &str| {
        let given = config.get(name).or_else(|| defaults.get(name));
        let given = given.map(String::as_str);
        given.or_else(|| setting(name).map(|it| it.default))
    };
    let number = |name: &str| value(name).and_then(number);
    let default = RecordRules::default();
    let max_message_bytes = number("max.message.bytes").and_then(|it| usize::try_from(it).ok());
    RecordRules {
        max_message_bytes: max_message_bytes.unwrap_or(default.max_message_bytes),
        is_compacted: value("cleanup.policy").is_some_and(|it| it.contains("compact")),
        timestamp_type: match value("message.timestamp.type") {
            Some("LogAppendTime") => TimestampType::LogAppendTime,
            Some(_) | None => TimestampType::CreateTime,
        },
        timestamp_before_max_ms: number("message.timestamp.before.max.ms")
            .unwrap_or(default.timestamp_before_max_ms),
        timestamp_after_max_ms: number("message.timestamp.after.max.ms")
            .unwrap_or(default.timestamp_after_max_ms),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn defaults_are_allowed_and_named_once() {
        for (index, it) in TOPIC_SETTINGS.iter().enumerate() {
            assert!((it.allowed.is)(it.default), "{}={}", it.name, it.default);
            let before = index
                .checked_sub(1)
                .map(|before| TOPIC_SETTINGS[before].name);
            assert!(before < Some(it.name), "{} is out of order", it.name);
        }
    }

    #[test]
    fn what_a_setting_may_be_is_said() {
        for (name, value, expected) in [
            ("retention.ms", "-5", "a number from 0, or -1 for no limit"),
            ("segment.ms", "0", "a number from 1"),
            ("cleanup.policy", "", POLICIES.says),
            ("cleanup.policy", "compcat", POLICIES.says),
            ("min.cleanable.dirty.ratio", "5", "a number from 0 to 1"),
            ("compression.type", "gz", CODEC.says),
            ("remote.storage.enable", "true", ON_THIS_DISK.says),
            ("max.compaction.lag.ms", "1000", NO_LONGEST_WAIT.says),
            ("min.insync.replicas", "0", "a number from 1"),
        ] {
            let config = Config::from([(name.to_owned(), value.to_owned())]);
            let why = check(&config).expect_err("no topic can have it");
            assert_eq!(
                why,
                format!("{name} cannot be {value} on this broker: expected {expected}")
            );
        }
    }
}
