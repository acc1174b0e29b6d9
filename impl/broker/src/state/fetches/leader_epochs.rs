//! Where a leader epoch ends in a log, which clients use to detect truncation (KIP-320).

use fencepost::types::{LeaderEpoch, Offset, TopicPartition};

use crate::state::replicas::Replicas;

/// `None` for an unknown partition or epoch.
pub(crate) fn epoch_end_offset(
    replicas: &Replicas,
    at: &TopicPartition,
    epoch: i32,
) -> Option<Offset> {
    let (log, current) = (replicas.get(at)?.log(), replicas.topics.epoch_of(at).get());
    if epoch == current {
        return Some(log.end_offset());
    }
    // A recovery may have lost the end of any earlier epoch, however many elections have followed it.
    let earlier = LeaderEpoch::from_wire(epoch).filter(|_| epoch < current)?;
    let start = replicas.topics.next_epoch_start(at, earlier)?;
    Some(start.max(log.start_offset()))
}
