//! Moving replicas and leaders, and what Metadata and `cluster status` report about them.

use fencepost_tests::cluster::{Cluster, eventually};

use super::support::{assert_fails, client, commit_twice, placement};
use crate::cluster::support::{SLOW_ELECTIONS, expect};

/// Waits until every node reports these replicas for the partitions of `orders`, one on each shard.
fn await_replica_lists(cluster: &Cluster, shards: [&[i32]; 2]) {
    for node in shards.concat() {
        eventually(|| {
            let expected = [0, 1].map(|it| {
                (
                    cluster.leader_of(it),
                    shards[it].to_vec(),
                    shards[it].to_vec(),
                )
            });
            expect(placement(cluster, node, "orders")?, expected.into())
        });
    }
}

fn replace(cluster: &mut Cluster, old: i32, new: i32) {
    cluster.join(new);
    cluster.add(new);
    cluster
        .admin(&["remove", &old.to_string(), "--timeout=90s"])
        .unwrap();
    cluster.destroy(old);
}

#[test]
fn a_replica_moves_and_every_broker_reports_the_true_replicas() {
    let mut cluster = Cluster::new(5, &[]);
    cluster.found_shards(&[&[1], &[2, 3, 4]]);
    let orders = client(&cluster, 3).topic_on("orders", &[1, 2]);
    commit_twice(client(&cluster, 1), &orders);
    await_replica_lists(&cluster, [&[1], &[2, 3, 4]]);

    cluster.shards.insert(5, 1);
    replace(&mut cluster, 2, 5);
    let status = eventually(|| cluster.admin(&["transfer-leader", "5"]));
    assert_eq!([&status["leader"], &status["shards"][1]["leader"]], [1, 5]);
    await_replica_lists(&cluster, [&[1], &[3, 4, 5]]);
    assert!(
        client(&cluster, 5)
            .markers(&orders[1])
            .starts_with(&[true, true])
    );
    commit_twice(client(&cluster, 5), &orders);

    cluster.admin(&["status", "--wait=90s"]).unwrap();
    cluster.destroy(3);
    eventually(|| {
        let (_, replicas, isr) = placement(&cluster, 1, "orders")?.remove(1);
        expect((replicas, isr), (vec![3, 4, 5], vec![4, 5]))
    });
    assert_fails(&cluster, &["status", "--wait=1s"], 1, "within");
}

/// No address that a shard was founded with is valid in the end.
#[test]
#[ignore = "nightly"]
fn shards_find_each_other_after_every_member_has_been_replaced() {
    let mut cluster = Cluster::new(4, &[]);
    cluster.found_shards(&[&[1], &[2]]);
    let orders = client(&cluster, 1).topic_on("orders", &[1, 2]);
    commit_twice(client(&cluster, 1), &orders);
    cluster.shards.insert(4, 1);
    replace(&mut cluster, 2, 4);
    replace(&mut cluster, 1, 3);
    await_replica_lists(&cluster, [&[3], &[4]]);
    for node in [3, 4] {
        cluster.process(node).kill().unwrap();
    }
    for node in [3, 4] {
        cluster.process(node).restart().unwrap();
    }
    let client = client(&cluster, 4);
    commit_twice(client, &orders);
    commit_twice(client, &client.topic_on("stock", &[3, 4]));
}

#[test]
fn balance_gives_each_host_a_leader() {
    let mut cluster = Cluster::new(4, &[SLOW_ELECTIONS]);
    cluster.hosts = [(4, "localhost")].into();
    cluster.found_shards(&[&[1], &[2, 3, 4]]);
    eventually(|| cluster.admin(&["transfer-leader", "2"]));
    let status = eventually(|| cluster.admin(&["balance"]));
    assert_eq!(status["shards"][1]["leader"], 4, "{status}");
    let status = eventually(|| cluster.admin(&["transfer-leader", "--shard=1"]));
    assert_ne!(status["shards"][1]["leader"], 4);

    assert_fails(&cluster, &["transfer-leader", "--shard=2"], 2, "no shard 2");
    assert_fails(
        &cluster,
        &["transfer-leader", "4", "--shard=0"],
        2,
        "voter of the shard",
    );
    assert_fails(&cluster, &["remove", "9"], 2, "not a member");

    // A voter that does not respond is no candidate.
    cluster.destroy(4);
    eventually(|| cluster.admin(&["balance", "--timeout=1s"]));
}
