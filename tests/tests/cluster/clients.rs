//! The eight clients and the conformance suite on a cluster.

use std::process::Command;
use std::thread;
use std::time::Duration;

use fencepost_conformance::suite::wire::{Connection, IsolationLevel, TopicPartition};
use fencepost_tests::clients::{self, CLIENTS, Client, Missing, Outcome, unexpected};
use fencepost_tests::cluster::{Cluster, TIMEOUT};
use fencepost_tests::program::program;
use fencepost_tests::setup::skip;

use crate::support::{followers, log};

const SETTINGS: [&str; 2] = [
    "group.initial.rebalance.delay.ms=0",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
];
/// In the step `isolation`, the offsets of the open transaction's record and of its marker.
const OPEN: i64 = 2;
const MARKER: i64 = 4;

/// Kills the leader while the step `isolation` has a transaction open and a consumer waiting for it. Returns whether the commit
/// came after the kill.
fn fail_over(client: &Client) -> Result<bool, Missing> {
    let mut cluster = Cluster::start(3, &SETTINGS);
    let (leader, bootstrap) = (cluster.leader(), cluster.bootstrap());
    let mut connection = Connection::open(cluster.addresses(leader).client, TIMEOUT).unwrap();
    let mut topic_once_written = || {
        let topic = connection
            .list_topics()
            .ok()?
            .into_iter()
            .find(|it| it.ends_with("-isolation"))?;
        let (_, end) = connection
            .latest_offset(
                &TopicPartition::new(&topic, 0),
                IsolationLevel::ReadUncommitted,
            )
            .ok()?;
        (end >= MARKER).then_some(topic)
    };
    let mut topic = None;
    let outcomes = thread::scope(|scope| {
        let step = scope.spawn(|| client.run_with(&bootstrap, &[], &["isolation"]));
        while topic.is_none() && !step.is_finished() {
            thread::sleep(Duration::from_millis(20));
            topic = topic_once_written();
        }
        // kafka-python discards its request if the connection to the coordinator is refused (docs/APPLICATIONS.md).
        match client.name.starts_with("kafka-python") {
            true => cluster.network.isolate(&[leader]),
            false => cluster.destroy(leader),
        }
        step.join().unwrap()
    })?;
    assert_eq!(outcomes, [Outcome::Passed], "{}", client.name);
    Ok(topic.is_some_and(|topic| {
        let batches = log(&cluster, &topic, OPEN);
        let marker = batches.iter().find(|it| it.control.is_some()).unwrap();
        batches[0].partition_leader_epoch < marker.partition_leader_epoch
    }))
}

#[test]
fn every_client_commits_an_open_transaction_after_a_fail_over() {
    for client in &CLIENTS {
        match (0..5)
            .map(|_| fail_over(client))
            .find(|it| !matches!(it, Ok(false)))
        {
            Some(Ok(_)) => {}
            Some(Err(Missing(what))) => skip(client.name, &what),
            None => panic!("{} always committed before the kill", client.name),
        }
    }
}

#[test]
#[ignore = "nightly"]
fn every_client_passes_every_step_when_it_bootstraps_from_a_follower() {
    let cluster = Cluster::start(3, &SETTINGS);
    let follower = cluster
        .addresses(followers(&cluster, cluster.leader())[0])
        .client;
    let rows = clients::run(&CLIENTS.each_ref(), follower);
    let rows: Vec<_> = rows.into_iter().map(Result::unwrap).collect();
    assert_eq!(unexpected(&rows, &[]), [""; 0]);
}

#[test]
fn the_conformance_suite_passes() {
    for version in ["1", "2"] {
        let cluster = Cluster::start(3, &[SETTINGS[0], &format!("transaction.version={version}")]);
        let follower = cluster
            .addresses(followers(&cluster, cluster.leader())[0])
            .client;
        let output = Command::new(program())
            .args([
                "conform",
                "--level",
                "full",
                "--parallel",
                "4",
                "--transaction-version",
                version,
            ])
            .args(["--bootstrap", &follower.to_string()])
            .output()
            .unwrap();
        println!(
            "{}",
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        );
        assert!(output.status.success());
    }
}
