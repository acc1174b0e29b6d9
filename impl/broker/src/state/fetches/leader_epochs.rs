//! Where a leader epoch ends in a log, which clients use to detect truncation (KIP-320).

use fencepost::types::{Offset, TopicPartition};

use crate::state::replicas::Replicas;

/// `None` for an unknown partition or epoch.
pub(crate) fn epoch_end_offset(
    replicas: &Replicas,
    at: &TopicPartition,
    epoch: i32,
) -> Option<Offset> {
    let (log, current) = (replicas.get(at)?.log(), replicas.topics.leader_epoch.get());
    if epoch == current {
        return Some(log.end_offset());
    }
    // No leader truncates anything that a consumer has seen, so one bound serves all earlier epochs.
    let start = replicas
        .topics
        .epoch_start(at)
        .filter(|_| (0..current).contains(&epoch))?;
    Some(start.max(log.start_offset()))
}
