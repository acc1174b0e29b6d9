//! Names and ages as the subcommands print them.

use std::time::{SystemTime, UNIX_EPOCH};

use fencepost_conformance::suite::wire::TopicPartition;

pub use fencepost_incident::evidence::printable;

/// `topic-partition`, as Kafka writes it.
pub fn named(partition: &TopicPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

/// Milliseconds since a timestamp, by this machine's clock; `None` for Kafka's "no timestamp".
pub fn age_ms(timestamp_ms: i64) -> Option<i64> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |it| i64::try_from(it.as_millis()).unwrap_or(i64::MAX));
    (timestamp_ms >= 0).then(|| (now - timestamp_ms).max(0))
}
