//! Unmodified clients run transactions on our broker. `.ci/nightly kafka-clients` validates the test programs on Apache Kafka.
//!
//! A client whose runtime is absent is reported as `SKIPPED`; with `FENCEPOST_REQUIRE_ALL=1` that fails.

mod late_requests;
mod librdkafka_aborts;
mod proxy;
mod rejections;
mod reused_sequences;

use std::time::Duration;

use fencepost_conformance::suite::kafka_server::StartError;
use fencepost_conformance::suite::wire::Connection;
use fencepost_tests::clients::{
    Broker, CLIENTS, Gap, KNOWN_GAPS, Missing, Outcome, Row, Running, STEPS, concurrently,
    early_commit, markdown, run, unexpected,
};
use fencepost_tests::cpu;
use fencepost_tests::program::{program, root};
use fencepost_tests::serve::Serve;
use fencepost_tests::setup::skip;
use kafka_protocol::messages::ListGroupsRequest;
use kafka_protocol::protocol::StrBytes;

fn start(broker: Broker) -> Option<Running> {
    match broker.start() {
        Ok(running) => Some(running),
        Err(StartError::Missing(what)) => {
            skip("Apache Kafka", &what);
            None
        }
        Err(problem) => panic!("{problem}"),
    }
}

fn rows(broker: &Running) -> Vec<Row> {
    let clients: Vec<_> = CLIENTS.iter().collect();
    let rows = run(&clients, broker.address).into_iter().zip(clients);
    let rows = rows.filter_map(|(row, client)| match row {
        Ok(row) => Some(row),
        Err(Missing(what)) => {
            skip(client.name, &what);
            None
        }
    });
    rows.collect()
}

fn every_step_is_as_known(broker: Broker, gaps: &[Gap]) {
    // Three programs run at a time, and one step has a transaction timeout of a second.
    let _cores = cpu::reserve(2);
    let Some(running) = start(broker) else { return };
    let rows = rows(&running);
    let unexpected = unexpected(&rows, gaps);
    assert!(
        unexpected.is_empty(),
        "{}\n\n{}",
        unexpected.join("\n"),
        markdown(&rows)
    );
    let step = STEPS.iter().position(|step| *step == "kip-848");
    let step = step.expect("there is such a step");
    let passed = rows.iter().map(|row| &row.outcomes[step]);
    let passed = passed.filter(|outcome| **outcome == Outcome::Passed);
    // A client may silently fall back to the classic protocol.
    assert_eq!(passed.count(), groups_of_kip_848(&running).len());
}

fn groups_of_kip_848(broker: &Running) -> Vec<String> {
    let within = Duration::from_secs(10);
    let mut connection = Connection::open(broker.address, within).expect("the broker still runs");
    let of_the_type = vec![StrBytes::from_static_str("consumer")];
    let request = ListGroupsRequest::default().with_types_filter(of_the_type);
    let answer = connection.call(5, &request).expect("a ListGroups response");
    let groups = answer.groups.into_iter();
    groups.map(|group| group.group_id.to_string()).collect()
}

#[test]
#[ignore = "nightly"]
fn every_program_passes_on_apache_kafka() {
    every_step_is_as_known(Broker::Kafka, &[]);
    java_program_passes(Broker::Kafka, "tutorial");
    java_program_passes(Broker::Kafka, "migration");
    early_commit_fails(Broker::Kafka);
}

#[test]
fn our_own_broker_serves_unmodified_clients() {
    every_step_is_as_known(Broker::Ours, KNOWN_GAPS);
}

