//! Lowers this shard's committed offsets to where another shard's logs, or its own, differ from the logs that the groups have read.
//!
//! The journal records the truncations with which the offsets agree. If the owner reports one more, it has lost records, or this
//! shard was restored from an earlier backup. If it reports one fewer, the owner was. Either way the logs differ from there on.

use std::collections::{BTreeMap, BTreeSet};

use fencepost::group::{CommittedOffset, Event, GroupCoordinator, LeaveGroup, Status};
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::types::{GroupId, MemberId, Offset, RequestId, TopicPartition};
use fencepost_cluster::ShardId;
use tracing::warn;
use uuid::Uuid;

use crate::metadata_log::record::Record;
use crate::metadata_log::shard_record::{ShardRecord, Truncation};
use crate::state::State;
use crate::state::queue::Work;
use crate::state::router::Router;
use crate::state::shard_message::Truncations;
use crate::state::topics::Topics;

/// Returns whether no offset for a partition of `owner` is too high any more, pending ones included.
pub(super) fn adopt(router: &mut Router<'_>, owner: ShardId, mut report: Truncations) -> bool {
    let registry = router.state.metadata.registry();
    report.retain(|(topic, reported)| registry.truncations(owner, *topic) != reported);
    if report.is_empty() {
        return true;
    }
    let differences = report.iter().map(|(topic, reported)| {
        let known = registry.truncations(owner, *topic);
        let difference = Difference {
            added: without(reported, known),
            reverted: without(known, reported),
            may_undo_aborts: registry.is_truncated(*topic),
        };
        (*topic, difference)
    });
    let limits = Limits {
        owner,
        differences: differences.collect(),
    };
    lower_offsets(router.state, |topics, key, offset| {
        limits.exceeded(topics, key, offset)
    });
    router.run();
    if !limits.are_met(router.state) {
        return false;
    }
    remove_members(router.state);
    router.run();
    // It follows the offsets in the journal, so an election cannot keep it and lose them.
    let records = report.into_iter();
    let records = records
        .map(|(topic, reported)| Record::Shard(ShardRecord::Truncations(owner, topic, reported)));
    router.state.append_metadata(records);
    true
}

/// Lowers every offset for these partitions to 0, because other logs have replaced theirs.
pub(super) fn rewind(router: &mut Router<'_>, partitions: &BTreeSet<TopicPartition>) {
    if !partitions.is_empty() {
        lower_offsets(router.state, |_, key, _| {
            partitions.contains(&key.partition).then_some(Offset::ZERO)
        });
        remove_members(router.state);
        router.run();
    }
}

/// `exceeded` returns the limit of an offset that must be lowered.
fn lower_offsets(
    state: &mut State,
    exceeded: impl Fn(&Topics, &OffsetCommitKey, &CommittedOffset) -> Option<Offset>,
) {
    for (partition, coordinator) in (0..).zip(state.replicas.groups.iter()) {
        let mut limits = Vec::new();
        for (key, offset) in all_offsets(coordinator) {
            if let Some(end) = exceeded(&state.replicas.topics, key, offset) {
                let (from, to) = (offset.value.offset.get(), end.get());
                warn!(group = ?key.group.as_str(), partition = %key.partition, from, to, "lowering a committed offset, because a recovery has lost its records");
                limits.push((key.clone(), end));
            }
        }
        state
            .queue
            .push(Work::Group(partition, Event::LowerOffsets(limits)));
    }
}

/// Committed and pending.
fn all_offsets(
    coordinator: &GroupCoordinator,
) -> impl Iterator<Item = (&OffsetCommitKey, &CommittedOffset)> {
    let offsets = coordinator.offsets();
    let pending = offsets.staged().map(|(_, key, offset)| (key, offset));
    offsets.iter().chain(pending)
}

fn without(truncations: &[Truncation], others: &[Truncation]) -> Vec<Truncation> {
    let rest = truncations.iter().filter(|one| !others.contains(one));
    rest.cloned().collect()
}

/// The truncations of a topic that only its owner has, and those that only this shard has.
struct Difference {
    added: Vec<Truncation>,
    reverted: Vec<Truncation>,
    /// An earlier recovery may have aborted a transaction that is open at an added truncation. A backup of its coordinator
    /// can still commit it (mutant H20).
    may_undo_aborts: bool,
}

impl Difference {
    fn limit(&self, partition: i32) -> Option<Offset> {
        let added = self.added.iter().map(|one| match self.may_undo_aborts {
            true => one.stable_end_of(partition),
            false => one.end_of(partition),
        });
        // The groups have passed the transactions that a reverted recovery aborted, which may be committed again (mutant H19).
        let reverted = self.reverted.iter().map(|one| one.stable_end_of(partition));
        Offset::from_wire(added.chain(reverted).min()?)
    }
}

struct Limits {
    owner: ShardId,
    /// By topic ID.
    differences: BTreeMap<Uuid, Difference>,
}

impl Limits {
    /// The limit of an offset that exceeds it.
    fn exceeded(
        &self,
        topics: &Topics,
        key: &OffsetCommitKey,
        offset: &CommittedOffset,
    ) -> Option<Offset> {
        let at = topics.partition_id(&key.partition)?;
        let is_affected = topics.placements.shard(at.topic, at.partition) == self.owner
            // An offset of a deleted topic of that name is never served.
            && offset.value.topic_id.is_none_or(|id| id == at.topic.into_bytes());
        let end = self.differences.get(&at.topic)?.limit(at.partition)?;
        (is_affected && offset.value.offset > end).then_some(end)
    }

    fn are_met(&self, state: &State) -> bool {
        state.replicas.groups.iter().all(|coordinator| {
            !matches!(coordinator.status(), Status::Loading(_))
                && all_offsets(coordinator).all(|(key, offset)| {
                    self.exceeded(&state.replicas.topics, key, offset).is_none()
                })
        })
    }
}

/// A running consumer would commit its position in the lost records again. Once removed, it rejoins at the committed offsets. No
/// group is spared, because a member may have read a partition without committing an offset for it.
fn remove_members(state: &mut State) {
    for (partition, coordinator) in (0..).zip(state.replicas.groups.iter()) {
        for (group, member_id) in members(coordinator) {
            let leave = LeaveGroup {
                request: RequestId(state.pending.token()),
                group,
                member_id,
                instance_id: None,
            };
            state
                .queue
                .push(Work::Group(partition, Event::LeaveGroup(leave)));
        }
    }
}

fn members(coordinator: &GroupCoordinator) -> Vec<(GroupId, MemberId)> {
    let mut members = Vec::new();
    for listing in coordinator.list_groups().unwrap_or_default() {
        let described = coordinator.describe_group(&listing.group).into_iter();
        let ids = described
            .flat_map(|group| group.members)
            .map(|member| member.member_id);
        members.extend(ids.map(|id| (listing.group.clone(), id)));
    }
    for (group, _) in coordinator.consumer_groups().unwrap_or_default() {
        let described = coordinator.describe_consumer_group(&group).into_iter();
        let ids = described
            .flat_map(|group| group.members)
            .map(|member| member.member_id);
        members.extend(ids.map(|id| (group.clone(), id)));
    }
    members
}
