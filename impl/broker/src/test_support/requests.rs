//! Valid requests for one resource each. Unless a partition is given, it is partition 0.

use bytes::Bytes;
use fencepost::batch::{BatchProducer, NewBatch, NewRecord, RecordBatch};
use fencepost::types::{self, LeaderEpoch, Offset, ProducerEpoch, Sequence, Timestamp};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;
use uuid::Uuid;

/// The wall clock at the start of a test.
pub const BEGIN: Timestamp = Timestamp::from_millis(1_800_000_000_000);

/// A message with defaults for the omitted fields. The codec's structs are non-exhaustive, so they have no literals.
#[doc(hidden)]
#[macro_export]
macro_rules! test_message {
    ($($type:ident)::+ { $($field:ident: $value:expr),+ $(,)? }) => {{
        let mut message = $($type)::+::default();
        $(message.$field = $value;)+
        message
    }};
}
pub use test_message as message;

/// The type and name of a config resource.
pub type ConfigResource<'a> = (i8, &'a str);
pub const TOPIC_CONFIG: i8 = 2;
pub const BROKER_CONFIG: i8 = 4;
pub const GROUP_CONFIG: i8 = 32;

pub fn name<T: From<StrBytes>>(text: &str) -> T {
    StrBytes::from_string(text.to_owned()).into()
}

pub fn new_batch(offset: i64, records: Vec<NewRecord>) -> NewBatch {
    NewBatch {
        base_offset: Offset::new(offset),
        leader_epoch: Some(LeaderEpoch::new(1)),
        producer: None,
        is_transactional: false,
        is_control: false,
        records,
    }
}

/// One record with this value.
pub fn batch(value: &str) -> NewBatch {
    let value = Bytes::copy_from_slice(value.as_bytes());
    new_batch(0, vec![NewRecord::new(BEGIN, None, Some(value))])
}

pub fn batch_producer(id: i64, epoch: i16, sequence: i32) -> BatchProducer {
    BatchProducer {
        producer_id: types::ProducerId::new(id),
        producer_epoch: ProducerEpoch::new(epoch),
        base_sequence: Some(Sequence::new(sequence)),
    }
}

/// A producer's first batch.
pub fn first_batch(producer_id: Option<i64>, is_transactional: bool) -> RecordBatch {
    let mut batch = new_batch(0, vec![NewRecord::new(BEGIN, None, None)]);
    batch.producer = producer_id.map(|id| batch_producer(id, 0, 0));
    batch.is_transactional = is_transactional;
    batch.write().expect("the record fits")
}

pub fn create_topic(topic: &str, partitions: i32) -> CreateTopicsRequest {
    create_configured_topic(topic, partitions, &[])
}

pub fn create_configured_topic(
    topic: &str,
    partitions: i32,
    configs: &[(&str, &str)],
) -> CreateTopicsRequest {
    let configs = configs.iter().map(|(key, value)| {
        message!(create_topics_request::CreatableTopicConfig {
            name: name(key),
            value: Some(name(value))
        })
    });
    let topic = message!(create_topics_request::CreatableTopic {
        name: name(topic),
        num_partitions: partitions,
        replication_factor: -1,
        configs: configs.collect()
    });
    CreateTopicsRequest::default().with_topics(vec![topic])
}

pub fn create_partitions(topic: &str, count: i32) -> CreatePartitionsRequest {
    let topic = message!(create_partitions_request::CreatePartitionsTopic {
        name: name(topic),
        count: count,
        assignments: None
    });
    CreatePartitionsRequest::default().with_topics(vec![topic])
}

pub fn delete_topic(topic: &str) -> DeleteTopicsRequest {
    DeleteTopicsRequest::default().with_topic_names(vec![name(topic)])
}

pub fn metadata(topic: &str) -> MetadataRequest {
    let topic = metadata_request::MetadataRequestTopic::default().with_name(Some(name(topic)));
    MetadataRequest::default().with_topics(Some(vec![topic]))
}

pub fn metadata_by_id(id: Uuid) -> MetadataRequest {
    let topic = message!(metadata_request::MetadataRequestTopic {
        name: None,
        topic_id: id
    });
    MetadataRequest::default().with_topics(Some(vec![topic]))
}

pub fn all_metadata() -> MetadataRequest {
    MetadataRequest::default().with_topics(None)
}

