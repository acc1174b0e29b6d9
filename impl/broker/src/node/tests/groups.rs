//! The group and offset rules that the broker implements, outside the group state machine.

use super::*;

/// Apache Kafka 4.4.0 returns the same.
#[test]
fn a_restarted_static_leader_skips_the_assignment() {
    let mut broker = with_topic(1);
    let join = join_classic("g", &["range"], &"s".into()).with_group_instance_id(Some(name("i")));
    let first = broker.succeed(9, &join);
    assert_eq!((&first.leader, first.members.len()), (&first.member_id, 1));
    assert!(!first.skip_assignment);
    let sync = sync_group("g", &first.member_id, 1).with_protocol_name(Some(name("range")));
    for kind in [Some("connect"), None] {
        let request = sync.clone().with_protocol_type(kind.map(name));
        broker.expect(5, &request, Some(InconsistentGroupProtocol));
    }
    let synced = broker.succeed(5, &sync.with_protocol_type(Some(name("consumer"))));
    assert_eq!(synced.protocol_name.as_deref(), Some("range"));
    let returned = broker.succeed(9, &join);
    assert!(returned.generation_id == 1 && returned.skip_assignment);
    assert_eq!(returned.leader, returned.member_id);
    assert_eq!(returned.members[0].member_id, returned.member_id);
    // An older client gets its previous member ID as the leader, so it also skips the assignment.
    let older = broker.succeed(8, &join);
    assert_eq!((older.leader, older.members.len()), (returned.member_id, 0));
}

/// KIP-345: the new member ID of a restarted static member fences its previous one.
#[test]
fn a_static_member_that_has_restarted_keeps_its_new_id_after_a_crash() {
    let mut broker = Fixture::new(|_| {});
    broker.defers_writes = true;
    let instance = || Some(name("i"));
    let join = join_classic("g", &["range"], &"".into()).with_group_instance_id(instance());
    let first = broker.succeed(9, &join);
    let sync = sync_group("g", &first.member_id, 1).with_group_instance_id(instance());
    broker.succeed(3, &sync);
    let restarted = broker.succeed(9, &join);
    assert_ne!(restarted.member_id, first.member_id);
    broker.restart();
    for (member, error) in [(restarted, None), (first, Some(FencedInstanceId))] {
        let heartbeat = classic_heartbeat("g", &member.member_id, member.generation_id);
        broker.expect(4, &heartbeat.with_group_instance_id(instance()), error);
    }
}

#[test]
fn join_group_returns_group_max_size_reached() {
    let mut broker = Fixture::new(|config| config.group_max_size = 1);
    let join = join_classic("g", &["range"], &"s".into());
    let first = broker.succeed(3, &join);
    let second = broker.expect(3, &join, Some(GroupMaxSizeReached));
    assert_eq!((second.generation_id, second.member_id.as_str()), (-1, ""));
    let again = broker.succeed(3, &join.with_member_id(first.member_id));
    assert_eq!((first.generation_id, again.generation_id), (1, 1));
}

#[test]
fn offset_commit_stores_the_leader_epoch_and_needs_a_group_for_a_generation() {
    let mut broker = with_topic(1);
    let mut commit = commit_offset("g", "t", 0).with_generation_id_or_member_epoch(1);
    let offset = &mut commit.topics[0].partitions[0];
    (offset.committed_offset, offset.committed_leader_epoch) = (7, 3);
    broker.expect(8, &commit, Some(IllegalGeneration));
    broker.expect(9, &commit, Some(GroupIdNotFound));
    broker.succeed(9, &commit.with_generation_id_or_member_epoch(-1));
    let topic = message!(offset_fetch_request::OffsetFetchRequestTopics {
        name: name("t"),
        partition_indexes: vec![0]
    });
    let group = message!(offset_fetch_request::OffsetFetchRequestGroup {
        group_id: name("g"),
        topics: Some(vec![topic])
    });
    let response = broker.call(9, &OffsetFetchRequest::default().with_groups(vec![group]));
    let found = &response.groups[0].topics[0].partitions[0];
    assert_eq!(
        (found.committed_offset, found.committed_leader_epoch),
        (7, 3)
    );
}

