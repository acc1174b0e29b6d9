//! ConsumerGroupDescribe (KIP-848).

use fencepost::group::GroupError;
use fencepost::group::consumer::{
    ConsumerGroupDescription, ConsumerMemberDescription, NamedPartitions,
};
use fencepost::types::GroupId;
use kafka_protocol::ResponseError;
use kafka_protocol::messages::consumer_group_describe_response::{
    Assignment, DescribedGroup, Member, TopicPartitions,
};
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, TopicName,
};
use uuid::Uuid;

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::text;
use crate::security::authorization::access::Access;
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Groups;

pub(super) fn handle(cx: RequestContext<'_>, groups: &Groups) -> Handled {
    let request: ConsumerGroupDescribeRequest = cx.decode()?;
    limit_repeats(&request.group_ids)?;
    let described = request.group_ids.into_iter().map(|name| {
        if let Err(error) = cx.access.require(Resource::Group(&name)) {
            return DescribedGroup::default()
                .with_group_id(name)
                .with_error_code(error.code());
        }
        if name.is_empty() {
            return DescribedGroup::default().with_error_code(ResponseError::InvalidGroupId.code());
        }
        let id = GroupId::new(&name);
        let group = match groups.coordinator_of(&id).describe_consumer_group(&id) {
            Ok(group) if !may_describe_topics(&cx.access, &group) => DescribedGroup::default()
                .with_error_code(ResponseError::TopicAuthorizationFailed.code()),
            Ok(group) if request.include_authorized_operations => describe(group)
                .with_authorized_operations(
                    cx.access.authorized_operations(Resource::Group(&name)),
                ),
            Ok(group) => describe(group),
            Err(error) => {
                let message = match error {
                    GroupError::NotFound => format!("Group {} not found.", id.as_str()),
                    error => error.to_string(),
                };
                DescribedGroup::default()
                    .with_error_code(error.code())
                    .with_error_message(Some(message.into()))
            }
        };
        group.with_group_id(name)
    });
    let described = described.collect();
    cx.respond(&ConsumerGroupDescribeResponse::default().with_groups(described))
}

/// KAFKA-18813: an assignment reveals the names and partitions of its topics.
fn may_describe_topics(access: &Access, group: &ConsumerGroupDescription) -> bool {
    let mut topics = group
        .members
        .iter()
        .flat_map(|it| it.assignment.iter().chain(&it.target));
    topics.all(|(_, name, _)| access.require(Resource::Topic(name.as_str())).is_ok())
}

fn describe(group: ConsumerGroupDescription) -> DescribedGroup {
    DescribedGroup::default()
        .with_group_state(text(group.state.name()))
        .with_group_epoch(group.epoch)
        .with_assignment_epoch(group.assignment_epoch)
        .with_assignor_name(text(group.assignor.name()))
        .with_members(group.members.into_iter().map(member).collect())
}

fn member(it: ConsumerMemberDescription) -> Member {
    let names = it.member.topics.iter();
    // Kafka reports a missing regex as an empty one.
    let regex = it.member.topic_regex.as_deref().unwrap_or_default();
    Member::default()
        .with_member_id(text(it.member_id.as_str()))
        .with_instance_id(it.member.instance_id.map(|id| text(id.as_str())))
        .with_rack_id(it.member.rack_id.as_deref().map(text))
        .with_member_epoch(it.epoch)
        .with_client_id(text(&it.member.client_id))
        .with_client_host(text(&it.member.client_host))
        .with_subscribed_topic_names(names.map(|it| TopicName(text(it.as_str()))).collect())
        .with_subscribed_topic_regex(Some(text(regex)))
        .with_assignment(partitions(it.assignment))
        .with_target_assignment(partitions(it.target))
        // KIP-1099: 0 is the classic protocol, 1 the consumer protocol.
        .with_member_type(i8::from(!it.speaks_classic))
}

fn partitions(of: NamedPartitions) -> Assignment {
    let topics = of.into_iter().map(|(id, name, partitions)| {
        TopicPartitions::default()
            .with_topic_id(Uuid::from_bytes(id))
            .with_topic_name(TopicName(text(name.as_str())))
            .with_partitions(partitions)
    });
    Assignment::default().with_topic_partitions(topics.collect())
}
