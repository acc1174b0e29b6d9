//! Session and rebalance timeouts, and the expiry of offsets and empty groups.

use std::collections::BTreeSet;

use super::deadlines::Deadlines;
use super::generation::{Group, GroupPhase};
use super::offsets::CommittedOffset;
use super::{GroupCoordinator, Output, storage};
use crate::partition;
use crate::records::offset_commit::OffsetCommitKey;
use crate::types::{GroupId, MemberId, Timestamp, TopicName};

/// When a group's offset retention starts. Source: KIP-211 and KIP-496.
enum Retention {
    /// Members may still need any of the offsets.
    Kept,
    /// At each commit, except for subscribed topics.
    SinceCommit { read: BTreeSet<TopicName> },
    /// When the group became empty, or at a later commit, such as one from a consumer that assigns its own partitions.
    SinceEmpty(Timestamp),
}

impl Retention {
    fn of(group: Option<&Group>) -> Self {
        let since_commit = |read| Self::SinceCommit { read };
        // A group that only stores offsets has no protocol type.
        let Some(group) = group.filter(|group| !group.protocol_type.is_empty()) else {
            return since_commit(BTreeSet::new());
        };
        match group.phase() {
            GroupPhase::Empty => group
                .state_timestamp
                .map_or_else(|| since_commit(BTreeSet::new()), Self::SinceEmpty),
            GroupPhase::Stable => group.subscribed_topics().map_or(Self::Kept, since_commit),
            GroupPhase::PreparingRebalance | GroupPhase::CompletingRebalance => Self::Kept,
        }
    }

    /// An explicit expiry time from an old client takes precedence.
    fn is_over(
        &self,
        key: &OffsetCommitKey,
        offset: &CommittedOffset,
        retention_ms: i64,
        now: Timestamp,
        downtime_since: &dyn Fn(Timestamp) -> i64,
    ) -> bool {
        let since = match self {
            Self::Kept => return false,
            Self::SinceCommit { read } if read.contains(&key.partition.topic) => return false,
            Self::SinceCommit { .. } => offset.value.commit_timestamp,
            Self::SinceEmpty(since) => offset.value.commit_timestamp.max(*since),
        };
        match offset.value.expire_timestamp {
            Some(expiry) => {
                now >= expiry.plus_millis(downtime_since(offset.value.commit_timestamp))
            }
            None => {
                now.millis_since(since)
                    .saturating_sub(downtime_since(since))
                    >= retention_ms
            }
        }
    }
}

impl GroupCoordinator {
    /// Handles [`super::Event::Tick`]. `downtime_since` returns the milliseconds after a given time in which offsets did not age,
    /// because they were in a backup.
    #[doc(hidden)]
    pub fn tick(
        &mut self,
        now: Timestamp,
        downtime_since: &dyn Fn(Timestamp) -> i64,
    ) -> Vec<Output> {
        let ticked = self.partition.handle(partition::Event::Tick, now);
        let mut effects = storage(ticked);
        effects.extend(self.expire_members(now));
        if self.serving().is_ok() {
            effects.extend(self.expire_offsets(now, downtime_since));
        }
        effects
    }

    pub(super) fn expire_members(&mut self, now: Timestamp) -> Vec<Output> {
        let mut effects = Vec::new();
        let config = self.config;
        let due: Vec<GroupId> = self.deadlines.due(now).into_iter().cloned().collect();
        for id in &due {
            if let Some(group) = self.groups.get_mut(id) {
                let transition = group.tick(&config, now);
                effects.extend(self.take(id, transition, now));
            }
        }
        effects.extend(self.tick_consumers(now));
        for id in &due {
            self.schedule(id);
        }
        effects
    }

    /// The members of classic groups that [`super::Event::ExpireMembers`] removes at this time.
    pub fn silent_members(&self, now: Timestamp) -> impl Iterator<Item = (&GroupId, &MemberId)> {
        let due = self.deadlines.due(now).into_iter();
        let groups = due.filter_map(|id| self.groups.get_key_value(id));
        groups.flat_map(move |(id, group)| group.silent(now).map(move |member| (id, member)))
    }

