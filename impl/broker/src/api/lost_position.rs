//! Replaces a position in records that a recovery has lost or whose topic was deleted, which a consumer that kept running may still
//! commit. Its group would skip the records that have taken their offsets.

use fencepost::group::OffsetToCommit;
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::types::{GroupId, Offset, TopicPartition};
use uuid::Uuid;

use crate::metadata_log::registry::Registry;
use crate::state::replicas::Replicas;
use crate::state::software::Software;

pub(super) fn before_lost_records(
    mut commit: OffsetToCommit,
    group: &str,
    software: Software,
    replicas: &Replicas,
    registry: &Registry,
) -> OffsetToCommit {
    if let Some(read_in) = commit.leader_epoch
        && let Some(topic) = replicas.topics.topic(commit.partition.topic.as_str())
    {
        let (index, recreation) = (commit.partition.partition, &topic.recreation);
        let owner = replicas.topics.placements.shard(topic.id, index);
        let committed = || {
            committed_offset(replicas, group, &commit.partition, topic.id).unwrap_or(Offset::ZERO)
        };
        let is_real = read_in.get() > 0 || software.means_leader_epoch_zero();
        if is_real && recreation.is_of_predecessor(owner, read_in) {
            // The group stays where it is in the new topic. Without an offset, `auto.offset.reset=latest` would skip its records.
            (commit.offset, commit.leader_epoch) = (committed(), None);
            return commit;
        }
        let truncations = registry.truncations(owner, topic.id).iter();
        for truncation in truncations
            .filter(|truncation| read_in.get() < recreation.epoch(owner, truncation.epoch))
        {
            let mut limit = Offset::committed(truncation.end_of(index));
            // An epoch that the backup lacks may have followed a recovery from another backup, whose log can differ anywhere.
            if read_in.get() > recreation.epoch(owner, truncation.last_kept_epoch) {
                limit = limit.min(committed());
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
