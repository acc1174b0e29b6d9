//! Reproduces the defects of librdkafka's abort that the model finds with `client librdkafka`. Only a proxy is needed.

use crate::support::{fencepost, json};
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::sync::{Arc, Mutex, mpsc};
use std::thread::sleep;
use std::time::Duration;

use fencepost_tests::clients::{Broker, CallError, Client, Remote};
use fencepost_tests::cluster::{TIMEOUT, eventually};
use fencepost_tests::cpu;
use fencepost_tests::program::program;
use fencepost_tests::serve::Serve;
use kafka_protocol::messages::ApiKey;

use super::{proxy, start};

use crate::trial::{PARTITIONS, installed, read_committed};
use crate::txn::fixture::Fixture;

const TOPIC: &str = "orders";
const NO_FENCE: &str = "--set=transaction.connection.fence.enable=false";

/// A producer whose connection can break at one kind of request.
struct Application {
    client: &'static Client,
    proxy: SocketAddr,
    producer: Remote,
    breaks: Arc<AtomicBool>,
    /// The request at which it broke.
    has_broken: mpsc::Receiver<proxy::Request>,
    /// Requests that reach the broker just before the next Produce.
    late: mpsc::Sender<proxy::Request>,
}

/// What the broken connection loses.
#[derive(Clone, Copy)]
enum Lost {
    Request(ApiKey),
    Response(ApiKey),
}

impl Application {
    fn start(broker: SocketAddr, lost: Lost) -> Option<Self> {
        let client = installed(&["confluent-kafka"]).pop()?;
        Fixture(broker).topic(TOPIC, 2);
        let breaks = Arc::new(AtomicBool::new(false));
        let (sender, has_broken) = mpsc::channel();
        let (late, delayed) = mpsc::channel::<proxy::Request>();
        let delayed = Mutex::new(delayed);
        let proxy = proxy::start(broker, {
            let breaks = Arc::clone(&breaks);
            move |request| {
                if request.api == ApiKey::Produce
                    && let Ok(delayed) = delayed.lock().unwrap().try_recv()
                {
                    delayed.forward()?;
                }
                let (Lost::Request(api) | Lost::Response(api)) = lost;
                if request.api != api || !breaks.load(SeqCst) {
                    return request.forward();
                }
                if let Lost::Response(_) = lost {
                    request.forward()?;
                }
                sender
                    .send(request)
                    .map_err(|_| io::ErrorKind::BrokenPipe)?;
                Err(io::ErrorKind::ConnectionReset.into())
            }
        });
        let producer = client.producer(&proxy.to_string(), "shop").unwrap();
        Some(Self {
            client,
            proxy,
            producer,
            breaks,
            has_broken,
            late,
        })
    }

    fn commit(&mut self, values: &[u64]) -> Result<(), CallError> {
        self.producer.call("begin")?;
        for value in values {
            self.producer.call(&format!("send {TOPIC} 0 {value}"))?;
        }
        self.producer.call("commit")
    }

    /// Sends the value 1, aborts once the connection has broken, and returns the request at which it broke. A failed producer is replaced.
    fn abort_after_disconnect(&mut self) -> Result<proxy::Request, CallError> {
        while self.has_broken.try_recv().is_ok() {}
        self.breaks.store(true, SeqCst);
        self.producer.call("begin").unwrap();
        self.producer.call(&format!("send {TOPIC} 0 1")).unwrap();
        let request = self.has_broken.recv_timeout(TIMEOUT).unwrap();
        // The abort must fall into the client's backoff of 100 ms. Before that, it waits for the batch until it times out.
        sleep(Duration::from_millis(40));
        let result = self.producer.call("abort");
        self.breaks.store(false, SeqCst);
        if result.is_err() {
            let proxy = self.proxy.to_string();
            self.producer = self.client.producer(&proxy, "shop").unwrap();
        }
        result.map(|()| request)
    }
}

fn committed(broker: SocketAddr) -> Vec<u64> {
    let records = read_committed(&[broker], TOPIC, PARTITIONS)
        .into_values()
        .flatten();
    records.map(|(_, value)| value).collect()
}

/// Whether the model's counterexample of a defect occurs on the broker.
fn replayed(defect: &str, broker: SocketAddr) -> String {
    let address = broker.to_string();
    let report = json(&fencepost(&[
        "replay",
        defect,
        "--bootstrap",
        &address,
        "--json",
    ]));
    report["violation"].as_str().expect(defect).to_owned()
}

#[test]
#[ignore = "nightly"]
fn kafka_loses_the_commit_after_an_abort_that_follows_a_lost_response() {
    let _cores = cpu::reserve(1);
    let Some(kafka) = start(Broker::Kafka) else {
        return;
    };
    let Some(mut application) = Application::start(kafka.address, Lost::Response(ApiKey::Produce))
    else {
        return;
    };
    application.commit(&[0]).unwrap();
    eventually(|| {
        Ok(application
            .abort_after_disconnect()
            .map_err(|error| format!("{error:?}"))?)
    });
    application.commit(&[2]).unwrap();
    application.commit(&[3]).unwrap();
    assert_eq!(committed(kafka.address), [0, 3]);
    for defect in [
        "reused-sequence",
        "early-abort",
        "abandoned-write",
        "stuck-abort",
    ] {
        assert_ne!(replayed(defect, kafka.address), "did_not_occur", "{defect}");
    }
}

