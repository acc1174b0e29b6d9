//! The eight clients and the conformance suite on a cluster.

use std::fs::File;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::mpsc;
use std::thread;
use std::time::Duration;

use fencepost_tests::clients::{self, CLIENTS, Client, Missing, Outcome, unexpected};
use fencepost_tests::cluster::Cluster;
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::setup::skip;
use tempfile::TempDir;

use crate::cluster::support::{SLOW_ELECTIONS, followers, transfer_leader};

pub(crate) const SETTINGS: [&str; 2] = [
    "group.initial.rebalance.delay.ms=0",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms=200",
];

/// Disturbs the cluster while the step `isolation` has a transaction open and a consumer waiting for it.
fn commit_after(
    client: &Client,
    mut cluster: Cluster,
    disturb: impl Fn(&mut Cluster),
) -> Result<Vec<Outcome>, Missing> {
    let directory = TempDir::new().unwrap();
    let pipe = directory.path().join("pause").display().to_string();
    assert!(
        Command::new("mkfifo")
            .arg(&pipe)
            .status()
            .unwrap()
            .success()
    );
    let (bootstrap, path, (sender, paused)) = (cluster.bootstrap(), pipe.clone(), mpsc::channel());
    // Opening blocks until the step reads the pipe, and the step continues when it is closed.
    thread::spawn(move || sender.send(File::create(path).unwrap()));
    thread::scope(|scope| {
        let step =
            scope.spawn(|| client.run_with(&bootstrap, &[("TEST_PAUSE", &pipe)], &["isolation"]));
        while !step.is_finished() {
            if let Ok(pause) = paused.recv_timeout(Duration::from_millis(100)) {
                disturb(&mut cluster);
                drop(pause);
                return step.join().unwrap();
            }
        }
        let outcomes = step.join().unwrap()?;
        panic!("{} did not pause: {outcomes:?}", client.name)
    })
}

#[test]
fn every_client_commits_an_open_transaction_after_a_fail_over() {
    // Some clients do not survive an unplanned election, which another test's load could cause.
    // With `SLOW_ELECTIONS`, franz-go can fail under load with "connection refused".
    let _cores = cpu::reserve(3);
    for client in &CLIENTS {
        // kafka-python discards its request if the coordinator refuses the connection (tests/clients/known-problems.md).
        let fail_over = |cluster: &mut Cluster| match client.name.starts_with("kafka-python") {
            true => cluster.network.isolate(&[cluster.leader()]),
            false => cluster.destroy(cluster.leader()),
        };
        match commit_after(client, Cluster::start(3, &SETTINGS), fail_over) {
            Ok(outcomes) => assert_eq!(outcomes, [Outcome::Passed], "{}", client.name),
            Err(Missing(what)) => skip(client.name, &what),
        }
    }
}

/// KafkaJS does not retry EndTxn, so the connection fence must not wait for that request to close its connection.
#[test]
fn kafkajs_commits_an_open_transaction_after_its_coordinator_is_elected_again() {
    let _cores = cpu::reserve(1);
    let client = CLIENTS.iter().find(|it| it.name.starts_with("kafkajs"));
    let cluster = Cluster::start(3, &[SETTINGS[0], SLOW_ELECTIONS]);
    let elect_again = |cluster: &mut Cluster| {
        let leader = cluster.leader();
        transfer_leader(cluster, followers(cluster, leader)[0]);
        transfer_leader(cluster, leader);
    };
    match commit_after(client.unwrap(), cluster, elect_again) {
        Ok(outcomes) => assert_eq!(outcomes, [Outcome::Passed]),
        Err(Missing(what)) => skip("kafkajs", &what),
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
#[ignore = "long"]
fn the_conformance_suite_passes_through_a_follower() {
    let _cores = cpu::reserve(1);
    for version in ["1", "2"] {
        let cluster = Cluster::start(
            3,
            &[
                SETTINGS[0],
                SLOW_ELECTIONS,
                &format!("transaction.version={version}"),
            ],
        );
        let follower = cluster
            .addresses(followers(&cluster, cluster.leader())[0])
            .client;
        assert_conforms(
            follower,
            &["--level=full", "--transaction-version", version],
        );
    }
}

pub(crate) fn assert_conforms(bootstrap: SocketAddr, arguments: &[&str]) {
    let output = Command::new(program())
        .args(["conform", "--parallel", "4"])
        .args(["--bootstrap", &bootstrap.to_string()])
        .args(arguments)
        .output()
        .unwrap();
    println!(
        "{}",
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
    );
    assert!(output.status.success());
}
