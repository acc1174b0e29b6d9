//! Converts a KIP-848 group to a classic one. Source: `ClassicGroup.fromConsumerGroup`.

use bytes::Bytes;

use super::{ConsumerGroup, ConsumerMember};
use crate::group::Topics;
use crate::group::generation::{Group, GroupPhase, Member};
use crate::records::assignment::{self, ByTopic};
use crate::records::consumer_group::HeldPartitions;
use crate::records::subscription::Subscription;
use crate::types::{GenerationId, MemberId, Timestamp};

impl ConsumerGroup {
    /// The classic group without these members, or `None` if a KIP-848 member remains. It has no leader, which also marks
    /// in the log that its members must rejoin.
    pub(super) fn to_classic(
        &self,
        leaving: &[MemberId],
        topics: &Topics,
        now: Timestamp,
    ) -> Option<Group> {
        let staying = self.members.iter().filter(|(id, _)| !leaving.contains(id));
        let members =
            staying.map(|(id, member)| Some((id.clone(), member.to_classic(topics, now)?)));
        let mut group = Group {
            generation: Some(GenerationId::new(self.value.epoch)),
            protocol_type: "consumer".to_owned(),
            members: members.collect::<Option<_>>()?,
            state_timestamp: Some(now),
            ..Group::default()
        };
        if !group.members.is_empty() {
            group.phase = GroupPhase::Stable;
            group.protocol = group.best_protocol();
        }
        Some(group)
    }
}

impl ConsumerMember {
    fn to_classic(&self, topics: &Topics, now: Timestamp) -> Option<Member> {
        let classic = self.classic.as_ref()?;
        Some(Member {
            instance_id: self.value.instance_id.clone(),
            client_id: self.value.client_id.clone(),
            client_host: self.value.client_host.clone(),
            session_timeout_ms: classic.session_timeout_ms,
            rebalance_timeout_ms: self.value.rebalance_timeout_ms,
            protocols: classic.protocols.clone(),
            // The current assignment rather than the target: a KIP-848 member that returns before the rejoin must not get
            // those partitions.
            assignment: self.assignment_bytes(topics, true),
            session_deadline: now.plus_millis(i64::from(classic.session_timeout_ms)),
            joining: None,
            syncing: None,
        })
    }

    /// A classic member's encoded assignment, optionally including partitions pending revocation.
    pub(super) fn assignment_bytes(&self, topics: &Topics, with_revoking: bool) -> Bytes {
        let mut partitions = ByTopic::new();
        let mut add = |held: &HeldPartitions| {
            for (topic, held) in held {
                if let Some(name) = topics.name_of(topic).filter(|_| !held.is_empty()) {
                    let of_topic = partitions.entry(name.clone()).or_default();
                    of_topic.extend(held.keys());
                }
            }
        };
        add(&self.current.assigned);
        if with_revoking {
            add(&self.current.revoking);
        }
        let first = self.classic.as_ref().and_then(|it| it.protocols.first());
        let subscription = first.and_then(|(_, bytes)| Subscription::decode(bytes).ok());
        let version = subscription.map_or(0, |it| it.version);
        // Names of topics that exist are short enough.
        assignment::encode(version, &partitions).unwrap_or_default()
    }
}
