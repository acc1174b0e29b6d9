//! DeleteGroups, OffsetDelete, and the offsets of deleted topics.

use std::collections::{BTreeMap, BTreeSet};

use super::consumer::ConsumerGroup;
use super::generation::{Group, GroupPhase};
use super::offset_commit::new_batch;
use super::output::OffsetDeletions;
use super::{GroupCoordinator, GroupError, Output};
use crate::batch::NewRecord;
use crate::error_code::ErrorCode;
use crate::partition::CoordinatorAppend;
use crate::records::group_metadata::GroupMetadataKey;
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::{GroupId, Offset, Timestamp, TopicName, TopicPartition};

/// A group without members whose tombstone may yet be rolled back.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Removed {
    /// The log end offset after the tombstone.
    end: Offset,
    id: GroupId,
    group: Group,
}

impl GroupCoordinator {
    /// DeleteGroups, for one group: it and its offsets, pending ones too.
    ///
    /// # Errors
    /// [`GroupError::NotFound`], [`GroupError::NotEmpty`], or why nothing can be appended.
    pub(super) fn delete_empty_group(
        &mut self,
        id: &GroupId,
        now: Timestamp,
    ) -> Result<Vec<Output>, GroupError> {
        if self.phase_of(id)? != GroupPhase::Empty {
            return Err(GroupError::NotEmpty);
        }
        let key = |partition| OffsetCommitKey {
            group: id.clone(),
            partition,
        };
        let partitions = self.offsets.latest().partitions_of(id);
        let keys: Vec<OffsetCommitKey> = partitions.into_iter().map(key).collect();
        let mut effects = self.append_tombstones(&keys, std::slice::from_ref(id), now)?;
        effects.extend(self.write_consumer_group(id, None, now)?);
        Ok(effects)
    }

    /// OffsetDelete: the offsets of these partitions, each with its own result. Deleting what is not there succeeds.
    ///
    /// # Errors
    /// [`GroupError::NotFound`]; [`GroupError::NotEmpty`] if the members are not consumers, whose subscriptions are
    /// unknown; or an append error.
    pub(super) fn offset_delete(
        &mut self,
        id: &GroupId,
        partitions: &[TopicPartition],
        now: Timestamp,
    ) -> Result<(Vec<Output>, OffsetDeletions), GroupError> {
        let has_members = self.phase_of(id)? != GroupPhase::Empty;
        let group = self.groups.get(id).filter(|_| has_members);
        if group.is_some_and(|group| !group.is_of_consumers()) {
            return Err(GroupError::NotEmpty);
        }
        // A group whose subscriptions are unknown counts as subscribed to everything.
        let classic = || group.map_or(Some(BTreeSet::new()), Group::subscribed_topics);
        let subscribed = self
            .consumers
            .get(id)
            .map_or_else(classic, ConsumerGroup::topic_names);
        let result = |partition: &TopicPartition| {
            if subscribed
                .as_ref()
                .is_none_or(|it| it.contains(&partition.topic))
            {
                Err(GroupError::SubscribedToTopic)
            } else {
                Ok(())
            }
        };
        let results: Vec<_> = partitions
            .iter()
            .map(|it| (it.clone(), result(it)))
            .collect();
        let known = self.offsets.latest().partitions_of(id);
        let deleted = results
            .iter()
            .filter(|(partition, result)| result.is_ok() && known.binary_search(partition).is_ok());
        let keys: Vec<OffsetCommitKey> = deleted
            .map(|(partition, _)| OffsetCommitKey {
                group: id.clone(),
                partition: partition.clone(),
            })
            .collect();
        let effects = self.delete_keys(&keys, now)?;
        Ok((effects, results))
    }

