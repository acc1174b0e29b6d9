//! A raw transactional client, and the command under test, for any broker.

use std::net::SocketAddr;
use std::thread::sleep;
use std::time::{Duration, Instant};

use fencepost_conformance::suite::wire::{
    Batch, Connection, CoordinatorKey, ErrorCode, InitProducerId, IsolationLevel, Producer,
    TopicPartition, TopicSpec, TransactionResult,
};
use kafka_protocol::protocol::Request;
use serde_json::Value;

use crate::support::{code, fencepost, stderr};

const TIMEOUT: Duration = Duration::from_secs(120);
/// No test runs long enough for a transaction to time out.
const TRANSACTION_TIMEOUT_MS: i32 = 900_000;

/// Polls until `attempt` yields a value.
#[track_caller]
pub(crate) fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    while start.elapsed() < TIMEOUT {
        match attempt() {
            Some(value) => return value,
            None => sleep(Duration::from_millis(50)),
        }
    }
    panic!("no result within {TIMEOUT:?}");
}

pub(crate) fn ok(error: ErrorCode) -> Option<()> {
    (error == ErrorCode::NONE).then_some(())
}

/// A cluster, by its bootstrap address.
#[derive(Clone, Copy)]
pub(crate) struct Fixture(pub SocketAddr);

impl Fixture {
    /// The exit code and the JSON report of `fencepost txn ARGUMENTS`.
    pub(crate) fn txn(self, arguments: &str) -> (i32, Value) {
        let line = format!("txn {arguments} --json --bootstrap {}", self.0);
        let output = fencepost(&line.split(' ').collect::<Vec<_>>());
        let report = serde_json::from_slice(&output.stdout);
        (
            code(&output),
            report.unwrap_or_else(|_| stderr(&output).into()),
        )
    }

    #[track_caller]
    pub(crate) fn expect(self, exit: i32, arguments: &str) -> Value {
        let (actual, report) = self.txn(arguments);
        assert_eq!(actual, exit, "txn {arguments}: {report}");
        report
    }

    pub(crate) fn connect(self) -> Connection {
        Connection::open(self.0, TIMEOUT).expect("the broker listens")
    }

    pub(crate) fn send<R: Request>(self, version: i16, request: &R) -> R::Response {
        let response = self.connect().call_unvalidated(version, request);
        response.expect("a response")
    }

    pub(crate) fn broker(self, id: i32) -> Option<Connection> {
        let brokers = self.connect().brokers().ok()?;
        let port = brokers.iter().find(|it| it.id == id)?.port;
        Connection::open(SocketAddr::new(self.0.ip(), port), TIMEOUT).ok()
    }

    pub(crate) fn leader_id(self, at: &TopicPartition) -> Option<i32> {
        let (_, leaders) = self.connect().leaders(&at.topic).ok()?;
        Some(
            leaders
                .iter()
                .find(|it| it.partition == at.partition)?
                .leader,
        )
    }

    pub(crate) fn coordinator(self, id: &str) -> Option<Connection> {
        let found = self
            .connect()
            .find_coordinator(CoordinatorKey::Transaction(id));
        self.broker(found.ok()?.node_id)
    }

    /// Creates a topic on broker 1 whose records carry the current time. Returns its last partition.
    pub(crate) fn topic(self, name: &str, partitions: u16) -> TopicPartition {
        self.topic_on(name, &vec![1; partitions.into()]);
        TopicPartition::new(name, i32::from(partitions) - 1)
    }

    /// The same with a partition on each of these brokers. Returns all partitions.
    pub(crate) fn topic_on(self, name: &str, brokers: &[i32]) -> Vec<TopicPartition> {
        let topic = TopicSpec {
            name: name.to_owned(),
            replicas: brokers.to_vec(),
            configs: vec![("message.timestamp.type".into(), "LogAppendTime".into())],
        };
        // An attempt whose response was lost in an election may have created it.
        let exists = |error: &ErrorCode| matches!(&*error.name(), "NONE" | "TOPIC_ALREADY_EXISTS");
        eventually(|| self.connect().create_topic(&topic).ok().filter(exists));
        (0..)
            .take(brokers.len())
            .map(|it| TopicPartition::new(name, it))
            .collect()
    }

    pub(crate) fn init(self, id: &str) -> Producer {
        let request = InitProducerId {
            timeout_ms: TRANSACTION_TIMEOUT_MS,
            ..InitProducerId::plain(id)
        };
        eventually(|| {
            let response = self.coordinator(id)?.init_producer_id(4, request).ok()?;
            ok(response.error).map(|()| response.producer)
        })
    }

    /// Writes without AddPartitionsToTxn, which hangs if the broker does not verify partitions.
    pub(crate) fn write(self, id: &str, producer: Producer, at: &TopicPartition) {
        let batch = Batch::transactional(producer, 0, id);
        eventually(|| {
            let mut leader = self.broker(self.leader_id(at)?)?;
            ok(leader.produce(9, Some(id), at, &batch).ok()?.error)
        });
    }

    /// Opens a healthy transaction with one record.
    pub(crate) fn begin(self, id: &str, at: &TopicPartition) -> Producer {
        self.begin_on(id, std::slice::from_ref(at))
    }

    /// The same with a record in each partition.
    pub(crate) fn begin_on(self, id: &str, partitions: &[TopicPartition]) -> Producer {
        let producer = self.init(id);
        eventually(|| {
            let added = self
                .coordinator(id)?
                .add_partitions_to_txn(3, id, producer, partitions);
            ok(added.ok()?[0].1)
        });
        partitions
            .iter()
            .for_each(|at| self.write(id, producer, at));
        producer
    }

    pub(crate) fn commit(self, id: &str, producer: Producer) {
        let commit = TransactionResult::Commit;
        eventually(|| {
            ok(self
                .coordinator(id)?
                .end_txn(3, id, producer, commit)
                .ok()?
                .error)
        });
    }

    /// Whether each marker of the partition is a commit, once no transaction is open there.
    pub(crate) fn markers(self, at: &TopicPartition) -> Vec<bool> {
        let (mut markers, mut next) = (Vec::new(), 0);
        eventually(|| {
            let mut leader = self.broker(self.leader_id(at)?)?;
            // After a restart, one response may not reach the end of the log.
            let log = leader.fetch(at, next, IsolationLevel::ReadCommitted).ok()?;
            markers.extend(
                log.batches
                    .iter()
                    .filter_map(|it| Some(it.control?.committed)),
            );
            next = log.batches.last().map_or(next, |it| it.last_offset + 1);
            (next == log.high_watermark && !markers.is_empty()).then_some(())
        });
        markers
    }
}
