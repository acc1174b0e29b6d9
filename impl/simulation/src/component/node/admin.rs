//! The filters, pages and version-dependent fields of admin responses.

use fencepost_broker::test_support::{Client, Fixture};
use fencepost_storage::Random;
use itertools::Itertools;
use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;

use crate::requests::*;
use crate::swarm::pick;

pub(in crate::component) fn check(random: &mut Random) {
    let broker = &mut Fixture::new(|it| {
        it.default_partitions = 1 + random.below(3) as i32;
        it.auto_create_topics = random.chance(70);
    });
    check_creation(broker, random);
    check_pages(broker, random);
    check_groups(broker, random);
    check_transactions(broker, random);
    check_features(broker, random);
    check_placement(broker);
}

fn check_creation(broker: &mut Fixture, random: &mut Random) {
    let (default, version) = (broker.config.default_partitions, pick(random, &[4, 5, 7]));
    let created = &broker.call(version, &create_topic("a", -1)).topics[0];
    assert_eq!(
        (created.num_partitions, created.replication_factor),
        if version >= 5 { (default, 1) } else { (-1, -1) }
    );
    let mut assigned = create_topic("b.c", -1);
    let assignment = create_topics_request::CreatableReplicaAssignment::default()
        .with_broker_ids(vec![1.into()]);
    assigned.topics[0].assignments = vec![assignment.clone().with_partition_index(1), assignment];
    assert_eq!(broker.call(7, &assigned).topics[0].num_partitions, 2);
    // The two would have the same metric names.
    broker.expect(4, &create_topic("b_c", 1), Some(InvalidTopicException));
    let mut grown = create_partitions("b.c", 3);
    let assignment = create_partitions_request::CreatePartitionsAssignment::default()
        .with_broker_ids(vec![1.into()]);
    grown.topics[0].assignments = Some(vec![assignment]);
    broker.succeed(3, &grown);
    let allows = random.chance(70);
    let found = &broker
        .call(9, &metadata("d").with_allow_auto_topic_creation(allows))
        .topics[0];
    assert_eq!(
        found.partitions.len() as i32,
        if allows && broker.config.auto_create_topics {
            default
        } else {
            0
        }
    );
    for version in [0, 1] {
        let response = broker.call(
            version,
            &MetadataRequest::default().with_topics(Some(Vec::new())),
        );
        assert_eq!(response.topics.is_empty(), version > 0);
    }
    let internal = pick(random, &["__consumer_offsets", "__transaction_state"]);
    broker.expect(
        3,
        &create_partitions(internal, 9),
        Some(InvalidTopicException),
    );
    broker.expect(2, &delete_records(internal, 0), Some(InvalidTopicException));
    broker.expect(2, &delete_records("a", -2), Some(OffsetOutOfRange));
    for (timestamp, since) in [(-3, 7), (-4, 8), (-5, 9)] {
        broker.expect(
            since - 1,
            &list_offsets("a", timestamp),
            Some(UnsupportedVersion),
        );
        broker.succeed(since, &list_offsets("a", timestamp));
    }
}

/// The pages of DescribeTopicPartitions are full, and add up to Metadata.
fn check_pages(broker: &mut Fixture, random: &mut Random) {
    let topics = broker.call(12, &all_metadata()).topics;
    let all = topics.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|it| (topic.name.clone(), it.partition_index))
    });
    let limit = 1 + random.below(4) as i32;
    let mut request =
        DescribeTopicPartitionsRequest::default().with_response_partition_limit(limit);
    for expected in all.sorted().collect_vec().chunks(limit as usize) {
        let page = broker.call(0, &request);
        let listed = page.topics.iter().flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(|it| (topic.name.clone(), it.partition_index))
        });
        assert_eq!(listed.collect_vec(), expected);
        assert!(
            page.topics.iter().all(|it| !it.partitions.is_empty()),
            "{page:?}"
        );
        request.cursor = page.next_cursor.map(|it| {
            message!(describe_topic_partitions_request::Cursor {
                topic_name: it.topic_name,
                partition_index: it.partition_index
            })
        });
    }
    assert_eq!(request.cursor, None);
}

fn check_groups(broker: &mut Fixture, random: &mut Random) {
    broker.succeed(8, &commit_offset("f", "a", 0));
    broker.succeed(3, &join_classic("g", &["range"], &"".into()));
    broker.succeed(1, &join_consumer("h", "m", "a"));
    let groups = [
        ["f", "Empty", "classic"],
        ["g", "CompletingRebalance", "classic"],
        ["h", "Stable", "consumer"],
    ];
    let [state, kind] = [1, 2].map(|field| random.chance(50).then(|| pick(random, &groups)[field]));
    let filter = |value: Option<&str>| Vec::from_iter(value.map(|it| name(&it.to_uppercase())));
    let listed = broker
        .succeed(
            5,
            &message!(ListGroupsRequest {
                states_filter: filter(state),
                types_filter: filter(kind)
            }),
        )
        .groups;
    let listed = listed
        .iter()
        .map(|it| [it.group_id.as_str(), &it.group_state, &it.group_type]);
    let expected = groups.into_iter().filter(|group| {
        state.is_none_or(|it| it == group[1]) && kind.is_none_or(|it| it == group[2])
    });
    assert_eq!(listed.sorted().collect_vec(), expected.collect_vec());
    for [group, state, kind] in groups {
        broker.expect(
            6,
            &describe_classic(group),
            (kind != "classic").then_some(GroupIdNotFound),
        );
        let commit = commit_offset(group, "a", 0)
            .with_generation_id_or_member_epoch(7)
            .with_member_id(name("unknown"));
        broker.expect(9, &commit, Some(UnknownMemberId));
        broker.expect(
            2,
            &delete_group(group),
            (state != "Empty").then_some(NonEmptyGroup),
        );
    }
    assert_eq!(
        &*broker.succeed(5, &describe_classic("f")).groups[0].group_state,
        "Dead"
    );
}

