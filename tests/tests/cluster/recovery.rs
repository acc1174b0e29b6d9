//! Moving members, and recovering from the loss of a majority.

use std::path::Path;
use std::process::{Command, Output};

use fencepost_tests::cluster::Cluster;
use fencepost_tests::program::program;

use crate::support::{SLOW_ELECTIONS, commit, committed, followers, transfer_leader};

fn recover(directory: &Path, voters: &str) -> Output {
    let mut command = Command::new(program());
    command
        .args([
            "cluster",
            "recover",
            "--accept-data-loss",
            "--voters",
            voters,
            "--data-dir",
        ])
        .arg(directory);
    command.output().unwrap()
}

#[test]
fn a_member_that_has_moved_can_lead_after_a_restart() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    let moved = followers(&cluster, cluster.leader())[0];
    cluster.process(moved).kill().unwrap();
    cluster.move_peer_address(moved);
    cluster.process(moved).restart().unwrap();
    cluster.add(moved);
    cluster.process(moved).kill().unwrap();
    cluster.process(moved).restart().unwrap();
    cluster.await_replicas();
    transfer_leader(&cluster, moved);
    commit(&cluster, "after");
    assert_eq!(committed(&cluster), ["before", "after"]);
}

#[test]
fn the_last_member_is_recovered_at_a_new_address_and_the_old_ones_stay_out() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    let survivor = cluster.leader();
    let others = followers(&cluster, survivor);
    let directory = cluster.process(survivor).data().to_owned();
    assert_eq!(
        recover(&directory, &cluster.member(survivor)).status.code(),
        Some(2),
        "the member runs"
    );

    cluster.await_replicas();
    cluster.process(survivor).kill().unwrap();
    commit(&cluster, "lost");
    others
        .iter()
        .for_each(|it| cluster.process(*it).kill().unwrap());

    cluster.move_peer_address(survivor);
    assert_eq!(
        recover(&directory, &cluster.member(others[0]))
            .status
            .code(),
        Some(2),
        "another node's ID"
    );
    let output = recover(&directory, &cluster.member(survivor));
    assert!(output.status.success(), "{output:?}");
    cluster.process(survivor).restart().unwrap();
    commit(&cluster, "after");

    cluster.process(others[0]).restart().unwrap();
    let error = cluster
        .admin(&["add", &cluster.member(others[0])])
        .unwrap_err();
    assert!(
        error.to_string().contains("a cluster of its own"),
        "{error}"
    );
    for node in &others {
        cluster.join(*node);
        cluster.add(*node);
    }
    cluster.destroy(survivor);
    assert_eq!(committed(&cluster), ["before", "after"]);
}
