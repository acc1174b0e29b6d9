//! The procedures of docs/guides/run-a-cluster.md, and operators' mistakes.

use std::fs;
use std::io::{BufRead, BufReader};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::time::Duration;

use fencepost_conformance::suite::wire::{
    Connection, ErrorCode, IsolationLevel, TopicPartition, TopicSpec,
};
use fencepost_harness::process::LogForwarder;
use fencepost_tests::cluster::{Cluster, TIMEOUT, eventually};
use fencepost_tests::program::{program, root};
use tempfile::TempDir;

use crate::cluster::support::{
    SLOW_ELECTIONS, TOPIC, begin, commit, committed, expect, followers, log, metric, topic_config,
    transfer_leader,
};

fn crash(cluster: &mut Cluster, node: i32) {
    cluster.process(node).kill().unwrap();
    cluster.process(node).restart().unwrap();
}

#[test]
fn a_format_1_directory_grows_into_a_cluster_with_a_crash_after_each_step() {
    let data = TempDir::new().unwrap();
    let sample = root().join("tests/data_directories/format-1/.");
    assert!(
        Command::new("cp")
            .arg("-R")
            .args([&sample, data.path()])
            .status()
            .unwrap()
            .success()
    );
    let mut cluster = Cluster::new(
        3,
        &[
            "transaction.state.log.num.partitions=2",
            "offsets.topic.num.partitions=2",
        ],
    );
    cluster.launch(1, data, &["--voters", &cluster.member(1)]);
    crash(&mut cluster, 1);
    let orders = log(&cluster, "orders", 4);
    assert_eq!(orders.len(), 22);
    for node in [2, 3] {
        commit(&cluster, &format!("before {node}"));
        cluster.join(node);
        crash(&mut cluster, node);
        cluster.add(node);
        (1..=node).for_each(|it| crash(&mut cluster, it));
    }
    cluster.await_replicas();
    for node in cluster.nodes() {
        cluster.process(node).kill().unwrap();
        cluster
            .process(node)
            .restart_with(&["--set", "min.insync.replicas=2"])
            .unwrap();
    }
    cluster.destroy(1);
    for node in [2, 3] {
        transfer_leader(&cluster, node);
        assert_eq!(log(&cluster, "orders", 4), orders);
        assert_eq!(committed(&cluster), ["before 2", "before 3"]);
    }
}

#[test]
fn a_minority_acknowledges_nothing() {
    let cluster = Cluster::start(5, &[SLOW_ELECTIONS]);
    commit(&cluster, "before");
    let leader = cluster.leader();
    let mut producer = begin(cluster.addresses(leader).client, "isolated").unwrap();
    cluster
        .network
        .isolate(&[leader, followers(&cluster, leader)[0]]);
    producer.set_patience(Duration::from_secs(1));
    assert!(producer.commit().is_err());
    eventually(|| expect(metric(&cluster, leader, "leader")?, -1.0));
    commit(&cluster, "after");
    cluster.network.heal();
    transfer_leader(&cluster, leader);
    assert_eq!(committed(&cluster), ["before", "after"]);
}

#[test]
fn a_wiped_majority_cannot_erase_the_last_replica() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "kept");
    cluster.await_replicas();
    // The real disks are only set aside, so that the cluster can recover afterwards.
    let aside = TempDir::new().unwrap();
    cluster.process(1).kill().unwrap();
    fs::rename(cluster.process(1).data(), &aside).unwrap();
    let voters = [1, 2, 3].map(|it| cluster.member(it)).join(",");
    for node in [2, 1] {
        cluster.launch(node, TempDir::new().unwrap(), &["--voters", &voters]);
    }
    let error = cluster
        .admin(&["add", &cluster.member(2), "--timeout", "1s"])
        .unwrap_err();
    assert!(error.to_string().contains("no leader"), "{error}");

    let process = cluster.process(1);
    process.kill().unwrap();
    fs::remove_dir_all(process.data()).unwrap();
    fs::rename(&aside, process.data()).unwrap();
    process.restart().unwrap();
    transfer_leader(&cluster, 3);
    assert_eq!(committed(&cluster), ["kept"]);
}

#[test]
fn a_corrupt_or_empty_directory_does_not_start_and_the_node_is_replaced() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "kept");
    let process = cluster.process(2);
    process.stop().unwrap();
    fs::write(process.data().join("checkpoint"), "corrupt").unwrap();
    assert!(process.restart().is_err());
    fs::remove_dir_all(process.data()).unwrap();
    assert!(process.restart().is_err(), "it started as a single node");
    cluster.join(2);
    cluster.add(2);
    transfer_leader(&cluster, 2);
    assert_eq!(committed(&cluster), ["kept"]);
}