    pub(super) fn shift_deadlines(&mut self, by_ms: i64) {
        let ids: Vec<GroupId> = self.groups.keys().cloned().collect();
        for id in ids {
            if let Some(group) = self.groups.get_mut(&id) {
                group.put_off(by_ms);
            }
        }
        self.put_off_consumers(by_ms);
        self.schedule_all();
    }

    /// Updates the deadline index after a change to this group.
    pub(super) fn schedule(&mut self, id: &GroupId) {
        let classic = self.groups.get(id).and_then(Group::next_deadline);
        let consumer = self.consumers.get(id).and_then(|it| it.next_deadline());
        self.deadlines
            .set(id, classic.into_iter().chain(consumer).min());
    }

    /// Rebuilds the deadline index.
    pub(super) fn schedule_all(&mut self) {
        self.deadlines = Deadlines::default();
        let consumers = self.consumers.iter().map(|(id, _)| id);
        let ids: Vec<GroupId> = self.groups.keys().chain(consumers).cloned().collect();
        for id in &ids {
            self.schedule(id);
        }
    }

    /// Appends tombstones for expired offsets and groups. A key with a pending transactional offset stays, as does its
    /// group, because a tombstone would remove the pending offset too (KAFKA-19163).
    pub(super) fn expire_offsets(
        &mut self,
        now: Timestamp,
        downtime_since: &dyn Fn(Timestamp) -> i64,
    ) -> Vec<Output> {
        let offsets = self.expired_offsets(now, downtime_since);
        let groups = self.expired_groups(&offsets);
        // If the append fails, the next check retries.
        let mut effects = self
            .append_tombstones(&offsets, &groups, now)
            .unwrap_or_default();
        let has_none = |id: &GroupId| !self.offsets.latest().has_group(id);
        let consumers = self.consumers.iter();
        let left: Vec<GroupId> = consumers
            .filter(|(id, group)| group.members().len() == 0 && has_none(id))
            .map(|(id, _)| id.clone())
            .collect();
        for id in left {
            let gone = self.write_consumer_group(&id, None, now);
            effects.extend(gone.unwrap_or_default());
        }
        effects
    }

    fn retention_of(&self, id: &GroupId) -> Retention {
        let consumers = self.consumers.get(id);
        consumers.map_or_else(
            || Retention::of(self.groups.get(id)),
            |group| {
                let read = group.topic_names();
                read.map_or(Retention::Kept, |read| Retention::SinceCommit { read })
            },
        )
    }

    fn expired_offsets(
        &self,
        now: Timestamp,
        downtime_since: &dyn Fn(Timestamp) -> i64,
    ) -> Vec<OffsetCommitKey> {
        let offsets = self.offsets.latest();
        let mut expired = Vec::new();
        let mut of_group: Option<(&GroupId, Retention)> = None;
        for (key, offset) in offsets.iter() {
            let known = of_group.take().filter(|(id, _)| **id == key.group);
            let (id, retention) =
                known.unwrap_or_else(|| (&key.group, self.retention_of(&key.group)));
            let is_old = retention.is_over(
                key,
                offset,
                self.config.offsets_retention_ms,
                now,
                downtime_since,
            );
            if is_old && !offsets.is_staged(key) {
                expired.push(key.clone());
            }
            of_group = Some((id, retention));
        }
        expired
    }

    /// Groups without members that would have no offset left. `expired` is ordered by group.
    fn expired_groups(&self, expired: &[OffsetCommitKey]) -> Vec<GroupId> {
        self.groups
            .iter()
            .filter(|(id, group)| {
                let left = self.offsets.latest().partitions_of(id);
                let gone = expired.partition_point(|key| key.group <= **id)
                    - expired.partition_point(|key| key.group < **id);
                group.phase() == GroupPhase::Empty && group.pending.is_empty() && left.len() == gone
            })
            .map(|(id, _)| id.clone())
            .collect()
    }
}