#[test]
fn deleting_several_topics_removes_their_offsets_in_one_pass() {
    let mut broker = with_topic(1);
    for topic in ["a", "b", "c"] {
        broker.create_topic(topic, 1);
        broker.succeed(8, &commit_offset("g", topic, 0));
    }
    let before = broker.node.state.store.position().0;
    broker.succeed(
        5,
        &delete_topic("").with_topic_names(vec![name("a"), name("c")]),
    );
    // Two deletions, the metadata topic with one note of both, and one batch of tombstones.
    assert_eq!(broker.node.state.store.position().0 - before, 5);
    let groups = broker.node.state.replicas.groups.iter();
    let left = groups.flat_map(|coordinator| coordinator.offsets().iter());
    assert!(left.map(|(key, _)| key.partition.topic.as_str()).eq(["b"]));
}

#[test]
fn admin_apis_manage_a_kip_848_group() {
    let listed = |broker: &mut Fixture, kind| {
        let request = ListGroupsRequest::default().with_types_filter(vec![name(kind)]);
        let groups = broker.call(5, &request).groups.into_iter();
        Vec::from_iter(groups.map(|group| {
            format!(
                "{} {} {}",
                *group.group_id, group.group_state, group.group_type
            )
        }))
    };
    let broker = &mut with_topic(1);
    broker.succeed(
        1,
        &join_consumer("g", "m", "t").with_instance_id(Some(name("i"))),
    );
    assert_eq!(listed(broker, "consumer"), ["g Stable consumer"]);
    assert_eq!(listed(broker, "classic"), [""; 0]);
    let describe = describe_consumer("g").with_include_authorized_operations(true);
    let group = &broker.call(1, &describe).groups[0];
    assert_eq!(group.authorized_operations, 0b1101_0100_1000);
    assert_eq!(group.members[0].instance_id, Some(name("i")));
    assert_eq!(
        group.members[0].assignment,
        group.members[0].target_assignment
    );

    // Like `alterConsumerGroupOffsets` and `removeMembersFromConsumerGroup`, these name no member ID.
    let remove = |instance| leave_group("g", "", Some(name(instance)));
    broker.expect(9, &commit_offset("g", "t", 0), Some(UnknownMemberId));
    broker.expect(0, &delete_offset("g", "t"), Some(GroupSubscribedToTopic));
    broker.expect(2, &delete_group("g"), Some(NonEmptyGroup));
    broker.expect(5, &remove("other"), Some(UnknownMemberId));
    broker.succeed(5, &remove("i"));

    assert_eq!(listed(broker, "consumer"), ["g Empty consumer"]);
    broker.succeed(9, &commit_offset("g", "t", 0));
    broker.succeed(0, &delete_offset("g", "t"));
    broker.succeed(2, &delete_group("g"));
    broker.expect(1, &describe, Some(GroupIdNotFound));
}

#[test]
fn a_regex_subscription_follows_topic_creation() {
    let mut broker = with_topic(1);
    broker.create_topic("a.b-1", 1);
    let join = |regex| {
        let request = join_consumer("g", "m", "").with_subscribed_topic_names(None);
        request.with_subscribed_topic_regex(Some(name(regex)))
    };
    broker.expect(1, &join("a**"), Some(InvalidRegularExpression));
    let joined = broker.succeed(1, &join(r"\Qa.b\E[\w-.]+"));
    assert_eq!(joined.assignment.unwrap().topic_partitions.len(), 1);
    for (topic, epoch_bumps) in [("axb-2", 0), ("a.b-2", 1)] {
        broker.create_topic(topic, 1);
        broker.succeed(1, &consumer_heartbeat("g", "m", joined.member_epoch));
        let group = &broker.call(1, &describe_consumer("g")).groups[0];
        assert_eq!(group.group_epoch, joined.member_epoch + epoch_bumps);
    }
}
