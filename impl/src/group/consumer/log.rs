//! Persists consumer groups as the difference between successive values, and replays them after an election.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use im::OrdMap;

use super::{ConsumerGroup, ConsumerMember};
use crate::batch::NewRecord;
use crate::batch::RecordBatch;
use crate::error_code::ErrorCode;
use crate::group::offset_commit::new_batch;
use crate::group::{GroupCoordinator, Output};
use crate::partition::CoordinatorAppend;
use crate::records::RecordError;
use crate::records::classic_member::ClassicMember;
use crate::records::consumer_group::{
    ConsumerGroupKey, ConsumerGroupValue, MemberState, MemberValue,
};
use crate::types::{GroupId, MemberId, Offset, Timestamp};

/// The consumer groups of one coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(in crate::group) struct ConsumerGroups {
    groups: OrdMap<GroupId, ConsumerGroup>,
    /// The groups before each unreplicated append, in log order, for rollback.
    earlier: VecDeque<Earlier>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Earlier {
    /// The log end offset after the append.
    end: Offset,
    id: GroupId,
    group: Option<ConsumerGroup>,
}

/// A record, or the tombstone of one.
type Change = (ConsumerGroupKey, Option<Result<Bytes, RecordError>>);

impl ConsumerGroups {
    pub(in crate::group) fn get(&self, id: &GroupId) -> Option<&ConsumerGroup> {
        self.groups.get(id)
    }

    pub(in crate::group) fn iter(&self) -> impl Iterator<Item = (&GroupId, &ConsumerGroup)> {
        self.groups.iter()
    }

    fn set(&mut self, id: &GroupId, group: Option<ConsumerGroup>) -> Option<ConsumerGroup> {
        match group {
            Some(group) => self.groups.insert(id.clone(), group),
            None => self.groups.remove(id),
        }
    }

    /// For deadlines, which are not persisted.
    pub(super) fn get_mut(&mut self, id: &GroupId) -> Option<&mut ConsumerGroup> {
        self.groups.get_mut(id)
    }

    pub(in crate::group) fn replicated(&mut self, high_watermark: Offset) {
        let is_safe = |it: &mut Earlier| it.end <= high_watermark;
        while self.earlier.pop_front_if(is_safe).is_some() {}
    }

    /// Rolls back later appends, and returns the affected groups.
    pub(in crate::group) fn truncate(&mut self, log_end: Offset) -> BTreeSet<GroupId> {
        let mut all = BTreeSet::new();
        while let Some(rolled_back) = self.earlier.pop_back_if(|it| it.end > log_end) {
            self.set(&rolled_back.id, rolled_back.group);
            all.insert(rolled_back.id);
        }
        all
    }

    /// Sets the group's value as of the batch that ends at this offset.
    pub(super) fn written(&mut self, id: &GroupId, next: Option<ConsumerGroup>, end: Offset) {
        let group = self.set(id, next);
        let id = id.clone();
        self.earlier.push_back(Earlier { end, id, group });
    }

    /// Replays a member metadata record.
    pub(in crate::group) fn follow_member(
        &mut self,
        group: GroupId,
        id: MemberId,
        (value, classic): (MemberValue, Option<ClassicMember>),
    ) {
        let member = self.groups.entry(group).or_default().members.entry(id);
        let member = member.or_default();
        member.value = value.into();
        member.classic = classic;
    }

    /// Replays a record. After compaction, records may appear in any order.
    pub(in crate::group) fn follow(
        &mut self,
        key: ConsumerGroupKey,
        value: Option<ConsumerGroupValue>,
    ) {
        let Some(value) = value else {
            return self.forget(&key);
        };
        let group = self.groups.entry(key.group().clone()).or_default();
        let members = &mut group.members;
        match (key, value) {
            (ConsumerGroupKey::Target(_, id), ConsumerGroupValue::Target(it)) => {
                members.entry(id).or_default().target = it.into();
            }
            (ConsumerGroupKey::Current(_, id), ConsumerGroupValue::Current(it)) => {
                members.entry(id).or_default().current = it.into();
            }
            (_, ConsumerGroupValue::Group(it)) => group.value = it,
            (_, ConsumerGroupValue::Assignment(it)) => group.assignment = it,
            // The key determines the value's type. Member records have two parts and are replayed separately.
            (
                _,
                ConsumerGroupValue::Member(_)
                | ConsumerGroupValue::Target(_)
                | ConsumerGroupValue::Current(_),
            ) => {}
        }
    }

    /// A member's or group's records are deleted together, so the first tombstone removes them all.
    fn forget(&mut self, key: &ConsumerGroupKey) {
        match key {
            ConsumerGroupKey::Group(id) => {
                self.groups.remove(id);
            }
            // The group's tombstone is in the same batch.
            ConsumerGroupKey::Assignment(_) => {}
            ConsumerGroupKey::Member(group, member)
            | ConsumerGroupKey::Target(group, member)
            | ConsumerGroupKey::Current(group, member) => {
                if let Some(group) = self.groups.get_mut(group) {
                    group.members.remove(member);
                }
            }
        }
    }

