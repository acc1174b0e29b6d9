//! The committed and the pending transactional offsets of one `__consumer_offsets` partition.

use std::collections::BTreeSet;

use im::{OrdMap, OrdSet};

use crate::records::offset_commit::{OffsetCommitKey, OffsetCommitValue};
use crate::types::{GroupId, Offset, ProducerId, TopicName, TopicPartition};

/// A committed offset with its position in the log.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CommittedOffset {
    /// The offset of its record. The later record of a key wins, whichever becomes visible first.
    pub record_offset: Offset,
    /// The committed value.
    pub value: OffsetCommitValue,
}

/// The offsets as of some log position. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Offsets {
    pub(super) committed: OrdMap<OffsetCommitKey, CommittedOffset>,
    pub(super) staged: OrdMap<ProducerId, OrdMap<OffsetCommitKey, CommittedOffset>>,
    /// The producers with a pending offset for each key, which every stable fetch looks up.
    pub(super) stagers: OrdMap<OffsetCommitKey, OrdSet<ProducerId>>,
}

impl Offsets {
    /// The committed offset of one key.
    #[must_use]
    pub fn committed(&self, key: &OffsetCommitKey) -> Option<&CommittedOffset> {
        self.committed.get(key)
    }

    /// Every committed offset, by group and partition.
    pub fn iter(&self) -> impl Iterator<Item = (&OffsetCommitKey, &CommittedOffset)> {
        self.committed.iter()
    }

    /// Every pending offset: the producer, then group and partition.
    pub fn staged(&self) -> impl Iterator<Item = (ProducerId, &OffsetCommitKey, &CommittedOffset)> {
        self.staged
            .iter()
            .flat_map(|(id, entries)| entries.iter().map(|(key, it)| (*id, key, it)))
    }

    /// Whether the key has a pending transactional offset.
    #[must_use]
    pub fn is_staged(&self, key: &OffsetCommitKey) -> bool {
        self.stagers.contains_key(key)
    }

    /// Every group that has an offset, committed or pending; a group may come twice.
    pub(super) fn groups(&self) -> impl Iterator<Item = &GroupId> {
        let keys = self.committed.keys().chain(self.stagers.keys());
        let mut last: Option<&GroupId> = None;
        keys.map(|key| &key.group)
            .filter(move |group| last.replace(group) != Some(*group))
    }

    /// The committed and pending offsets whose topic name and ID match.
    pub(super) fn keys_of_topics(
        &self,
        matches: impl Fn(&TopicName, Option<[u8; 16]>) -> bool,
    ) -> Vec<OffsetCommitKey> {
        let staged = self.staged().map(|(_, key, offset)| (key, offset));
        let keys: BTreeSet<&OffsetCommitKey> = self
            .iter()
            .chain(staged)
            .filter(|(key, it)| matches(&key.partition.topic, it.value.topic_id))
            .map(|(key, _)| key)
            .collect();
        keys.into_iter().cloned().collect()
    }

    /// The committed offsets of a group.
    pub(super) fn committed_of<'a>(
        &'a self,
        group: &'a GroupId,
    ) -> impl Iterator<Item = (&'a OffsetCommitKey, &'a CommittedOffset)> {
        of_group(&self.committed, group)
    }

    /// The partitions of a group that have a committed or a pending offset.
    pub(super) fn partitions_of(&self, group: &GroupId) -> Vec<TopicPartition> {
        let committed = self.committed_of(group).map(|(key, _)| &key.partition);
        let staged = of_group(&self.stagers, group).map(|(key, _)| &key.partition);
        let all: BTreeSet<&TopicPartition> = committed.chain(staged).collect();
        all.into_iter().cloned().collect()
    }

    /// Whether the group has any offset, committed or pending.
    #[must_use]
    pub fn has_group(&self, group: &GroupId) -> bool {
        of_group(&self.committed, group).next().is_some()
            || of_group(&self.stagers, group).next().is_some()
    }

    /// Applies a non-transactional commit.
    pub(super) fn commit(&mut self, key: OffsetCommitKey, offset: CommittedOffset) {
        self.committed.insert(key, offset);
    }

    /// Applies a transactional commit. The last one in a transaction wins.
    pub(super) fn stage(
        &mut self,
        producer_id: ProducerId,
        key: OffsetCommitKey,
        offset: CommittedOffset,
    ) {
        self.stagers
            .entry(key.clone())
            .or_default()
            .insert(producer_id);
        self.staged
            .entry(producer_id)
            .or_default()
            .insert(key, offset);
    }

    /// Applies a tombstone, which also removes the key's pending offsets. After compaction the key may be absent
    /// (KAFKA-17306).
    pub(super) fn remove(&mut self, key: &OffsetCommitKey) {
        self.committed.remove(key);
        for producer_id in self.stagers.remove(key).unwrap_or_default() {
            if let Some(entries) = self.staged.get_mut(&producer_id) {
                entries.remove(key);
                if entries.is_empty() {
                    self.staged.remove(&producer_id);
                }
            }
        }
    }

    /// Takes all pending offsets of a producer.
    pub(super) fn take_staged(
        &mut self,
        producer_id: ProducerId,
    ) -> OrdMap<OffsetCommitKey, CommittedOffset> {
        let entries = self.staged.remove(&producer_id).unwrap_or_default();
        for key in entries.keys() {
            if let Some(stagers) = self.stagers.get_mut(key) {
                stagers.remove(&producer_id);
                if stagers.is_empty() {
                    self.stagers.remove(key);
                }
            }
        }
        entries
    }
}

fn of_group<'a, V: Clone>(
    map: &'a OrdMap<OffsetCommitKey, V>,
    group: &'a GroupId,
) -> impl Iterator<Item = (&'a OffsetCommitKey, &'a V)> {
    let first = OffsetCommitKey {
        group: group.clone(),
        partition: TopicPartition::new("", i32::MIN),
    };
    map.range(first..)
        .take_while(move |(key, _)| key.group == *group)
}