#[test]
fn members_are_added_and_removed_without_losing_the_majority() {
    let mut cluster = Cluster::new(4, &[]);
    cluster.found(&[1, 2, 3]);
    commit(&cluster, "first");
    cluster.join(4);
    cluster.add(4);
    transfer_leader(&cluster, 1);
    let status = cluster.admin(&["remove", "1"]).unwrap();
    let members: Vec<_> = status["members"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["node_id"])
        .collect();
    assert_eq!(members, [2, 3, 4]);
    cluster.destroy(1);
    transfer_leader(&cluster, 4);

    cluster.process(2).kill().unwrap();
    commit(&cluster, "second");
    let of_2 = |cluster: &Cluster, name| {
        metric(
            cluster,
            cluster.leader(),
            &format!("replica_{name}{{node=\"2\"}}"),
        )
    };
    eventually(|| {
        expect(
            of_2(&cluster, "lag_entries")? > 0.0 && of_2(&cluster, "silence_seconds")? > 2.0,
            true,
        )
    });
    let error = cluster.admin(&["remove", "3"]).unwrap_err();
    assert!(
        error.to_string().contains("would lose its majority"),
        "{error}"
    );
    cluster.process(2).restart().unwrap();
    eventually(|| expect(of_2(&cluster, "lag_entries")?, 0.0));
    assert_eq!(committed(&cluster), ["first", "second"]);
}

#[test]
fn settings_that_promise_more_than_a_majority_are_rejected() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    let process = cluster.process(3);
    process.stop().unwrap();
    for setting in ["fsync=never", "min.insync.replicas=3"] {
        let output = Command::new(program())
            .args([
                "serve",
                "--orders",
                "--listen",
                "127.0.0.1:0",
                "--set",
                setting,
                "--data-dir",
            ])
            .arg(process.data())
            .output()
            .unwrap();
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(
            error.contains(setting.split('=').next().unwrap()),
            "{error}"
        );
    }
    process.restart().unwrap();
    cluster.await_replicas();

    let create = |min_isr| {
        let mut topic = TopicSpec::one_partition("safe");
        topic.configs = vec![("min.insync.replicas".to_owned(), format!("{min_isr}"))];
        eventually(
            || Ok(Connection::open(cluster.leader_address(), TIMEOUT)?.create_topic(&topic)?),
        )
    };
    assert_eq!(create(3).name(), "INVALID_CONFIG");
    assert_eq!(create(2), ErrorCode::NONE);
    cluster.admin(&["remove", "3"]).unwrap();
    let error = cluster.admin(&["remove", "2"]).unwrap_err().to_string();
    assert!(
        error.contains("min.insync.replicas of topic safe cannot be 2"),
        "{error}"
    );
}

#[test]
fn a_deleted_topic_stays_deleted_on_a_node_that_missed_the_deletion() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "deleted");
    cluster.await_replicas();
    let absent = followers(&cluster, cluster.leader())[0];
    cluster.process(absent).kill().unwrap();
    let mut leader = Connection::open(cluster.leader_address(), TIMEOUT).unwrap();
    assert_eq!(leader.delete_topic(TOPIC).unwrap(), ErrorCode::NONE);
    commit(&cluster, "recreated");
    cluster.process(absent).restart().unwrap();
    transfer_leader(&cluster, absent);
    assert_eq!(committed(&cluster), ["recreated"]);
}

/// Otherwise it would stop applying entries, and could win an election without ever serving.
#[test]
#[ignore = "nightly: its writes would stall the fsyncs of concurrent tests"]
fn a_follower_that_cannot_write_a_partition_stops() {
    let mut cluster = Cluster::start(3, &[SLOW_ELECTIONS]);
    commit(&cluster, "first");
    cluster.await_replicas();
    let follower = followers(&cluster, cluster.leader())[0];
    let process = cluster.process(follower);
    // A clean shutdown creates the partitions' directories.
    process.stop().unwrap();
    process.restart().unwrap();
    cluster.await_replicas();
    let process = cluster.process(follower);
    process.pause().unwrap();
    let entries = fs::read_dir(process.data().join("topics")).unwrap();
    for directory in entries
        .map(|it| it.unwrap().path())
        .filter(|it| it.is_dir())
    {
        fs::remove_dir_all(&directory).unwrap();
        fs::write(directory, "").unwrap();
    }
    process.resume().unwrap();
    let value = "x".repeat(1_000_000);
    eventually(|| {
        let mut producer = begin(cluster.leader_address(), &value)?;
        (0..40).try_for_each(|_| producer.send(TOPIC, 0, &value))?;
        producer.commit()?;
        expect(
            TcpStream::connect(cluster.addresses(follower).client).is_err(),
            true,
        )
    });
    commit(&cluster, "last");
}