    /// Completes loading and starts the session timeouts.
    pub(in crate::group) fn finish(
        &mut self,
        session_timeout_ms: impl Fn(&GroupId) -> i32,
        now: Timestamp,
    ) {
        let ids: Vec<GroupId> = self.groups.keys().cloned().collect();
        for group in ids {
            let session_timeout_ms = session_timeout_ms(&group);
            let Some(group) = self.groups.get_mut(&group) else {
                continue;
            };
            group.each_member(|member| {
                let after = |millis| now.plus_millis(i64::from(millis));
                let own = member.classic.as_ref().map(|it| it.session_timeout_ms);
                member.session_deadline = Some(after(own.unwrap_or(session_timeout_ms)));
                let revokes = member.current.state == MemberState::Revoking;
                let timeout_ms = member.value.rebalance_timeout_ms;
                member.rebalance_deadline = revokes.then(|| after(timeout_ms));
            });
        }
    }
}

impl GroupCoordinator {
    /// Appends the difference and applies it.
    pub(in crate::group) fn write_consumer_group(
        &mut self,
        id: &GroupId,
        next: Option<ConsumerGroup>,
        now: Timestamp,
    ) -> Result<Vec<Output>, ErrorCode> {
        let changes = changes(id, self.consumers.get(id), next.as_ref());
        if changes.is_empty() {
            self.consumers.set(id, next);
            return Ok(Vec::new());
        }
        let batch = self.append_groups(records(changes, now)?)?;
        self.consumers.written(id, next, batch.next_offset());
        Ok(vec![Output::Append(batch)])
    }

    /// Appends group records atomically, in one batch.
    pub(super) fn append_groups(
        &mut self,
        records: Vec<NewRecord>,
    ) -> Result<RecordBatch, ErrorCode> {
        let append = CoordinatorAppend {
            batch: new_batch(records, None),
            guard: None,
        };
        let appended = self.partition.append_records(append);
        let batch = appended.map_err(ErrorCode::of_state_topic)?;
        self.follow(&batch);
        Ok(batch)
    }
}

pub(super) fn records(changes: Vec<Change>, now: Timestamp) -> Result<Vec<NewRecord>, ErrorCode> {
    let record = |(key, value): Change| {
        let value = value.transpose()?;
        Ok(NewRecord::new(now, Some(key.encode()?), value))
    };
    let records: Result<Vec<NewRecord>, RecordError> = changes.into_iter().map(record).collect();
    records.map_err(|_| ErrorCode::InvalidRequest)
}

/// The records that turn one value of a group into the next. Removals come first, so no partition ever has two owners.
pub(super) fn changes(
    id: &GroupId,
    before: Option<&ConsumerGroup>,
    after: Option<&ConsumerGroup>,
) -> Vec<Change> {
    let none = ConsumerGroup::default();
    let (old, new) = (before.unwrap_or(&none), after.unwrap_or(&none));
    let mut gone = Vec::new();
    let mut changed = Vec::new();
    for difference in old.members.diff(&new.members) {
        use im::ordmap::DiffItem;
        match difference {
            DiffItem::Remove(member, _) => {
                let of = |key: fn(GroupId, MemberId) -> ConsumerGroupKey| {
                    (key(id.clone(), member.clone()), None)
                };
                gone.push(of(ConsumerGroupKey::Current));
                gone.push(of(ConsumerGroupKey::Target));
                gone.push(of(ConsumerGroupKey::Member));
            }
            DiffItem::Add(member, now) => {
                changed.extend(member_changes(id, member, None, now));
            }
            DiffItem::Update { old, new } => {
                changed.extend(member_changes(id, new.0, Some(old.1), new.1));
            }
        }
    }
    let (group, assignment) = (
        ConsumerGroupKey::Group(id.clone()),
        ConsumerGroupKey::Assignment(id.clone()),
    );
    if after.is_none() {
        if before.is_some() {
            gone.push((assignment, None));
            gone.push((group, None));
        }
        return gone;
    }
    gone.extend(changed);
    if before.is_none() || old.value != new.value {
        let value = ConsumerGroupValue::Group(new.value);
        gone.push((group, Some(value.encode())));
    }
    if before.is_none() || old.assignment != new.assignment {
        let value = ConsumerGroupValue::Assignment(new.assignment);
        gone.push((assignment, Some(value.encode())));
    }
    gone
}

fn member_changes(
    group: &GroupId,
    id: &MemberId,
    before: Option<&ConsumerMember>,
    after: &ConsumerMember,
) -> Vec<Change> {
    let mut changes = Vec::new();
    let mut add = |key: fn(GroupId, MemberId) -> ConsumerGroupKey, value| {
        changes.push((key(group.clone(), id.clone()), Some(value)));
    };
    if before.is_none_or(|it| it.value != after.value || it.classic != after.classic) {
        let value = after.value.encode(after.classic.as_ref());
        add(ConsumerGroupKey::Member, value);
    }
    if before.is_none_or(|it| it.target != after.target) {
        let value = ConsumerGroupValue::Target((*after.target).clone());
        add(ConsumerGroupKey::Target, value.encode());
    }
    if before.is_none_or(|it| it.current != after.current) {
        let value = ConsumerGroupValue::Current((*after.current).clone());
        add(ConsumerGroupKey::Current, value.encode());
    }
    changes
}
