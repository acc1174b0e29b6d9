//! Clusters and transactions that several tests use.

use fencepost::coordinator::partition_for;
use fencepost_conformance::suite::wire::{Connection, TopicPartition};
use fencepost_tests::cluster::{Attempt, Cluster, TIMEOUT};
use kafka_protocol::messages::MetadataRequest;

use crate::txn::fixture::Fixture;

pub(super) const SIX_BROKERS: [&[i32]; 2] = [&[1, 2, 3], &[4, 5, 6]];
const TRANSACTION_LOG_PARTITIONS: i32 = 50;

/// A cluster with these nodes in each shard.
pub(super) fn start(shards: &[&[i32]], settings: &[&str]) -> Cluster {
    let mut cluster = Cluster::new(shards.concat().len() as i32, settings);
    cluster.found_shards(shards);
    cluster
}

/// A client that gets its metadata from this node.
pub(super) fn client(cluster: &Cluster, node: i32) -> Fixture {
    Fixture(cluster.addresses(node).client)
}

/// A transactional ID for the coordinator of each of two founding shards.
pub(super) fn ids(stem: &str) -> [String; 2] {
    [0, 1].map(|shard| {
        let mut ids = (0..10).map(|it| format!("{stem}-{it}"));
        ids.find(|id| partition_for(id, TRANSACTION_LOG_PARTITIONS) % 2 == shard)
            .unwrap()
    })
}

/// Commits a transaction over all partitions with each of [`ids`], and waits for the markers.
pub(super) fn commit_twice(client: Fixture, partitions: &[TopicPartition]) {
    for id in ids("writer") {
        client.commit(&id, client.begin_on(&id, partitions));
    }
    for partition in partitions {
        let markers = client.markers(partition);
        assert!(
            markers.ends_with(&[true, true]),
            "{partition:?}: {markers:?}"
        );
    }
}

/// A partition's leader, sorted replicas and sorted ISR.
pub(super) type Placement = (i32, Vec<i32>, Vec<i32>);

/// The topic's partitions in the node's Metadata response.
pub(super) fn placement(cluster: &Cluster, node: i32, topic: &str) -> Attempt<Vec<Placement>> {
    let mut connection = Connection::open(cluster.addresses(node).client, TIMEOUT)?;
    let topics = connection
        .call(12, &MetadataRequest::default().with_topics(None))?
        .topics;
    let topic = topics
        .into_iter()
        .find(|it| it.name.as_ref().is_some_and(|it| it.as_str() == topic));
    let partitions = topic
        .ok_or("no such topic")?
        .partitions
        .into_iter()
        .map(|it| {
            let [replicas, isr] = [it.replica_nodes, it.isr_nodes].map(|mut nodes| {
                nodes.sort_unstable();
                nodes.iter().map(|it| it.0).collect()
            });
            (it.leader_id.0, replicas, isr)
        });
    Ok(partitions.collect())
}

#[track_caller]
pub(super) fn assert_fails(cluster: &Cluster, arguments: &[&str], exit: i32, message: &str) {
    let error = cluster.admin(arguments).unwrap_err().to_string();
    assert!(
        error.starts_with(&format!("exit status: {exit}")) && error.contains(message),
        "{error}"
    );
}
