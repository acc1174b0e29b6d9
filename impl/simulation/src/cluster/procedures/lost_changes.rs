//! Shards that return with a directory that predates a change: of a config, of the partitions, or another recovery.

use std::time::Duration;

use fencepost::batch::scan;
use kafka_protocol::ResponseError::{InvalidPartitions, UnknownTopicOrPartition};
use kafka_protocol::messages::{
    CreatePartitionsRequest, ProduceRequest, create_partitions_request,
};

use super::calls::{self, coordinator};
use super::deployment::Deployment;
use super::operator::{LONG, Operator};
use crate::cluster::testbed::Testbed;
use crate::requests::*;
use crate::topology::CONTROLLER;

const EXPIRING: &str = "expiring";
const GROWN: &str = "grown";

/// A shard returns from a backup, a stop or a pause with a config by which its records are due for deletion. It must keep them,
/// and must delete them once that config is set again.
pub(super) fn return_with_old_config(operator: &mut Operator) -> Option<()> {
    const RECORDS: usize = 4;
    const AGE: Duration = Duration::from_secs(30);
    let cluster = &mut operator.cluster;
    let shard = Some(cluster.variant_shard()).filter(|shard| *shard != CONTROLLER)?;
    (!cluster.bed.plan.has_default_schedule).then_some(())?;
    let hosts = cluster.hosts(shard);
    let (policy, delay) = cluster.variant(&[
        ("delete", "retention.ms"),
        ("compact", "min.compaction.lag.ms"),
    ]);
    let age = AGE.as_millis().to_string();
    let configs = [
        ("cleanup.policy", policy),
        (delay, &age),
        ("internal.segment.bytes", "100"),
        ("retention.bytes", "-1"),
    ];
    let deleting = replace_configs((TOPIC_CONFIG, EXPIRING), &configs);
    cluster.administer(5, &delete_topic(EXPIRING), Some(UnknownTopicOrPartition));
    calls::create(cluster, EXPIRING, &[shard]);
    cluster.administer(2, &deleting, None);
    for value in 0..RECORDS {
        let mut batch = batch(&value.to_string());
        batch.records[0].key = Some("key".into());
        write(
            cluster,
            shard,
            &produce(EXPIRING, 0, &batch.write().expect("the record fits")),
        );
    }
    let backup = operator.back_up_shard(shard);
    // The records age from their append.
    let due = operator.cluster.bed.now + AGE;
    let [stop, start]: [fn(&mut Testbed, i32); 2] = match operator.cluster.either(50) {
        true => [Testbed::pause, Testbed::resume],
        false => [Testbed::kill, Testbed::start],
    };
    // Under TV1, a request that outlasts its retry in a paused process may end the wrong transaction.
    operator.load.check(&mut operator.cluster);
    operator.note(format!("{EXPIRING} stops deleting by {delay} while shard {shard} is away, which returns before the controller"));
    let cluster = &mut operator.cluster;
    hosts.iter().for_each(|host| stop(&mut cluster.bed, *host));
    let unlimited = [("retention.ms", "-1"), ("retention.bytes", "-1")];
    cluster.administer(
        2,
        &replace_configs((TOPIC_CONFIG, EXPIRING), &unlimited),
        None,
    );
    cluster
        .bed
        .run_at_most(due.saturating_sub(cluster.bed.now), |_| false);
    operator.stop_shard(CONTROLLER);
    hosts
        .iter()
        .for_each(|host| start(&mut operator.cluster.bed, *host));
    operator.cluster.bed.run_for(LONG);
    operator.start_shard(CONTROLLER);
    operator.cluster.await_health();
    if operator.cluster.either(50) {
        operator.restore_in_place(shard, backup);
    }
    let cluster = &mut operator.cluster;
    let has_first_record = |cluster: &mut Deployment| {
        let host = cluster.any_host(shard);
        let earliest = cluster
            .succeed(host, 6, &list_offsets(EXPIRING, -2))?
            .topics[0]
            .partitions[0]
            .offset;
        let mut response = cluster.succeed(host, 12, &fetch(EXPIRING, 0..1, earliest))?;
        let batches = scan(
            response.responses[0].partitions[0]
                .records
                .take()
                .unwrap_or_default(),
        )
        .batches;
        Some(
            batches
                .first()
                .is_some_and(|batch| batch.base_offset().get() == 0),
        )
    };
    assert!(
        cluster.retry("a fetch", has_first_record),
        "shard {shard} deletes records by an outdated {delay}"
    );
    cluster.administer(2, &deleting, None);
    // Records that a restore has replayed from the journal age from that start.
    cluster.bed.run_at_most(AGE, |_| false);
    cluster.retry("the deletion of old records", |cluster| {
        has_first_record(cluster).filter(|has_first| !has_first)
    });
    Some(())
}

/// Every shard loses a partition, which is then added again elsewhere. A later backup of shard 1 has its first placement.
pub(super) fn add_partition_again(operator: &mut Operator) -> Option<()> {
    let shards = Vec::from_iter(0..operator.cluster.shards.len());
    let first = operator.cluster.variant_shard();
    let mut second = (first + 1) % shards.len();
    create_small_topic(&mut operator.cluster);
    let before = Vec::from_iter(
        shards
            .iter()
            .map(|shard| (*shard, operator.back_up_shard(*shard))),
    );
    grow(operator, first);
    commit_first_record(operator);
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
    // A new shard has no truncation to report, so only the change of placement can lower the offsets.
    if operator.cluster.either(50) && operator.add_shard().is_some() {
        second = shards.len();
    }
    grow(operator, second);
    operator.restore_in_place(1, after);
    check_first_record(operator, second)
}

/// The controller loses a partition of its own, and learns of it again. A backup of shard 1 has offsets for the lost record.
pub(super) fn lose_added_partition(operator: &mut Operator) -> Option<()> {
    create_small_topic(&mut operator.cluster);
    let before = operator.back_up_shard(CONTROLLER);
    grow(operator, CONTROLLER);
    commit_first_record(operator);
    let after = operator.back_up_shard(1);
    operator.restore_in_place(CONTROLLER, before);
    operator.restore_in_place(1, after);
    check_first_record(operator, CONTROLLER)
}

fn create_small_topic(cluster: &mut Deployment) {
    cluster.administer(5, &delete_topic(GROWN), Some(UnknownTopicOrPartition));
    let shard = cluster.any_shard();
    calls::create(cluster, GROWN, &[shard]);
}

fn commit_first_record(operator: &mut Operator) {
    for group in operator.clients.groups() {
        let mut commit = commit_offset(&group, GROWN, 1);
        commit.topics[0].partitions[0].committed_offset = 1;
        operator.cluster.retry("an offset commit", |cluster| {
            let host = coordinator(cluster, &group, false);
            cluster.succeed(host, 8, &commit)
        });
    }
}

/// The added partition accepts a record, and every group reads it from the start.
fn check_first_record(operator: &mut Operator, shard: usize) -> Option<()> {
    write(
        &mut operator.cluster,
        shard,
        &produce_value(GROWN, 1, "record"),
    );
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
    write(cluster, shard, &produce_value(GROWN, 1, "record"));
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

fn write(cluster: &mut Deployment, shard: usize, request: &ProduceRequest) {
    cluster.retry(&format!("a write to shard {shard}"), |cluster| {
        let host = cluster.any_host(shard);
        cluster.succeed(host, 9, request)
    });
}

/// A directory is recovered, but starts only after a later recovery has run. It would lower the leader epoch.
pub(super) fn start_earlier_recovery(operator: &mut Operator) -> Option<()> {
    let shard = operator.cluster.variant_shard();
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
