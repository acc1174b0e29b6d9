//! Estimates the memory of KIP-848 groups.

use super::{ConsumerGroup, ConsumerHeartbeat, ConsumerMember};
use crate::types::{GroupInstanceId, TopicName};

const GROUP: usize = 16 << 10;
const MEMBER: usize = 2 << 10;
/// The cost of a name in a set, beyond its bytes.
const NAME: usize = 64;
/// The cost of a topic, and of a partition, in an assignment.
const TOPIC: usize = 192;
const PARTITION: usize = 20;

impl ConsumerGroup {
    pub(in crate::group) fn estimated_bytes(&self) -> usize {
        let members = self
            .members
            .iter()
            .map(|(id, it)| id.as_str().len() + member_bytes(it));
        let matched = self
            .matched
            .iter()
            .map(|(regex, topics)| regex.len() + topics.len() * NAME);
        GROUP + members.chain(matched).sum::<usize>()
    }
}

impl ConsumerHeartbeat {
    pub(in crate::group) fn estimated_growth(&self, group: Option<&ConsumerGroup>) -> usize {
        let sent = text_bytes(
            self.instance_id.as_ref(),
            [&self.rack_id, &self.topic_regex],
            self.topics.iter().flatten(),
        );
        match group.and_then(|it| it.member(&self.member_id)) {
            // The member leaves.
            Some(_) | None if self.epoch < 0 => 0,
            Some(old) => {
                sent + self
                    .client_id
                    .len()
                    .saturating_sub(old.value.client_id.len())
            }
            None => {
                sent + GROUP
                    + MEMBER
                    + 2 * (self.group.as_str().len() + self.client_id.len())
                    + self.member_id.as_str().len()
            }
        }
    }
}

fn member_bytes(member: &ConsumerMember) -> usize {
    let (value, current) = (&member.value, &member.current);
    let held = current.assigned.values().chain(current.revoking.values());
    let counts = held
        .map(|it| it.len())
        .chain(member.target.values().map(|it| it.len()));
    let protocols = member.classic.iter().flat_map(|it| &it.protocols);
    MEMBER
        + value.client_id.len()
        + text_bytes(
            value.instance_id.as_ref(),
            [&value.rack_id, &value.topic_regex],
            value.topics.iter(),
        )
        + counts.map(|it| TOPIC + it * PARTITION).sum::<usize>()
        + protocols
            .map(|(name, metadata)| 2 * NAME + name.len() + metadata.len())
            .sum::<usize>()
}

fn text_bytes<'a>(
    instance_id: Option<&GroupInstanceId>,
    texts: [&Option<String>; 2],
    topics: impl Iterator<Item = &'a TopicName>,
) -> usize {
    instance_id.map_or(0, |it| it.as_str().len())
        + texts.into_iter().flatten().map(String::len).sum::<usize>()
        + topics.map(|it| NAME + it.as_str().len()).sum::<usize>()
}
