//! Administrative, group and transaction requests, each with one invalid field.

use kafka_protocol::ResponseError::*;
use kafka_protocol::messages::*;
use uuid::Uuid;

use super::super::caller::{Caller, group_id, text, topic_name};
use super::super::committer::commit_request;
use super::{TOPIC, config, expect, new_topic};
use crate::client::producer::TOPIC as UNCOMPACTED;

const MISSING: &str = "missing";
const INVALID_NAME: &str = "not valid";

/// Sends each edit of a valid request, in a random version of the range.
macro_rules! edits {
    ($caller:ident, $type:ty, $versions:expr, $valid:expr, |$it:ident| { $($edit:expr => $error:expr,)+ }) => {{
        let valid: $type = $valid;
        let mut requests = Vec::new();
        $(
            let mut $it = valid.clone();
            $edit;
            requests.push(($it, $error));
        )+
        for (request, error) in requests {
            let version = $caller.version::<$type>($versions);
            expect($caller, version, request, &[error]).await;
        }
    }};
}

pub(super) async fn run(caller: &mut Caller) {
    change_topics(caller).await;
    change_configs(caller).await;
    describe(caller).await;
    join_groups(caller).await;
    use_coordinators(caller).await;
}

async fn change_topics(caller: &mut Caller) {
    let assignment = |index, broker: i32| {
        let assignment = create_topics_request::CreatableReplicaAssignment::default();
        vec![
            assignment
                .with_partition_index(index)
                .with_broker_ids(vec![broker.into()]),
        ]
    };
    let assigned = |index, broker| {
        new_topic(MISSING)
            .with_num_partitions(-1)
            .with_assignments(assignment(index, broker))
    };
    let valid = CreateTopicsRequest::default().with_topics(vec![new_topic(MISSING)]);
    edits!(caller, CreateTopicsRequest, .., valid, |it| {
        it.topics[0].name = topic_name("") => InvalidTopicException,
        it.topics[0].name = topic_name("..") => InvalidTopicException,
        it.topics[0].name = topic_name(INVALID_NAME) => InvalidTopicException,
        it.topics[0].name = topic_name(&"x".repeat(250)) => InvalidTopicException,
        it.topics[0].name = topic_name(TOPIC) => TopicAlreadyExists,
        it.topics[0].num_partitions = 0 => InvalidPartitions,
        it.topics[0].num_partitions = -2 => InvalidPartitions,
        it.topics[0].replication_factor = 0 => InvalidReplicationFactor,
        it.topics[0].replication_factor = 2 => InvalidReplicationFactor,
        it.topics[0].configs.push(config(MISSING, Some("1"))) => InvalidConfig,
        it.topics[0].configs.push(config("retention.ms", Some("soon"))) => InvalidConfig,
        it.topics[0].configs.push(config("retention.ms", None)) => InvalidConfig,
        it.topics[0].assignments = assignment(0, 1) => InvalidRequest,
        it.topics[0] = assigned(1, 1) => InvalidReplicaAssignment,
        it.topics[0] = assigned(0, 9) => InvalidReplicaAssignment,
        it.topics.push(new_topic(MISSING)) => InvalidRequest,
    });

    let topic = create_partitions_request::CreatePartitionsTopic::default();
    let topic = topic
        .with_name(topic_name(TOPIC))
        .with_count(2)
        .with_assignments(None);
    let on = |broker: i32| {
        create_partitions_request::CreatePartitionsAssignment::default()
            .with_broker_ids(vec![broker.into()])
    };
    let valid = CreatePartitionsRequest::default().with_topics(vec![topic.clone()]);
    edits!(caller, CreatePartitionsRequest, .., valid, |it| {
        it.topics[0].count = 1 => InvalidPartitions,
        it.topics[0].count = 0 => InvalidPartitions,
        it.topics[0].name = topic_name(MISSING) => UnknownTopicOrPartition,
        it.topics[0].assignments = Some(vec![on(1), on(1)]) => InvalidReplicaAssignment,
        it.topics[0].assignments = Some(vec![on(9)]) => InvalidReplicaAssignment,
        it.topics.push(topic) => InvalidRequest,
    });

    let topic =
        delete_topics_request::DeleteTopicState::default().with_name(Some(topic_name(TOPIC)));
    let by_id = |id| topic.clone().with_name(None).with_topic_id(id);
    let valid = DeleteTopicsRequest::default().with_topics(vec![topic.clone()]);
    edits!(caller, DeleteTopicsRequest, 6.., valid, |it| {
        it.topics[0].name = Some(topic_name(MISSING)) => UnknownTopicOrPartition,
        it.topics[0].name = None => InvalidRequest,
        it.topics[0].topic_id = caller.topic_id(TOPIC) => InvalidRequest,
        it.topics[0] = by_id(Uuid::max()) => UnknownTopicId,
        it.topics.push(topic.clone()) => InvalidRequest,
        it.topics = vec![by_id(caller.topic_id(TOPIC)); 2] => InvalidRequest,
    });

    let partition = delete_records_request::DeleteRecordsPartition::default().with_offset(1);
    let topic = delete_records_request::DeleteRecordsTopic::default().with_name(topic_name(TOPIC));
    let valid =
        DeleteRecordsRequest::default().with_topics(vec![topic.with_partitions(vec![partition])]);
    edits!(caller, DeleteRecordsRequest, .., valid, |it| {
        it.timeout_ms = 1000 => PolicyViolation,
        it.topics[0].partitions[0].partition_index = 1 => UnknownTopicOrPartition,
    });
}

