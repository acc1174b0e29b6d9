//! Other consumer group requests: offsets, listing, deletion and topic changes.

use super::consumer;
use super::consumer::Consumer;
use super::controller::{self, administer};
use crate::suite::context::{Outcome, RETRY_DELAY, TRANSIENT, TestContext};
use fencepost_client::{CoordinatorKey, GroupMember, TopicPartition, TopicSpec};
use kafka_protocol::ResponseError::{InvalidPartitions, TopicAlreadyExists};

const KIP: &str = "KIP-848";

/// Checks that the coordinator generated a member ID.
pub(crate) fn has_generated_id(s: &mut TestContext, of: &Consumer) -> Outcome {
    let found = if of.id.is_empty() || of.id == consumer::new_member(s, "a").id {
        "none"
    } else {
        "some"
    };
    s.expect("the member ID in the response", found, &["some"], "KIP-848")
}

/// OffsetCommit for the active partition.
pub(crate) fn offset_commit(
    s: &mut TestContext,
    version: i16,
    member: &GroupMember,
    offset: i64,
    allowed: &str,
) -> Outcome {
    let (group, at) = (s.group.id(), s.topics.partition());
    let error = loop {
        let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
        let error = coordinator.offset_commit_in(version, &group, member, (&at, offset))?;
        if !TRANSIENT.contains(&error.0) || !s.router.pause(RETRY_DELAY) {
            break error;
        }
    };
    let (who, epoch) = (&member.member_id, member.generation_id);
    let partition = at.partition;
    let request = format!("OffsetCommit v{version} of {who:?} at {epoch}, {partition}: {offset}");
    s.expect(&request, &error.to_string(), &[allowed], KIP)
}

/// OffsetFetch v9 for the active partition: error and offset.
pub(crate) fn offset_fetch(
    s: &mut TestContext,
    member_id: Option<&str>,
    epoch: i32,
    allowed: &str,
) -> Outcome {
    let (group, at) = (s.group.id(), s.topics.partition());
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let found = coordinator.offset_fetch_as(&group, (member_id, epoch), &at)?;
    let found = format!("{} {}", found.error, found.offset);
    let request = format!("OffsetFetch v9 of {member_id:?} at {epoch}");
    s.expect(&request, &found, &[allowed], KIP)
}

/// The only member's subscription and protocol, from ConsumerGroupDescribe.
pub(crate) fn subscription(s: &mut TestContext, allowed: &str) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let members = coordinator.describe_consumer_group(&group)?.members;
    let found = members.first().map_or("nobody".to_owned(), |it| {
        let (topics, regex) = (&it.topics, &it.topic_regex);
        let found = format!("{topics:?} {regex:?} type {}", it.kind);
        found.replace(s.topics.name(), "")
    });
    s.expect("ConsumerGroupDescribe v1", &found, &[allowed], KIP)
}

/// ListGroups v5 of these types and states: the group's protocol type, state and type, if it is there.
pub(crate) fn list_groups(
    s: &mut TestContext,
    types: &[&str],
    states: &[&str],
    allowed: &str,
) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let groups = coordinator.list_groups_of(types, states)?;
    let found = groups.iter().find(|it| it.id == group);
    let found = found.map_or("not listed".to_owned(), |it| {
        format!("{} {} {}", it.protocol_type, it.state, it.kind)
    });
    let request = format!("ListGroups v5 {types:?} {states:?}");
    s.expect(&request, &found, &[allowed], KIP)
}

/// DescribeGroups v6: error and state.
pub(crate) fn describe_groups(s: &mut TestContext, allowed: &str) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let (error, state) = coordinator.describe_group(&group)?;
    let found = format!("{error} {state}");
    s.expect("DescribeGroups v6", &found, &[allowed], "KIP-1043")
}

/// DeleteGroups.
pub(crate) fn delete_group(s: &mut TestContext, allowed: &str) -> Outcome {
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.delete_group(&group)?.to_string();
    s.expect("DeleteGroups v1", &error, &[allowed], KIP)
}

/// OffsetDelete of the first partition of the case's topic, or of another one.
pub(crate) fn delete_offset(s: &mut TestContext, topic: &str, allowed: &str) -> Outcome {
    let at = TopicPartition::new(&format!("{}{topic}", s.topics.name()), 0);
    let group = s.group.id();
    let coordinator = s.router.coordinator(CoordinatorKey::Group(&group))?;
    let error = coordinator.offset_delete(&group, &at)?.to_string();
    let request = format!("OffsetDelete v0 of {topic:?}");
    s.expect(&request, &error, &[allowed], "KIP-496")
}

/// Creates another topic, with this suffix.
pub(crate) fn create_topic(s: &mut TestContext, name: &str, partitions: usize) -> Outcome {
    let name = format!("{}{name}", s.topics.name());
    let brokers = s.reconnecting(|router| router.any()?.brokers())?;
    let first = brokers.iter().map(|it| it.id).min().unwrap_or_default();
    let spec = TopicSpec {
        replicas: vec![first; partitions],
        ..TopicSpec::one_partition(&name)
    };
    let error = administer(s, TopicAlreadyExists, |broker| broker.create_topic(&spec))?;
    s.topics.add(name, !s.group.has_consumers());
    s.expect("CreateTopics", &error.to_string(), &["NONE"], KIP)
}

/// Gives it more partitions.
pub(crate) fn add_partitions(s: &mut TestContext, name: &str, partitions: i32) -> Outcome {
    let name = format!("{}{name}", s.topics.name());
    let error = administer(s, InvalidPartitions, |broker| {
        broker.grow_topic(&name, partitions)
    })?;
    s.expect("CreatePartitions", &error.to_string(), &["NONE"], KIP)
}

/// Deletes it.
pub(crate) fn delete_topic(s: &mut TestContext, name: &str) -> Outcome {
    let name = format!("{}{name}", s.topics.name());
    let error = controller::delete_topic(s, &name)?;
    s.expect("DeleteTopics", &error.to_string(), &["NONE"], KIP)
}
