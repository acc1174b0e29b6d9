//! `cluster recover` of one shard from a backup that is older than what the other shard knows.

use std::fs;
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use fencepost_conformance::suite::wire::{ErrorCode, TopicPartition, TransactionResult};
use fencepost_harness::wait::poll_until;
use fencepost_tests::cluster::{Cluster, eventually};
use fencepost_tests::port::free_address;
use fencepost_tests::program::program;
use fencepost_tests::serve::Serve;
use kafka_protocol::messages::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use kafka_protocol::messages::{CreatePartitionsRequest, TopicName};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::support::{client, commit_twice, ids, start};
use crate::cluster::recovery::recover;
use crate::cluster::security::set_config;
use crate::cluster::support::{TOPIC_RESOURCE, expect, metric};
use crate::txn::fixture::Fixture;

fn back_up(cluster: &mut Cluster, node: i32) -> TempDir {
    let (backup, process) = (TempDir::new().unwrap(), cluster.process(node));
    process.stop().unwrap();
    let mut copy = Command::new("cp");
    copy.arg("-R")
        .arg(process.data().join("."))
        .arg(backup.path());
    assert!(copy.status().unwrap().success());
    process.restart().unwrap();
    backup
}

fn put_back(cluster: &mut Cluster, node: i32, backup: TempDir) {
    let process = cluster.process(node);
    // A fenced broker has already exited.
    let _ = process.kill();
    fs::remove_dir_all(process.data()).unwrap();
    fs::rename(&backup, process.data()).unwrap();
}

fn restore(cluster: &mut Cluster, node: i32, backup: TempDir) {
    put_back(cluster, node, backup);
    let member = cluster.member(node);
    let process = cluster.process(node);
    let output = recover(process.data(), &member);
    assert!(output.status.success(), "{output:?}");
    process.restart().unwrap();
}

/// Each shard coordinates a transaction that the backup has open but that has committed since, one that is still open, and one
/// that began after the backup.
fn leaves_no_hanging_transaction(node: i32) {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 3 - node);
    let orders = client.topic_on("orders", &[1, 2]);
    let begin = |stem| ids(stem).map(|id| (client.begin_on(&id, &orders), id));
    let (ended, open) = (begin("ended"), begin("open"));
    let backup = back_up(&mut cluster, node);
    for (producer, id) in &ended {
        client.commit(id, *producer);
        client.init(id);
    }
    // The lost history also has later terms, which are coordinator epochs in the other shard's markers.
    for _ in 0..3 {
        cluster.process(node).kill().unwrap();
        cluster.process(node).restart().unwrap();
        cluster.await_replicas();
    }
    let later = begin("later");
    restore(&mut cluster, node, backup);

    for partition in &orders {
        assert!(client.markers(partition).contains(&false));
    }
    for (producer, id) in open.iter().chain(&later) {
        eventually(|| {
            let mut coordinator = client.coordinator(id).ok_or("no coordinator")?;
            let error = coordinator
                .end_txn(3, id, *producer, TransactionResult::Commit)?
                .error;
            assert_ne!(error, ErrorCode::NONE, "{id} has committed");
            expect(
                error.to_string().contains("INVALID_PRODUCER_ID_MAPPING"),
                true,
            )
        });
    }
    for id in ids("new") {
        let new = client.init(&id);
        assert!(
            later.iter().all(|(old, _)| old.id != new.id),
            "{new} is reissued"
        );
    }
    commit_twice(client, &orders);
    commit_twice(client, &client.topic_on("stock", &[1, 2]));
    client.expect(0, "hanging");
}

#[test]
#[ignore = "nightly"]
fn recovering_shard_0_leaves_no_hanging_transaction() {
    leaves_no_hanging_transaction(1);
}

#[test]
fn recovering_shard_1_leaves_no_hanging_transaction() {
    leaves_no_hanging_transaction(2);
}

/// Runs `cluster recover` with these arguments, and returns its report.
fn recover_with(directory: &Path, arguments: &[&str]) -> Value {
    let mut command = Command::new(program());
    command
        .args(["cluster", "recover", "--json"])
        .args(arguments);
    let output = command.arg("--data-dir").arg(directory).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).unwrap()
}

fn lost_orders(report: &Value) -> Vec<&Value> {
    let lost = report["preview"]["lost_offsets"].as_array().unwrap().iter();
    lost.filter(|lost| lost["partition"].as_str().unwrap().starts_with("orders"))
        .collect()
}

