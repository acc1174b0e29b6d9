//! ConsumerGroupDescribe, and ListGroups for consumer groups.

use std::collections::BTreeSet;

use super::{Assignor, ConsumerGroup, ConsumerMember};
use crate::error_code::ErrorCode;
use crate::group::{GroupCoordinator, GroupError, Topics};
use crate::records::consumer_group::{MemberValue, TopicId};
use crate::types::{GroupId, MemberId, TopicName};

/// The state of a consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum ConsumerGroupState {
    /// It has no members.
    Empty,
    /// It has changed since its last assignment.
    Assigning,
    /// Members are converging to the target assignment.
    Reconciling,
    /// Every member has its target assignment.
    Stable,
}

impl ConsumerGroupState {
    /// Kafka's name for it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
        }
    }
}

/// A topic with some of its partitions.
pub type NamedPartitions = Vec<(TopicId, TopicName, Vec<i32>)>;

/// A group in a ConsumerGroupDescribe response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ConsumerGroupDescription {
    /// Its state.
    pub state: ConsumerGroupState,
    /// Its epoch.
    pub epoch: i32,
    /// The epoch of its assignment.
    pub assignment_epoch: i32,
    /// Its assignor.
    pub assignor: Assignor,
    /// Its members, by ID.
    pub members: Vec<ConsumerMemberDescription>,
}

/// A member in a ConsumerGroupDescribe response.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct ConsumerMemberDescription {
    /// Its ID.
    pub member_id: MemberId,
    /// Its epoch.
    pub epoch: i32,
    /// Its metadata and subscription.
    pub member: MemberValue,
    /// Whether it uses the classic protocol.
    pub speaks_classic: bool,
    /// Its assigned partitions, and those pending revocation.
    pub assignment: NamedPartitions,
    /// Its target assignment.
    pub target: NamedPartitions,
}

impl ConsumerGroup {
    /// Its state.
    #[must_use]
    pub fn state(&self) -> ConsumerGroupState {
        if self.members.is_empty() {
            return ConsumerGroupState::Empty;
        }
        if self.value.epoch > self.assignment.epoch {
            return ConsumerGroupState::Assigning;
        }
        let mut members = self.members.values();
        if members.all(|it| it.is_reconciled_to(self.assignment.epoch)) {
            ConsumerGroupState::Stable
        } else {
            ConsumerGroupState::Reconciling
        }
    }
}

impl GroupCoordinator {
    /// The consumer groups of this partition, by name.
    ///
    /// # Errors
    /// NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
    pub fn consumer_groups(&self) -> Result<Vec<(GroupId, ConsumerGroupState)>, ErrorCode> {
        self.serving()?;
        let listed = self.consumers.iter();
        Ok(listed
            .map(|(id, group)| (id.clone(), group.state()))
            .collect())
    }

    /// A consumer group, with members or without.
    #[must_use]
    pub fn consumer_group(&self, id: &GroupId) -> Option<&ConsumerGroup> {
        self.consumers.get(id)
    }

    /// One consumer group.
    ///
    /// # Errors
    /// [`GroupError::NotFound`], also for groups of the classic protocol; NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS.
    pub fn describe_consumer_group(
        &self,
        id: &GroupId,
    ) -> Result<ConsumerGroupDescription, GroupError> {
        self.serving()?;
        let group = self.consumers.get(id).ok_or(GroupError::NotFound)?;
        let topics = self.topics.clone().unwrap_or_default();
        let member = |(id, member): (&MemberId, &ConsumerMember)| ConsumerMemberDescription {
            member_id: id.clone(),
            epoch: member.current.epoch,
            member: (*member.value).clone(),
            speaks_classic: member.speaks_classic(),
            assignment: {
                let held = [&member.current.assigned, &member.current.revoking];
                let held = held.into_iter().flatten();
                named(held.map(|(topic, it)| (topic, it.keys())), &topics)
            },
            target: named(
                member.target.iter().map(|(topic, it)| (topic, it.iter())),
                &topics,
            ),
        };
        Ok(ConsumerGroupDescription {
            state: group.state(),
            epoch: group.value.epoch,
            assignment_epoch: group.assignment.epoch,
            assignor: group.assignor(&self.consumer_config),
            members: group.members.iter().map(member).collect(),
        })
    }
}

/// Deleted topics are omitted.
fn named<'a, P: Iterator<Item = &'a i32>>(
    held: impl Iterator<Item = (&'a TopicId, P)>,
    topics: &Topics,
) -> NamedPartitions {
    let mut by_topic: std::collections::BTreeMap<TopicId, BTreeSet<i32>> = Default::default();
    for (topic, partitions) in held {
        by_topic.entry(*topic).or_default().extend(partitions);
    }
    let name = |(id, partitions): (TopicId, BTreeSet<i32>)| {
        let name = topics.name_of(&id)?.clone();
        Some((id, name, partitions.into_iter().collect()))
    };
    by_topic.into_iter().filter_map(name).collect()
}
