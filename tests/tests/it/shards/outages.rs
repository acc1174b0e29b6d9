//! What the other shard and the tools do while a shard is down.

use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use fencepost_broker::test_support::requests::{all_metadata, metadata};
use fencepost_broker::testing::{Producer, TransactionVersion};
use fencepost_conformance::suite::wire::{Connection, ErrorCode, TopicPartition};
use fencepost_tests::cluster::{Attempt, Cluster, TIMEOUT, eventually};
use fencepost_tests::program::program;
use kafka_protocol::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use kafka_protocol::messages::create_topics_request::CreatableTopic;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, CreateTopicsRequest, DescribeClusterRequest,
    MetadataRequest, TopicName,
};

use super::support::{SIX_BROKERS, assert_fails, client, commit_twice, ids, start};
use crate::cluster::support::{SLOW_ELECTIONS, expect, http_get, metric};
use crate::txn::fixture::Fixture;

fn assert_reassignment_names_the_shard(client: Fixture, on_broker_1: &TopicPartition) {
    let topic = ReassignableTopic::default()
        .with_name(TopicName(on_broker_1.topic.clone().into()))
        .with_partitions(vec![
            ReassignablePartition::default().with_replicas(Some(vec![2.into()])),
        ]);
    let request = AlterPartitionReassignmentsRequest::default().with_topics(vec![topic]);
    let rejected = &client.send(0, &request).responses[0].partitions[0];
    let message = rejected.error_message.as_deref().unwrap_or_default();
    assert!(message.ends_with("among 1."), "{rejected:?}");
}

/// Node `down + 1` is the only voter of the shard that goes down.
fn outage(down: usize) {
    let up = 1 - down;
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, up as i32 + 1);
    let [orders, stock] = ["orders", "stock"].map(|it| client.topic_on(it, &[1, 2]));
    assert_reassignment_names_the_shard(client, &orders[0]);
    let ids = ids("shop");
    let producers = ids.each_ref().map(|id| client.begin_on(id, &orders));
    // Each shard has asked the other to verify a write.
    let metrics = http_get(&cluster, up as i32 + 1, "/metrics").unwrap();
    for stage in ["queue", "handling", "quorum", "shard"] {
        let series = format!("fencepost_stage_time_seconds_count{{stage=\"{stage}\"}} ");
        let (_, count) = metrics
            .split_once(&series)
            .expect("every stage is exported");
        assert!(!count.starts_with('0'), "{stage} is not measured");
    }
    client.expect(0, "hanging --abort --min-age 0");
    let listed = client.expect(0, "list").to_string();
    assert!(ids.iter().all(|id| listed.contains(id)), "{listed}");

    cluster.process(down as i32 + 1).kill().unwrap();
    let assert_inconclusive = || {
        // A request that was forwarded to the lost controller takes 2 s to fail.
        let (exit, report) = client.txn("hanging --abort --min-age 0 --timeout 3s");
        assert!(
            exit >= 2 && report["hanging"][0].is_null(),
            "{exit}: {report}"
        );
        assert_eq!(report["inconclusive"][0]["producer_id"], producers[down].id);
        assert!(client.txn("list --timeout 0").1["incomplete"].is_string());
        let (exit, report) = client.txn("audit orders --timeout 0");
        assert!(exit != 0 && report["findings"][0].is_null(), "{report}");
        assert_eq!(report["not_read"][0], format!("orders-{down}"));
        for command in ["describe", "abort"] {
            let (exit, report) = client.txn(&format!("{command} {} --timeout 0", ids[down]));
            assert!(
                exit >= 2 && !report.to_string().contains("NOT_FOUND"),
                "{report}"
            );
        }
    };
    assert_inconclusive();
    client.commit(&ids[up], producers[up]);
    let warning = format!("no heartbeats arrive from shard {down}");
    eventually(|| {
        expect(
            http_get(&cluster, up as i32 + 1, "/readyz")?.contains(&warning),
            true,
        )
    });
    // It may be only cut off, so clients are still sent there.
    assert_eq!(client.leader_id(&orders[down]), Some(down as i32 + 1));
    assert_inconclusive();
    assert_fails(&cluster, &["status"], 1, &warning);
    let probe = http_get(&cluster, up as i32 + 1, "/readyz").unwrap();
    assert!(
        probe.starts_with("HTTP/1.1 200") && probe.contains(&warning),
        "{probe}"
    );
    // The commit marker waits for the other shard.
    assert_eq!(
        metric(&cluster, up as i32 + 1, "shard_requests").unwrap(),
        1.0
    );
    let fenced = |include| {
        let request = DescribeClusterRequest::default().with_include_fenced_brokers(include);
        let brokers = client.send(2, &request).brokers.into_iter();
        Vec::from_iter(brokers.filter(|it| it.is_fenced).map(|it| it.port))
    };
    let port = cluster.addresses(down as i32 + 1).client.port();
    assert_eq!(
        [fenced(false), fenced(true)],
        [vec![], vec![i32::from(port)]]
    );
    let pending = client.expect(0, &format!("describe {}", ids[up]));
    assert!(pending.to_string().contains("PrepareCommit"), "{pending}");

    // The remaining shard also starts alone.
    cluster.process(up as i32 + 1).kill().unwrap();
    cluster.process(up as i32 + 1).restart().unwrap();
    let local = &super::support::ids("local")[up];
    client.commit(local, client.begin(local, &stock[up]));
    assert_eq!(client.markers(&stock[up]), [true]);

    cluster.process(down as i32 + 1).restart().unwrap();
    let report = client.expect(0, &format!("abort {} --timeout 90s", ids[down]));
    assert_eq!(report["outcome"], "aborted");
    for partition in &orders {
        let markers = client.markers(partition);
        assert!(
            markers.contains(&true) && markers.contains(&false),
            "{markers:?}"
        );
    }
    client.expect(0, "hanging");
    client.expect(0, "audit orders");
}

