//! Audits the partition logs of a running cluster.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use fencepost_client::cluster::PerPartition;
use fencepost_client::{Cluster, IsolationLevel, RequestError, TopicPartition};
use kafka_protocol::ResponseError;

use crate::audit::{LiveError, LogAudit, audit_live};

/// Scans each partition on its leader, from the start or over the `last` period. A partition whose leader moves is scanned again.
///
/// Only the result of `summarize` is retained, because an audit holds state for every producer in the log.
pub fn audit<T>(
    cluster: &mut Cluster,
    partitions: Vec<TopicPartition>,
    last: Option<Duration>,
    on_start: impl Fn(&TopicPartition),
    summarize: impl Fn(&TopicPartition, &LogAudit) -> T,
) -> PerPartition<T> {
    let since = last.map(before_now);
    cluster.on_each_leader(partitions, |leader, partition| {
        on_start(partition);
        let audit = audit_live(leader, partition, since).map_err(classify)?;
        Ok(summarize(partition, &audit))
    })
}

/// The last stable offset of each partition, which is where its oldest open transaction begins.
pub fn last_stable_offsets(
    cluster: &mut Cluster,
    partitions: Vec<TopicPartition>,
) -> PerPartition<i64> {
    cluster.on_each_leader(partitions, |leader, partition| {
        let (error, offset) = leader.latest_offset(partition, IsolationLevel::ReadCommitted)?;
        RequestError::check("the leader", error.0)?;
        Ok(offset)
    })
}

/// Whether an error of [`audit`] means that the leader responded, but its log is corrupt.
#[must_use]
pub fn is_corrupt(error: &RequestError) -> bool {
    match error {
        RequestError::Rejected(_, error) => matches!(
            error,
            ResponseError::CorruptMessage | ResponseError::KafkaStorageError
        ),
        _ => false,
    }
}

fn classify(error: LiveError) -> RequestError {
    match error {
        LiveError::Wire(error) => error.into(),
        LiveError::Refused(code) if let Err(error) = RequestError::check("the leader", code.0) => {
            error
        }
        other => RequestError::Permanent(other.to_string()),
    }
}

/// The timestamp, in milliseconds, of this long ago.
#[must_use]
pub fn before_now(time: Duration) -> i64 {
    let then = SystemTime::now().checked_sub(time);
    let then = then.and_then(|it| it.duration_since(UNIX_EPOCH).ok());
    then.map_or(0, |it| i64::try_from(it.as_millis()).unwrap_or(i64::MAX))
}