/// A rejection that arrives during the next abort would block that abort until it times out.
#[test]
fn the_producer_bumps_its_epoch_at_each_abort_and_has_no_write_rejected() {
    let _cores = cpu::reserve(1);
    let Some(client) = installed(&["confluent-kafka"]).pop() else {
        return;
    };
    let ours = Serve::start(program(), &[]).unwrap();
    Fixture(ours.address()).topic(TOPIC, 2);
    let requests = Arc::new(Mutex::new(Vec::new()));
    let proxy = proxy::start(ours.address(), {
        let requests = Arc::clone(&requests);
        move |request| {
            requests.lock().unwrap().push(request.api);
            request.forward()
        }
    });
    let mut producer = client.producer(&proxy.to_string(), "shop").unwrap();
    let ends = ["abort", "abort", "commit", "abort", "commit"];
    let count = |api| {
        requests
            .lock()
            .unwrap()
            .iter()
            .filter(|it| **it == api)
            .count()
    };
    let initializations = count(ApiKey::InitProducerId);
    for (value, end) in ends.into_iter().enumerate() {
        for call in ["begin", &format!("send {TOPIC} 0 {value}"), "flush", end] {
            producer.call(call).unwrap();
        }
    }
    assert_eq!(count(ApiKey::Produce), ends.len());
    assert!(count(ApiKey::InitProducerId) >= initializations + 3);
    assert_eq!(committed(ours.address()), [2, 4]);
}

/// The connection fence is off, because with it the producer would bump its epoch.
#[test]
fn our_broker_fails_that_commit_and_the_producer_continues() {
    let _cores = cpu::reserve(1);
    let ours = Serve::start(program(), &[NO_FENCE]).unwrap();
    let Some(mut application) = Application::start(ours.address(), Lost::Response(ApiKey::Produce))
    else {
        return;
    };
    let mut expected = Vec::new();
    // The next batch has as many records as the aborted one, or more.
    for values in [&[2][..], &[2, 3]] {
        let error = eventually(|| {
            application
                .abort_after_disconnect()
                .map_err(|error| format!("{error:?}"))?;
            let Err(error) = application.commit(values) else {
                expected.extend(values);
                return Err("every commit succeeds".into());
            };
            Ok(format!("{error:?}"))
        });
        assert!(error.contains("UNKNOWN_PRODUCER_ID"), "{error}");
        application.producer.call("abort").unwrap();
        application.commit(&[4]).unwrap();
        expected.push(4);
    }
    assert_eq!(committed(ours.address()), expected);
    assert_eq!(replayed("reused-sequence", ours.address()), "did_not_occur");
}

/// The connection fence is off, because it would stop that batch.
#[test]
fn our_broker_does_not_commit_a_delayed_batch_in_place_of_the_next_one() {
    let _cores = cpu::reserve(1);
    let ours = Serve::start(program(), &[NO_FENCE]).unwrap();
    let lost = Lost::Request(ApiKey::Produce);
    let Some(mut application) = Application::start(ours.address(), lost) else {
        return;
    };
    let mut expected = Vec::new();
    let error = eventually(|| {
        let delayed = application
            .abort_after_disconnect()
            .map_err(|error| format!("{error:?}"))?;
        application.late.send(delayed).unwrap();
        let Err(error) = application.commit(&[2]) else {
            // The abort has waited for the batch, and bumped the epoch.
            expected.push(2);
            assert_eq!(committed(ours.address()), expected);
            return Err("every commit succeeds".into());
        };
        Ok(format!("{error:?}"))
    });
    assert!(error.contains("UNKNOWN_PRODUCER_ID"), "{error}");
    application.producer.call("abort").unwrap();
    application.commit(&[3]).unwrap();
    expected.push(3);
    assert_eq!(committed(ours.address()), expected);
}

fn an_early_abort_is_fatal(broker: Broker) {
    let _cores = cpu::reserve(1);
    let Some(broker) = start(broker) else { return };
    let lost = Lost::Request(ApiKey::AddPartitionsToTxn);
    let Some(mut application) = Application::start(broker.address, lost) else {
        return;
    };
    application.commit(&[0]).unwrap();
    let error = format!("{:?}", application.abort_after_disconnect().err());
    assert!(
        error.contains("FATAL") && error.contains("INVALID_TXN_STATE"),
        "{error}"
    );
    application.commit(&[2]).unwrap();
    assert_eq!(committed(broker.address), [0, 2]);
}

#[test]
fn an_abort_before_the_first_partition_is_added_is_fatal() {
    an_early_abort_is_fatal(Broker::Ours);
}

#[test]
#[ignore = "nightly"]
fn that_abort_is_fatal_on_kafka_too() {
    an_early_abort_is_fatal(Broker::Kafka);
}
