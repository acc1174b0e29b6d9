//! Responses to admin clients and tools, with the error codes observed from Apache Kafka 4.4.0.

use std::collections::BTreeMap;

use fencepost::types::TransactionVersion;

use super::*;

const TOPIC: ConfigResource<'_> = (TOPIC_CONFIG, "t");

#[test]
fn api_versions_validates_the_software_name_and_suits_old_clients() {
    let mut broker = with_topic(1);
    for software in ["", "a b!", "-a"] {
        broker.expect(3, &api_versions(software), Some(InvalidRequest));
    }
    // KAFKA-17011: Java clients up to 3.8 cannot read a feature whose lowest level is 0.
    for (version, supported) in [(3, 0), (4, 2)] {
        let response = broker.succeed(version, &api_versions("my-client.rs"));
        assert_eq!(response.supported_features.len(), supported);
        assert_eq!(response.finalized_features.len(), 2);
    }
    // librdkafka compresses only where it sees Produce 0.
    let apis = broker.call(0, &ApiVersionsRequest::default()).api_keys;
    let produce = apis.iter().find(|api| api.api_key == 0);
    assert_eq!(produce.unwrap().min_version, 0);
}

/// A running Java client accepts features only with a higher epoch than it knows.
#[test]
fn features_change_atomically_and_their_epoch_increases_on_update_and_on_restart() {
    let mut broker = Fixture::new(|config| config.transaction_version = TransactionVersion::V1);
    let mut epoch = i64::MIN;
    let mut assert_new_level = |broker: &mut Fixture, level| {
        let response = broker.call(3, &api_versions("test"));
        assert_eq!(response.finalized_features[0].max_version_level, level);
        assert!(response.finalized_features_epoch > epoch);
        epoch = response.finalized_features_epoch;
    };
    let valid = update_feature("transaction.version", 2);
    let mut both = update_feature("group.version", 2);
    both.feature_updates
        .insert(0, valid.feature_updates[0].clone());
    assert_eq!(
        broker.expect(1, &both, Some(InvalidUpdateVersion)).results,
        []
    );
    assert_new_level(&mut broker, 1);
    broker.succeed(1, &valid);
    assert_new_level(&mut broker, 2);
    broker.restart();
    assert_new_level(&mut broker, 2);
}

#[test]
fn metadata_finds_every_topic_by_id_and_includes_authorized_operations() {
    let mut broker = with_topic(1);
    let all = all_metadata().with_include_topic_authorized_operations(true);
    let topics = broker.succeed(12, &all).topics;
    assert_eq!(topics.len(), 3);
    // Java's admin client sends an empty name beside the ID.
    for (topic, name) in itertools::iproduct!(&topics, [None, Some(TopicName::default())]) {
        let mut request = metadata_by_id(topic.topic_id);
        request.topics.as_mut().unwrap()[0].name = name;
        request.include_topic_authorized_operations = true;
        assert_eq!(
            broker.call(12, &request).topics,
            std::slice::from_ref(topic)
        );
        assert_eq!(topic.topic_authorized_operations, 0b1101_1111_1000);
    }
}

#[test]
fn invalid_and_unknown_resources_are_distinguished() {
    let mut broker = with_topic(1);
    let compact = [("cleanup.policy", "compact")];
    broker.succeed(7, &create_configured_topic("compacted", 1, &compact));
    broker.succeed(8, &commit_offset("g", "t", 0));
    for (topic, error) in [("t", None), ("none", Some(UnknownTopicOrPartition))] {
        broker.expect(2, &delete_records(topic, 0), error);
        broker.expect(0, &delete_offset("g", topic), error);
        let request = metadata(topic).with_allow_auto_topic_creation(false);
        broker.expect(12, &request, error);
    }
    broker.expect(2, &delete_records("compacted", 0), Some(PolicyViolation));
    broker.expect(
        2,
        &delete_records(OFFSETS_TOPIC, 0),
        Some(InvalidTopicException),
    );
    let request = metadata("no/name").with_allow_auto_topic_creation(false);
    broker.expect(12, &request, Some(InvalidTopicException));
    broker.expect(7, &list_offsets("t", -9), Some(UnsupportedVersion));
    let mut null = set_config(TOPIC, "retention.ms", "");
    null.resources[0].configs[0].value = None;
    broker.expect(1, &null, Some(InvalidRequest));
}

