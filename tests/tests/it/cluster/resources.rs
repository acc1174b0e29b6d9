//! Memory and file descriptors of the real binary.

use std::fs;
use std::net::TcpStream;
use std::process::Command;

use fencepost_broker::test_support::{first_error, requests};
use fencepost_conformance::suite::wire::Connection;
use fencepost_tests::cluster::{Attempt, Cluster, TIMEOUT, eventually, expect};
use fencepost_tests::cpu;

use super::support::{SLOW_ELECTIONS, TOPIC, commit, followers, http_get};

/// The requests have a fixed timestamp.
const APPEND_TIME: &str = "log.message.timestamp.type=LogAppendTime";

fn write(connection: &mut Connection, megabytes: u64) -> Attempt {
    let request = requests::produce_value(TOPIC, 0, &"x".repeat(1_000_000));
    (0..megabytes).try_for_each(|_| {
        expect(
            first_error(&connection.call_unvalidated(9, &request)?),
            None,
        )
    })
}

#[test]
fn a_restart_does_not_load_the_journal_that_is_kept_for_an_absent_member() {
    const MEGABYTES: u64 = 300;
    let _cores = cpu::reserve(1);
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS, APPEND_TIME]);
    commit(&cluster, "first");
    let [absent, restarted] = followers(&cluster, cluster.leader())[..] else {
        unreachable!("there are three nodes")
    };
    cluster.process(absent).kill().unwrap();
    for _ in 0..MEGABYTES / 20 {
        eventually(|| {
            write(
                &mut Connection::open(cluster.leader_address(), TIMEOUT)?,
                20,
            )
        });
    }
    cluster.process(restarted).stop().unwrap();
    cluster.process(restarted).restart().unwrap();
    eventually(|| {
        expect(
            http_get(&cluster, restarted, "/readyz")?.starts_with("HTTP/1.1 200"),
            true,
        )
    });
    let status = fs::read_to_string(format!(
        "/proc/{}/status",
        cluster.process(restarted).process_id()
    ))
    .unwrap();
    let peak = status
        .split_whitespace()
        .skip_while(|word| *word != "VmHWM:")
        .nth(1);
    let peak_mb = peak.unwrap().parse::<u64>().unwrap() / 1000;
    assert!(peak_mb < MEGABYTES * 3 / 4, "{peak_mb} MB");
}

#[test]
fn idle_connections_leave_descriptors_for_the_journal_and_the_probes() {
    let mut cluster = Cluster::start(1, &["cluster.election.timeout.ms=4000", APPEND_TIME]);
    commit(&cluster, "first");
    let (address, process) = (cluster.leader_address(), cluster.process(1).process_id());
    assert!(
        Command::new("prlimit")
            .args(["--nofile=128", &format!("--pid={process}")])
            .status()
            .unwrap()
            .success()
    );
    let mut producer = Connection::open(address, TIMEOUT).unwrap();
    let idle = Vec::from_iter((0..140).map(|_| TcpStream::connect(address).unwrap()));
    // More than a journal file.
    write(&mut producer, 70).unwrap();
    assert!(
        http_get(&cluster, 1, "/livez")
            .unwrap()
            .starts_with("HTTP/1.1 200")
    );
    drop(idle);
    commit(&cluster, "last");
}
