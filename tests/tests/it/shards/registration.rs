//! Adding a shard to a running cluster, and the shards that the controller rejects.

use std::fs;
use std::time::Duration;

use fencepost_conformance::suite::wire::{Connection, ErrorCode, TopicSpec};
use fencepost_harness::wait::poll_until;
use fencepost_tests::cluster::{Cluster, eventually};
use fencepost_tests::program::program;
use tempfile::TempDir;

use super::support::{assert_fails, client, commit_twice, ids, placement, start};
use crate::cluster::faults::{TRANSACTIONS, assert_exactly_once, upgrade_all_but_one, with_link};
use crate::cluster::support::{expect, http_get, metric, transfer_leader};

/// Many times what a valid shard needs to register.
const OBSERVATION: Duration = Duration::from_secs(4);

/// The node leads its shard, but serves no metadata.
#[track_caller]
fn assert_stays_out(cluster: &Cluster, node: i32) {
    eventually(|| expect(metric(cluster, node, "committed_entries")? > 0.0, true));
    let serves = || {
        let connection = Connection::open(cluster.addresses(node).client, OBSERVATION);
        connection.and_then(|mut it| it.list_topics()).is_ok()
    };
    assert!(
        !poll_until(OBSERVATION, serves),
        "node {node} serves clients"
    );
    let probe = http_get(cluster, node, "/readyz").unwrap();
    assert!(
        probe.starts_with("HTTP/1.1 503") && probe.contains("has not registered this shard"),
        "{probe}"
    );
}

fn registered_shards(cluster: &Cluster) -> usize {
    eventually(|| cluster.admin(&["status"]))["shards"]
        .as_array()
        .unwrap()
        .len()
}

#[test]
fn shards_join_a_running_cluster_that_had_none() {
    let mut cluster = Cluster::new(3, &[]);
    cluster.found(&[1]);
    let first = client(&cluster, 1);
    let orders = first.topic("orders", 1);
    let open = first.begin("shop", &orders);
    // They may start in any order.
    cluster.found_shard(2, &[3]);
    cluster.found_shard(1, &[2]);
    cluster.await_replicas();

    let last = client(&cluster, 3);
    last.commit("shop", open);
    assert_eq!(last.markers(&orders), [true]);
    assert_eq!(
        last.connect().grow_topic("orders", 3).unwrap(),
        ErrorCode::NONE
    );
    let leaders = |topic| {
        Ok::<_, Box<dyn std::error::Error>>(Vec::from_iter(
            placement(&cluster, 2, topic)?.iter().map(|it| it.0),
        ))
    };
    eventually(|| expect(leaders("orders")?, vec![1, 2, 3]));
    eventually(|| expect(leaders("__transaction_state")?, vec![1; 50]));
    commit_twice(last, &last.topic_on("stock", &[1, 2, 3]));
}

#[test]
#[ignore = "nightly"]
fn new_partitions_avoid_a_shard_with_too_few_voters() {
    let mut cluster = Cluster::new(3, &[]);
    cluster.found(&[1, 2]);
    cluster.await_replicas();
    let mut connection = client(&cluster, 1).connect();
    let mut topic = TopicSpec::one_partition("orders");
    topic
        .configs
        .push(("min.insync.replicas".into(), "2".into()));
    assert_eq!(connection.create_topic(&topic).unwrap(), ErrorCode::NONE);
    cluster.found_shard(1, &[3]);
    cluster.await_replicas();
    assert_eq!(connection.grow_topic("orders", 4).unwrap(), ErrorCode::NONE);
    eventually(|| {
        let partitions = placement(&cluster, 3, "orders")?;
        expect(partitions.iter().map(|it| it.1.len()).collect(), vec![2; 4])
    });
}

/// It would acknowledge markers for records that it does not have, and reissue producer IDs.
#[test]
#[ignore = "nightly"]
fn a_shard_that_is_founded_again_is_rejected() {
    for (lost, other) in [(2, 1), (1, 2)] {
        let mut cluster = start(&[&[1], &[2]], &[]);
        let client = client(&cluster, other);
        let orders = client.topic_on("orders", &[1, 2]);
        let id = &ids("shop")[other as usize - 1];
        let producer = client.begin_on(id, &orders);
        let aside = TempDir::new().unwrap();
        cluster.process(lost).kill().unwrap();
        fs::rename(cluster.process(lost).data(), &aside).unwrap();
        cluster.found(&[lost]);
        client.commit(id, producer);
        // An empty shard 0 cannot tell that it is not a new cluster.
        if lost == 2 {
            assert_stays_out(&cluster, lost);
        }
        let is_complete =
            || client.connect().describe_transaction(id).unwrap().state != "PrepareCommit";
        assert!(!poll_until(OBSERVATION, is_complete));

        let process = cluster.process(lost);
        process.kill().unwrap();
        fs::remove_dir_all(process.data()).unwrap();
        fs::rename(&aside, process.data()).unwrap();
        process.restart().unwrap();
        assert!(orders.iter().all(|it| client.markers(it)[0]));
    }
}

#[test]
#[ignore = "nightly"]
fn a_node_id_of_another_shard_is_rejected() {
    let cluster = start(&[&[1], &[2]], &[]);
    let mut others = Cluster::new(3, &[]);
    let controllers = format!("--controllers={}", cluster.member(1));
    let voters = format!("--voters={}", others.member(2));
    others.launch(
        2,
        TempDir::new().unwrap(),
        &["--shard=2", &controllers, &voters],
    );
    assert_stays_out(&others, 2);
    assert_eq!(registered_shards(&cluster), 2);

    others.join(2);
    assert_fails(
        &cluster,
        &["add", &others.member(2), "--shard=0"],
        2,
        "shard 1",
    );
    // Its ID is free, but its directory belongs to shard 0.
    others.join(3);
    assert_fails(
        &cluster,
        &["add", &others.member(3), "--shard=1"],
        2,
        "is in shard 0, not 1",
    );
    let client = client(&cluster, 1);
    commit_twice(client, &client.topic_on("orders", &[1, 2]));
    assert_eq!(
        placement(&cluster, 1, "orders").unwrap(),
        [1, 2].map(|it| (it, vec![it], vec![it]))
    );
}

#[test]
#[ignore = "nightly"]
fn a_shard_registers_only_after_a_rolling_upgrade_in_which_no_transaction_fails() {
    let links = TempDir::new().unwrap();
    let (mut cluster, load) = upgrade_all_but_one(links.path());
    let link = cluster.program.clone();
    with_link(&link, program(), || cluster.found_shard(1, &[5]));
    let assert_unregistered = |cluster: &Cluster| {
        assert_stays_out(cluster, 5);
        assert_eq!(registered_shards(cluster), 1);
    };
    // The old member leads, then follows, then is down.
    assert_unregistered(&cluster);
    transfer_leader(&cluster, 1);
    assert_unregistered(&cluster);
    cluster.process(4).stop().unwrap();
    assert_unregistered(&cluster);

    with_link(&link, program(), || cluster.process(4).restart().unwrap());
    cluster.await_replicas();
    let client = client(&cluster, 5);
    commit_twice(client, &client.topic_on("orders", &[1, 5]));
    load.await_transactions(TRANSACTIONS);
    assert_eq!(load.failures(), 0);
    assert_exactly_once(&cluster, load, 4);

    // The earlier release would stop at the first record about shards.
    cluster.admin(&["remove", "4"]).unwrap();
    cluster.join(4);
    assert_fails(
        &cluster,
        &["add", &cluster.member(4), "--timeout=1s"],
        3,
        "a release without shards",
    );
}
