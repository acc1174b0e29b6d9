//! What the clients do without any state of their own. Each request is retried until it succeeds.

use std::collections::BTreeSet;

use fencepost::batch::{NewRecord, RecordBatch};
use kafka_protocol::ResponseError::{CoordinatorLoadInProgress, TopicAlreadyExists};
use kafka_protocol::messages::*;
use kafka_protocol::records::RecordBatchDecoder;

use super::deployment::Deployment;
use crate::client::scratch;
use crate::event_queue::BEGIN;
use crate::requests::*;
use crate::swarm::{Guarantee, Role, pick};
use crate::topology::CONTROLLER;

/// The ACLs of this topic change. It has a partition on each founding shard.
pub(super) const GUARDED: &str = "guarded";

/// Afterwards every rule of the monitor holds again.
pub(super) fn await_recovery(cluster: &mut Deployment) {
    await_no_open_transaction(cluster);
    cluster
        .bed
        .monitor()
        .end_recovery(cluster.bed.clock().now.as_millis());
}

/// In any partition, so no offset is pending either.
pub(super) fn await_no_open_transaction(cluster: &mut Deployment) {
    // A two-phase transaction never times out, so its application must return.
    if cluster
        .bed
        .plan
        .swarm
        .has(Role::Writer(Guarantee::TwoPhase))
    {
        for id in (0..scratch::MOST_IDS).map(scratch::transactional_id) {
            cluster.retry("fencing a two-phase producer", |cluster| {
                let host = coordinator(cluster, &id, true);
                cluster.succeed(host, 4, &init_producer(&id))
            });
        }
    }
    let topics = cluster.retry("Metadata", |cluster| {
        let host = cluster.any_host(CONTROLLER);
        cluster.succeed(host, 12, &all_metadata())
    });
    for topic in topics.topics {
        let name = topic.name.expect("a topic has a name").to_string();
        // It has no transactions, and its ACLs may deny the request.
        if name == GUARDED {
            continue;
        }
        for partition in topic.partitions {
            let (index, shard) = (
                partition.partition_index,
                cluster.shard_of(partition.leader_id.0),
            );
            let mut request = describe_producers(&name);
            request.topics[0].partition_indexes = vec![index];
            cluster.retry(
                &format!("the end of every transaction in {name}-{index}"),
                |cluster| {
                    let host = cluster.any_host(shard);
                    let response = cluster.succeed(host, 0, &request)?;
                    let mut producers = response.topics[0].partitions[0].active_producers.iter();
                    producers
                        .all(|producer| producer.current_txn_start_offset < 0)
                        .then_some(())
                },
            );
        }
    }
}

/// A leader that hands over must not list nothing without an error, because its successor may have done so just before.
pub(super) fn await_incomplete_lists(cluster: &mut Deployment, host: i32) {
    cluster.retry("a retriable error from a former leader", |cluster| {
        let groups = cluster
            .bed
            .request(host, 4, &ListGroupsRequest::default())?;
        let transactions = cluster
            .bed
            .request(host, 1, &ListTransactionsRequest::default())?;
        let codes = [groups.error_code, transactions.error_code];
        (codes == [CoordinatorLoadInProgress.code(); 2]).then_some(())
    });
}

pub(super) fn record(value: u64) -> RecordBatch {
    let record = NewRecord::new(BEGIN, None, Some(value.to_string().into()));
    new_batch(0, vec![record]).write().expect("the record fits")
}

/// One partition on each of the shards, or without any, one wherever the controller chooses.
pub(super) fn create(cluster: &mut Deployment, name: &str, shards: &[usize]) {
    // The workload's administrator changes the broker's defaults.
    let unlimited = [("retention.ms", "-1"), ("retention.bytes", "-1")];
    let mut request =
        create_configured_topic(name, if shards.is_empty() { 1 } else { -1 }, &unlimited);
    for (partition, shard) in (0..).zip(shards) {
        let assignment = message!(create_topics_request::CreatableReplicaAssignment {
            partition_index: partition,
            broker_ids: vec![cluster.bed.plan.topology.member(*shard, 0).into()],
        });
        request.topics[0].assignments.push(assignment);
    }
    cluster.administer(4, &request, Some(TopicAlreadyExists));
}

/// The host and the epoch of a topic's leader, according to one of these hosts.
pub(super) fn leader(cluster: &mut Deployment, name: &str, bootstrap: &[i32]) -> (i32, i32) {
    let request = metadata(name).with_allow_auto_topic_creation(false);
    cluster.retry(&format!("Metadata for {name}"), |cluster| {
        let host = pick(&mut cluster.random, bootstrap);
        let response = cluster.succeed(host, 12, &request)?;
        let partition = &response.topics[0].partitions[0];
        Some((
            cluster.host_of(partition.leader_id)?,
            partition.leader_epoch,
        ))
    })
}

