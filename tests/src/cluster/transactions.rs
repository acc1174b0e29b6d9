//! Writes transactions to a cluster with the built-in producer, and reads them back.

use std::net::SocketAddr;

use fencepost_broker::testing::{Producer, TransactionVersion};
use fencepost_conformance::suite::wire::{
    BatchView, Connection, ErrorCode, IsolationLevel, TopicPartition,
};

use super::{Attempt, Cluster, TIMEOUT, eventually, expect};

/// The topic of these transactions.
pub const TOPIC: &str = "events";

/// A producer with an open transaction that has written `value` to [`TOPIC`].
pub fn begin(leader: SocketAddr, value: &str) -> Attempt<Producer> {
    Connection::open(leader, TIMEOUT)?.ask_for_topic(TOPIC)?;
    let mut producer = Producer::connect(leader, TransactionVersion::V2, "writer")?;
    producer.begin()?;
    producer.send(TOPIC, 0, value)?;
    Ok(producer)
}

/// Commits a transaction that writes `value` to [`TOPIC`].
pub fn commit(cluster: &Cluster, value: &str) {
    eventually(|| begin(cluster.leader_address(), value))
        .commit()
        .unwrap();
}

/// The partition's log from `offset` on, including markers.
pub fn log(cluster: &Cluster, topic: &str, offset: i64) -> Vec<BatchView> {
    let mut batches: Vec<BatchView> = Vec::new();
    eventually(|| {
        let next = |batches: &[BatchView]| batches.last().map_or(offset, |it| it.last_offset + 1);
        let response = Connection::open(cluster.leader_address(), TIMEOUT)?.fetch(
            &TopicPartition::new(topic, 0),
            next(&batches),
            IsolationLevel::ReadUncommitted,
        )?;
        expect(response.error, ErrorCode::NONE)?;
        batches.extend(response.batches);
        expect(next(&batches), response.high_watermark)
    });
    batches
}

/// The committed values of [`TOPIC`], which has one producer at a time.
pub fn committed(cluster: &Cluster) -> Vec<String> {
    log(cluster, TOPIC, 0)
        .split_inclusive(|it| it.control.is_some())
        .filter(|it| {
            it.iter()
                .any(|batch| batch.control.is_some_and(|marker| marker.committed))
        })
        .flatten()
        .flat_map(|batch| &batch.records)
        .map(|it| String::from_utf8(it.value.as_ref().unwrap().to_vec()).unwrap())
        .collect()
}