pub fn api_versions(software: &str) -> ApiVersionsRequest {
    message!(ApiVersionsRequest {
        client_software_name: name(software),
        client_software_version: name("1.0-a")
    })
}

pub fn update_feature(feature: &str, level: i16) -> UpdateFeaturesRequest {
    let update = message!(update_features_request::FeatureUpdateKey {
        feature: name(feature),
        max_version_level: level
    });
    UpdateFeaturesRequest::default().with_feature_updates(vec![update])
}

pub fn describe_quorum(topic: &str) -> DescribeQuorumRequest {
    let topic = message!(describe_quorum_request::TopicData {
        topic_name: name(topic),
        partitions: vec![Default::default()]
    });
    DescribeQuorumRequest::default().with_topics(vec![topic])
}

pub fn produce(topic: &str, partition: i32, batch: &RecordBatch) -> ProduceRequest {
    produce_bytes(topic, partition, batch.bytes().clone())
}

pub fn produce_value(topic: &str, partition: i32, value: &str) -> ProduceRequest {
    produce(
        topic,
        partition,
        &batch(value).write().expect("the record fits"),
    )
}

pub fn produce_bytes(topic: &str, partition: i32, records: Bytes) -> ProduceRequest {
    let data = message!(produce_request::PartitionProduceData {
        index: partition,
        records: Some(records)
    });
    let topic = message!(produce_request::TopicProduceData {
        name: name(topic),
        partition_data: vec![data]
    });
    message!(ProduceRequest {
        acks: -1,
        topic_data: vec![topic]
    })
}

/// A Fetch in a session, without changes to its partitions.
pub fn incremental_fetch(session: i32, epoch: i32) -> FetchRequest {
    message!(FetchRequest {
        session_id: session,
        session_epoch: epoch
    })
}

pub fn fetch(topic: &str, partitions: std::ops::Range<i32>, offset: i64) -> FetchRequest {
    let partition = message!(fetch_request::FetchPartition {
        fetch_offset: offset,
        partition_max_bytes: i32::MAX
    });
    let partitions = partitions.map(|it| partition.clone().with_partition(it));
    let topic = message!(fetch_request::FetchTopic {
        topic: name(topic),
        partitions: partitions.collect()
    });
    FetchRequest::default().with_topics(vec![topic])
}

pub fn list_offsets(topic: &str, timestamp: i64) -> ListOffsetsRequest {
    let partition = list_offsets_request::ListOffsetsPartition::default().with_timestamp(timestamp);
    let topic = message!(list_offsets_request::ListOffsetsTopic {
        name: name(topic),
        partitions: vec![partition]
    });
    ListOffsetsRequest::default().with_topics(vec![topic])
}

pub fn delete_records(topic: &str, offset: i64) -> DeleteRecordsRequest {
    let partition = delete_records_request::DeleteRecordsPartition::default().with_offset(offset);
    let topic = message!(delete_records_request::DeleteRecordsTopic {
        name: name(topic),
        partitions: vec![partition]
    });
    DeleteRecordsRequest::default().with_topics(vec![topic])
}

pub fn describe_producers(topic: &str) -> DescribeProducersRequest {
    let topic = message!(describe_producers_request::TopicRequest {
        name: name(topic),
        partition_indexes: vec![0]
    });
    DescribeProducersRequest::default().with_topics(vec![topic])
}

pub fn set_config(
    resource: ConfigResource<'_>,
    key: &str,
    value: &str,
) -> IncrementalAlterConfigsRequest {
    let config = message!(incremental_alter_configs_request::AlterableConfig {
        name: name(key),
        value: Some(name(value))
    });
    let resource = message!(incremental_alter_configs_request::AlterConfigsResource {
        resource_type: resource.0,
        resource_name: name(resource.1),
        configs: vec![config]
    });
    IncrementalAlterConfigsRequest::default().with_resources(vec![resource])
}

pub fn replace_configs(
    resource: ConfigResource<'_>,
    configs: &[(&str, &str)],
) -> AlterConfigsRequest {
    let configs = configs.iter().map(|(key, value)| {
        message!(alter_configs_request::AlterableConfig {
            name: name(key),
            value: Some(name(value))
        })
    });
    let resource = message!(alter_configs_request::AlterConfigsResource {
        resource_type: resource.0,
        resource_name: name(resource.1),
        configs: configs.collect()
    });
    AlterConfigsRequest::default().with_resources(vec![resource])
}

