//! Scrapes a running broker as Prometheus does.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};

use kafka_protocol::messages::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use kafka_protocol::messages::{GroupId, OffsetCommitRequest, TopicName};

use crate::testing::connection::Connection;
use crate::testing::{Error, Producer};
use crate::{Broker, Settings};
use fencepost::types::TransactionVersion;

fn get(address: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("the broker listens");
    write!(stream, "{request} HTTP/1.1\r\nHost: {address}\r\n\r\n").expect("a request");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    response
}

/// Every series with its value. Each line must be valid in the text format.
fn scrape(address: SocketAddr) -> BTreeMap<String, f64> {
    let response = get(address, "GET /metrics");
    let (head, body) = response.split_once("\r\n\r\n").expect("a head");
    assert!(head.starts_with("HTTP/1.1 200 OK\r\n"), "{head}");
    assert!(
        head.contains("content-type: text/plain; version=0.0.4"),
        "{head}"
    );
    assert!(body.ends_with('\n'));
    let (mut found, mut kinds) = (BTreeMap::new(), BTreeMap::new());
    for line in body.lines() {
        if let Some(comment) = line.strip_prefix("# ") {
            let words: Vec<&str> = comment.splitn(3, ' ').collect();
            match words[..] {
                ["HELP", name, help] => assert!(is_name(name) && !help.is_empty(), "{line}"),
                ["TYPE", name, kind] => {
                    assert!(matches!(kind, "counter" | "gauge" | "histogram"), "{line}");
                    assert_eq!(kinds.insert(name.to_owned(), kind), None, "{line}");
                }
                _ => panic!("{line}"),
            }
            continue;
        }
        let (series, number) = line.rsplit_once(' ').expect("a number");
        let (name, labels) = match series.split_once('{') {
            Some((name, labels)) => (name, labels.strip_suffix('}').expect("an end")),
            None => (series, ""),
        };
        assert!(is_name(name) && labels_are_well_formed(labels), "{line}");
        let parts = ["_bucket", "_sum", "_count"];
        let family = parts.iter().find_map(|part| name.strip_suffix(part));
        let family = family.filter(|it| kinds.get(*it) == Some(&"histogram"));
        assert!(kinds.contains_key(family.unwrap_or(name)), "{line}");
        let number = number.parse().expect("a number");
        assert_eq!(found.insert(series.to_owned(), number), None, "{line}");
    }
    found
}

fn is_name(text: &str) -> bool {
    let is_letter = |it: char| it.is_ascii_alphabetic() || matches!(it, '_' | ':');
    text.starts_with(is_letter) && text.chars().all(|it| is_letter(it) || it.is_ascii_digit())
}

/// `a="b",c="d"`, where no value has a quote: topics have none.
fn labels_are_well_formed(text: &str) -> bool {
    let mut labels = text
        .split_terminator(',')
        .map(|label| label.split_once('='));
    labels.all(|label| {
        label.is_some_and(|(key, value)| {
            let inner = value.strip_prefix('"').and_then(|it| it.strip_suffix('"'));
            is_name(key) && inner.is_some_and(|it| !it.contains(['"', '\\', '\n']))
        })
    })
}

/// Metadata v4 for one topic, which auto-creates it.
const ORDERS: &[u8] = b"\0\0\0\x17\0\x03\0\x04\0\0\0\x01\xff\xff\0\0\0\x01\0\x06orders\x01";

fn create_orders(address: SocketAddr) -> std::io::Result<()> {
    let mut stream = TcpStream::connect(address)?;
    stream.write_all(ORDERS)?;
    stream.read_exact(&mut [0; 8])
}

