//! KIP-848 consumer groups. The coordinator computes a target assignment, and each member converges to it through heartbeats.
//!
//! A group is a value. A heartbeat computes the next value, and the difference is appended to the log.

mod assignor;
mod classic;
mod commit;
mod describe;
mod downgrade;
mod expiry;
mod footprint;
mod heartbeat;
mod leave_group;
mod log;
mod member;
mod migration;
mod overrides;
mod request;
mod subscription;
#[cfg(test)]
mod tests;
mod upgrade;

use im::OrdMap;

pub use super::consumer_error::ConsumerGroupError;
pub use super::consumer_heartbeat::{ConsumerHeartbeat, HeartbeatAnswer, ResolvedRegexes};
pub use assignor::Assignor;
pub use describe::{
    ConsumerGroupDescription, ConsumerGroupState, ConsumerMemberDescription, NamedPartitions,
};
pub use expiry::DroppedFor;
pub use member::ConsumerMember;
pub use migration::MigrationPolicy;
pub use overrides::GroupOverrides;

use super::Topics;
use crate::records::consumer_group::{AssignmentValue, GroupValue};
use crate::types::{GroupInstanceId, MemberId};
pub(super) use log::ConsumerGroups;

/// The settings of consumer groups.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ConsumerGroupConfig {
    /// `group.consumer.session.timeout.ms`.
    pub session_timeout_ms: i32,
    /// `group.consumer.heartbeat.interval.ms`.
    pub heartbeat_interval_ms: i32,
    /// `group.consumer.max.size`.
    pub max_size: usize,
    /// Milliseconds between two assignments of a group: `group.consumer.assignment.interval.ms`.
    pub assignment_interval_ms: i64,
    /// `group.consumer.assignors`; the first is the default.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`.
    pub migration: MigrationPolicy,
    /// `group.max.size`, which limits downgrades.
    pub classic_max_size: usize,
}

impl Default for ConsumerGroupConfig {
    fn default() -> Self {
        Self {
            session_timeout_ms: 45_000,
            heartbeat_interval_ms: 5000,
            max_size: i32::MAX as usize,
            assignment_interval_ms: 1000,
            assignors: vec![Assignor::Uniform, Assignor::Range],
            migration: MigrationPolicy::default(),
            classic_max_size: i32::MAX as usize,
        }
    }
}

/// A consumer group.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ConsumerGroup {
    pub(super) value: GroupValue,
    pub(super) assignment: AssignmentValue,
    pub(super) members: OrdMap<MemberId, ConsumerMember>,
    /// The topic metadata at the last subscription refresh.
    seen: Option<Topics>,
    /// The topics whose names match the members' regexes.
    matched: subscription::Matched,
}

impl ConsumerGroup {
    /// An empty group. Its epoch starts at 1, because a member with an empty subscription must not get epoch 0, which means a
    /// join.
    fn new() -> Self {
        let value = GroupValue {
            epoch: 1,
            ..GroupValue::default()
        };
        Self {
            value,
            ..Self::default()
        }
    }

    /// Its epoch.
    #[must_use]
    pub fn epoch(&self) -> i32 {
        self.value.epoch
    }

    /// Its members, by ID.
    pub fn members(&self) -> impl ExactSizeIterator<Item = (&MemberId, &ConsumerMember)> {
        self.members.iter()
    }

    fn each_member(&mut self, mut change: impl FnMut(&mut ConsumerMember)) {
        let ids: Vec<MemberId> = self.members.keys().cloned().collect();
        for id in ids {
            if let Some(member) = self.members.get_mut(&id) {
                change(member);
            }
        }
    }

    /// The member with this ID.
    #[must_use]
    pub fn member(&self, id: &MemberId) -> Option<&ConsumerMember> {
        self.members.get(id)
    }

    /// The member that holds a instance ID.
    #[must_use]
    pub fn static_member(&self, instance_id: &GroupInstanceId) -> Option<&MemberId> {
        let holds =
            |member: &ConsumerMember| member.value.instance_id.as_ref() == Some(instance_id);
        let holder = self.members.iter().find(|(_, member)| holds(member));
        holder.map(|(id, _)| id)
    }
}
