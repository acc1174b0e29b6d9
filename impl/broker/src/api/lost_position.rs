//! Lowers a position in records that a recovery has lost, which a consumer that kept running may still commit. Its group would
//! skip the records that have taken their offsets.

use fencepost::group::OffsetToCommit;
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::types::{GroupId, Offset, TopicPartition};
use uuid::Uuid;

use crate::metadata_log::registry::Registry;
use crate::state::replicas::Replicas;

pub(super) fn before_lost_records(
    mut commit: OffsetToCommit,
    group: &str,
    replicas: &Replicas,
    registry: &Registry,
) -> OffsetToCommit {
    if let Some(read_in) = commit.leader_epoch
        && let Some(at) = replicas.topics.partition_id(&commit.partition)
    {
        let owner = replicas.topics.placements.shard(at.topic, at.partition);
        let truncations = registry.truncations(owner, at.topic).iter();
        for truncation in truncations.filter(|truncation| read_in.get() < truncation.epoch) {
            let mut limit = Offset::committed(truncation.end_of(at.partition));
            // An epoch that the backup lacks may have followed a recovery from another backup, whose log can differ anywhere.
            if read_in.get() > truncation.last_kept_epoch {
                let committed = committed_offset(replicas, group, &commit.partition, at.topic);
                limit = limit.min(committed.unwrap_or(Offset::ZERO));
            }
            if commit.offset > limit {
                // The epoch belongs to a lost record.
                (commit.offset, commit.leader_epoch) = (limit, None);
            }
        }
    }
    commit
}

/// Ignores an offset for a deleted topic of that name.
fn committed_offset(
    replicas: &Replicas,
    group: &str,
    partition: &TopicPartition,
    topic: Uuid,
) -> Option<Offset> {
    let key = OffsetCommitKey {
        group: GroupId::new(group),
        partition: partition.clone(),
    };
    let offsets = replicas.groups.coordinator_of(&key.group).offsets();
    let value = &offsets.committed(&key)?.value;
    let is_current = value.topic_id.is_none_or(|id| id == topic.into_bytes());
    is_current.then_some(value.offset)
}