pub fn describe_config(resource: ConfigResource<'_>, key: &str) -> DescribeConfigsRequest {
    let resource = message!(describe_configs_request::DescribeConfigsResource {
        resource_type: resource.0,
        resource_name: name(resource.1),
        configuration_keys: Some(vec![name(key)])
    });
    DescribeConfigsRequest::default().with_resources(vec![resource])
}

pub fn commit_offset(group: &str, topic: &str, partition: i32) -> OffsetCommitRequest {
    let partition = offset_commit_request::OffsetCommitRequestPartition::default()
        .with_partition_index(partition);
    let topic = message!(offset_commit_request::OffsetCommitRequestTopic {
        name: name(topic),
        partitions: vec![partition]
    });
    message!(OffsetCommitRequest {
        group_id: name(group),
        topics: vec![topic]
    })
}

pub fn fetch_offset(group: &str, topic: &str) -> OffsetFetchRequest {
    let topic = message!(offset_fetch_request::OffsetFetchRequestTopic {
        name: name(topic),
        partition_indexes: vec![0]
    });
    message!(OffsetFetchRequest {
        group_id: name(group),
        topics: Some(vec![topic])
    })
}

pub fn delete_offset(group: &str, topic: &str) -> OffsetDeleteRequest {
    let topic = message!(offset_delete_request::OffsetDeleteRequestTopic {
        name: name(topic),
        partitions: vec![Default::default()]
    });
    message!(OffsetDeleteRequest {
        group_id: name(group),
        topics: vec![topic]
    })
}

pub fn join_classic(group: &str, protocols: &[&str], metadata: &Bytes) -> JoinGroupRequest {
    let protocol =
        join_group_request::JoinGroupRequestProtocol::default().with_metadata(metadata.clone());
    let protocols = protocols
        .iter()
        .map(|it| protocol.clone().with_name(name(it)));
    message!(JoinGroupRequest {
        group_id: name(group),
        session_timeout_ms: 60_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: name("consumer"),
        protocols: protocols.collect()
    })
}

pub fn join_consumer(group: &str, member: &str, topic: &str) -> ConsumerGroupHeartbeatRequest {
    message!(ConsumerGroupHeartbeatRequest {
        group_id: name(group),
        member_id: name(member),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec![name(topic)]),
        topic_partitions: Some(Vec::new())
    })
}

pub fn sync_group(group: &str, member: &str, generation: i32) -> SyncGroupRequest {
    message!(SyncGroupRequest {
        group_id: name(group),
        member_id: name(member),
        generation_id: generation
    })
}

pub fn classic_heartbeat(group: &str, member: &str, generation: i32) -> HeartbeatRequest {
    message!(HeartbeatRequest {
        group_id: name(group),
        member_id: name(member),
        generation_id: generation
    })
}

pub fn consumer_heartbeat(group: &str, member: &str, epoch: i32) -> ConsumerGroupHeartbeatRequest {
    message!(ConsumerGroupHeartbeatRequest {
        group_id: name(group),
        member_id: name(member),
        member_epoch: epoch
    })
}

pub fn leave_group(group: &str, member: &str, instance: Option<StrBytes>) -> LeaveGroupRequest {
    let member = message!(leave_group_request::MemberIdentity {
        member_id: name(member),
        group_instance_id: instance
    });
    message!(LeaveGroupRequest {
        group_id: name(group),
        members: vec![member]
    })
}

pub fn describe_classic(group: &str) -> DescribeGroupsRequest {
    DescribeGroupsRequest::default().with_groups(vec![name(group)])
}

pub fn describe_consumer(group: &str) -> ConsumerGroupDescribeRequest {
    ConsumerGroupDescribeRequest::default().with_group_ids(vec![name(group)])
}

pub fn delete_group(group: &str) -> DeleteGroupsRequest {
    DeleteGroupsRequest::default().with_groups_names(vec![name(group)])
}

pub fn init_producer(id: &str) -> InitProducerIdRequest {
    message!(InitProducerIdRequest {
        transactional_id: Some(name(id)),
        transaction_timeout_ms: 900_000
    })
}