#[test]
fn without_shard_1_the_controller_commits_and_txn_is_inconclusive() {
    outage(1);
}

#[test]
#[ignore = "nightly"]
fn without_the_controller_shard_1_commits_and_txn_is_inconclusive() {
    outage(0);
}

#[test]
fn during_a_cut_one_broker_leads_clients_and_status_to_the_other_shard() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 1);
    client.topic_on("orders", &[1, 2]);
    let status = || {
        let bootstrap = client.0.to_string();
        let arguments = ["cluster", "status", "--bootstrap", &bootstrap];
        let output = Command::new(program()).args(arguments).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    cluster.network.isolate(&[2]);
    eventually(|| expect(status().contains("no heartbeats arrive from shard 0"), true));
    eventually(|| expect(status().contains("no heartbeats arrive from shard 1"), true));
    assert!(status().contains("shard 1: leader 2"));

    let listed = |request: MetadataRequest| {
        let brokers = client.send(12, &request).brokers;
        Vec::from_iter(brokers.iter().map(|broker| broker.node_id.0))
    };
    let without_creation = MetadataRequest::default().with_allow_auto_topic_creation(false);
    for request in [metadata("orders"), all_metadata(), without_creation] {
        assert_eq!(listed(request), [1, 2], "librdkafka needs a stable list");
    }
    assert_eq!(
        listed(MetadataRequest::default()),
        [1],
        "Java's admin client would wait for it"
    );

    cluster.process(2).kill().unwrap();
    assert!(status().contains("shard 1: no leader is known"));
}

#[test]
fn the_leader_reports_a_follower_that_cannot_send_to_another_shard() {
    let cluster = start(&[&[1], &[2, 3, 4]], &[SLOW_ELECTIONS]);
    let leader = cluster.leader_of(1);
    let follower = if leader == 2 { 3 } else { 2 };
    let broken_links = || {
        let page = http_get(&cluster, leader, "/metrics").unwrap();
        let lines = page.lines();
        let series = lines.filter_map(|line| line.strip_prefix("fencepost_cluster_broken_link"));
        Vec::from_iter(series.map(str::to_owned))
    };
    cluster.network.cut(follower, 1);
    let series = format!("{{node=\"{follower}\",shard=\"0\"}} 1");
    eventually(|| expect(broken_links(), vec![series.clone()]));
    let warning = format!("node {follower} has a broken link to shard 0");
    assert_fails(&cluster, &["status"], 1, &warning);
    let probe = http_get(&cluster, leader, "/readyz").unwrap();
    assert!(probe.contains(&warning), "{probe}");

    cluster.network.heal();
    eventually(|| expect(broken_links(), Vec::new()));
    eventually(|| cluster.admin(&["status"]));
}