async fn change_configs(caller: &mut Caller) {
    const APPEND: i8 = 2;
    let change = incremental_alter_configs_request::AlterableConfig::default();
    let change = change
        .with_name(text("retention.ms"))
        .with_value(Some(text("1")));
    let resource = incremental_alter_configs_request::AlterConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(text(TOPIC))
        .with_configs(vec![change.clone()]);
    let valid = IncrementalAlterConfigsRequest::default().with_resources(vec![resource.clone()]);
    edits!(caller, IncrementalAlterConfigsRequest, .., valid, |it| {
        it.resources[0].resource_name = text(MISSING) => UnknownTopicOrPartition,
        it.resources[0].resource_type = 99 => InvalidRequest,
        it.resources[0].resource_type = 4 => InvalidRequest,
        it.resources[0].configs[0].name = text(MISSING) => InvalidConfig,
        it.resources[0].configs[0].value = Some(text("-2")) => InvalidConfig,
        it.resources[0].configs[0].value = None => InvalidRequest,
        it.resources[0].configs[0].config_operation = APPEND => InvalidConfig,
        it.resources[0].configs.push(change) => InvalidRequest,
        it.resources.push(resource) => InvalidRequest,
    });

    let entry = alter_configs_request::AlterableConfig::default();
    let entry = entry
        .with_name(text("retention.ms"))
        .with_value(Some(text("1")));
    let resource = alter_configs_request::AlterConfigsResource::default()
        .with_resource_type(2)
        .with_resource_name(text(TOPIC))
        .with_configs(vec![entry.clone()]);
    let valid = AlterConfigsRequest::default().with_resources(vec![resource.clone()]);
    edits!(caller, AlterConfigsRequest, .., valid, |it| {
        it.resources[0].resource_name = text(MISSING) => UnknownTopicOrPartition,
        it.resources[0].configs[0].name = text(MISSING) => InvalidConfig,
        it.resources[0].configs[0].value = None => InvalidRequest,
        it.resources[0].configs.push(entry) => InvalidRequest,
        it.resources.push(resource) => InvalidRequest,
    });

    let update = update_features_request::FeatureUpdateKey::default();
    let update = update
        .with_feature(text("transaction.version"))
        .with_max_version_level(2);
    let valid = UpdateFeaturesRequest::default().with_feature_updates(vec![update]);
    edits!(caller, UpdateFeaturesRequest, .., valid, |it| {
        it.feature_updates[0].feature = text(MISSING) => InvalidUpdateVersion,
        it.feature_updates[0].max_version_level = 3 => InvalidUpdateVersion,
        it.feature_updates[0].max_version_level = -1 => InvalidUpdateVersion,
    });
}

