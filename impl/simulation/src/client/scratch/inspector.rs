//! Looks up offsets, and describes topics, producers and transactions.

use kafka_protocol::messages::describe_configs_request::DescribeConfigsResource;
use kafka_protocol::messages::describe_producers_request::TopicRequest;
use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use kafka_protocol::messages::*;

use super::caller::{Caller, Selection, text, topic_name, worst};
use super::transactional::{MOST_IDS, transactional_id};
use crate::client::Target;

pub(super) async fn run(mut caller: Caller) {
    while caller.rest(100).await {
        let partitions = caller.route_partitions(caller.partitions(5)).await;
        match caller.context.below(100) {
            0..35 => list_offsets(&mut caller, &partitions).await,
            35..40 => describe_page(&mut caller, &partitions).await,
            40..50 => find_epoch_ends(&mut caller, &partitions).await,
            50..65 => describe_producers(&mut caller, &partitions).await,
            65..73 => list_transactions(&mut caller).await,
            73..85 => describe_transactions(&mut caller).await,
            85..90 => describe_configs(&mut caller, &partitions).await,
            _ => list_topics(&mut caller).await,
        }
    }
}

pub(super) async fn inspect_everything(caller: &mut Caller) {
    let partitions = caller.route_partitions(caller.all_partitions()).await;
    for _ in 0..3 {
        list_offsets(caller, &partitions).await;
    }
    find_epoch_ends(caller, &partitions).await;
    describe_producers(caller, &partitions).await;
    describe_transactions(caller).await;
    list_transactions(caller).await;
    describe_page(caller, &partitions).await;
    describe_configs(caller, &partitions).await;
}

/// The timestamp of a random record, or the millisecond after it.
fn timestamp_in(caller: &Caller, name: &str, index: i32) -> i64 {
    let (offset, shard) = (caller.offset_in(name, index), caller.shard());
    let topic = shard.reference.live().find(|it| it.name == name);
    let appended = topic.and_then(|it| it.logs.get(index as usize)?.from(offset).first());
    appended.map_or(0, |it| {
        caller.pick(it.batch.records()).timestamp + caller.pick(&[0, 1])
    })
}

async fn list_offsets(caller: &mut Caller, partitions: &Selection) {
    let version = caller.version::<ListOffsetsRequest>(..);
    // The versions that introduce the special timestamps from -1 on.
    let specials = (1..)
        .zip([1, 1, 7, 8, 9])
        .filter(|it| it.1 <= version)
        .map(|it| -it.0);
    let specials = Vec::from_iter(specials);
    let topics = partitions.iter().map(|(name, indexes)| {
        let partitions = indexes.iter().map(|index| {
            ListOffsetsPartition::default()
                .with_partition_index(*index)
                .with_current_leader_epoch(if version >= 4 {
                    caller.leader_epoch()
                } else {
                    -1
                })
                .with_timestamp(if caller.chance(60) {
                    caller.pick(&specials)
                } else {
                    timestamp_in(caller, name, *index)
                })
        });
        ListOffsetsTopic::default()
            .with_name(topic_name(name))
            .with_partitions(partitions.collect())
    });
    let request = ListOffsetsRequest::default()
        .with_replica_id((-1).into())
        .with_isolation_level((version >= 2 && caller.chance(50)).into())
        .with_topics(topics.collect());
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

async fn find_epoch_ends(caller: &mut Caller, partitions: &Selection) {
    let latest = caller.shard().conditions.leader_epoch;
    let topics = partitions.iter().map(|(name, indexes)| {
        let partitions = indexes.iter().map(|index| {
            OffsetForLeaderPartition::default()
                .with_partition(*index)
                .with_current_leader_epoch(caller.leader_epoch())
                .with_leader_epoch(caller.context.below(latest as u64 + 1) as i32)
        });
        OffsetForLeaderTopic::default()
            .with_topic(topic_name(name))
            .with_partitions(partitions.collect())
    });
    let request = OffsetForLeaderEpochRequest::default().with_topics(topics.collect());
    let version = caller.version::<OffsetForLeaderEpochRequest>(..);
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

async fn describe_producers(caller: &mut Caller, partitions: &Selection) {
    let topics = partitions.iter().map(|(name, indexes)| {
        TopicRequest::default()
            .with_name(topic_name(name))
            .with_partition_indexes(indexes.clone())
    });
    let request = DescribeProducersRequest::default().with_topics(topics.collect());
    caller
        .call(
            caller.version::<DescribeProducersRequest>(..),
            &request,
            |_| 0,
        )
        .await;
}

async fn describe_transactions(caller: &mut Caller) {
    let basic = ["producer-0", "processor-0"].map(|it| text(it).into());
    let ids = (0..MOST_IDS).map(transactional_id).chain(basic);
    let ids = caller
        .route_some(ids.collect(), |it| Target::Transaction(it.to_string()))
        .await;
    let request = DescribeTransactionsRequest::default().with_transactional_ids(ids);
    let version = caller.version::<DescribeTransactionsRequest>(..);
    caller
        .call(version, &request, |it| {
            worst(it.transaction_states.iter().map(|it| it.error_code))
        })
        .await;
}

async fn list_transactions(caller: &mut Caller) {
    let version = caller.version::<ListTransactionsRequest>(..);
    let (mut request, filters) = (ListTransactionsRequest::default(), || caller.chance(30));
    if filters() {
        let states = [
            "Empty",
            "Ongoing",
            "CompleteCommit",
            "CompleteAbort",
            "Open",
        ];
        let states = states.into_iter().filter(|_| caller.chance(50));
        request.state_filters = states.map(text).collect();
    }
    if filters() {
        let ids = (0..12).filter(|_| caller.chance(50));
        request.producer_id_filters = ids.map(ProducerId).collect();
    }
    if version >= 1 && filters() {
        request.duration_filter = caller.pick(&[0, 200, 2000]);
    }
    if version >= 2 && filters() {
        request.transactional_id_pattern = Some(text(caller.pick(&["", "pro.*", "s.*", "r.*"])));
    }
    caller.call(version, &request, |it| it.error_code).await;
}

async fn describe_page(caller: &mut Caller, partitions: &Selection) {
    use describe_topic_partitions_request::{Cursor, TopicRequest};
    let topics = partitions
        .iter()
        .map(|it| TopicRequest::default().with_name(topic_name(it.0)));
    let (name, indexes) = caller.pick(partitions);
    let cursor = Cursor::default()
        .with_topic_name(topic_name(name))
        .with_partition_index(caller.pick(&indexes));
    let request = DescribeTopicPartitionsRequest::default()
        .with_topics(topics.collect())
        .with_response_partition_limit(caller.pick(&[1, 2, 3, 2000]))
        .with_cursor(caller.chance(50).then_some(cursor));
    caller.call(0, &request, |_| 0).await;
}

async fn describe_configs(caller: &mut Caller, partitions: &Selection) {
    let resources = partitions.iter().map(|(name, _)| {
        DescribeConfigsResource::default()
            .with_resource_type(2)
            .with_resource_name(text(name))
            .with_configuration_keys(None)
    });
    let request = DescribeConfigsRequest::default().with_resources(resources.collect());
    caller
        .call(
            caller.version::<DescribeConfigsRequest>(..),
            &request,
            |_| 0,
        )
        .await;
}

pub(super) async fn list_topics(caller: &mut Caller) {
    let version = caller.version::<MetadataRequest>(..);
    // Version 0 has an empty list for all topics.
    let request = MetadataRequest::default().with_topics((version == 0).then(Vec::new));
    caller.call(version, &request, |_| 0).await;
}
