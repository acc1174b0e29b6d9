//! Lists, describes, audits and aborts the transactions of any Kafka cluster.

mod abort;
mod audit;
mod coordinators;
mod groups;
pub mod hanging;
mod producers;
mod verdict;

use std::time::{SystemTime, UNIX_EPOCH};

use fencepost_client::{RequestError, TopicPartition};

pub use abort::{Abort, Outcome, abort};
pub use audit::{audit, before_now, is_corrupt, last_stable_offsets};
pub use coordinators::{Listing, describe, list};
pub use groups::PendingGroups;

type Result<T, E = RequestError> = std::result::Result<T, E>;

const TRANSACTION_STATE: &str = "__transaction_state";

/// `topic-partition`, as Kafka writes it.
pub fn partition_name(partition: &TopicPartition) -> String {
    format!("{}-{}", partition.topic, partition.partition)
}

/// Milliseconds since a timestamp, by this machine's clock; `None` for Kafka's "no timestamp".
pub fn age_ms(timestamp_ms: i64) -> Option<i64> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH);
    let now = now.map_or(0, |it| i64::try_from(it.as_millis()).unwrap_or(i64::MAX));
    (timestamp_ms >= 0).then(|| (now - timestamp_ms).max(0))
}
