//! Against our own broker.

use fencepost::coordinator::partition_for;
use fencepost::types::TransactionVersion;
use fencepost_broker::testing::{Api, ErrorCode, TestBroker};
use fencepost_conformance::suite::loopback::{FaultCommand, Loopback, LoopbackConfig};
use fencepost_conformance::suite::wire::{GroupMember, Producer, TxnOffsetCommit};
use fencepost_tests::serve::restartable;
use serde_json::json;

use super::fixture::{Fixture, eventually, ok};
use crate::support::fencepost;

const ABORT_NOW: &str = "hanging --abort --min-age 0 --timeout 0";

fn config() -> LoopbackConfig {
    LoopbackConfig {
        verification: false,
        ..LoopbackConfig::new(TransactionVersion::V1)
    }
}

fn start() -> (Loopback, Fixture) {
    let broker = Loopback::start(config()).expect("a free port");
    let cluster = Fixture(broker.address());
    (broker, cluster)
}

#[test]
fn a_commit_survives_hanging_abort_while_its_coordinator_is_unavailable() {
    let own = partition_for("shop", config().coordinator.transaction_log_partitions);
    for outage in [
        None,
        Some(FaultCommand::ResignOne(own)),
        Some(FaultCommand::Unload),
    ] {
        let (broker, cluster) = start();
        let orders = cluster.topic("orders", 1);
        let producer = cluster.begin("shop", &orders);
        let begun = outage.map_or_else(|| broker.coordinate(false), |it| broker.operate(it));
        begun.expect("the broker runs");

        let report = cluster.expect(2, ABORT_NOW);
        assert_eq!(report["inconclusive"][0]["producer_id"], producer.id);
        assert!(cluster.expect(2, "list --timeout 0")["incomplete"].is_string());

        broker.coordinate(true).expect("the broker runs");
        broker
            .operate(FaultCommand::FailOver)
            .expect("the broker runs");
        cluster.expect(0, ABORT_NOW);
        cluster.commit("shop", producer);
        assert_eq!(cluster.markers(&orders), [true], "{outage:?}");
    }
}

#[test]
fn audit_finds_a_transaction_that_its_producer_has_left_behind_in_one_partition() {
    let (_broker, cluster) = start();
    let (orders, stock) = (cluster.topic("orders", 1), cluster.topic("stock", 1));
    cluster.write("shop", cluster.init("shop"), &orders);
    cluster.expect(0, "audit orders stock");
    cluster.begin("shop", &stock);
    let finding = &cluster.expect(1, "audit orders stock")["findings"][0];
    assert_eq!(
        [&finding["kind"], &finding["partition"]],
        ["hanging", "orders-0"]
    );
}

#[test]
fn a_producer_that_no_coordinator_knows_is_aborted_once_it_is_old_enough() {
    let (_broker, cluster) = start();
    // The last partition is in the second DescribeProducers request.
    let orders = cluster.topic("orders", 501);
    cluster.write("expired", Producer { id: 4711, epoch: 3 }, &orders);
    let young = cluster.expect(1, "hanging --abort --force 4711");
    let reason = young["hanging"][0]["reason"].to_string();
    assert!(reason.contains("--min-age is 900 s"), "{young}");
    let aborted = cluster.expect(0, "hanging --abort --min-age 1s");
    assert!(aborted["hanging"][0]["warning"].is_string(), "{aborted}");
    assert_eq!(cluster.markers(&orders), [false]);
}

#[test]
fn records_that_may_belong_to_a_commit_are_aborted_only_by_force() {
    let (_broker, cluster) = start();
    let (orders, stock) = (cluster.topic("orders", 1), cluster.topic("stock", 1));
    let producer = cluster.begin("shop", &orders);
    cluster.write("shop", producer, &stock);
    let forced = |id: i64| format!("{ABORT_NOW} --force {id}");
    let active = cluster.expect(1, &forced(producer.id));
    assert!(active.to_string().contains("in progress"), "{active}");
    cluster.commit("shop", producer);
    let committed = cluster.expect(1, &forced(producer.id + 1));
    assert!(committed.to_string().contains("KAFKA-20734"), "{committed}");
    cluster.expect(0, &forced(producer.id));
    assert_eq!(cluster.markers(&stock), [false]);
}