async fn describe(caller: &mut Caller) {
    let topic =
        metadata_request::MetadataRequestTopic::default().with_name(Some(topic_name(TOPIC)));
    let valid = MetadataRequest::default()
        .with_topics(Some(vec![topic.clone()]))
        .with_allow_auto_topic_creation(false);
    let named = |name| Some(vec![topic.clone().with_name(Some(topic_name(name)))]);
    let unknown_id = Some(vec![topic.clone().with_topic_id(Uuid::max())]);
    edits!(caller, MetadataRequest, 4.., valid.clone(), |it| {
        it.topics = named(MISSING) => UnknownTopicOrPartition,
        it.topics = named(INVALID_NAME) => InvalidTopicException,
    });
    expect(
        caller,
        11,
        valid.clone().with_topics(unknown_id.clone()),
        &[InvalidRequest],
    )
    .await;
    expect(caller, 12, valid.with_topics(unknown_id), &[UnknownTopicId]).await;

    let resource = describe_configs_request::DescribeConfigsResource::default();
    let resource = resource
        .with_resource_type(2)
        .with_resource_name(text(TOPIC));
    let valid = DescribeConfigsRequest::default().with_resources(vec![resource.clone()]);
    edits!(caller, DescribeConfigsRequest, .., valid, |it| {
        it.resources[0].resource_name = text(INVALID_NAME) => InvalidTopicException,
        it.resources[0].resource_type = 4 => InvalidRequest,
        it.resources[0] = resource.with_resource_type(4).with_resource_name(text("9")) => InvalidRequest,
    });

    let partition = list_offsets_request::ListOffsetsPartition::default().with_timestamp(-1);
    let topic = list_offsets_request::ListOffsetsTopic::default().with_name(topic_name(TOPIC));
    let valid = ListOffsetsRequest::default()
        .with_replica_id((-1).into())
        .with_topics(vec![topic.with_partitions(vec![partition.clone()])]);
    edits!(caller, ListOffsetsRequest, ..7, valid, |it| {
        it.topics[0].partitions.push(partition) => InvalidRequest,
        it.topics[0].partitions[0].timestamp = -3 => UnsupportedVersion,
    });

    let topic =
        describe_topic_partitions_request::TopicRequest::default().with_name(topic_name(TOPIC));
    let cursor = |name, index| {
        let cursor = describe_topic_partitions_request::Cursor::default();
        Some(
            cursor
                .with_topic_name(topic_name(name))
                .with_partition_index(index),
        )
    };
    let valid = DescribeTopicPartitionsRequest::default().with_topics(vec![topic]);
    edits!(caller, DescribeTopicPartitionsRequest, .., valid, |it| {
        it.cursor = cursor(TOPIC, -1) => InvalidRequest,
        it.cursor = cursor(MISSING, 0) => InvalidRequest,
        it.topics[0].name = topic_name(INVALID_NAME) => InvalidTopicException,
    });

    let topic = elect_leaders_request::TopicPartitions::default().with_topic(topic_name(TOPIC));
    let valid = ElectLeadersRequest::default()
        .with_topic_partitions(Some(vec![topic.clone().with_partitions(vec![0])]));
    edits!(caller, ElectLeadersRequest, .., valid, |it| {
        it.timeout_ms = 1000 => ElectionNotNeeded,
        it.topic_partitions = Some(vec![topic.with_partitions(vec![1])]) => UnknownTopicOrPartition,
    });

    let topic = alter_replica_log_dirs_request::AlterReplicaLogDirTopic::default();
    let directory = alter_replica_log_dirs_request::AlterReplicaLogDir::default()
        .with_path(text("/missing"))
        .with_topics(vec![
            topic.with_name(topic_name(TOPIC)).with_partitions(vec![0]),
        ]);
    let request = AlterReplicaLogDirsRequest::default().with_dirs(vec![directory]);
    expect(caller, 2, request, &[LogDirNotFound]).await;
}