#[test]
fn the_preview_of_a_backup_from_before_a_recovery_finds_where_the_logs_diverge() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 1);
    let orders = client.topic_on("orders", &[2]);
    commit_twice(client, &orders);
    // Both backups have the record at offset 4, but only the newer one commits it.
    let producer = client.begin_on("open", &orders);
    let older = back_up(&mut cluster, 2);
    client.commit("open", producer);
    commit_twice(client, &orders);
    let newer = back_up(&mut cluster, 2);
    restore(&mut cluster, 2, older);
    cluster.admin(&["status", "--wait", "2m"]).unwrap();
    assert!(client.markers(&orders[0]).contains(&false));

    let bootstrap = cluster.bootstrap();
    let report = recover_with(newer.path(), &["--dry-run", "--bootstrap", &bootstrap]);
    let expected = json!({ "partition": "orders-0", "first": 4, "last": 5, "diverges": true });
    assert_eq!(lost_orders(&report), [&expected]);
}

#[test]
fn the_preview_names_a_partition_that_was_added_again_on_another_shard() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 1);
    client.topic_on("orders", &[2]);
    let add_partition_on = |broker: i32| {
        let assignment = CreatePartitionsAssignment::default().with_broker_ids(vec![broker.into()]);
        let topic = CreatePartitionsTopic::default()
            .with_name(TopicName("orders".into()))
            .with_count(2)
            .with_assignments(Some(vec![assignment]));
        let request = CreatePartitionsRequest::default().with_topics(vec![topic]);
        eventually(|| {
            let error = ErrorCode(client.connect().call(3, &request)?.results[0].error_code);
            // An attempt whose response was lost may have added it.
            expect(
                matches!(&*error.name(), "NONE" | "INVALID_PARTITIONS"),
                true,
            )
        });
    };
    let before = [1, 2].map(|node| (node, back_up(&mut cluster, node)));
    cluster.admin(&["status", "--wait", "2m"]).unwrap();
    add_partition_on(1);
    let after = back_up(&mut cluster, 1);
    cluster.process(2).kill().unwrap();
    for (node, backup) in before {
        restore(&mut cluster, node, backup);
    }
    cluster.admin(&["status", "--wait", "2m"]).unwrap();
    add_partition_on(2);

    let bootstrap = cluster.bootstrap();
    let report = recover_with(after.path(), &["--dry-run", "--bootstrap", &bootstrap]);
    assert_eq!(report["preview"]["moved_partitions"], json!(["orders-1"]));
}

#[test]
fn a_backup_is_previewed_and_tested_beside_the_running_cluster() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 2);
    let orders = client.topic_on("orders", &[1, 2]);
    client.topic_on("returns", &[2]);
    commit_twice(client, &orders);
    let backup = back_up(&mut cluster, 1);
    cluster.await_replicas();
    commit_twice(client, &orders);
    client.topic_on("stock", &[2]);
    let deleted = client.connect().delete_topic("returns").unwrap();
    assert_eq!(deleted, ErrorCode::NONE);
    let topic = (TOPIC_RESOURCE, "orders");
    set_config(&mut client.connect(), topic, "retention.ms", "-1").unwrap();

    let bootstrap = cluster.bootstrap();
    let report = recover_with(backup.path(), &["--dry-run", "--bootstrap", &bootstrap]);
    let preview = &report["preview"];
    assert_eq!(preview["deleted_topics"], json!(["stock"]));
    assert_eq!(preview["returning_topics"], json!(["returns"]));
    let reverted = json!([{ "topic": "orders", "name": "retention.ms", "from": "-1", "to": null }]);
    assert_eq!(preview["reverted_configs"], reverted);
    // Each call of `commit_twice` appends two records and two markers. The other partition is on shard 1.
    let expected = json!({ "partition": "orders-0", "first": 4, "last": 7, "diverges": false });
    assert_eq!(lost_orders(&report), [&expected]);

    let peer = format!("1@{}", free_address());
    let drill = [
        "--voters",
        &peer,
        "--cluster-id",
        "drill",
        "--accept-data-loss",
    ];
    assert_eq!(recover_with(backup.path(), &drill)["cluster_id"], "drill");
    let copy = Serve::start_at(program(), &["--orders"], backup, free_address()).unwrap();
    assert_eq!(Fixture(copy.address()).markers(&orders[0]), [true, true]);
    cluster.await_replicas();
    assert_eq!(client.markers(&orders[0]), [true; 4]);
}

