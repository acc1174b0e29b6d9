//! Delays one request of a client into its next transaction: the table in docs/internals/connection-fence.md.

use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use fencepost_tests::clients::{Broker, CLIENTS, Client, Missing, Outcome, SARAMA, concurrently};
use fencepost_tests::cpu;
use fencepost_tests::program::{program, root};
use fencepost_tests::serve::Serve;
use fencepost_tests::setup::skip;
use kafka_protocol::messages::{ApiKey, ProduceResponse};
use kafka_protocol::protocol::Decodable;

use super::proxy::{self, Request, i16_at};

/// Each kind of request, and a step that sends it in the first of several transactions.
const COLUMNS: [(ApiKey, &str); 6] = [
    (ApiKey::InitProducerId, "commit"),
    (ApiKey::AddPartitionsToTxn, "commit"),
    (ApiKey::Produce, "commit"),
    (ApiKey::AddOffsetsToTxn, "transform"),
    (ApiKey::TxnOffsetCommit, "transform"),
    (ApiKey::EndTxn, "abort"),
];

const FENCED: &str = "stopped";
const APPLIED: &str = "**applied**";

/// Holds the first request of one API, and disconnects its client. The request arrives just before the next transaction's EndTxn.
#[derive(Default)]
struct Delay {
    held: Option<Request>,
    has_transaction_ended: bool,
    /// What the broker did with the late request.
    result: Option<&'static str>,
}

impl Delay {
    fn intercept(&mut self, api: ApiKey, request: Request) -> io::Result<Vec<u8>> {
        let Some(held) = &self.held else {
            if request.api != api {
                return request.forward();
            }
            self.held = Some(request);
            return Err(io::ErrorKind::ConnectionReset.into());
        };
        if request.api != ApiKey::EndTxn || request.transactional_id != held.transactional_id {
            return request.forward();
        }
        if self.has_transaction_ended {
            self.result.get_or_insert_with(|| deliver(held));
        }
        let response = request.forward()?;
        // librdkafka 2 is told to bump its epoch after an abort that succeeded.
        const UNKNOWN_PRODUCER_ID: i16 = 59;
        self.has_transaction_ended |=
            matches!(error_code(&request, &response), 0 | UNKNOWN_PRODUCER_ID);
        Ok(response)
    }
}

fn deliver(late: &Request) -> &'static str {
    const CONCURRENT_TRANSACTIONS: i16 = 51;
    const COORDINATOR_LOAD_IN_PROGRESS: i16 = 14;
    let response = late.forward().expect("the connection is open");
    match (late.api, error_code(late, &response)) {
        (ApiKey::Produce, 0) => "duplicate",
        // The coordinator is aborting the open transaction.
        (ApiKey::InitProducerId, CONCURRENT_TRANSACTIONS) => "fences",
        (_, 0) => APPLIED,
        (_, COORDINATOR_LOAD_IN_PROGRESS) => FENCED,
        _ => "rejected",
    }
}

/// The error of the response, or of one of its partitions.
fn error_code(request: &Request, response: &[u8]) -> i16 {
    let version = i16_at(&request.frame, 2);
    // The size of an empty list of tagged fields.
    let tags = usize::from(request.api.response_header_version(version) == 1);
    let mut body = &response[4 + tags..];
    match request.api {
        ApiKey::Produce => {
            let response = ProduceResponse::decode(&mut body, version).unwrap();
            response.responses[0].partition_responses[0].error_code
        }
        // Only the tagged fields of the partition, the topic and the response follow it.
        ApiKey::AddPartitionsToTxn | ApiKey::TxnOffsetCommit => {
            i16_at(body, body.len() - 2 - 3 * tags)
        }
        // It follows the throttle time.
        _ => i16_at(body, 4),
    }
}

/// Returns the table's cell.
fn run(
    client: &Client,
    broker: SocketAddr,
    (api, step): (ApiKey, &str),
) -> Result<&'static str, Missing> {
    let delay = Arc::new(Mutex::new(Delay::default()));
    let shared = Arc::clone(&delay);
    let proxy = proxy::start(broker, move |request| {
        shared.lock().unwrap().intercept(api, request)
    });
    let outcome = client.run(proxy, &[step])?.remove(0);
    let delay = delay.lock().unwrap();
    println!("{}, {api:?}: {:?}, {outcome:?}", client.name, delay.result);
    Ok(match delay.result {
        Some(result @ (APPLIED | "fences")) => result,
        Some(result) if outcome == Outcome::Passed => result,
        Some(_) => "**step fails**",
        None if delay.held.is_some() => "no retry",
        None => "not sent",
    })
}

fn serve(arguments: &[&str]) -> Serve {
    // The proxy passes one request at a time, so with fsync a slow disk would not keep up with the input of `transform`.
    let common = [
        "--set=fsync=never",
        "--set=group.initial.rebalance.delay.ms=0",
    ];
    let arguments = [&common, arguments].concat();
    Serve::start(program(), &arguments).unwrap()
}

#[test]
fn the_fence_stops_the_late_requests_of_librdkafka_unless_it_is_disabled() {
    let _cores = cpu::reserve(1);
    let client = CLIENTS
        .iter()
        .find(|client| client.name.starts_with("confluent"))
        .unwrap();
    let fenced = serve(&[]);
    let unfenced = serve(&["--set=transaction.connection.fence.enable=false"]);
    let [init, add_partitions, .., end_txn] = COLUMNS;
    for (broker, column, expected) in [
        (&fenced, init, FENCED),
        (&fenced, add_partitions, FENCED),
        // The client has bumped its epoch at the abort, so the late EndTxn never reaches the fence.
        (&fenced, end_txn, "rejected"),
        (&unfenced, add_partitions, APPLIED),
    ] {
        match run(client, broker.address(), column) {
            Ok(cell) => assert_eq!(cell, expected, "{column:?}"),
            Err(Missing(what)) => return skip(client.name, &what),
        }
    }
}

#[test]
#[ignore = "nightly"]
fn the_manual_has_the_result_of_each_late_request_on_both_brokers() {
    let _cores = cpu::reserve(2);
    let Some(kafka) = super::start(Broker::Kafka) else {
        return;
    };
    let fencepost = serve(&[]);
    let brokers = [kafka.address, fencepost.address()];
    let clients = Vec::from_iter(CLIENTS.iter().chain([&SARAMA]));
    let rows = concurrently(&clients, 3, |client| {
        let cells = COLUMNS.map(|column| {
            let mut results = Vec::from(brokers.map(|broker| run(client, broker, column).unwrap()));
            results.dedup();
            results.join(" / ")
        });
        format!("| {} | {} |", client.name, cells.join(" | "))
    });
    let table = rows.join("\n");
    let page = std::fs::read_to_string(root().join("docs/internals/connection-fence.md")).unwrap();
    assert!(page.contains(&table), "the table is now:\n{table}");
}
