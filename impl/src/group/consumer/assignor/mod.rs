//! Server-side partition assignors.

pub(super) mod range;
pub(super) mod uniform;

use std::collections::{BTreeMap, BTreeSet};

use super::{ConsumerGroup, ConsumerGroupConfig};
use crate::group::Topics;
use crate::records::consumer_group::{TopicId, TopicPartitions};
use crate::types::{GroupInstanceId, MemberId, Timestamp};

/// An assignment strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Assignor {
    /// Balanced and sticky.
    Uniform,
    /// Contiguous ranges per topic, which co-partitions topics.
    Range,
}

impl Assignor {
    /// Kafka's name for it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Looks up an assignor by name.
    #[must_use]
    pub fn of(name: &str) -> Option<Self> {
        let all = [Self::Uniform, Self::Range];
        all.into_iter().find(|it| it.name() == name)
    }
}

/// A member as an assignor sees it.
#[derive(Clone, Debug)]
pub(super) struct Candidate {
    pub(super) id: MemberId,
    pub(super) instance_id: Option<GroupInstanceId>,
    /// The subscribed topics.
    pub(super) topics: BTreeSet<TopicId>,
    /// Its previous target assignment.
    pub(super) target: TopicPartitions,
}

impl ConsumerGroup {
    /// The assignor that most members request, or else the first configured one.
    pub(super) fn assignor(&self, config: &ConsumerGroupConfig) -> Assignor {
        let mut votes: BTreeMap<Assignor, usize> = BTreeMap::new();
        let requested = self.members.values();
        for assignor in requested.filter_map(|it| Assignor::of(it.value.assignor.as_deref()?)) {
            *votes.entry(assignor).or_default() += 1;
        }
        let first = config.assignors.first().copied();
        let best = votes.into_iter().max_by_key(|(_, count)| *count);
        best.map_or(first.unwrap_or(Assignor::Uniform), |(it, _)| it)
    }

    /// Computes the target assignment for the group epoch.
    pub(super) fn assign(&mut self, topics: &Topics, config: &ConsumerGroupConfig, now: Timestamp) {
        let members = self.members.iter();
        let members: Vec<Candidate> = members
            .map(|(id, member)| Candidate {
                id: id.clone(),
                instance_id: member.value.instance_id.clone(),
                topics: self.topics_of(member, topics),
                target: (*member.target).clone(),
            })
            .collect();
        let partitions = self.partitions(topics);
        let targets = match self.assignor(config) {
            Assignor::Uniform => uniform::assign(&members, &partitions),
            Assignor::Range => range::assign(&members, &partitions),
        };
        for (member, target) in members.into_iter().zip(targets) {
            if target != member.target
                && let Some(known) = self.members.get_mut(&member.id)
            {
                known.target = target.into();
            }
        }
        self.assignment.epoch = self.value.epoch;
        self.assignment.made_at = Some(now);
    }
}