#[test]
#[ignore = "nightly"]
fn shards_agree_on_the_topics_after_a_recovery_at_a_new_address() {
    for node in [2, 1] {
        let mut cluster = start(&[&[1], &[2]], &[]);
        let clients = [1, 2].map(|it| client(&cluster, it));
        let orders = clients[0].topic_on("orders", &[1, 2]);
        let backup = back_up(&mut cluster, node);
        let stock = clients[0].topic_on("stock", &[1, 2]);
        commit_twice(clients[0], &stock);
        for id in ids("open") {
            clients[0].begin_on(&id, &[&orders[..], &stock].concat());
        }
        cluster.move_peer_address(node);
        restore(&mut cluster, node, backup);
        for partition in &orders {
            assert!(!clients[0].markers(partition).contains(&true));
        }
        commit_twice(clients[1], &clients[1].topic_on("returns", &[1, 2]));
        eventually(|| {
            expect(
                clients[0].connect().list_topics()?,
                clients[1].connect().list_topics()?,
            )
        });
        clients[1].expect(0, "hanging");
    }
}

#[test]
#[ignore = "nightly"]
fn an_empty_shard_replaces_a_lost_one_once_it_is_recovered() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 1);
    let orders = client.topic_on("orders", &[1, 2]);
    let open = ids("open").map(|id| client.begin_on(&id, &orders));
    cluster.found(&[2]);
    eventually(|| expect(metric(&cluster, 2, "leader")?, 2.0));
    let empty = back_up(&mut cluster, 2);
    restore(&mut cluster, 2, empty);
    assert!(!client.markers(&orders[0]).contains(&true));
    assert!(client.init(&ids("new")[1]).id > open[1].id);
    commit_twice(client, &orders);
    client.expect(0, "hanging");
}

#[test]
#[ignore = "nightly"]
fn a_shard_rejoins_a_controller_whose_backup_predates_it() {
    let mut cluster = Cluster::new(2, &[]);
    cluster.found(&[1]);
    let client = client(&cluster, 1);
    client.topic("orders", 1);
    let backup = back_up(&mut cluster, 1);
    cluster.found_shard(1, &[2]);
    cluster.await_replicas();
    assert_eq!(
        client.connect().grow_topic("orders", 2).unwrap(),
        ErrorCode::NONE
    );
    let added = TopicPartition::new("orders", 1);
    client.commit("shop", client.begin("shop", &added));
    client.begin("shop", &added);
    restore(&mut cluster, 1, backup);
    assert_eq!(client.markers(&added), [true, false]);
}

fn await_exit(cluster: &Cluster, node: i32) {
    let has_exited = || TcpStream::connect(cluster.addresses(node).client).is_err();
    assert!(
        poll_until(Duration::from_secs(60), has_exited),
        "node {node} keeps running"
    );
}

#[test]
#[ignore = "nightly"]
fn a_shard_stops_on_a_backup_that_was_not_recovered_and_on_a_replaced_directory() {
    for node in [1, 2] {
        let mut cluster = start(&[&[1], &[2]], &[]);
        let client = client(&cluster, 3 - node);
        let orders = client.topic_on("orders", &[1, 2]);
        let [stale, replaced, recovered] = [(); 3].map(|()| back_up(&mut cluster, node));
        commit_twice(client, &client.topic_on("stock", &[1, 2]));
        for id in ids("open") {
            client.begin_on(&id, &orders);
        }
        let topics = client.connect().list_topics().unwrap();
        put_back(&mut cluster, node, stale);
        cluster.process(node).restart().unwrap();
        await_exit(&cluster, node);
        // This waits for the end of the process, which holds the directory's lock.
        let _ = cluster.process(node).kill();
        let restarted = cluster.process(node).restart();
        assert!(restarted.is_err(), "a fenced member starts again");
        assert_eq!(eventually(|| Ok(client.connect().list_topics()?)), topics);

        restore(&mut cluster, node, recovered);
        // A producer that starts before both shards have aborted their transactions is fenced too.
        assert!(orders.iter().all(|it| !client.markers(it).contains(&true)));
        commit_twice(client, &orders);
        put_back(&mut cluster, node, replaced);
        cluster.process(node).restart().unwrap();
        await_exit(&cluster, node);
    }
}