fn check_transactions(broker: &mut Fixture, random: &mut Random) {
    let [open, _] = ["open", "idle"].map(|it| broker.succeed(4, &init_producer(it)).producer_id);
    broker.succeed(3, &add_partition("open", open, "a", 0));
    let age = random.below(3) as i64;
    broker.skip(age);
    let all = ListTransactionsRequest::default;
    let ongoing = || all().with_state_filters(vec![name("Ongoing"), name("Other")]);
    for (request, expected) in [
        (all(), "idle open"),
        (ongoing().with_duration_filter(age - 1), "open"),
        (ongoing().with_duration_filter(age), ""),
        (all().with_producer_id_filters(vec![open]), "open"),
        (
            all().with_transactional_id_pattern(Some(name("i.*|ope"))),
            "idle",
        ),
    ] {
        let response = broker.succeed(2, &request);
        let listed = response
            .transaction_states
            .iter()
            .map(|it| it.transactional_id.as_str());
        assert_eq!(listed.sorted().join(" "), expected, "{request:?}");
        assert_eq!(
            response.unknown_state_filters.last(),
            request.state_filters.last()
        );
    }
}

/// KIP-584.
fn check_features(broker: &mut Fixture, random: &mut Random) {
    const FEATURE: &str = "transaction.version";
    broker.expect(
        3,
        &api_versions(pick(random, &["", "-a", "a.", "a b"])),
        Some(InvalidRequest),
    );
    let (mut level, mut epoch) = (2, -1);
    for _ in 0..6 {
        let (next, kind, version) = (
            random.below(3) as i16,
            random.below(5) as i8,
            pick(random, &[1, 2]),
        );
        let mut request = update_feature(FEATURE, next).with_validate_only(random.chance(25));
        request.feature_updates[0].upgrade_type = kind;
        let is_valid = matches!(kind, 2 | 3) || kind == 1 && next >= level;
        let response = broker.expect(
            version,
            &request,
            (!is_valid).then_some(InvalidUpdateVersion),
        );
        assert_eq!(
            response.results.len(),
            usize::from(is_valid && version == 1)
        );
        if is_valid && !request.validate_only && next != level {
            (level, epoch) = (next, epoch + 1);
        }
        let described = broker.call(version + 2, &api_versions("a"));
        let feature = described
            .finalized_features
            .iter()
            .find(|it| &*it.name == FEATURE);
        assert_eq!(feature.map(|it| it.max_version_level), Some(level));
        assert_eq!(
            described.supported_features.is_empty(),
            version == 1,
            "KAFKA-17011"
        );
        assert!(described.finalized_features_epoch >= epoch);
        epoch = described.finalized_features_epoch;
    }
}

/// The only broker holds and coordinates everything.
fn check_placement(broker: &mut Fixture) {
    for (endpoint, error) in [
        (1, None),
        (2, Some(MismatchedEndpointType)),
        (3, Some(UnsupportedEndpointType)),
    ] {
        let response = broker.expect(
            1,
            &DescribeClusterRequest::default().with_endpoint_type(endpoint),
            error,
        );
        assert_eq!(response.brokers.len(), usize::from(error.is_none()));
    }
    for (key_type, error) in [(0, None), (1, None), (9, Some(InvalidRequest))] {
        let request = message!(FindCoordinatorRequest {
            key_type: key_type,
            coordinator_keys: vec![name("k")]
        });
        assert_eq!(
            broker.expect(4, &request, error).coordinators[0].port,
            error.map_or(9092, |_| -1)
        );
    }
    let invalid = Some(InvalidReplicaAssignment);
    for (replicas, error) in [
        (None, Some(NoReassignmentInProgress)),
        (Some(&[1][..]), None),
        (Some(&[]), invalid),
        (Some(&[1, 1]), invalid),
        (Some(&[2]), invalid),
    ] {
        use alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
        let replicas = replicas.map(|it| it.iter().copied().map(BrokerId).collect());
        let topic = message!(ReassignableTopic {
            name: name("a"),
            partitions: vec![ReassignablePartition::default().with_replicas(replicas)]
        });
        broker.expect(
            0,
            &AlterPartitionReassignmentsRequest::default().with_topics(vec![topic]),
            error,
        );
    }
    for (election, error) in [(0, None), (1, None), (2, Some(InvalidRequest))] {
        broker.expect(
            2,
            &ElectLeadersRequest::default().with_election_type(election),
            error,
        );
    }
    broker.expect(1, &describe_quorum("a"), Some(UnknownTopicOrPartition));
    broker.expect(3, &allow(2, "a", 3), Some(SecurityDisabled));
    assert!(broker.closes_connection(0, &RemoveRaftVoterRequest::default()));
}