pub fn add_partition(
    id: &str,
    producer: ProducerId,
    topic: &str,
    partition: i32,
) -> AddPartitionsToTxnRequest {
    let topic = message!(add_partitions_to_txn_request::AddPartitionsToTxnTopic {
        name: name(topic),
        partitions: vec![partition]
    });
    message!(AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: name(id),
        v3_and_below_producer_id: producer,
        v3_and_below_topics: vec![topic]
    })
}

pub fn add_offsets(id: &str, producer: ProducerId, group: &str) -> AddOffsetsToTxnRequest {
    message!(AddOffsetsToTxnRequest {
        transactional_id: name(id),
        producer_id: producer,
        group_id: name(group)
    })
}

pub fn commit_txn_offset(
    id: &str,
    producer: ProducerId,
    group: &str,
    topic: &str,
) -> TxnOffsetCommitRequest {
    let topic = message!(txn_offset_commit_request::TxnOffsetCommitRequestTopic {
        name: name(topic),
        partitions: vec![Default::default()]
    });
    message!(TxnOffsetCommitRequest {
        transactional_id: name(id),
        producer_id: producer,
        group_id: name(group),
        topics: vec![topic]
    })
}

pub fn abort(id: &str, producer: ProducerId) -> EndTxnRequest {
    message!(EndTxnRequest {
        transactional_id: name(id),
        producer_id: producer
    })
}

pub fn abort_marker(producer: i64, topic: &str) -> WriteTxnMarkersRequest {
    let topic = message!(write_txn_markers_request::WritableTxnMarkerTopic {
        name: name(topic),
        partition_indexes: vec![0]
    });
    let marker = message!(write_txn_markers_request::WritableTxnMarker {
        producer_id: producer.into(),
        topics: vec![topic]
    });
    WriteTxnMarkersRequest::default().with_markers(vec![marker])
}

pub fn describe_transaction(id: &str) -> DescribeTransactionsRequest {
    DescribeTransactionsRequest::default().with_transactional_ids(vec![name(id)])
}

/// Allows an operation on the resource with exactly this name, from any host.
pub fn acl(
    principal: &str,
    operation: i8,
    resource_type: i8,
    resource: &str,
) -> create_acls_request::AclCreation {
    const LITERAL: i8 = 3;
    const ALLOW: i8 = 3;
    message!(create_acls_request::AclCreation {
        resource_type: resource_type,
        resource_name: name(resource),
        resource_pattern_type: LITERAL,
        principal: name(principal),
        host: name("*"),
        operation: operation,
        permission_type: ALLOW
    })
}

pub fn create_acls(
    acls: impl IntoIterator<Item = create_acls_request::AclCreation>,
) -> CreateAclsRequest {
    CreateAclsRequest::default().with_creations(acls.into_iter().collect())
}

pub fn allow(resource_type: i8, resource: &str, operation: i8) -> CreateAclsRequest {
    create_acls([acl("User:ANONYMOUS", operation, resource_type, resource)])
}

/// Matches every value of an ACL's field.
const ANY: i8 = 1;

/// `None` matches every principal, or every resource name.
pub fn delete_acls(principal: Option<&str>, resource: Option<&str>) -> DeleteAclsRequest {
    let filter = message!(delete_acls_request::DeleteAclsFilter {
        principal_filter: principal.map(name),
        resource_name_filter: resource.map(name),
        host_filter: None,
        resource_type_filter: ANY,
        operation: ANY,
        permission_type: ANY
    });
    DeleteAclsRequest::default().with_filters(vec![filter])
}

pub fn describe_all_acls() -> DescribeAclsRequest {
    message!(DescribeAclsRequest {
        principal_filter: None,
        resource_name_filter: None,
        host_filter: None,
        resource_type_filter: ANY,
        pattern_type_filter: ANY,
        operation: ANY,
        permission_type: ANY
    })
}

pub fn upsert_credential(user: &str) -> AlterUserScramCredentialsRequest {
    let credential = message!(
        alter_user_scram_credentials_request::ScramCredentialUpsertion {
            name: name(user),
            mechanism: 1,
            iterations: 4096,
            salt: "salt".into(),
            salted_password: "password".into()
        }
    );
    AlterUserScramCredentialsRequest::default().with_upsertions(vec![credential])
}
