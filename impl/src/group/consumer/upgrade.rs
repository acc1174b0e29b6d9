//! Converts a classic group to a KIP-848 one. Source: `ConsumerGroup.fromClassicGroup`.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{ConsumerGroup, ConsumerMember};
use crate::group::Topics;
use crate::group::generation::{Group, Member};
use crate::records::assignment::{Assignment, ByTopic};
use crate::records::classic_member::ClassicMember;
use crate::records::consumer_group::{
    AssignmentValue, CurrentValue, GroupValue, HeldPartitions, MemberState, MemberValue, TopicId,
    TopicPartitions,
};
use crate::records::subscription::Subscription;
use crate::types::{GenerationId, Timestamp};

const UNREADABLE: &str = "its members' subscriptions or assignments cannot be parsed";

impl ConsumerGroup {
    /// Converts the members with their assignments. The generation becomes the epoch.
    ///
    /// # Errors
    /// Why the group cannot be upgraded.
    pub(super) fn of_classic(
        classic: &Group,
        topics: &Topics,
        now: Timestamp,
    ) -> Result<Self, &'static str> {
        if !classic.is_of_consumers() {
            return Err("its protocol type is not consumer");
        }
        let epoch = classic.generation.map_or(0, GenerationId::get);
        let mut group = Self {
            value: GroupValue {
                epoch,
                topics_hash: 0,
            },
            assignment: AssignmentValue {
                epoch,
                made_at: None,
            },
            ..Self::default()
        };
        let mut taken = BTreeSet::new();
        for (id, member) in &classic.members {
            let mut translated = translated(member, classic.protocol.as_deref(), epoch, topics)?;
            // A client-side assignor may assign a partition twice. One member becomes its owner, and the other revokes it
            // with the next assignment.
            for (topic, partitions) in &mut Arc::make_mut(&mut translated.current).assigned {
                partitions.retain(|partition, _| taken.insert((*topic, *partition)));
            }
            translated.session_deadline =
                Some(now.plus_millis(i64::from(member.session_timeout_ms)));
            group.members.insert(id.clone(), translated);
        }
        Ok(group)
    }
}

fn translated(
    member: &Member,
    protocol: Option<&str>,
    epoch: i32,
    topics: &Topics,
) -> Result<ConsumerMember, &'static str> {
    // Before the first generation no protocol is selected, so the subscription comes from the member's first.
    let first = member.protocols.first().map(|(name, _)| name.as_str());
    let subscription = member.subscription(protocol.or(first).unwrap_or_default());
    let subscription = Subscription::decode(&subscription).map_err(|_| UNREADABLE)?;
    let assignment = Assignment::decode(&member.assignment).map_err(|_| UNREADABLE)?;
    if assignment.has_user_data {
        return Err("its assignments have user data, which an upgrade would lose");
    }
    let target = by_id(&assignment.partitions, topics);
    let since = |(topic, partitions): (&TopicId, &BTreeSet<i32>)| {
        let partitions = partitions.iter().map(|it| (*it, epoch));
        (*topic, partitions.collect())
    };
    let assigned: HeldPartitions = target.iter().map(since).collect();
    Ok(ConsumerMember {
        value: Arc::new(MemberValue {
            instance_id: member.instance_id.clone(),
            rack_id: subscription.rack_id,
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            topics: subscription.topics,
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            ..MemberValue::default()
        }),
        classic: Some(ClassicMember::new(
            member.session_timeout_ms,
            member.protocols.clone(),
        )),
        target: Arc::new(target),
        current: Arc::new(CurrentValue {
            epoch,
            previous_epoch: epoch,
            state: MemberState::Stable,
            assigned,
            revoking: HeldPartitions::new(),
        }),
        session_deadline: None,
        rebalance_deadline: None,
    })
}

/// Partitions by topic ID. Deleted topics are omitted.
pub(super) fn by_id(partitions: &ByTopic, topics: &Topics) -> TopicPartitions {
    let found = partitions.iter().filter_map(|(name, partitions)| {
        let topic = topics.get(name)?;
        Some((topic.id, partitions.clone()))
    });
    found.collect()
}
