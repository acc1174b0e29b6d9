//! Against Apache Kafka. These start JVMs, so they run on demand: `cargo test -p fencepost-tests --test it txn::kafka -- --ignored`.

use std::thread;

use fencepost::coordinator::partition_for;
use fencepost_conformance::suite::kafka_server::{KafkaConfig, KafkaServer};
use fencepost_conformance::suite::wire::{Producer, TopicPartition, TransactionResult};
use kafka_protocol::messages::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use kafka_protocol::messages::create_acls_request::AclCreation;
use kafka_protocol::messages::{AlterPartitionReassignmentsRequest, CreateAclsRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::fixture::{Fixture, eventually};

const ABORT: &str = "hanging --abort --min-age 0 --timeout 2m";
const NO_VERIFICATION: (&str, &str) = ("transaction.partition.verification.enable", "false");
/// `transaction.state.log.num.partitions` of the test cluster.
const LOG_PARTITIONS: i32 = 3;

fn with(config: KafkaConfig, properties: &[(&str, &str)]) -> KafkaConfig {
    let owned = properties.iter().map(|it| (it.0.into(), it.1.into()));
    KafkaConfig {
        properties: owned.collect(),
        ..config
    }
}

fn reassign(cluster: Fixture, at: &TopicPartition, broker: i32) {
    let partition = ReassignablePartition::default()
        .with_partition_index(at.partition)
        .with_replicas(Some(vec![broker.into()]));
    let topic = ReassignableTopic::default()
        .with_name(TopicName(StrBytes::from_string(at.topic.clone())))
        .with_partitions(vec![partition]);
    let request = AlterPartitionReassignmentsRequest::default().with_topics(vec![topic]);
    cluster.send(0, &request);
    eventually(|| cluster.leader_id(at).filter(|it| *it == broker));
}

#[test]
#[ignore = "downloads and starts Kafka 3.7"]
fn every_subcommand_works_on_kafka_3_7_and_an_acl_hides_no_commit() {
    let properties = [
        NO_VERIFICATION,
        (
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        ),
        ("allow.everyone.if.no.acl.found", "true"),
    ];
    let config = with(KafkaConfig::one_node(0), &properties);
    let kafka = KafkaServer::start_release("3.7.2", &config).expect("Kafka starts");
    let cluster = Fixture(kafka.bootstrap());
    let (orders, stock) = (cluster.topic("orders", 1), cluster.topic("stock", 1));
    let shop = cluster.begin("shop", &orders);
    cluster.write("ghost", cluster.init("ghost"), &stock);
    cluster.begin("stuck", &stock);

    assert_eq!(
        cluster.expect(0, "list")["transactions"][0]["transactional_id"],
        "shop"
    );
    assert_eq!(cluster.expect(0, "describe shop")["state"], "Ongoing");
    assert_eq!(cluster.expect(0, "abort stuck")["outcome"], "aborted");
    assert_eq!(
        cluster.expect(0, ABORT)["hanging"][0]["transactional_id"],
        "ghost"
    );
    assert_eq!(cluster.markers(&stock), [false, false]);
    assert_eq!(
        cluster.expect(0, "audit stock")["partitions"][0]["transactions"],
        2
    );

    // The producer may still write, but ListTransactions omits its ID.
    let (transactional_id, write, describe, deny, allow) = (5, 4, 8, 2, 3);
    let acls = [(write, allow), (describe, deny)].map(|(operation, permission)| {
        AclCreation::default()
            .with_resource_type(transactional_id)
            .with_resource_name("shop".into())
            .with_principal("User:*".into())
            .with_host("*".into())
            .with_operation(operation)
            .with_permission_type(permission)
    });
    cluster.send(1, &CreateAclsRequest::default().with_creations(acls.into()));
    eventually(|| (cluster.txn("describe shop").0 == 2).then_some(()));
    let hidden = cluster.expect(2, ABORT);
    assert!(
        hidden["inconclusive"][0]["reason"]
            .to_string()
            .contains("ACLs"),
        "{hidden}"
    );
    // FindCoordinator needs the denied permission too.
    let ended = cluster
        .connect()
        .end_txn(3, "shop", shop, TransactionResult::Commit);
    assert_eq!(ended.expect("a response").error.0, 0);
    assert_eq!(cluster.markers(&orders), [true]);
}

#[test]
#[ignore = "starts two Kafka brokers"]
fn leaders_and_coordinators_may_move_or_be_offline() {
    let properties = [NO_VERIFICATION, ("broker.session.timeout.ms", "30000")];
    let config = with(KafkaConfig::two_brokers(2), &properties);
    let mut kafka = KafkaServer::start(&config).expect("Kafka starts");
    let cluster = Fixture(kafka.bootstrap());
    eventually(|| cluster.connect().brokers().ok().filter(|it| it.len() == 2));
    let (orders, stock) = (cluster.topic("orders", 1), cluster.topic("stock", 1));
    let shop = cluster.begin("shop", &orders);
    let log = TopicPartition::new("__transaction_state", partition_for("shop", LOG_PARTITIONS));
    cluster.write("expired", Producer { id: 4711, epoch: 0 }, &stock);

    thread::scope(|scope| {
        let mover = scope.spawn(|| {
            for broker in [2, 1, 2, 1] {
                for partition in [&stock, &orders, &log] {
                    reassign(cluster, partition, broker);
                }
            }
        });
        while !mover.is_finished() {
            cluster.expect(0, ABORT);
            let listed = cluster.expect(0, "list --timeout 2m");
            assert_eq!(listed["transactions"][0]["transactional_id"], "shop");
            cluster.expect(0, "describe shop --timeout 2m");
            cluster.expect(0, "audit orders stock --timeout 2m");
        }
    });
    assert_eq!(cluster.markers(&stock), [false]);

    reassign(cluster, &log, 2);
    kafka.stop(2).expect("broker 2 runs");
    let offline = cluster.expect(2, "hanging --abort --min-age 0 --timeout 1s");
    assert_eq!(offline["inconclusive"][0]["producer_id"], shop.id);
    cluster.expect(3, "list --timeout 1s");
    thread::scope(|scope| {
        // This one starts while the coordinator is offline, and succeeds by retrying.
        scope.spawn(|| cluster.expect(0, ABORT));
        kafka.restart(2).expect("broker 2 starts");
    });
    cluster.commit("shop", shop);
    assert_eq!(cluster.markers(&orders), [true]);
}
