//! Transactions of the load that the broker has ended without a marker.
//!
//! Apache Kafka 4.4.0 does so when it is killed between EndTxn and the markers (KAFKA-20734): the next marker of the producer then
//! decides their outcome.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use fencepost::batch::RecordBatch;
use fencepost_admin::audit::{Flaw, LiveError, LogAudit, read_live};
use fencepost_conformance::suite::wire::{IsolationLevel, Router, TopicPartition};
use fencepost_harness::wait::wait_until;

/// A producer's name, and the number of its transaction.
pub type Transaction = (String, u64);

const TIMEOUT: Duration = Duration::from_secs(60);

/// Those in any partition of the topic, once no transaction is open there. Markers may follow the response to EndTxn.
///
/// # Errors
/// If a log cannot be read.
///
/// # Panics
/// If a transaction hangs, or the log holds something else than the load.
pub(super) fn unmarked(
    address: SocketAddr,
    topic: &str,
    partitions: usize,
) -> Result<BTreeSet<Transaction>, LiveError> {
    let mut router = Router::new(address.into(), TIMEOUT, Instant::now() + TIMEOUT);
    let mut all = BTreeSet::new();
    for partition in (0..).take(partitions) {
        let partition = TopicPartition::new(topic, partition);
        let leader = router.leader(&partition)?;
        wait_until("the last markers", TIMEOUT, || {
            let mut end = |isolation| {
                leader
                    .latest_offset(&partition, isolation)
                    .expect("ListOffsets")
            };
            end(IsolationLevel::ReadCommitted) == end(IsolationLevel::ReadUncommitted)
        });
        let mut audit = LogAudit::default();
        let mut written = BTreeMap::new();
        read_live(leader, &partition, None, |batch| {
            if !batch.header().is_control {
                written.insert(batch.base_offset(), transaction(batch));
            }
            audit.take(batch)
        })?;
        // The history checker finds other anomalies.
        let mut found = audit.findings();
        found.retain(|it| matches!(it.flaw, Flaw::Unmarked(_)));
        let first = found.iter().map(|it| it.written.first_offset);
        all.extend(first.map(|offset| written[&offset].clone()));
    }
    Ok(all)
}

/// The transaction that wrote these records, each `PRODUCER TRANSACTION RECORD`.
fn transaction(batch: &RecordBatch) -> Transaction {
    let mut records = batch.records().expect("not compressed");
    let first = records.next().expect("a record").expect("a whole record");
    let value = String::from_utf8_lossy(first.value.expect("a value"));
    let mut words = value.split(' ');
    let mut word = || words.next().expect("three words");
    (word().to_owned(), word().parse().expect("a number"))
}