    /// Removes all offsets of deleted topics, including pending ones (KAFKA-16168). Offsets with the ID of another topic
    /// of that name stay.
    ///
    /// # Errors
    /// An append error. Retry once this coordinator has loaded.
    pub(super) fn delete_topic_offsets(
        &mut self,
        topics: &BTreeMap<TopicName, Option<[u8; 16]>>,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        self.serving()?;
        let keys = self.offsets.latest().keys_of_topics(|name, committed| {
            topics
                .get(name)
                .is_some_and(|id| committed.is_none() || id.is_none() || committed == *id)
        });
        self.delete_keys(&keys, now)
    }

    /// Deletes offsets but not their groups. As in Kafka, a group that consisted of these offsets alone remains, empty,
    /// until it is deleted or the next retention check expires it.
    fn delete_keys(
        &mut self,
        keys: &[OffsetCommitKey],
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        let outputs = self.append_tombstones(keys, &[], now)?;
        for key in keys {
            if !self.has_group(&key.group) {
                self.groups.insert(key.group.clone(), Group::default());
            }
        }
        Ok(outputs)
    }

    fn phase_of(&self, id: &GroupId) -> Result<GroupPhase, GroupError> {
        self.serving()?;
        if let Some(group) = self.consumers.get(id) {
            return Ok(match group.members().len() {
                0 => GroupPhase::Empty,
                _ => GroupPhase::Stable,
            });
        }
        match self.groups.get(id) {
            Some(group) => Ok(group.phase()),
            None if self.offsets.latest().has_group(id) => Ok(GroupPhase::Empty),
            None => Err(GroupError::NotFound),
        }
    }

    /// Appends one batch that removes these offsets and groups; nothing when there is nothing to remove.
    pub(super) fn append_tombstones(
        &mut self,
        offsets: &[OffsetCommitKey],
        groups: &[GroupId],
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        let is_recorded = |id: &&GroupId| {
            let group = self.groups.get(*id);
            group.is_some_and(|group| group.record_offset.is_some())
        };
        let group_key = |group: &GroupId| {
            let group = group.clone();
            GroupMetadataKey { group }.encode()
        };
        // A key that was read from the log or written to it can be encoded.
        let keys = offsets.iter().map(OffsetCommitKey::encode);
        let records: Vec<NewRecord> = keys
            .chain(groups.iter().filter(is_recorded).map(group_key))
            .flatten()
            .map(|key| NewRecord::new(now, Some(key), None))
            .collect();
        let (mut effects, mut appended_to) = (Vec::new(), None);
        if !records.is_empty() {
            let append = CoordinatorAppend {
                batch: new_batch(records, None),
                guard: None,
            };
            let appended = self.partition.append_records(append);
            let batch = appended.map_err(ErrorCode::of_state_topic)?;
            self.follow(&batch);
            appended_to = Some(batch.next_offset());
            effects.push(Output::Append(batch));
        }
        for id in groups {
            if let Some((group, end)) = self.groups.remove(id).zip(appended_to) {
                self.keep_removed(id.clone(), group, end);
            }
        }
        Ok(effects)
    }

    /// The group's tombstone was written, in a batch that ends here.
    pub(super) fn keep_removed(&mut self, id: GroupId, group: Group, end: Offset) {
        self.removed.push_back(Removed { end, id, group });
    }

    /// The tombstones of these groups can no longer be rolled back.
    pub(super) fn forget_removed(&mut self, high_watermark: Offset) {
        while self
            .removed
            .pop_front_if(|it| it.end <= high_watermark)
            .is_some()
        {}
    }

    /// Restores groups whose tombstones were rolled back. A group recreated since is kept and marked as persisted, so that
    /// its deletion also removes the old record.
    pub(super) fn restore_removed(&mut self, log_end: Offset) {
        while let Some(removed) = self.removed.pop_back_if(|it| it.end > log_end) {
            // The classic group came from a downgrade that was rolled back too.
            if self.is_consumer_group(&removed.id) {
                continue;
            }
            let successor = self.groups.entry(removed.id).or_default();
            if successor.members.is_empty() && successor.pending.is_empty() {
                *successor = removed.group;
            } else if successor.record_offset.is_none() {
                successor.record_offset = removed.group.record_offset;
            }
        }
    }
}
