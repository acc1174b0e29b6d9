//! A client that reuses the sequence numbers of an aborted batch gets UNKNOWN_PRODUCER_ID, and no commit of its is lost.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};

use fencepost_conformance::suite::wire::Connection;
use fencepost_tests::clients::{CallError, Client, Remote, concurrently};
use fencepost_tests::cluster::TIMEOUT;
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::serve::Serve;
use kafka_protocol::messages::ApiKey;

use super::proxy::{self, Request};
use crate::trial::{PARTITIONS, installed, read_committed};

const TOPIC: &str = "orders";

fn broker() -> Serve {
    let settings = [
        "--set=fsync=never",
        "--set=num.partitions=2",
        "--set=transaction.version=1",
    ];
    let broker = Serve::start(program(), &settings).unwrap();
    let mut connection = Connection::open(broker.address(), TIMEOUT).unwrap();
    connection.ask_for_topic(TOPIC).unwrap();
    broker
}

fn commit(producer: &mut Remote, values: &[u64]) -> Result<(), CallError> {
    producer.call("begin")?;
    for value in values {
        producer.call(&format!("send {TOPIC} 0 {value}"))?;
    }
    producer.call("commit")
}

fn committed(broker: &Serve) -> Vec<u64> {
    let records = read_committed(&[broker.address()], TOPIC, PARTITIONS)
        .into_values()
        .flatten();
    records.map(|(_, value)| value).collect()
}

/// Gives the request's only batch the sequence number 0.
fn restart_sequence(request: &mut Request) {
    const MAGIC: usize = 16;
    const CRC: std::ops::Range<usize> = 17..21;
    const SEQUENCE: std::ops::Range<usize> = 53..57;
    let frame = &mut request.frame;
    for start in 0..frame.len() - SEQUENCE.end {
        let length = u32::from_be_bytes(frame[start + 8..][..4].try_into().unwrap()) as usize;
        let Some(batch) = frame.get_mut(start..start + 12 + length) else {
            continue;
        };
        if batch.len() > SEQUENCE.end && batch[..8] == [0; 8] && batch[MAGIC] == 2 {
            batch[SEQUENCE].fill(0);
            let crc = crc32c::crc32c(&batch[CRC.end..]);
            return batch[CRC].copy_from_slice(&crc.to_be_bytes());
        }
    }
    panic!("the request has no batch");
}

/// Returns whether the producer can abort and continue after the error. Otherwise a new one must.
fn continues_after_the_error(client: &Client) -> bool {
    let broker = broker();
    let reuses = Arc::new(AtomicBool::new(false));
    let proxy = proxy::start(broker.address(), {
        let reuses = Arc::clone(&reuses);
        move |mut request| {
            if request.api == ApiKey::Produce && reuses.load(SeqCst) {
                restart_sequence(&mut request);
            }
            request.forward()
        }
    });
    let start = || client.producer(&proxy.to_string(), "shop").unwrap();
    let mut producer = start();
    commit(&mut producer, &[0]).unwrap();
    reuses.store(true, SeqCst);
    let error = commit(&mut producer, &[1]);
    reuses.store(false, SeqCst);
    let recovery = producer
        .call("abort")
        .and_then(|()| commit(&mut producer, &[2]));
    println!("{}: {error:?}, then {recovery:?}", client.name);
    assert!(
        matches!(error, Err(CallError::Failed(_))),
        "{}",
        client.name
    );
    if recovery.is_err() {
        commit(&mut start(), &[2]).unwrap();
    }
    assert_eq!(committed(&broker), [0, 2], "{}", client.name);
    recovery.is_ok()
}

#[test]
#[ignore = "nightly"]
fn every_client_reports_a_reused_sequence_and_commits_nothing_of_its_transaction() {
    let _cores = cpu::reserve(1);
    let clients = installed(&[""]);
    let results = concurrently(&clients, 3, continues_after_the_error);
    // The manual names these. The application must replace any other client's producer.
    let bumping = ["confluent-kafka", "franz-go", "krafka", "sarama"];
    for (client, continues) in clients.iter().zip(results) {
        let must_continue = bumping.iter().any(|name| client.name.starts_with(name));
        assert!(continues || !must_continue, "{}", client.name);
    }
}