/// One of these hosts names the leader of a founding shard, with its address.
pub(super) fn locate(cluster: &mut Deployment, shard: usize, bootstrap: &[i32]) {
    cluster.retry("locating a shard across a cut", |cluster| {
        let host = pick(&mut cluster.random, bootstrap);
        let response = cluster.bed.request(host, 12, &metadata(GUARDED))?;
        let leader = response.topics[0].partitions.get(shard)?.leader_id;
        response
            .brokers
            .iter()
            .find(|broker| broker.node_id == leader)
            .map(drop)
    });
}

/// librdkafka looks up a transaction coordinator's node ID in a Metadata response without topics.
pub(super) fn check_coordinators_are_listed(cluster: &mut Deployment, host: i32) {
    let brokers_only = message!(MetadataRequest {
        topics: Some(Vec::new()),
        allow_auto_topic_creation: false,
    });
    for id in 0..4 {
        let lookup = message!(FindCoordinatorRequest {
            key: name(&id.to_string()),
            key_type: 1,
        });
        cluster.retry("finding a coordinator among the brokers", |cluster| {
            let connection = cluster.bed.connect(host);
            let node = cluster.bed.call(connection, 3, &lookup)?.node_id;
            let brokers = cluster.bed.call(connection, 12, &brokers_only)?.brokers;
            brokers.into_iter().find(|broker| broker.node_id == node)
        });
    }
}

/// The offset at which a leader epoch ends, or -1.
pub(super) fn epoch_end(cluster: &mut Deployment, topic: &str, shard: usize, epoch: i32) -> i64 {
    use offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
    let topic = message!(OffsetForLeaderTopic {
        topic: name(topic),
        partitions: vec![OffsetForLeaderPartition::default().with_leader_epoch(epoch)],
    });
    let request = OffsetForLeaderEpochRequest::default().with_topics(vec![topic]);
    cluster.retry("OffsetForLeaderEpoch", |cluster| {
        let host = cluster.any_host(shard);
        Some(cluster.succeed(host, 4, &request)?.topics[0].partitions[0].end_offset)
    })
}

pub(super) fn coordinator(cluster: &mut Deployment, key: &str, is_transactional: bool) -> i32 {
    let request = message!(FindCoordinatorRequest {
        key: name(key),
        key_type: is_transactional.into(),
    });
    cluster.retry("FindCoordinator", |cluster| {
        let host = cluster.any_host(CONTROLLER);
        let response = cluster.succeed(host, 3, &request)?;
        cluster.host_of(response.node_id)
    })
}

/// -1 if the group has none.
pub(super) fn committed(
    cluster: &mut Deployment,
    group: &str,
    topic: &str,
    is_stable: bool,
) -> i64 {
    let request = fetch_offset(group, topic).with_require_stable(is_stable);
    cluster.retry(&format!("OffsetFetch of {group} for {topic}"), |cluster| {
        let host = coordinator(cluster, group, false);
        Some(cluster.succeed(host, 7, &request)?.topics[0].partitions[0].committed_offset)
    })
}

/// The values from an offset on, and the end offset. An offset beyond the end never succeeds.
pub(super) fn read(
    cluster: &mut Deployment,
    name: &str,
    from: i64,
    is_read_committed: bool,
) -> (BTreeSet<u64>, i64) {
    read_from(cluster, name, from, is_read_committed, |cluster| {
        leader(cluster, name, &cluster.all_hosts()).0
    })
}

/// As [`read`], from the host that `locate` returns.
pub(super) fn read_from(
    cluster: &mut Deployment,
    name: &str,
    mut from: i64,
    is_read_committed: bool,
    locate: impl Fn(&mut Deployment) -> i32,
) -> (BTreeSet<u64>, i64) {
    let mut values = BTreeSet::new();
    loop {
        let request = fetch(name, 0..1, from).with_isolation_level(is_read_committed.into());
        let mut response =
            cluster.retry(&format!("a fetch of {name} at offset {from}"), |cluster| {
                let host = locate(cluster);
                cluster.succeed(host, 12, &request)
            });
        let log = response.responses[0].partitions.remove(0);
        let batches = RecordBatchDecoder::decode_all(&mut log.records.unwrap_or_default());
        for record in batches
            .expect("valid batches")
            .into_iter()
            .flat_map(|batch| batch.records)
        {
            from = record.offset + 1;
            let value = record
                .value
                .and_then(|bytes| str::from_utf8(&bytes).ok()?.parse::<u64>().ok());
            // A producer that writes a value has only one transaction.
            let mut aborted = log.aborted_transactions.iter().flatten();
            if !aborted.any(|aborted| aborted.producer_id == record.producer_id) {
                values.extend(value);
            }
        }
        let end = if is_read_committed {
            log.last_stable_offset
        } else {
            log.high_watermark
        };
        if from >= end {
            return (values, from);
        }
    }
}