#[test]
fn create_topics_says_what_is_wrong() {
    let mut broker = with_topic(1);
    broker.create_topic("__own", 1);
    let mut message = |version, request: CreateTopicsRequest, error| {
        let response = broker.expect(version, &request, Some(error));
        response.topics[0]
            .error_message
            .as_deref()
            .unwrap()
            .to_owned()
    };
    assert!(message(7, create_topic("no/name", 1), InvalidTopicException).contains("'no/name'"));
    let request = create_configured_topic("u", 1, &[("max.compaction.lag.ms", "0")]);
    assert_eq!(
        message(7, request, InvalidConfig),
        "Invalid value 0 for configuration max.compaction.lag.ms: expected a number of at least 1"
    );
    // Programs that create missing topics request three replicas, and treat TOPIC_ALREADY_EXISTS as success.
    for topic in ["__own", OFFSETS_TOPIC] {
        let mut invalid = create_topic(topic, -5);
        invalid.topics[0].replication_factor = 3;
        let expected = format!("Topic '{topic}' already exists.");
        assert_eq!(message(4, invalid, TopicAlreadyExists), expected);
    }
}

#[test]
fn describe_configs_without_keys_returns_all_configs() {
    let mut broker = with_topic(1);
    let [empty, null] = [Some(Vec::new()), None].map(|keys| {
        let mut request = describe_config((TOPIC_CONFIG, OFFSETS_TOPIC), "");
        request.resources[0].configuration_keys = keys;
        broker.call(4, &request).results[0].configs.len()
    });
    assert!(empty == null && null > 1, "{empty} and {null}");
}

#[test]
fn alter_configs_replaces_all_configs_of_a_topic() {
    let mut broker = with_topic(1);
    broker.succeed(1, &replace_configs(TOPIC, &[("retention.ms", "1000")]));
    broker.succeed(1, &replace_configs(TOPIC, &[("max.message.bytes", "2000")]));
    for (key, value) in [("max.message.bytes", "2000"), ("retention.ms", "604800000")] {
        let config = &broker.call(4, &describe_config(TOPIC, key)).results[0].configs[0];
        assert_eq!(config.value.as_deref(), Some(value));
    }
}

#[test]
fn sasl_acl_reassignment_election_and_quorum_apis_respond_on_a_plain_single_node() {
    let mut broker = with_topic(1);
    let sasl = SaslHandshakeRequest::default().with_mechanism(name("PLAIN"));
    broker.expect(1, &sasl, Some(IllegalSaslState));
    broker.expect(3, &DescribeAclsRequest::default(), Some(SecurityDisabled));
    let moves = broker.succeed(0, &ListPartitionReassignmentsRequest::default());
    assert_eq!(moves.topics, []);
    let topic = message!(elect_leaders_request::TopicPartitions {
        topic: name("t"),
        partitions: vec![0, 1]
    });
    let elect = ElectLeadersRequest::default().with_topic_partitions(Some(vec![topic]));
    let errors = broker.call(2, &elect).errors();
    assert_eq!(errors, [ElectionNotNeeded, UnknownTopicOrPartition]);
    for version in 0..=2 {
        let response = broker.succeed(version, &describe_quorum("__cluster_metadata"));
        let quorum = &response.topics[0].partitions[0];
        assert_eq!(quorum.leader_id, 1);
        assert!(
            quorum
                .current_voters
                .iter()
                .map(|voter| voter.replica_id.0)
                .eq([1])
        );
    }
}

#[test]
fn describe_log_dirs_reports_the_partition_size_before_and_after_a_checkpoint() {
    let sizes = |broker: &mut Fixture| {
        let mut response = broker.call(4, &DescribeLogDirsRequest::default().with_topics(None));
        let topics = response.results.remove(0).topics.into_iter();
        BTreeMap::from_iter(
            topics.map(|topic| (topic.name.to_string(), topic.partitions[0].partition_size)),
        )
    };
    let broker = &mut Fixture::new(|_| {});
    broker.create_topic("t", 1);
    broker.produce("t", &"v".repeat(100));
    broker.init_producer("id");
    let written = sizes(broker);
    assert!(written["t"] > 100 && written[TRANSACTIONS_TOPIC] > 100);
    assert_eq!(written[OFFSETS_TOPIC], 0);
    broker.checkpoint();
    broker.restart();
    assert_eq!(sizes(broker)["t"], written["t"]);
}
