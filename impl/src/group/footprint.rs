//! Estimates the memory of groups and offsets, so that a broker can limit it.
//!
//! The constants include the unused slots of tree nodes, which dominate in small collections.

use bytes::Bytes;

use super::{Event, Group, GroupCoordinator, JoinGroup, Member, OffsetToCommit};
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::{GroupId, GroupInstanceId, MemberId, TopicPartition};

const GROUP: usize = 4 << 10;
const MEMBER: usize = 768;
const OFFSET: usize = 400;
/// The extra cost of a pending transactional offset, and of a transaction that has any.
const PENDING_OFFSET: usize = 1536;
const PENDING_TRANSACTION: usize = 10 << 10;

impl GroupCoordinator {
    /// An estimate of the memory of all groups, members and offsets. It visits each of them.
    #[must_use]
    pub fn estimated_bytes(&self) -> usize {
        let offsets = self.offsets();
        let pending = offsets
            .staged()
            .map(|(_, key, it)| (PENDING_OFFSET, key, it));
        let all = offsets.iter().map(|(key, it)| (0, key, it)).chain(pending);
        let all = all.map(|(extra, key, it)| {
            extra + offset_bytes(&key.group, &key.partition, &it.value.metadata)
        });
        let classic = self.groups.iter().map(|(id, it)| (id, group_bytes(it)));
        let consumer = self
            .consumers
            .iter()
            .map(|(id, it)| (id, it.estimated_bytes()));
        let groups = classic
            .chain(consumer)
            .map(|(id, bytes)| id_bytes(id.as_str()) + bytes);
        all.chain(groups).sum::<usize>() + offsets.staged.len() * PENDING_TRANSACTION
    }

    /// About how much an event adds to [`Self::estimated_bytes`] if it succeeds, apart from server-side assignments. It is 0
    /// for a plain heartbeat, for a commit that only overwrites offsets, and for every removal.
    #[must_use]
    pub fn estimated_growth(&self, event: &Event) -> usize {
        if let Event::OffsetCommit { commit, .. } = event {
            commit
                .offsets
                .iter()
                .map(|it| self.offset_growth(&commit.group, it))
                .sum()
        } else if let Event::TxnOffsetCommit(commit) | Event::TxnOffsetCommitById { commit, .. } =
            event
        {
            let offsets = commit.offsets.iter().map(|it| {
                PENDING_OFFSET + offset_bytes(&commit.group, &it.partition, &it.metadata)
            });
            PENDING_TRANSACTION + offsets.sum::<usize>()
        } else if let Event::JoinGroup(join) = event {
            join_growth(self.group(&join.group), join)
        } else if let Event::SyncGroup(sync) = event {
            sync.assignments.iter().map(|it| it.1.len()).sum()
        } else if let Event::ConsumerHeartbeat { heartbeat, .. } = event {
            heartbeat.estimated_growth(self.consumers.get(&heartbeat.group))
        } else {
            0
        }
    }

    fn offset_growth(&self, group: &GroupId, new: &OffsetToCommit) -> usize {
        let key = OffsetCommitKey {
            group: group.clone(),
            partition: new.partition.clone(),
        };
        match self.offsets().committed(&key) {
            Some(old) => new.metadata.len().saturating_sub(old.value.metadata.len()),
            None => offset_bytes(group, &new.partition, &new.metadata),
        }
    }
}

/// An index may hold a second copy of an ID.
fn id_bytes(id: &str) -> usize {
    2 * id.len()
}

fn offset_bytes(group: &GroupId, at: &TopicPartition, metadata: &str) -> usize {
    OFFSET + group.as_str().len() + at.topic.as_str().len() + metadata.len()
}

fn group_bytes(group: &Group) -> usize {
    let members = group
        .members
        .iter()
        .map(|(id, it)| stored_member_bytes(id, it) + it.assignment.len());
    let pending = group
        .pending
        .keys()
        .map(|id| member_bytes(id, None, "", &[]));
    GROUP + group.protocol_type.len() + members.chain(pending).sum::<usize>()
}

fn stored_member_bytes(id: &MemberId, it: &Member) -> usize {
    member_bytes(id, it.instance_id.as_ref(), &it.client_id, &it.protocols)
}

fn member_bytes(
    id: &MemberId,
    instance_id: Option<&GroupInstanceId>,
    client_id: &str,
    protocols: &[(String, Bytes)],
) -> usize {
    let protocols = protocols
        .iter()
        .map(|(name, metadata)| 128 + name.len() + metadata.len());
    MEMBER
        + id_bytes(id.as_str())
        + instance_id.map_or(0, |it| it.as_str().len())
        + client_id.len()
        + protocols.sum::<usize>()
}

fn join_growth(group: Option<&Group>, join: &JoinGroup) -> usize {
    let id = &join.fresh_member_id;
    let bytes = member_bytes(
        id,
        join.instance_id.as_ref(),
        &join.client_id,
        &join.protocols,
    );
    match group.and_then(|it| it.members.get(&join.member_id)) {
        Some(old) => bytes.saturating_sub(stored_member_bytes(id, old)),
        None => bytes + GROUP + id_bytes(join.group.as_str()) + join.protocol_type.len(),
    }
}