/// The version decides which theorems apply. TV2 shows in the epoch: the step's two commits each bump it.
#[test]
#[ignore = "long"]
fn the_manual_lists_each_clients_transaction_version() {
    let _cores = cpu::reserve(1);
    let page = std::fs::read_to_string(root().join("docs/reference/compatibility.md")).unwrap();
    concurrently(&CLIENTS.each_ref(), 3, |client| {
        let broker = Broker::Ours.start().unwrap();
        match client.run(broker.address, &["commit"]) {
            Ok(outcomes) => assert_eq!(outcomes, [Outcome::Passed], "{}", client.name),
            Err(Missing(what)) => return skip(client.name, &what),
        }
        let mut connection = Connection::open(broker.address, Duration::from_secs(60)).unwrap();
        let (_, listed) = connection.list_transactions(&[], &[], -1).unwrap();
        let transaction = connection
            .describe_transaction(&listed[0].transactional_id)
            .unwrap();
        let version = match transaction.producer.epoch {
            0 => "| TV1 |",
            2 => "| TV2 |",
            epoch => panic!("{} ends at epoch {epoch}", client.name),
        };
        let row = page.lines().find(|line| line.contains(client.name));
        assert!(
            row.is_some_and(|row| row.contains(version)),
            "{} {version}",
            client.name
        );
    });
}

/// The broker has no other listener, and authorizes only this user.
#[test]
#[ignore = "long"]
fn every_client_commits_over_sasl_ssl() {
    let _cores = cpu::reserve(1);
    let stores = root().join("impl/tls/tests/stores").display().to_string();
    let settings = [
        "listeners=SASL_SSL://127.0.0.1:0",
        &format!("ssl.keystore.location={stores}/server-keystore.pem"),
        "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
        "listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=secret;",
        "sasl.scram.initial.credentials=SCRAM-SHA-256=[name=alice,password=secret],SCRAM-SHA-512=[name=alice,password=secret]",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:alice",
    ];
    let broker = Serve::start(program(), settings.map(|it| ["--set", it]).as_flattened()).unwrap();
    let bootstrap = format!("localhost:{},{}", broker.address().port(), broker.address());
    let failures = concurrently(&CLIENTS.each_ref(), 3, |client| {
        let mut failures = Vec::new();
        for mechanism in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] {
            let environment = [
                ("TEST_SASL_MECHANISM", mechanism),
                ("TEST_SASL_USERNAME", "alice"),
                ("TEST_SASL_PASSWORD", "secret"),
                ("TEST_SSL_CA", &format!("{stores}/ca.pem")),
            ];
            match client.run_with(&bootstrap, &environment, &["commit"]) {
                Ok(outcomes) if outcomes == [Outcome::Passed] => {}
                Ok(outcomes) => failures.push((client.name, mechanism, outcomes)),
                Err(Missing(what)) => skip(client.name, &what),
            }
        }
        failures
    });
    let failures = failures.concat();
    assert!(failures.is_empty(), "{failures:#?}");
}

fn java_program_passes(broker: Broker, step: &str) {
    let _cores = cpu::reserve(1);
    let Some(running) = start(broker) else { return };
    match CLIENTS[0].run(running.address, &[step]) {
        Ok(outcomes) => assert_eq!(outcomes, [Outcome::Passed], "{step} on {broker:?}"),
        Err(Missing(what)) => skip(step, &what),
    }
}

#[test]
fn the_tutorials_producer_commits_to_both_topics() {
    java_program_passes(Broker::Ours, "tutorial");
}

/// Classic and KIP-848 members replace each other in a running group, and each record is copied exactly once.
#[test]
fn a_running_group_migrates_between_classic_and_kip_848() {
    java_program_passes(Broker::Ours, "migration");
}

fn early_commit_fails(broker: Broker) {
    let _cores = cpu::reserve(1);
    let Some(running) = start(broker) else { return };
    match early_commit(running.address) {
        Ok(outcome) => assert_eq!(outcome, "InvalidTxnStateException", "{broker:?}"),
        Err(Missing(what)) => skip("the producer's early commit", &what),
    }
}

/// A client bug (docs/results/kafka-violations.md), which a broker cannot distinguish from an empty commit. A fixed client would commit here.
#[test]
#[ignore = "nightly"]
fn kafkas_producer_may_end_a_transaction_before_it_writes_to_it() {
    early_commit_fails(Broker::Ours);
}
