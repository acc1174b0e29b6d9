//! Recoveries from a directory that predates a change: of a config, of the partitions, or another recovery.

use kafka_protocol::ResponseError::{InvalidPartitions, UnknownTopicOrPartition};
use kafka_protocol::messages::{CreatePartitionsRequest, create_partitions_request};

use super::clients::{self, coordinator};
use super::deployment::Deployment;
use super::operator::{LONG, Operator};
use crate::requests::*;
use crate::topology::CONTROLLER;

const GROWN: &str = "grown";

/// By the retention time in a shard's backup, its records have expired.
pub(super) fn restore_old_retention(operator: &mut Operator) -> Option<()> {
    let shard = Some(operator.cluster.any_shard()).filter(|shard| *shard != CONTROLLER)?;
    let topic = operator.topic_on(shard)?;
    let retention = |value: &str| set_config((TOPIC_CONFIG, &topic), "retention.ms", value);
    // The records have the timestamp of the run's start.
    let expires = operator.cluster.bed.now + std::time::Duration::from_secs(30);
    operator
        .cluster
        .administer(1, &retention(&expires.as_millis().to_string()), None);
    let backup = operator.back_up_shard(shard);
    operator.note(format!("raise the retention time of {topic}"));
    let cluster = &mut operator.cluster;
    cluster.administer(1, &retention("-1"), None);
    cluster
        .bed
        .run_at_most(expires - cluster.bed.now, |_| false);
    operator.restore_in_place(shard, backup);
    Some(())
}

/// Every shard loses a partition, which is then added again elsewhere. A later backup of shard 1 has its first placement.
pub(super) fn add_partition_again(operator: &mut Operator) -> Option<()> {
    let shards = Vec::from_iter(0..operator.cluster.shards.len());
    let first = operator.cluster.any_shard();
    let second = (first + 1) % shards.len();
    operator
        .cluster
        .administer(5, &delete_topic(GROWN), Some(UnknownTopicOrPartition));
    clients::create(&mut operator.cluster, GROWN, &[CONTROLLER]);
    let before = Vec::from_iter(
        shards
            .iter()
            .map(|shard| (*shard, operator.back_up_shard(*shard))),
    );
    grow(operator, first);
    for group in operator.clients.groups() {
        let mut commit = commit_offset(&group, GROWN, 1);
        commit.topics[0].partitions[0].committed_offset = 1;
        operator.cluster.retry("an offset commit", |cluster| {
            let host = coordinator(cluster, &group, false);
            cluster.succeed(host, 8, &commit)
        });
    }
    let after = operator.back_up_shard(1);
    operator.lose_shards(&shards);
    let host = operator.start_recovered(CONTROLLER, &before[CONTROLLER].1);
    let cluster = &mut operator.cluster;
    cluster.bed.run_for(LONG);
    // The recovery of a controller that has all coordinators waits for no shard.
    if operator.clients.groups().len() > 1 {
        let request = growth(cluster, second);
        assert!(
            cluster.succeed(host, 3, &request).is_none(),
            "a recovered controller adds a partition before it has reached another shard"
        );
    }
    operator.recover(&before);
    grow(operator, second);
    operator.restore_in_place(1, after);
    write(&mut operator.cluster, second);
    for group in operator.clients.groups() {
        let mut request = fetch_offset(&group, GROWN);
        request.topics.as_mut()?[0].partition_indexes = vec![1];
        let response = operator.cluster.retry("OffsetFetch", |cluster| {
            let host = coordinator(cluster, &group, false);
            cluster.succeed(host, 7, &request)
        });
        assert!(
            response.topics[0].partitions[0].committed_offset <= 0,
            "{group} skips the first record of the new partition"
        );
    }
    Some(())
}

fn grow(operator: &mut Operator, shard: usize) {
    operator.note(format!("add a partition on shard {shard}"));
    let cluster = &mut operator.cluster;
    cluster.administer(3, &growth(cluster, shard), Some(InvalidPartitions));
    write(cluster, shard);
}

fn growth(cluster: &Deployment, shard: usize) -> CreatePartitionsRequest {
    let mut request = create_partitions(GROWN, 2);
    request.topics[0].assignments = Some(vec![message!(
        create_partitions_request::CreatePartitionsAssignment {
            broker_ids: vec![cluster.bed.plan.topology.member(shard, 0).into()],
        }
    )]);
    request
}

fn write(cluster: &mut Deployment, shard: usize) {
    cluster.retry("a write to the added partition", |cluster| {
        let host = cluster.any_host(shard);
        cluster.succeed(host, 9, &produce_value(GROWN, 1, "record"))
    });
}

/// A directory is recovered, but starts only after a later recovery has run. It would lower the leader epoch.
pub(super) fn start_earlier_recovery(operator: &mut Operator) -> Option<()> {
    let shard = operator.cluster.any_shard();
    let backup = operator.back_up_shard(shard);
    operator.lose_shards(&[shard]);
    let host = operator.start_recovered(shard, &backup);
    operator.cluster.bed.kill(host);
    let earlier = operator.cluster.read_files(host);
    operator.cluster.bed.run_for(LONG);
    operator.recover(&[(shard, backup.clone())]);
    operator.lose_shards(&[shard]);
    operator.note("start the directory of the first recovery".to_owned());
    let cluster = &mut operator.cluster;
    cluster.bed.run_for(LONG);
    cluster.write_files(host, &earlier);
    cluster.bed.exits.insert(host, None);
    cluster.bed.start(host);
    cluster.bed.run_for(LONG);
    let exit = cluster.bed.exits.remove(&host).flatten();
    assert!(exit.is_some(), "an earlier recovery replaces a later one");
    operator.recover(&[(shard, backup)]);
    Some(())
}