#[test]
fn metrics_reflect_a_transaction() -> Result<(), Error> {
    let folder = tempfile::tempdir()?;
    let mut settings = Settings::default();
    for (key, value) in [("listeners", "127.0.0.1:0"), ("metrics.listener", "0")] {
        assert_eq!(settings.set(key, value, "a test"), Ok(()));
    }
    settings.data_dir = Some(folder.path().to_owned());
    let broker = Broker::start(&settings).expect("a broker");
    let address = broker.metrics().expect("it listens for this");
    let number = |all: &BTreeMap<String, f64>, series: &str| match all.get(series) {
        Some(number) => *number,
        None => panic!("no {series} in {all:#?}"),
    };
    let lag = r#"kafka_cluster_partition_last_stable_offset_lag{topic="orders",partition="0"}"#;

    create_orders(broker.address())?;
    let mut producer = Producer::connect(broker.address(), TransactionVersion::V2, "shop")?;
    producer.begin()?;
    producer.send("orders", 0, "one")?;
    producer.send("orders", 0, "two")?;
    let open = scrape(address);
    assert_eq!(number(&open, "fencepost_open_transactions"), 1.0);
    assert_eq!(number(&open, lag), 2.0);
    let ids = |name| format!(r#"fencepost_client_state_{name}{{kind="transactional_ids"}}"#);
    assert_eq!(number(&open, &ids("bytes")), 846.0, "an ID and a partition");
    assert_eq!(number(&open, &ids("capacity_bytes")), f64::from(384 << 20));
    assert_eq!(number(&open, "kafka_controller_topics"), 1.0);
    assert!(number(&open, "kafka_network_connections") >= 1.0);
    assert!(number(&open, "kafka_log_flush_time_seconds_count") >= 2.0);
    assert!(number(&open, "fencepost_journal_flushes_total") >= 2.0);
    assert!(number(&open, "fencepost_journal_bytes") > 0.0);

    producer.commit()?;
    let done = scrape(address);
    assert_eq!(number(&done, "fencepost_open_transactions"), 0.0);
    assert!(!done.contains_key(lag), "nothing lags");
    let ended = r#"kafka_network_request_errors_total{request="EndTxn",error="NONE"}"#;
    assert_eq!(number(&done, ended), 1.0);
    let written = r#"kafka_network_request_errors_total{request="Produce",error="NONE"}"#;
    assert_eq!(number(&done, written), 2.0);
    let taken = r#"kafka_network_request_time_seconds_count{request="EndTxn"}"#;
    assert_eq!(number(&done, taken), 1.0);
    let stage = |name| {
        number(
            &done,
            &format!(r#"fencepost_stage_time_seconds_sum{{stage="{name}"}}"#),
        )
    };
    assert!(
        ["queue", "handling", "disk"]
            .map(stage)
            .iter()
            .all(|sum| *sum > 0.0)
    );
    assert_eq!(["quorum", "shard"].map(stage), [0.0; 2]);
    for series in [
        "kafka_network_incoming_bytes_total",
        "kafka_network_outgoing_bytes_total",
    ] {
        assert!(number(&done, series) > number(&open, series), "{series}");
    }

    assert_eq!(
        number(&done, r#"fencepost_topic_end_offsets{topic="orders"}"#),
        3.0
    );
    assert!(done.contains_key(r#"fencepost_topic_size_bytes{topic="orders"}"#));
    let available = number(&done, "fencepost_disk_available_bytes");
    assert!(0.0 < available && available < number(&done, "fencepost_disk_total_bytes"));

    let partition = OffsetCommitRequestPartition::default().with_committed_offset(1);
    let topic = OffsetCommitRequestTopic::default()
        .with_name(TopicName("orders".into()))
        .with_partitions(vec![partition]);
    let request = OffsetCommitRequest::default()
        .with_group_id(GroupId("a\"b\nc".into()))
        .with_topics(vec![topic]);
    let response = Connection::open(broker.address())?.call(8, &request)?;
    assert_eq!(response.topics[0].partitions[0].error_code, 0);
    let page = get(address, "GET /metrics");
    assert!(
        page.contains(r#"fencepost_consumer_group_lag{group="a\"b\nc",topic="orders"} 2"#),
        "{page}"
    );

    for probe in ["GET /livez", "GET /readyz"] {
        assert!(get(address, probe).starts_with("HTTP/1.1 200 "));
    }
    assert!(get(address, "GET /").starts_with("HTTP/1.1 404 "));
    assert!(get(address, "POST /metrics").starts_with("HTTP/1.1 405 "));
    Ok(())
}

fn start() -> (Broker, SocketAddr) {
    let mut settings = Settings::default();
    for (key, value) in [("listeners", "127.0.0.1:0"), ("metrics.listener", "0")] {
        assert_eq!(settings.set(key, value, "a test"), Ok(()));
    }
    let broker = Broker::start(&settings).expect("a broker");
    let address = broker.metrics().expect("it listens for this");
    (broker, address)
}

#[test]
fn idle_and_slow_connections_delay_no_request() -> Result<(), Error> {
    let (_broker, address) = start();
    let mut idle = Vec::new();
    for start in ["", "GET /metr"].repeat(super::http::MAX_CONNECTIONS) {
        let mut stream = TcpStream::connect(address)?;
        stream.write_all(start.as_bytes())?;
        idle.push(stream);
    }
    for request in ["GET /livez", "GET /readyz", "GET /metrics"] {
        assert!(get(address, request).starts_with("HTTP/1.1 200 "));
    }
    assert_eq!(idle[0].read(&mut [0])?, 0, "the oldest is closed");
    // The requests did not wait for this one, which is still open.
    let mut recent = idle.swap_remove(idle.len() - 17);
    recent.write_all(b"ics HTTP/1.1\r\n\r\n")?;
    let mut status = [0; 12];
    recent.read_exact(&mut status)?;
    assert_eq!(&status, b"HTTP/1.1 200");
    Ok(())
}

#[test]
fn storage_errors_are_exported_before_the_first() {
    let (_broker, address) = start();
    let series =
        r#"kafka_network_request_errors_total{request="Produce",error="KAFKA_STORAGE_ERROR"}"#;
    assert_eq!(scrape(address).get(series), Some(&0.0));
}
