//! Compares every record that a lagging consumer receives. The simulator has no socket, so it never reaches `sendfile`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use fencepost::batch::scan;
use fencepost_broker::test_support::requests;
use fencepost_conformance::suite::wire::{ClientConfig, Connection, Endpoint};
use fencepost_tests::cluster::TIMEOUT;
use fencepost_tests::port::free_address;
use fencepost_tests::program::program;
use fencepost_tests::serve::restartable;

use super::durability::has_strace;
use crate::cluster::security::store;
use crate::txn::fixture::{Fixture, eventually};

/// The largest value of each partition.
const VALUE_BYTES: [usize; 3] = [20_000, 150_000, 900_000];
const BACKLOG_BYTES: usize = 4 << 20;

#[test]
fn a_backlog_arrives_unchanged_through_sendfile_and_through_tls() {
    if !has_strace() {
        return;
    }
    let mut broker = restartable(&["--set", "fsync=never", "--set", "log.segment.bytes=1500000"]);
    let (client, mut random) = (Fixture(broker.address()), fastrand::Rng::with_seed(1));
    client.topic("t", 3);
    let mut written = [const { Vec::new() }; 3];
    for (partition, values) in written.iter_mut().enumerate() {
        for offset in 0..2 * BACKLOG_BYTES / VALUE_BYTES[partition] {
            let word = format!("{partition}:{offset} ");
            let value = word.repeat(random.usize(..VALUE_BYTES[partition]) / word.len());
            client.send(9, &requests::produce_value("t", partition as i32, &value));
            values.push(value);
        }
    }
    // After a restart, the batches are only in segments.
    broker.stop().unwrap();
    let trace = tempfile::NamedTempFile::new().unwrap();
    let secured = free_address();
    let settings = [
        format!("listeners=PLAINTEXT://{},SSL://{secured}", client.0),
        format!("ssl.keystore.location={}", store("server-keystore.pem")),
    ];
    let mut traced = Command::new("strace")
        .args(["-D", "-f", "-qq", "-z", "-e", "trace=sendfile", "-o"])
        .args([trace.path(), program()])
        .args(["serve", "--orders", "--data-dir"])
        .arg(broker.data())
        .args(settings.iter().flat_map(|setting| ["--set", setting]))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let mut output = BufReader::new(traced.stdout.take().unwrap()).lines();
    assert!(output.next().unwrap().unwrap().starts_with("ready"));
    let calls = || {
        fs::read_to_string(trace.path())
            .unwrap()
            .matches("sendfile(")
            .count()
    };
    let properties = format!("security.protocol=SSL\nssl.ca.location={}", store("ca.pem"));
    let config = ClientConfig::parse(properties.as_bytes()).unwrap();
    let endpoint = Endpoint::new("127.0.0.1", secured.port(), &config);
    for limit in [300_000, 50 << 20] {
        let connection = Connection::connect(&endpoint, TIMEOUT).unwrap();
        consume(connection, &written, limit, &mut random);
    }
    assert_eq!(calls(), 0, "records bypass TLS");
    // A broker that is short of CPU time sends from memory instead.
    eventually(|| {
        for limit in [100_000, 300_000, 1 << 20, 50 << 20] {
            consume(client.connect(), &written, limit, &mut random);
        }
        (calls() >= 20).then_some(())
    });
    traced.kill().unwrap();
    traced.wait().unwrap();
}

fn consume(
    mut connection: Connection,
    written: &[Vec<String>; 3],
    limit: i32,
    random: &mut fastrand::Rng,
) {
    let mut next = [(); 3].map(|()| random.usize(..3));
    while next != written.each_ref().map(Vec::len) {
        let mut request =
            requests::fetch("t", 0..3, 0).with_max_bytes(random.i32(limit..4 * limit));
        for (partition, offset) in request.topics[0].partitions.iter_mut().zip(next) {
            partition.fetch_offset = offset as i64;
            partition.partition_max_bytes = random.i32(limit / 2..limit);
        }
        let before = next;
        let response = connection.call_unvalidated(12, &request).unwrap();
        for partition in &response.responses[0].partitions {
            let index = partition.partition_index as usize;
            let bytes = partition.records.clone().unwrap_or_default();
            let found = scan(bytes.clone());
            assert_eq!((partition.error_code, found.valid_bytes), (0, bytes.len()));
            for record in found
                .batches
                .iter()
                .flat_map(|batch| batch.records().unwrap())
            {
                let record = record.unwrap();
                assert_eq!(record.offset.get(), next[index] as i64);
                assert!(
                    record.value == Some(written[index][next[index]].as_bytes()),
                    "{index}:{}",
                    next[index]
                );
                next[index] += 1;
            }
        }
        assert_ne!(next, before);
    }
}
