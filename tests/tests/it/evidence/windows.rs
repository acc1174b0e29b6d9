//! The case for `txn audit --last`, on a running broker. Records carry an old event time, so the period begins at the first marker.

use std::thread::sleep;
use std::time::Duration;

use fastrand::Rng;
use fencepost::types::TransactionVersion;
use fencepost_conformance::suite::loopback::{Loopback, LoopbackConfig};
use fencepost_conformance::suite::wire::{
    Batch, Connection, ErrorCode, InitProducerId, IsolationLevel, Producer, TopicPartition,
    TopicSpec, TransactionResult,
};

use crate::evidence::tools::audit_last;

struct Client {
    connection: Connection,
    at: TopicPartition,
}

/// Waits for a coordinator that is loading or writing markers.
fn eventually<T>(mut attempt: impl FnMut() -> Option<T>) -> T {
    let found = (0..60_000).find_map(|_| {
        attempt().or_else(|| {
            sleep(Duration::from_millis(2));
            None
        })
    });
    found.expect("the broker makes progress")
}

impl Client {
    /// Starts a producer, which writes one record. Unless it `commits`, the coordinator never sends the partition a marker.
    fn session(&mut self, id: &str, commits: bool) -> i64 {
        let producer = eventually(|| {
            let response = self
                .connection
                .init_producer_id(4, InitProducerId::plain(id))
                .ok()?;
            (response.error == ErrorCode::NONE).then_some(response.producer)
        });
        if commits {
            let added = self.connection.add_partitions_to_txn(
                3,
                id,
                producer,
                std::slice::from_ref(&self.at),
            );
            assert_eq!(added.expect("a response")[0].1, ErrorCode::NONE);
        }
        let offset = self.produce(Some(id), &Batch::transactional(producer, 0, "v"));
        if commits {
            let ended = self
                .connection
                .end_txn(3, id, producer, TransactionResult::Commit);
            assert_eq!(ended.expect("a response").error, ErrorCode::NONE);
            eventually(|| (self.end() > offset + 1).then_some(()));
        }
        offset
    }

    fn fill(&mut self, count: usize) {
        let batch = Batch {
            producer: Producer::NONE,
            base_sequence: -1,
            transactional: false,
            records: vec![(None, None); count],
        };
        self.produce(None, &batch);
    }

    fn produce(&mut self, id: Option<&str>, batch: &Batch) -> i64 {
        let offset = self.end();
        let response = self.connection.produce(9, id, &self.at, batch);
        assert_eq!(response.expect("a response").error, ErrorCode::NONE);
        offset
    }

    fn end(&mut self) -> i64 {
        let latest = self
            .connection
            .latest_offset(&self.at, IsolationLevel::ReadUncommitted);
        latest.expect("a response").1
    }
}

/// Exactly the transactions that a marker of the period decides wrongly are findings, however far back they lie.
pub(crate) fn a_period_includes_the_transactions_that_end_in_it(
    rng: &mut Rng,
) -> Result<bool, String> {
    let config = LoopbackConfig {
        verification: false,
        ..LoopbackConfig::new(TransactionVersion::V1)
    };
    let broker = Loopback::start(config).expect("a free port");
    let mut connection =
        Connection::open(broker.address(), Duration::from_secs(120)).expect("a connection");
    let created = connection.create_topic(&TopicSpec::one_partition("orders"));
    assert_eq!(created.expect("a response"), ErrorCode::NONE);
    let at = TopicPartition::new("orders", 0);
    let mut client = Client { connection, at };
    // Its missing marker shows before the period.
    client.session("retired", false);
    client.session("retired", false);
    let mut lost = Vec::new();
    for id in ["shop", "cart"] {
        lost.extend(rng.bool().then(|| client.session(id, false)));
        client.fill([1, 1_500, 12_000][rng.usize(..3)]);
    }
    for id in ["shop", "cart"] {
        client.session(id, true);
    }
    let report = audit_last(broker.address());
    let findings = report.json["findings"].as_array().into_iter().flatten();
    let found: Vec<_> = findings
        .filter_map(|it| it["first_offset"].as_i64())
        .collect();
    let is_right = found == lost && report.code == i32::from(!lost.is_empty());
    report.require(is_right, &format!("findings at {lost:?}"), "")?;
    Ok(!lost.is_empty())
}
