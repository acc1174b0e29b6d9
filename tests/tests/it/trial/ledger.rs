//! Compares what an application was told with what a `read_committed` consumer receives.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use fencepost_conformance::suite::wire::{Connection, ErrorCode, IsolationLevel, TopicPartition};
use fencepost_simulation::history::{
    Event, Kind, Polled, Sent, Txn, Value, Violation, What, check,
};
use fencepost_tests::cluster::{Attempt, TIMEOUT, eventually, expect};

/// Of a long-lived producer's topic. On two shards, each has one.
pub(crate) const PARTITIONS: i32 = 2;

pub(super) struct Transaction {
    /// Its records have consecutive values from this one.
    first_value: Value,
    /// The partition of each record.
    partitions: Vec<i32>,
    pub outcome: Kind,
}

impl Transaction {
    /// Adds a record, and returns its value.
    pub(super) fn add(&mut self, partition: i32) -> Value {
        let value = self.next_value();
        self.partitions.push(partition);
        value
    }

    fn next_value(&self) -> Value {
        self.first_value + self.partitions.len() as Value
    }
}

/// What one application has observed.
#[derive(Default)]
pub(super) struct Ledger {
    pub transactions: Vec<Transaction>,
    /// Each made it replace its producer.
    pub fatal_errors: Vec<String>,
    pub longest_stall: Duration,
}

impl Ledger {
    /// A transaction without records, which counts as aborted until its commit is requested.
    pub(super) fn next_transaction(&self) -> Transaction {
        Transaction {
            first_value: self.transactions.last().map_or(0, Transaction::next_value),
            partitions: Vec::new(),
            outcome: Kind::Fail,
        }
    }

    /// Runs the history checker. `polled` has every committed record of the topic.
    pub(super) fn violations(&self, polled: Polled) -> Vec<Violation> {
        let received = BTreeSet::from_iter(polled.values().flatten().map(|(_, value)| *value));
        let event = |process, kind, what| Event {
            time: Duration::ZERO,
            process: Some(process),
            kind,
            what,
        };
        let mut history = Vec::new();
        for transaction in &self.transactions {
            let records = transaction.partitions.iter().zip(transaction.first_value..);
            let sent = records.map(|(partition, value)| Sent {
                key: partition.to_string(),
                value,
                // The programs report no offsets, and the checker misses a record only if it has one.
                offset: (!received.contains(&value)).then_some(i64::from(u32::MAX) + value as i64),
            });
            let txn = What::Txn(Txn {
                sent: sent.collect(),
                ..Txn::default()
            });
            history.extend(
                [Kind::Invoke, transaction.outcome].map(|kind| event(0, kind, txn.clone())),
            );
        }
        history.push(event(1, Kind::Ok, What::Poll(polled)));
        check(&history)
    }
}

/// The committed records of a topic, once its transactions have ended.
pub(crate) fn read_committed(brokers: &[SocketAddr], topic: &str, partitions: i32) -> Polled {
    let mut candidates = brokers.iter().cycle();
    let partitions = (0..partitions).map(|index| {
        let partition = TopicPartition::new(topic, index);
        let records = eventually(|| read_partition(*candidates.next().unwrap(), &partition));
        (index.to_string(), records)
    });
    partitions.collect()
}

fn read_partition(broker: SocketAddr, partition: &TopicPartition) -> Attempt<Vec<(i64, Value)>> {
    let mut connection = Connection::open(broker, TIMEOUT)?;
    let (mut position, mut records) = (0, Vec::new());
    loop {
        let response = connection.fetch(partition, position, IsolationLevel::ReadCommitted)?;
        expect(response.error, ErrorCode::NONE)?;
        expect(response.last_stable_offset, response.high_watermark)?;
        if position == response.high_watermark {
            return Ok(records);
        }
        let mut aborted = response.aborted.unwrap_or_default();
        for batch in response.batches {
            position = batch.last_offset + 1;
            let has_batch = |(producer, first): &(i64, i64)| {
                *producer == batch.producer.id && *first < position
            };
            if batch.control.is_some() {
                aborted.retain(|it| !has_batch(it));
            } else if !aborted.iter().any(has_batch) {
                for record in batch.records {
                    let value = str::from_utf8(record.value.as_deref().unwrap_or_default())?;
                    records.push((record.offset, value.parse()?));
                }
            }
        }
    }
}

#[test]
fn a_missing_an_aborted_and_a_repeated_record_are_violations() {
    use fencepost_simulation::history::Property::{AbortedRead, Duplicate, UnseenMessage};
    let mut ledger = Ledger::default();
    for (outcome, count) in [(Kind::Ok, 1), (Kind::Fail, 1), (Kind::Info, 2)] {
        let mut transaction = ledger.next_transaction();
        transaction.partitions = vec![0; count];
        transaction.outcome = outcome;
        ledger.transactions.push(transaction);
    }
    let cases: [(&[Value], _); 6] = [
        (&[0], None),
        (&[0, 2, 3], None),
        (&[2, 3], Some(UnseenMessage)),
        (&[0, 2], Some(UnseenMessage)),
        (&[0, 1], Some(AbortedRead)),
        (&[0, 0], Some(Duplicate)),
    ];
    for (values, expected) in cases {
        let records = Vec::from_iter((0..).zip(values.iter().copied()));
        let found = ledger.violations([("0".to_owned(), records)].into());
        let properties = Vec::from_iter(found.iter().map(|it| it.property));
        assert_eq!(properties, expected.as_slice(), "{values:?}");
    }
}
