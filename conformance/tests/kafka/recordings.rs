//! The model accepts a recording of the Java producer and consumer on Apache Kafka.

use std::process::Command;

use fencepost_client::{Connection, ErrorCode, TopicSpec};
use fencepost_conformance::recording::{Event, Proxy, RecordedRequest, Validator};
use fencepost_conformance::suite::{Configuration, ManagedBroker};
use fencepost_harness::kafka_server::classpath;
use fencepost_spec::rules::ProtocolRules;
use fencepost_spec::types::TransactionVersion;

use crate::cluster::{Permit, started};
use crate::tape::Tape;

fn kafkas_own_clients(level: i16, version: TransactionVersion) {
    let _permit = Permit::wait();
    let Some(judge) = started(ManagedBroker::start(Configuration::OneNode, level)) else {
        return;
    };
    let mut wire = Connection::open(judge.bootstrap(), std::time::Duration::from_secs(10))
        .expect("a connection to Kafka");
    let topic = TopicSpec {
        replicas: vec![1, 1],
        ..TopicSpec::one_partition("recorded")
    };
    assert_eq!(wire.create_topic(&topic).expect("a topic"), ErrorCode::NONE);
    let tape = Tape::default();
    let loopback = ([127, 0, 0, 1], 0).into();
    let proxy = Proxy::start(loopback, judge.bootstrap(), Box::new(tape.clone())).expect("a port");
    let output = Command::new("java")
        .args(["-Xmx256m", "-XX:+UseSerialGC", "-cp"])
        .arg(classpath().expect("Kafka's classpath"))
        .arg(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/tests/kafka/Transactions.java"
        ))
        .arg(proxy.address().to_string())
        .args(["recorded", "20"])
        .output()
        .expect("java");
    let said = String::from_utf8_lossy(&output.stdout);
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{said}{complaint}");
    let events = tape.events();
    let mut validator = Validator::with_rules(ProtocolRules::kafka(version));
    for event in &events {
        if let Err(refusal) = validator.event(event) {
            let before = events.iter().take(refusal.event as usize);
            let story: Vec<String> = before.map(|it| format!("{it:?}")).collect();
            let tail = &story[story.len().saturating_sub(12)..];
            panic!(
                "transaction.version {level}: {refusal}\n{}",
                tail.join("\n")
            );
        }
    }
    let summary = validator.summary();
    println!("transaction.version {level}: {summary:?}");
    assert_eq!((summary.ids, summary.given_up), (2, 0), "{summary:?}");
    assert!(summary.judged > 200, "{summary:?}");
    assert!(summary.consumer_groups > 0, "{summary:?}");
    let asks_offsets = |event: &&Event| {
        matches!(
            event,
            Event::Asked {
                request: RecordedRequest::OffsetFetch {
                    require_stable: true,
                    ..
                },
                ..
            }
        )
    };
    assert!(events.iter().filter(asks_offsets).count() > 3);
}

#[test]
fn a_java_client_recording_validates_at_transaction_version_2() {
    kafkas_own_clients(2, TransactionVersion::Tv2);
}

#[test]
fn a_java_client_recording_validates_at_transaction_version_1() {
    kafkas_own_clients(1, TransactionVersion::Tv1);
}
