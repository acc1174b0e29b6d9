//! DescribeLogDirs (KIP-113).

use fencepost::types::{Offset, TopicPartition};
use itertools::Itertools;
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::{DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::context::{Handled, RequestContext, limit_repeats};
use super::convert::{TopicIndexes, text, topic_partitions};
use crate::security::authorization::acl::Resource;
use crate::state::replicas::Replicas;
use crate::state::store::Store;

/// If a request has this tagged field, so has its response: the broker's Unix time in milliseconds, as an INT64. It is for
/// `fencepost cluster status`, and is part of this API because a follower does not forward it to its leader.
const CLOCK_TAG: i32 = 10_000;

pub(super) fn handle(cx: RequestContext<'_>, replicas: &Replicas, store: &Store) -> Handled {
    let request: DescribeLogDirsRequest = cx.decode()?;
    if let Err(error) = cx.access.require(Resource::Cluster) {
        return cx.respond(&DescribeLogDirsResponse::default().with_error_code(error.code()));
    }
    let requested: TopicIndexes = match request.topics {
        Some(topics) => topics
            .into_iter()
            .map(|it| (it.topic, it.partitions))
            .collect(),
        None => replicas
            .topics
            .iter()
            .map(|(name, topic)| (text(name).into(), (0..topic.partition_count()).collect()))
            .collect(),
    };
    limit_repeats(topic_partitions(&requested))?;
    // As in Kafka, unknown partitions are omitted.
    let topics = requested.into_iter().filter_map(|(name, indexes)| {
        let partitions = indexes
            .into_iter()
            .filter_map(|index| describe(replicas, store, &TopicPartition::new(&name, index)))
            .collect_vec();
        (!partitions.is_empty()).then(|| {
            DescribeLogDirsTopic::default()
                .with_name(name)
                .with_partitions(partitions)
        })
    });
    let volume = store.reader().and_then(|it| it.volume());
    let [total, usable] = volume.map_or([-1; 2], |it| {
        it.map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX))
    });
    let result = DescribeLogDirsResult::default()
        .with_total_bytes(total)
        .with_usable_bytes(usable)
        .with_log_dir(log_directory(store).into())
        .with_topics(topics.collect());
    let mut response = DescribeLogDirsResponse::default().with_results(vec![result]);
    if request.unknown_tagged_fields.contains_key(&CLOCK_TAG) {
        let clock = cx.now.as_millis().to_be_bytes().to_vec();
        response
            .unknown_tagged_fields
            .insert(CLOCK_TAG, clock.into());
    }
    cx.respond(&response)
}

/// As in Kafka, it is absolute, and has no trailing slash.
pub(super) fn log_directory(store: &Store) -> String {
    let Some(directory) = store.reader().map(|reader| reader.directory()) else {
        return "memory".to_owned();
    };
    let path = std::path::absolute(&directory);
    path.map_or(directory, |path| {
        path.components().as_path().display().to_string()
    })
}

/// The size includes batches that are only in the journal so far.
fn describe(
    replicas: &Replicas,
    store: &Store,
    at: &TopicPartition,
) -> Option<DescribeLogDirsPartition> {
    if replicas.topics.other_shard(at).is_some() {
        return None;
    }
    let (log, id) = (replicas.get(at)?.log(), replicas.topics.partition_id(at)?);
    let (stored, end) = store.reader().map_or((0, Offset::ZERO), |it| it.stored(id));
    let newer = log.batches_from(end).filter(|it| it.base_offset() >= end);
    let size = stored + newer.map(|it| it.bytes().len() as u64).sum::<u64>();
    Some(
        DescribeLogDirsPartition::default()
            .with_partition_index(at.partition)
            .with_partition_size(i64::try_from(size).unwrap_or(i64::MAX)),
    )
}
