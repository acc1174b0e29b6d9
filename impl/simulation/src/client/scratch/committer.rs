//! Commits, fetches and deletes the offsets of groups without members.

use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::offset_delete_request::{
    OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use kafka_protocol::messages::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use kafka_protocol::messages::*;
use kafka_protocol::protocol::StrBytes;

use super::caller::{Caller, GROUPS, Selection, TOPICS, group_id, text, topic_name, worst};
use crate::client::Target;

/// Often the same partition, so that commits meet.
pub(super) fn commit_partitions(caller: &Caller) -> Selection {
    if caller.chance(40) {
        vec![(TOPICS[0], vec![0])]
    } else {
        caller.partitions(4)
    }
}

/// A unique offset, a leader epoch and metadata.
pub(super) fn new_offset(caller: &Caller, has_epoch: bool) -> (i64, i32, Option<StrBytes>) {
    let offset = caller.context.new_value();
    let epoch = if has_epoch {
        caller.pick(&[-1, 0, 7])
    } else {
        -1
    };
    (
        offset as i64,
        epoch,
        caller.chance(50).then(|| text(&format!("at {offset}"))),
    )
}

pub(super) fn commit_request(
    caller: &Caller,
    version: i16,
    group: &str,
    partitions: Selection,
) -> OffsetCommitRequest {
    let topics = partitions.into_iter().map(|(name, indexes)| {
        let partitions = indexes.into_iter().map(|index| {
            let (offset, leader_epoch, metadata) = new_offset(caller, version >= 6);
            OffsetCommitRequestPartition::default()
                .with_partition_index(index)
                .with_committed_offset(offset)
                .with_committed_leader_epoch(leader_epoch)
                .with_committed_metadata(metadata)
        });
        OffsetCommitRequestTopic::default()
            .with_name(topic_name(name))
            .with_partitions(partitions.collect())
    });
    OffsetCommitRequest::default()
        .with_group_id(group_id(group))
        .with_topics(topics.collect())
}

pub(super) fn commit_code(response: &OffsetCommitResponse) -> i16 {
    worst(
        response
            .topics
            .iter()
            .flat_map(|it| &it.partitions)
            .map(|it| it.error_code),
    )
}

pub(super) async fn run(mut caller: Caller) {
    while caller.rest(150).await {
        let group = caller.pick(&GROUPS);
        caller.route(Target::Group(group.to_owned())).await;
        match caller.context.below(100) {
            0..35 => {
                let version = caller.version::<OffsetCommitRequest>(..);
                let request = commit_request(&caller, version, group, commit_partitions(&caller));
                caller.call(version, &request, commit_code).await;
            }
            35..41 => {
                let topics = caller.partitions(3).into_iter().map(|(name, indexes)| {
                    let partitions = indexes
                        .into_iter()
                        .map(|it| OffsetDeleteRequestPartition::default().with_partition_index(it));
                    OffsetDeleteRequestTopic::default()
                        .with_name(topic_name(name))
                        .with_partitions(partitions.collect())
                });
                let request = OffsetDeleteRequest::default()
                    .with_group_id(group_id(group))
                    .with_topics(topics.collect());
                caller
                    .call(caller.version::<OffsetDeleteRequest>(..), &request, |it| {
                        it.error_code
                    })
                    .await;
            }
            41..45 => {
                let groups = vec![group_id("unknown"), group_id(group)];
                let groups = caller
                    .route_some(groups, |it| Target::Group(it.to_string()))
                    .await;
                let request = DeleteGroupsRequest::default().with_groups_names(groups);
                let code =
                    |it: &DeleteGroupsResponse| worst(it.results.iter().map(|it| it.error_code));
                caller
                    .call(caller.version::<DeleteGroupsRequest>(..), &request, code)
                    .await;
            }
            _ => {
                let partitions = caller.partitions(6);
                fetch(&mut caller, group, &partitions).await;
            }
        }
    }
}

pub(super) async fn fetch_everything(caller: &mut Caller) {
    for group in GROUPS {
        caller.route(Target::Group(group.to_owned())).await;
        fetch(caller, group, &caller.all_partitions()).await;
    }
}

async fn fetch(caller: &mut Caller, group: &str, partitions: &Selection) {
    let version = caller.version::<OffsetFetchRequest>(..);
    macro_rules! topics {
        ($type:ident) => {
            (version < 2 || caller.chance(70)).then(|| {
                partitions
                    .iter()
                    .map(|(name, indexes)| {
                        $type::default()
                            .with_name(topic_name(name))
                            .with_partition_indexes(indexes.clone())
                    })
                    .collect()
            })
        };
    }
    let request =
        OffsetFetchRequest::default().with_require_stable(version >= 7 && caller.chance(60));
    let request = if version < 8 {
        request
            .with_group_id(group_id(group))
            .with_topics(topics!(OffsetFetchRequestTopic))
    } else {
        let groups = GROUPS
            .into_iter()
            .filter(|it| *it == group || !caller.is_sharded() && caller.chance(60));
        request.with_groups(
            groups
                .map(|it| {
                    OffsetFetchRequestGroup::default()
                        .with_group_id(group_id(it))
                        .with_topics(topics!(OffsetFetchRequestTopics))
                })
                .collect(),
        )
    };
    let code = |it: &OffsetFetchResponse| {
        let partitions = it
            .topics
            .iter()
            .flat_map(|it| &it.partitions)
            .map(|it| it.error_code);
        worst(
            partitions
                .chain(it.groups.iter().map(|it| it.error_code))
                .chain([it.error_code]),
        )
    };
    caller.call(version, &request, code).await;
}
