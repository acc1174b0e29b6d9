//! Requests of Kafka's admin tools for a KIP-848 group, with and without a member.

use kafka_protocol::messages::consumer_group_describe_response::DescribedGroup;
use kafka_protocol::messages::leave_group_request::MemberIdentity;
use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, DeleteGroupsRequest, GroupId,
    LeaveGroupRequest, ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest,
};
use kafka_protocol::protocol::StrBytes;

use super::TestBroker;
use super::connection::{Connection, Error};
use super::responses::topic;

const UNKNOWN_MEMBER_ID: i16 = 25;
const NON_EMPTY_GROUP: i16 = 68;
const GROUP_ID_NOT_FOUND: i16 = 69;
const GROUP_SUBSCRIBED_TO_TOPIC: i16 = 86;

fn text(value: &'static str) -> StrBytes {
    StrBytes::from_static_str(value)
}

fn group() -> GroupId {
    GroupId(text("g"))
}

/// A static member that subscribes to `t`.
fn join(connection: &mut Connection) -> Result<(), Error> {
    let request = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group())
        .with_member_id(text("m"))
        .with_instance_id(Some(text("i")))
        .with_rebalance_timeout_ms(60_000)
        .with_subscribed_topic_names(Some(vec![topic("t")]))
        .with_topic_partitions(Some(Vec::new()));
    assert_eq!(connection.call(1, &request)?.error_code, 0);
    Ok(())
}

/// Names, states and types of the groups that match a filter.
fn listed(
    connection: &mut Connection,
    kind: &'static str,
) -> Result<Vec<(String, String, String)>, Error> {
    let request = ListGroupsRequest::default().with_types_filter(vec![text(kind)]);
    let groups = connection.call(5, &request)?.groups.into_iter();
    let line = groups.map(|it| {
        let state = it.group_state.to_string();
        (it.group_id.to_string(), state, it.group_type.to_string())
    });
    Ok(line.collect())
}

fn described(connection: &mut Connection) -> Result<DescribedGroup, Error> {
    let request = ConsumerGroupDescribeRequest::default()
        .with_group_ids(vec![group()])
        .with_include_authorized_operations(true);
    Ok(connection.call(1, &request)?.groups.remove(0))
}

/// Like `alterConsumerGroupOffsets`: without a member ID.
fn set_offset(connection: &mut Connection) -> Result<i16, Error> {
    let partition = OffsetCommitRequestPartition::default().with_committed_offset(0);
    let of_topic = OffsetCommitRequestTopic::default()
        .with_name(topic("t"))
        .with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default()
        .with_group_id(group())
        .with_topics(vec![of_topic]);
    let response = connection.call(9, &request)?;
    Ok(response.topics[0].partitions[0].error_code)
}

fn delete_offset(connection: &mut Connection) -> Result<i16, Error> {
    let of_topic = OffsetDeleteRequestTopic::default()
        .with_name(topic("t"))
        .with_partitions(vec![OffsetDeleteRequestPartition::default()]);
    let request = OffsetDeleteRequest::default()
        .with_group_id(group())
        .with_topics(vec![of_topic]);
    let response = connection.call(0, &request)?;
    Ok(response.topics[0].partitions[0].error_code)
}

fn delete(connection: &mut Connection) -> Result<i16, Error> {
    let request = DeleteGroupsRequest::default().with_groups_names(vec![group()]);
    Ok(connection.call(2, &request)?.results[0].error_code)
}

/// Like `removeMembersFromConsumerGroup`: by instance ID only.
fn take_out(connection: &mut Connection, instance_id: &'static str) -> Result<i16, Error> {
    let member = MemberIdentity::default().with_group_instance_id(Some(text(instance_id)));
    let request = LeaveGroupRequest::default()
        .with_group_id(group())
        .with_members(vec![member]);
    Ok(connection.call(5, &request)?.members[0].error_code)
}

#[test]
fn admin_apis_manage_a_kip_848_group() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    join(&mut connection)?;
    let line = |state: &str| [("g".to_owned(), state.to_owned(), "consumer".to_owned())];
    assert_eq!(listed(&mut connection, "consumer")?, line("Stable"));
    assert_eq!(listed(&mut connection, "classic")?, []);
    let group = described(&mut connection)?;
    assert_eq!(group.authorized_operations, 0b1101_0100_1000);
    let member = &group.members[0];
    assert_eq!(member.instance_id, Some(text("i")));
    assert_eq!(member.assignment, member.target_assignment);

    assert_eq!(set_offset(&mut connection)?, UNKNOWN_MEMBER_ID);
    assert_eq!(delete_offset(&mut connection)?, GROUP_SUBSCRIBED_TO_TOPIC);
    assert_eq!(delete(&mut connection)?, NON_EMPTY_GROUP);
    assert_eq!(take_out(&mut connection, "other")?, UNKNOWN_MEMBER_ID);
    assert_eq!(take_out(&mut connection, "i")?, 0);

    assert_eq!(listed(&mut connection, "consumer")?, line("Empty"));
    assert_eq!(set_offset(&mut connection)?, 0);
    assert_eq!(delete_offset(&mut connection)?, 0);
    assert_eq!(delete(&mut connection)?, 0);
    assert_eq!(described(&mut connection)?.error_code, GROUP_ID_NOT_FOUND);
    Ok(())
}

#[test]
fn a_regex_subscription_follows_topic_creation() -> Result<(), Error> {
    const INVALID_REGULAR_EXPRESSION: i16 = 128;
    let broker = TestBroker::start()?;
    broker.create_topic("a.b-1", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let heartbeat = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group())
        .with_member_id(text("m"));
    let join = |regex| {
        heartbeat
            .clone()
            .with_rebalance_timeout_ms(60_000)
            .with_subscribed_topic_regex(Some(text(regex)))
            .with_topic_partitions(Some(Vec::new()))
    };
    assert_eq!(
        connection.call(1, &join("a**"))?.error_code,
        INVALID_REGULAR_EXPRESSION
    );
    let joined = connection.call(1, &join(r"\Qa.b\E[\w-.]+"))?;
    assert_eq!(
        joined.assignment.map(|it| it.topic_partitions.len()),
        Some(1)
    );
    let heartbeat = heartbeat.with_member_epoch(joined.member_epoch);
    for (name, epoch_bumps) in [("axb-2", 0), ("a.b-2", 1)] {
        broker.create_topic(name, 1)?;
        assert_eq!(connection.call(1, &heartbeat)?.error_code, 0);
        assert_eq!(
            described(&mut connection)?.group_epoch,
            joined.member_epoch + epoch_bumps
        );
    }
    Ok(())
}
