//! Incidental requests from Kafka's tools, and from programs configured for a larger cluster.

use std::collections::BTreeMap;

use fencepost::types::TransactionVersion;
use fencepost_storage::SimDisk;
use kafka_protocol::messages::alter_configs_request::{AlterConfigsResource, AlterableConfig};
use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{
    AlterConfigsRequest, DescribeAclsRequest, DescribeConfigsRequest, DescribeLogDirsRequest,
    DescribeQuorumRequest, ElectLeadersRequest, ListPartitionReassignmentsRequest, MetadataRequest,
    SaslHandshakeRequest, TopicName, describe_quorum_request,
};
use kafka_protocol::protocol::StrBytes;

use super::connection::{Connection, Error};
use super::responses::{on, topic};
use super::{Producer, TestBroker};

fn text(value: &'static str) -> StrBytes {
    StrBytes::from_static_str(value)
}

#[test]
fn sasl_acl_reassignment_and_election_apis_respond_on_a_plain_single_node() -> Result<(), Error> {
    const ILLEGAL_SASL_STATE: i16 = 34;
    const SECURITY_DISABLED: i16 = 54;
    const UNKNOWN_TOPIC_OR_PARTITION: i16 = 3;
    const ELECTION_NOT_NEEDED: i16 = 84;
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let sasl = SaslHandshakeRequest::default().with_mechanism(text("PLAIN"));
    assert_eq!(connection.call(1, &sasl)?.error_code, ILLEGAL_SASL_STATE);
    let acls = connection.call(3, &DescribeAclsRequest::default())?;
    assert_eq!(acls.error_code, SECURITY_DISABLED);
    let moves = connection.call(0, &ListPartitionReassignmentsRequest::default())?;
    assert_eq!((moves.error_code, moves.topics.len()), (0, 0));

    let requested = TopicPartitions::default()
        .with_topic(topic("t"))
        .with_partitions(vec![0, 1]);
    let elect = ElectLeadersRequest::default().with_topic_partitions(Some(vec![requested]));
    let elected = connection.call(2, &elect)?.replica_election_results;
    let codes = elected[0].partition_result.iter().map(|it| it.error_code);
    let codes: Vec<i16> = codes.collect();
    assert_eq!(codes, [ELECTION_NOT_NEEDED, UNKNOWN_TOPIC_OR_PARTITION]);
    Ok(())
}

#[test]
fn a_single_node_describes_itself_as_the_only_voter() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    let log = describe_quorum_request::TopicData::default()
        .with_topic_name(topic("__cluster_metadata"))
        .with_partitions(vec![Default::default()]);
    let request = DescribeQuorumRequest::default().with_topics(vec![log]);
    for version in 0..=2 {
        let response = Connection::open(broker.address())?.call(version, &request)?;
        let quorum = &response.topics[0].partitions[0];
        let voters: Vec<_> = quorum
            .current_voters
            .iter()
            .map(|it| it.replica_id.0)
            .collect();
        assert_eq!(
            (quorum.error_code, quorum.leader_id.0, voters),
            (0, 1, vec![1])
        );
    }
    Ok(())
}

#[test]
fn describe_log_dirs_reports_the_partition_size_before_and_after_a_checkpoint() -> Result<(), Error>
{
    let disk = SimDisk::new(1);
    let sizes = |address| -> Result<BTreeMap<String, i64>, Error> {
        let request = DescribeLogDirsRequest::default().with_topics(None);
        let response = Connection::open(address)?.call(4, &request)?;
        let topics = response.results.into_iter().flat_map(|it| it.topics);
        let lines = topics.flat_map(|topic| {
            let name = topic.name.to_string();
            let sizes = topic.partitions.into_iter();
            sizes.map(move |it| (format!("{name}-{}", it.partition_index), it.partition_size))
        });
        Ok(lines.collect())
    };
    let broker = on(&disk)?;
    let requested = MetadataRequestTopic::default().with_name(Some(topic("t")));
    let create = MetadataRequest::default()
        .with_topics(Some(vec![requested]))
        .with_allow_auto_topic_creation(true);
    Connection::open(broker.address())?.call(12, &create)?;
    let features = TransactionVersion::V2;
    let mut producer = Producer::connect(broker.address(), features, "id")?;
    producer.begin()?;
    producer.send("t", 0, "value")?;
    producer.commit()?;
    let written = sizes(broker.address())?;
    assert!(written["t-0"] > 100, "{written:?}");
    assert!(written["__transaction_state-0"] > 100, "{written:?}");
    assert_eq!(written["__consumer_offsets-0"], 0);
    // Shutdown moves everything into segments.
    drop(broker);
    let broker = on(&disk)?;
    assert_eq!(sizes(broker.address())?["t-0"], written["t-0"]);
    Ok(())
}

/// Java's admin client sends an empty name beside the id.
#[test]
fn metadata_by_topic_id_includes_authorized_operations() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let named = MetadataRequestTopic::default().with_name(Some(topic("t")));
    let request = MetadataRequest::default().with_topics(Some(vec![named]));
    let id = connection.call(12, &request)?.topics[0].topic_id;
    for name in [None, Some(TopicName::default())] {
        let by_id = MetadataRequestTopic::default()
            .with_topic_id(id)
            .with_name(name);
        let request = MetadataRequest::default()
            .with_topics(Some(vec![by_id]))
            .with_include_topic_authorized_operations(true);
        let found = &connection.call(12, &request)?.topics[0];
        assert_eq!((found.error_code, &found.name), (0, &Some(topic("t"))));
        assert_eq!(found.topic_authorized_operations, 0b1101_1111_1000);
    }
    Ok(())
}

/// AlterConfigs, unlike IncrementalAlterConfigs, replaces all configs of a topic.
#[test]
fn alter_configs_replaces_all_configs_of_a_topic() -> Result<(), Error> {
    let broker = TestBroker::start()?;
    broker.create_topic("t", 1)?;
    let mut connection = Connection::open(broker.address())?;
    let settings = [("retention.ms", "1000"), ("max.message.bytes", "2000")];
    for (name, value) in settings {
        let config = AlterableConfig::default()
            .with_name(text(name))
            .with_value(Some(text(value)));
        let of_topic = AlterConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(text("t"))
            .with_configs(vec![config]);
        let request = AlterConfigsRequest::default().with_resources(vec![of_topic]);
        assert_eq!(connection.call(1, &request)?.responses[0].error_code, 0);
    }
    let of_topic = DescribeConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(text("t"))
        .with_configuration_keys(Some(settings.map(|(name, _)| text(name)).into()));
    let request = DescribeConfigsRequest::default().with_resources(vec![of_topic]);
    let found = connection.call(4, &request)?;
    let mut found: Vec<_> = found.results[0].configs.iter().collect();
    found.sort_by_key(|it| it.name.clone());
    let values = found.iter().map(|it| it.value.as_deref());
    let values: Vec<_> = values.collect();
    assert_eq!(values, [Some("2000"), Some("604800000")]);
    Ok(())
}