/// Whatever follows a commit erases the coordinator's record of it.
#[test]
fn a_later_epoch_does_not_make_a_commit_safe_to_abort() {
    for sequel in [
        "txn abort",
        "restart",
        "begin",
        "commit",
        "begin, txn abort",
    ] {
        let (_broker, cluster) = start();
        let (orders, stock) = (cluster.topic("orders", 1), cluster.topic("stock", 1));
        let producer = cluster.begin("shop", &orders);
        cluster.write("shop", producer, &stock);
        cluster.commit("shop", producer);
        for step in sequel.split(", ") {
            match step {
                "txn abort" => _ = cluster.expect(0, "abort shop"),
                "restart" => _ = cluster.init("shop"),
                "begin" => _ = cluster.begin("shop", &orders),
                _ => cluster.commit("shop", cluster.begin("shop", &orders)),
            }
        }
        let report = cluster.expect(1, ABORT_NOW);
        let reason = report["hanging"][0]["reason"].to_string();
        assert!(reason.contains("--force"), "{sequel}: {report}");
    }
}

#[test]
fn hanging_is_inconclusive_if_acls_hide_every_topic() {
    let mut broker = restartable(&[]);
    let cluster = Fixture(broker.address());
    cluster.topic("orders", 1);
    cluster.expect(0, "hanging");
    broker.kill().expect("the broker runs");
    let authorizer =
        "--set=authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    broker
        .restart_with(&[authorizer])
        .expect("the broker starts");
    assert_eq!(cluster.expect(2, "hanging")["checked"], 0);
}

#[test]
fn abort_retries_and_reports_the_coordinators_decision() {
    let broker = TestBroker::start().expect("a free port");
    let cluster = Fixture(broker.address());
    let orders = cluster.topic("orders", 1);
    cluster.begin("shop", &orders);
    for (api, code) in [
        (Api::FindCoordinator, ErrorCode::CoordinatorNotAvailable),
        (Api::InitProducerId, ErrorCode::NotCoordinator),
    ] {
        broker.refuse_next(api, code).expect("the broker runs");
    }
    assert_eq!(
        cluster.expect(0, "abort shop --timeout 2m")["outcome"],
        "aborted"
    );

    let producer = cluster.begin("shop", &orders);
    broker
        .operate(FaultCommand::HoldMarkers)
        .expect("the broker runs");
    cluster.commit("shop", producer);
    let error = cluster.expect(2, "abort shop --timeout 0").to_string();
    assert!(error.contains("is committing"), "{error}");
    broker
        .operate(FaultCommand::LetGo)
        .expect("the broker runs");
    assert_eq!(cluster.markers(&orders), [false, true]);
}

#[test]
fn abort_works_after_the_maximum_timeout_was_lowered() {
    let mut broker = restartable(&[]);
    let cluster = Fixture(broker.address());
    let producer = cluster.init("shop");
    broker.kill().expect("the broker runs");
    let lowered = ["--set", "transaction.max.timeout.ms=5000"];
    broker.restart_with(&lowered).expect("the broker starts");
    let report = cluster.expect(0, "abort shop");
    assert_eq!(report["producer_epoch"], producer.epoch + 1);
    assert_eq!(report["outcome"], "nothing_open");
}

#[test]
fn each_command_names_the_group_that_a_pending_offset_blocks() {
    let (_broker, cluster) = start();
    let input = cluster.topic("input", 1);
    let commit_offset = |id, producer, group_id| {
        let commit = TxnOffsetCommit {
            transactional_id: id,
            producer,
            group_id,
            member: GroupMember::unknown(),
            partition: input.clone(),
            offset: 5,
        };
        eventually(|| ok(cluster.connect().txn_offset_commit(3, &commit).ok()?));
    };
    // The two groups have the same hash, so they share a partition of `__consumer_offsets`.
    let (open, late) = (cluster.init("open"), cluster.init("late"));
    eventually(|| {
        ok(cluster
            .connect()
            .add_offsets_to_txn(3, "open", open, "Aa")
            .ok()?)
    });
    commit_offset("open", open, "Aa");
    commit_offset("late", late, "BB");

    assert_eq!(cluster.expect(0, "describe open")["groups"], json!(["Aa"]));
    let listed = cluster.expect(0, "list");
    assert_eq!(listed["transactions"][0]["groups"], json!(["Aa"]));
    let hanging = cluster.expect(1, "hanging");
    assert_eq!(hanging["hanging"][0]["groups"], json!(["BB"]));
    let output = fencepost(&["txn", "hanging", "--bootstrap", &cluster.0.to_string()]);
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains(" (group BB) from offset 1"), "{text}");
    cluster.expect(0, ABORT_NOW);
}
