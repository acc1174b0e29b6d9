//! Creates, grows, reconfigures, truncates and deletes the scratch topics.

use kafka_protocol::messages::create_partitions_request::CreatePartitionsTopic;
use kafka_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::delete_topics_request::DeleteTopicState;
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::*;

use super::caller::{Caller, MOST_PARTITIONS, TOPICS, text, topic_name, worst};

const TOPIC_RESOURCE: i8 = 2;
const BROKER_RESOURCE: i8 = 4;

/// Configs, the percentage of topics that set each, and its values.
type Menu = [(&'static str, u64, &'static [&'static str])];

const TOPIC_CONFIGS: &Menu = &[
    (
        "cleanup.policy",
        45,
        &["compact", "compact", "compact,delete", "delete"],
    ),
    ("compression.type", 15, &["uncompressed", "snappy", "lz4"]),
    ("delete.retention.ms", 70, &["0", "700"]),
    ("file.delete.delay.ms", 60, &["0", "500"]),
    ("index.interval.bytes", 60, &["0", "200"]),
    ("internal.segment.bytes", 60, &["400", "2000", "30000"]),
    ("message.timestamp.type", 15, &["LogAppendTime"]),
    ("min.cleanable.dirty.ratio", 70, &["0.01"]),
    ("min.compaction.lag.ms", 15, &["900"]),
    ("retention.bytes", 20, &["1000", "8000", "-1"]),
    ("retention.ms", 35, &["300", "1500", "-1"]),
    ("segment.index.bytes", 10, &["48"]),
    ("segment.ms", 30, &["200"]),
];
const BROKER_CONFIGS: &Menu = &[
    ("log.retention.bytes", 40, &["3000"]),
    ("log.retention.ms", 60, &["800", "604800000"]),
];

fn configs(caller: &Caller, menu: &Menu) -> Vec<(&'static str, &'static str)> {
    menu.iter()
        .filter(|it| caller.chance(it.1))
        .map(|it| (it.0, caller.pick(it.2)))
        .collect()
}

pub(super) async fn create_first_topics(caller: &mut Caller) {
    create(caller, &TOPICS[..2], false).await;
}

pub(super) async fn run(mut caller: Caller) {
    while caller.rest(250).await {
        let names = Vec::from_iter(caller.partitions(2).into_iter().map(|it| it.0));
        let validate_only = caller.chance(10);
        match caller.context.below(100) {
            0..30 => delete_records(&mut caller).await,
            30..42 => {
                delete(&mut caller, &names).await;
                if caller.chance(80) {
                    create(&mut caller, &names, false).await;
                }
            }
            42..52 => create(&mut caller, &TOPICS, validate_only).await,
            52..60 => grow(&mut caller, &names, validate_only).await,
            60..70 => replace_configs(&mut caller, &names, validate_only).await,
            70..90 => {
                change_configs(
                    &mut caller,
                    (TOPIC_RESOURCE, &names),
                    TOPIC_CONFIGS,
                    validate_only,
                )
                .await
            }
            90..96 => {
                change_configs(
                    &mut caller,
                    (BROKER_RESOURCE, &[""]),
                    BROKER_CONFIGS,
                    validate_only,
                )
                .await
            }
            _ => upgrade(&mut caller).await,
        }
    }
}

/// Deletes topics under open transactions and creates them again, often on another shard.
pub(super) async fn recreate(mut caller: Caller) {
    while caller.rest(600).await {
        let names = [caller.pick(&TOPICS)];
        delete(&mut caller, &names).await;
        create(&mut caller, &names, false).await;
    }
}

async fn create(caller: &mut Caller, names: &[&str], validate_only: bool) {
    let topics = names.iter().map(|name| {
        let configs = configs(caller, TOPIC_CONFIGS)
            .into_iter()
            .map(|(name, value)| {
                CreatableTopicConfig::default()
                    .with_name(name.into())
                    .with_value(Some(value.into()))
            });
        CreatableTopic::default()
            .with_name(topic_name(name))
            .with_num_partitions(caller.pick(&[1, 2]) * caller.width())
            .with_replication_factor(-1)
            .with_configs(configs.collect())
    });
    let request = CreateTopicsRequest::default()
        .with_topics(topics.collect())
        .with_validate_only(validate_only);
    caller
        .call(caller.version::<CreateTopicsRequest>(..), &request, |it| {
            worst(it.topics.iter().map(|it| it.error_code))
        })
        .await;
}

async fn delete(caller: &mut Caller, names: &[&str]) {
    let version = caller.version::<DeleteTopicsRequest>(..);
    let state = |name: &&str| match caller.chance(50) {
        true => DeleteTopicState::default().with_name(Some(topic_name(name))),
        false => DeleteTopicState::default()
            .with_name(None)
            .with_topic_id(caller.topic_id(name)),
    };
    let request = match version {
        ..6 => DeleteTopicsRequest::default()
            .with_topic_names(names.iter().map(|it| topic_name(it)).collect()),
        _ => DeleteTopicsRequest::default().with_topics(names.iter().map(state).collect()),
    };
    caller.once(version, &request).await;
}

async fn grow(caller: &mut Caller, names: &[&str], validate_only: bool) {
    let topics = names.iter().map(|name| {
        CreatePartitionsTopic::default()
            .with_name(topic_name(name))
            .with_count(caller.pick(&[2, MOST_PARTITIONS]) * caller.width())
            .with_assignments(None)
    });
    let request = CreatePartitionsRequest::default()
        .with_topics(topics.collect())
        .with_validate_only(validate_only);
    caller
        .once(caller.version::<CreatePartitionsRequest>(..), &request)
        .await;
}

async fn delete_records(caller: &mut Caller) {
    let partitions = caller.route_partitions(caller.partitions(3)).await;
    let topics = partitions.into_iter().map(|(name, indexes)| {
        let partitions = indexes.into_iter().map(|index| {
            let offset = if caller.chance(10) {
                -1
            } else {
                caller.offset_in(name, index)
            };
            DeleteRecordsPartition::default()
                .with_partition_index(index)
                .with_offset(offset)
        });
        DeleteRecordsTopic::default()
            .with_name(topic_name(name))
            .with_partitions(partitions.collect())
    });
    let request = DeleteRecordsRequest::default().with_topics(topics.collect());
    let version = caller.version::<DeleteRecordsRequest>(..);
    caller
        .call(version, &request, |it| {
            worst(
                it.topics
                    .iter()
                    .flat_map(|it| &it.partitions)
                    .map(|it| it.error_code),
            )
        })
        .await;
}

async fn replace_configs(caller: &mut Caller, names: &[&str], validate_only: bool) {
    use alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let resources = names.iter().map(|name| {
        let configs = configs(caller, TOPIC_CONFIGS)
            .into_iter()
            .map(|(name, value)| {
                AlterableConfig::default()
                    .with_name(name.into())
                    .with_value(Some(value.into()))
            });
        AlterConfigsResource::default()
            .with_resource_type(TOPIC_RESOURCE)
            .with_resource_name(text(name))
            .with_configs(configs.collect())
    });
    let request = AlterConfigsRequest::default()
        .with_resources(resources.collect())
        .with_validate_only(validate_only);
    caller
        .once(caller.version::<AlterConfigsRequest>(..), &request)
        .await;
}

async fn change_configs(
    caller: &mut Caller,
    (kind, names): (i8, &[&str]),
    menu: &Menu,
    validate_only: bool,
) {
    use incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let resources = names.iter().map(|name| {
        let changes = configs(caller, menu).into_iter().map(|(name, value)| {
            let deletes = caller.chance(30);
            AlterableConfig::default()
                .with_name(name.into())
                .with_config_operation(deletes.into())
                .with_value((!deletes).then(|| value.into()))
        });
        AlterConfigsResource::default()
            .with_resource_type(kind)
            .with_resource_name(text(name))
            .with_configs(changes.collect())
    });
    let request = IncrementalAlterConfigsRequest::default()
        .with_resources(resources.collect())
        .with_validate_only(validate_only);
    caller
        .once(
            caller.version::<IncrementalAlterConfigsRequest>(..),
            &request,
        )
        .await;
}

/// Raises `transaction.version` to 2. Running producers keep their protocol, as old clients do.
async fn upgrade(caller: &mut Caller) {
    let update = FeatureUpdateKey::default()
        .with_feature("transaction.version".into())
        .with_max_version_level(2);
    let request = UpdateFeaturesRequest::default().with_feature_updates(vec![update]);
    caller
        .once(caller.version::<UpdateFeaturesRequest>(..), &request)
        .await;
}
