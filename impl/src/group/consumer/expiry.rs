//! Session and rebalance timeouts of consumer group members.

use super::ConsumerGroup;
use crate::group::{GroupCoordinator, Output};
use crate::types::{GroupId, MemberId, Timestamp};

/// Why a member is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum DroppedFor {
    /// It sent no heartbeat within its session timeout.
    Silence,
    /// It did not revoke partitions within its rebalance timeout.
    Revocation,
    /// A classic member sent no JoinGroup or SyncGroup within its rebalance timeout.
    Absence,
}

impl ConsumerGroup {
    /// The earliest time at which a member can time out.
    pub(in crate::group) fn next_deadline(&self) -> Option<Timestamp> {
        let members = self.members.values();
        let deadlines = members.flat_map(|it| [it.session_deadline, it.rebalance_deadline]);
        deadlines.flatten().min()
    }

    fn late(&self, now: Timestamp) -> impl Iterator<Item = (&MemberId, DroppedFor)> {
        self.members.iter().filter_map(move |(id, member)| {
            let is_over = |deadline: Option<Timestamp>| deadline.is_some_and(|it| now >= it);
            if is_over(member.session_deadline) {
                Some((id, DroppedFor::Silence))
            } else if is_over(member.rebalance_deadline) {
                let reason = if member.speaks_classic() {
                    DroppedFor::Absence
                } else {
                    DroppedFor::Revocation
                };
                Some((id, reason))
            } else {
                None
            }
        })
    }
}

impl GroupCoordinator {
    /// The members of consumer groups that [`Event::ExpireMembers`](crate::group::Event::ExpireMembers) drops at this time.
    pub fn late_consumers(
        &self,
        now: Timestamp,
    ) -> impl Iterator<Item = (&GroupId, &MemberId, DroppedFor)> {
        let due = self.deadlines.due(now).into_iter();
        let groups = due.filter_map(|id| Some((id, self.consumers.get(id)?)));
        groups.flat_map(move |(id, group)| {
            let late = group.late(now);
            late.map(move |(member, reason)| (id, member, reason))
        })
    }

    pub(in crate::group) fn tick_consumers(&mut self, now: Timestamp) -> Vec<Output> {
        let mut late: Vec<(GroupId, Vec<MemberId>)> = Vec::new();
        for (group, member, _) in self.late_consumers(now) {
            match late.last_mut().filter(|(id, _)| id == group) {
                Some((_, members)) => members.push(member.clone()),
                None => late.push((group.clone(), vec![member.clone()])),
            }
        }
        let mut effects = Vec::new();
        for (id, members) in late {
            // If the append fails, the next check retries.
            let dropped = self.drop_consumers(&id, &members, now);
            effects.extend(dropped.unwrap_or_default());
        }
        effects
    }

    /// Shifts the deadlines of all consumer group members.
    pub(in crate::group) fn put_off_consumers(&mut self, by_ms: i64) {
        let ids: Vec<GroupId> = self.consumers.iter().map(|(id, _)| id.clone()).collect();
        for id in ids {
            let Some(group) = self.consumers.get_mut(&id) else {
                continue;
            };
            group.each_member(|member| {
                for deadline in [&mut member.session_deadline, &mut member.rebalance_deadline] {
                    *deadline = deadline.map(|it| it.plus_millis(by_ms));
                }
            });
        }
    }
}