#[test]
#[ignore = "nightly"]
fn a_shard_that_was_down_learns_that_a_topic_was_recreated_elsewhere() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 1);
    let partitions = ["orders", "stock"]
        .map(|it| client.topic_on(it, &[2, 1]))
        .concat();
    let ids = ids("shop");
    let producers = ids.each_ref().map(|id| client.begin_on(id, &partitions));
    cluster.process(2).kill().unwrap();
    client.commit(&ids[0], producers[0]);
    assert_eq!(
        client.connect().delete_topic("orders").unwrap(),
        ErrorCode::NONE
    );
    cluster.process(2).restart().unwrap();
    eventually(|| expect(validate_creation(&cluster, "orders")?, ErrorCode::NONE));
    client.topic_on("orders", &[1, 2]);
    client.commit(&ids[1], producers[1]);
    // InitProducerId succeeds only once the previous transaction is complete.
    ids.iter().for_each(|id| _ = client.init(id));
    commit_twice(client, &partitions);
    assert!(!client.markers(&partitions[2]).contains(&false));
    client.expect(0, "hanging");
}

/// The error that the creation of a topic would get from the controller.
fn validate_creation(cluster: &Cluster, name: &'static str) -> Attempt<ErrorCode> {
    let topic = CreatableTopic::default()
        .with_name(TopicName(name.into()))
        .with_num_partitions(1)
        .with_replication_factor(-1);
    let request = CreateTopicsRequest::default()
        .with_topics(vec![topic])
        .with_validate_only(true);
    let mut controller = Connection::open(cluster.addresses(1).client, TIMEOUT)?;
    Ok(ErrorCode(
        controller.call(5, &request)?.topics[0].error_code,
    ))
}

#[test]
fn a_name_is_reused_only_after_every_shard_has_the_deletion() {
    let mut cluster = start(&[&[1], &[2]], &[]);
    let client = client(&cluster, 1);
    let old = client.topic_on("orders", &[2]);
    commit_twice(client, &old);
    cluster.process(2).kill().unwrap();
    let deleted = client.connect().delete_topic("orders").unwrap();
    assert_eq!(deleted, ErrorCode::NONE);
    for _ in 0..2 {
        let error = eventually(|| validate_creation(&cluster, "orders"));
        assert_eq!(error.name(), "LEADER_NOT_AVAILABLE");
        let error = eventually(|| validate_creation(&cluster, "stock"));
        assert_eq!(error, ErrorCode::NONE);
        cluster.process(1).kill().unwrap();
        cluster.process(1).restart().unwrap();
    }

    cluster.process(2).restart().unwrap();
    eventually(|| expect(validate_creation(&cluster, "orders")?, ErrorCode::NONE));
    // The shard remembers without the controller.
    cluster.process(1).kill().unwrap();
    cluster.process(2).kill().unwrap();
    cluster.process(2).restart().unwrap();
    let topics =
        eventually(|| Ok(Connection::open(cluster.addresses(2).client, TIMEOUT)?.list_topics()?));
    assert!(!topics.contains(&"orders".to_owned()), "{topics:?}");
}

/// The duration of the slowest transaction until `is_done`.
fn slowest_transaction(
    mut producer: Producer,
    at: &TopicPartition,
    is_done: impl Fn() -> bool,
) -> Duration {
    let mut slowest = Duration::ZERO;
    while !is_done() {
        let began = Instant::now();
        producer.begin().unwrap();
        producer.send(&at.topic, at.partition, "value").unwrap();
        producer.commit().unwrap();
        slowest = slowest.max(began.elapsed());
    }
    slowest
}

#[test]
#[ignore = "nightly: it measures latency"]
fn a_fail_over_does_not_stall_the_transactions_of_another_shard() {
    let mut cluster = start(&SIX_BROKERS, &[SLOW_ELECTIONS]);
    let orders = client(&cluster, 1).topic_on("orders", &[1, 4]);
    let stock = client(&cluster, 1).topic_on("stock", &[1, 4]);
    for (up, down) in [(0, 1), (1, 0)] {
        let (client, victim) = (
            client(&cluster, cluster.leader_of(up)),
            cluster.leader_of(down),
        );
        let producer =
            Producer::connect(client.0, TransactionVersion::V2, &ids("local")[up]).unwrap();
        let spanning = &ids("spanning")[up];
        let open = client.begin_on(spanning, &stock);
        let slowest = thread::scope(|scope| {
            let fail_over = scope.spawn(|| {
                cluster.process(victim).kill().unwrap();
                client.commit(spanning, open);
                client.markers(&stock[down]);
            });
            slowest_transaction(producer, &orders[up], || fail_over.is_finished())
        });
        println!("the slowest transaction on shard {up} took {slowest:?}");
        // The election timeout is 1.5 s.
        assert!(!slowest.is_zero() && slowest < Duration::from_secs(1));
        cluster.process(victim).restart().unwrap();
        cluster.await_replicas();
    }
}