async fn join_groups(caller: &mut Caller) {
    let protocol = join_group_request::JoinGroupRequestProtocol::default().with_name(text("range"));
    let valid = JoinGroupRequest::default()
        .with_group_id(group_id(MISSING))
        .with_session_timeout_ms(1000)
        .with_protocol_type(text("consumer"))
        .with_protocols(vec![protocol]);
    edits!(caller, JoinGroupRequest, .., valid, |it| {
        it.group_id = group_id("") => InvalidGroupId,
        it.session_timeout_ms = 99 => InvalidSessionTimeout,
        it.session_timeout_ms = 1_800_001 => InvalidSessionTimeout,
        it.member_id = text(MISSING) => UnknownMemberId,
    });
    edits!(caller, SyncGroupRequest, ..5, SyncGroupRequest::default(), |it| {
        it.group_id = group_id("") => InvalidGroupId,
        it.group_id = group_id(MISSING) => UnknownMemberId,
    });
    edits!(caller, HeartbeatRequest, .., HeartbeatRequest::default(), |it| {
        it.group_id = group_id("") => InvalidGroupId,
        it.group_id = group_id(MISSING) => UnknownMemberId,
    });
    edits!(caller, LeaveGroupRequest, ..3, LeaveGroupRequest::default(), |it| {
        it.group_id = group_id("") => InvalidGroupId,
        it.group_id = group_id(MISSING) => UnknownMemberId,
    });

    let valid = ConsumerGroupHeartbeatRequest::default()
        .with_group_id(group_id(MISSING))
        .with_member_id(text("member"))
        .with_rebalance_timeout_ms(1000)
        .with_subscribed_topic_names(Some(vec![topic_name(TOPIC)]))
        .with_topic_partitions(Some(Vec::new()));
    edits!(caller, ConsumerGroupHeartbeatRequest, 1.., valid, |it| {
        it.group_id = group_id("") => InvalidRequest,
        it.member_id = text("") => InvalidRequest,
        it.instance_id = Some(text("")) => InvalidRequest,
        it.rack_id = Some(text("")) => InvalidRequest,
        it.rebalance_timeout_ms = -1 => InvalidRequest,
        it.subscribed_topic_names = None => InvalidRequest,
        it.topic_partitions = None => InvalidRequest,
        it.member_epoch = -2 => InvalidRequest,
        it.member_epoch = -3 => InvalidRequest,
        it.member_epoch = 1 => GroupIdNotFound,
        it.server_assignor = Some(text(MISSING)) => UnsupportedAssignor,
        it.subscribed_topic_regex = Some(text("(")) => InvalidRegularExpression,
    });
}

async fn use_coordinators(caller: &mut Caller) {
    let valid = commit_request(caller, 2, MISSING, vec![(UNCOMPACTED, vec![0])]);
    edits!(caller, OffsetCommitRequest, ..9, valid.clone(), |it| {
        it.generation_id_or_member_epoch = 1 => IllegalGeneration,
        it.topics[0].partitions[0].committed_metadata = Some(text(&"x".repeat(4097))) => OffsetMetadataTooLarge,
    });
    let request = valid
        .with_group_id(group_id("absent"))
        .with_generation_id_or_member_epoch(1);
    expect(caller, 9, request, &[GroupIdNotFound]).await;
    edits!(caller, OffsetDeleteRequest, .., OffsetDeleteRequest::default(), |it| {
        it.group_id = group_id("") => InvalidGroupId,
        it.group_id = group_id("absent") => GroupIdNotFound,
    });
    let request = DescribeGroupsRequest::default().with_groups(vec![group_id("absent")]);
    expect(caller, 6, request, &[GroupIdNotFound]).await;
    edits!(caller, ConsumerGroupDescribeRequest, .., ConsumerGroupDescribeRequest::default(), |it| {
        it.group_ids.push(group_id("")) => InvalidGroupId,
        it.group_ids.push(group_id("absent")) => GroupIdNotFound,
    });

    let valid = InitProducerIdRequest::default()
        .with_transactional_id(Some(text(MISSING).into()))
        .with_transaction_timeout_ms(1000);
    edits!(caller, InitProducerIdRequest, 3..6, valid, |it| {
        it.transactional_id = Some(text("").into()) => InvalidRequest,
        it.transaction_timeout_ms = 0 => InvalidTransactionTimeout,
        it.transaction_timeout_ms = 900_001 => InvalidTransactionTimeout,
        it.producer_id = 1.into() => InvalidRequest,
        it.producer_epoch = 1 => InvalidRequest,
    });
}