#[test]
fn a_migrated_broker_gets_small_internal_segments() {
    let data = TempDir::new().unwrap();
    let mut serve = Command::new(program());
    serve.args(["serve", "--orders", "--listen", "127.0.0.1:0", "--data-dir"]);
    serve.arg(data.path());
    // Earlier releases stored Kafka's defaults.
    for key in ["offsets.topic", "transaction.state.log"] {
        serve.args(["--set", &format!("{key}.segment.bytes=104857600")]);
    }
    assert!(serve.output().unwrap().status.success());
    let mut cluster = Cluster::new(1, &[]);
    cluster.launch(1, data, &["--voters", &cluster.member(1)]);
    for topic in ["__consumer_offsets", "__transaction_state"] {
        let bytes = eventually(|| {
            let mut leader = Connection::open(cluster.leader_address(), TIMEOUT)?;
            topic_config(&mut leader, topic, "segment.bytes")
        });
        assert_eq!(bytes, "1048576", "{topic}");
    }
}

#[test]
fn status_shows_a_followers_wrong_clock() {
    const YEAR_MS: i64 = 365 * 86_400_000;
    let mut cluster = Cluster::start(3, &[]);
    let wrong = followers(&cluster, cluster.leader())[0];
    cluster.process(wrong).stop().unwrap();
    let setting = format!("clock.offset.ms={YEAR_MS}");
    cluster
        .process(wrong)
        .restart_with(&["--set", &setting])
        .unwrap();
    eventually(|| {
        for member in cluster.admin(&["status"])?["members"].as_array().unwrap() {
            let offset = if member["node_id"] == wrong {
                YEAR_MS
            } else {
                0
            };
            let error = member["clock_skew_ms"].as_i64().map(|skew| skew - offset);
            expect(error.map(|error| error.abs() < 2000), Some(true))?;
        }
        let arguments = ["cluster", "status", "--bootstrap", &cluster.bootstrap()];
        let output = Command::new(program()).args(arguments).output()?;
        let text = String::from_utf8_lossy(&output.stdout);
        let warning =
            format!("warning: the clock of node {wrong} is 365 days ahead of this host's");
        let lines = text.lines().filter(|line| line.contains("clock"));
        expect(Vec::from_iter(lines), vec![warning.as_str()])
    });
}

#[test]
fn sigterm_hands_leadership_over() {
    let mut cluster = Cluster::start(3, &[]);
    let leader = cluster.leader();
    // These followers start no election of their own before the test times out.
    for node in followers(&cluster, leader) {
        cluster.process(node).stop().unwrap();
        cluster
            .process(node)
            .restart_with(&["--set", "cluster.election.timeout.ms=60000"])
            .unwrap();
        cluster.await_replicas();
    }
    cluster.process(leader).stop().unwrap();
    assert_ne!(cluster.leader(), leader);
}

#[test]
fn serve_nodes_runs_a_cluster_and_keeps_its_data() {
    let data = TempDir::new().unwrap();
    // Each transaction adds a record and a marker.
    for end in [2, 4] {
        let mut serve = Command::new(program())
            .args([
                "serve",
                "--nodes",
                "3",
                "--listen",
                "127.0.0.1:0",
                "--set",
                SLOW_ELECTIONS,
                "--orders",
                "--data-dir",
            ])
            .arg(data.path())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let _log = LogForwarder::start(serve.stderr.take().unwrap());
        let ready = BufReader::new(serve.stdout.take().unwrap())
            .lines()
            .next()
            .unwrap()
            .unwrap();
        let addresses: Vec<_> = ready
            .strip_prefix("ready ")
            .unwrap()
            .split(',')
            .map(|it| it.parse().unwrap())
            .collect();
        let mut first = Connection::open(addresses[0], TIMEOUT).unwrap();
        assert_eq!(first.brokers().unwrap().len(), 3);
        first.ask_for_topic(TOPIC).unwrap();
        let leader = addresses[first.leaders(TOPIC).unwrap().1[0].leader as usize - 1];
        begin(leader, "value").unwrap().commit().unwrap();
        let stable = Connection::open(leader, TIMEOUT).unwrap().latest_offset(
            &TopicPartition::new(TOPIC, 0),
            IsolationLevel::ReadCommitted,
        );
        assert_eq!(stable.unwrap(), (ErrorCode::NONE, end));
        // This closes its stdin.
        assert!(serve.wait().unwrap().success());
    }
}
