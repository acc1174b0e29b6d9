//! A producer instance that sends one request per call and prints the exchange.
//!
//! Each request has its own connection. A request delayed on an abandoned connection is therefore just a later call on a clone.

use std::thread;

use fencepost_client::{
    Batch, ErrorCode, FetchResponse, GroupMember, InitProducerId, IsolationLevel, Marker, Producer,
    TopicPartition, TransactionResult, TxnOffsetCommit,
};

use super::proxy::Traffic;
use super::testbed::Testbed;
use super::wait::{wait_for, wait_until};

pub(super) const RETRIABLE: [&str; 5] = [
    "COORDINATOR_LOAD_IN_PROGRESS",
    "COORDINATOR_NOT_AVAILABLE",
    "NOT_COORDINATOR",
    "NOT_ENOUGH_REPLICAS",
    "CONCURRENT_TRANSACTIONS",
];

#[derive(Clone)]
pub(super) struct Client<'a> {
    pub kafka: &'a Testbed,
    pub name: char,
    /// The transactional ID, which also names the topic and the group.
    pub id: String,
    pub partition: TopicPartition,
    /// The broker that leads the partition.
    pub leader: i32,
    pub is_tv2: bool,
    pub timeout_ms: i32,
    pub producer: Producer,
}

#[track_caller]
pub(super) fn ok(error: String) {
    assert_eq!(error, "NONE");
}

impl<'a> Client<'a> {
    /// The uninitialized first instance, P, of a new transactional ID with its own topic.
    pub(super) fn new(kafka: &'a Testbed, is_tv2: bool) -> Self {
        let id = kafka.unique_name();
        let partition = TopicPartition::new(&id, 0);
        kafka.create_topic(&partition);
        Self {
            kafka,
            name: 'P',
            id,
            partition,
            leader: 2,
            is_tv2,
            timeout_ms: 600_000,
            producer: Producer::NONE,
        }
    }

    /// Initializes a second instance, Q.
    pub(super) fn successor(&self) -> Self {
        let mut successor = Self {
            name: 'Q',
            producer: Producer::NONE,
            ..self.clone()
        };
        ok(successor.init());
        successor
    }

    /// Retries as a client would, and returns the name of the final error code.
    pub(super) fn send(&self, request: &str, mut attempt: impl FnMut() -> ErrorCode) -> String {
        let error = wait_for(request, || {
            Some(attempt().to_string()).filter(|it| !RETRIABLE.contains(&it.as_str()))
        });
        println!("  {} {}: {request} -> {error}", self.name, self.producer);
        error
    }

    /// Initializes the instance, or bumps its epoch if it has one (KIP-360).
    pub(super) fn init(&mut self) -> String {
        let request = InitProducerId {
            timeout_ms: self.timeout_ms,
            ..InitProducerId::plain(&self.id).expecting(self.producer)
        };
        let mut next = Producer::NONE;
        let error = self.send("InitProducerId v5", || {
            let response = self
                .kafka
                .coordinator()
                .init_producer_id(5, request)
                .unwrap();
            next = response.producer;
            response.error
        });
        self.adopt(next);
        error
    }

    pub(super) fn end(&mut self, result: TransactionResult) -> String {
        let version = if self.is_tv2 { 5 } else { 4 };
        let mut next = Producer::NONE;
        let error = self.send(&format!("EndTxn v{version} {result:?}"), || {
            let mut coordinator = self.kafka.coordinator();
            let response = coordinator
                .end_txn(version, &self.id, self.producer, result)
                .unwrap();
            next = response.producer;
            response.error
        });
        self.adopt(next);
        error
    }

    fn adopt(&mut self, next: Producer) {
        if next != Producer::NONE {
            self.producer = next;
        }
    }

    /// Ends the transaction and waits for its markers.
    pub(super) fn complete(&mut self, result: TransactionResult) {
        ok(self.end(result));
        self.wait_for_state(&format!("Complete{result:?}"));
    }

    pub(super) fn add_partition(&self) -> String {
        let partitions = [self.partition.clone()];
        self.send("AddPartitionsToTxn v3", || {
            let mut coordinator = self.kafka.coordinator();
            coordinator
                .add_partitions_to_txn(3, &self.id, self.producer, &partitions)
                .unwrap()[0]
                .1
        })
    }

    pub(super) fn add_offsets(&self) -> String {
        self.send("AddOffsetsToTxn v4", || {
            let mut coordinator = self.kafka.coordinator();
            coordinator
                .add_offsets_to_txn(4, &self.id, self.producer, &self.id)
                .unwrap()
        })
    }

    /// Adds the partition to a transaction, unless Produce will.
    pub(super) fn begin(&self) {
        if !self.is_tv2 {
            ok(self.add_partition());
        }
    }

    /// Initializes the instance and writes one record in a transaction.
    pub(super) fn open_transaction(&mut self) {
        ok(self.init());
        self.begin();
        ok(self.produce(0));
    }

    pub(super) fn produce(&self, sequence: i32) -> String {
        self.produce_batch(&Batch::transactional(self.producer, sequence, "value"))
    }

    pub(super) fn produce_batch(&self, batch: &Batch) -> String {
        let (version, sequence) = (if self.is_tv2 { 12 } else { 11 }, batch.base_sequence);
        self.send(&format!("Produce v{version} sequence {sequence}"), || {
            let mut leader = self.kafka.connect(self.leader);
            leader
                .produce(version, Some(&self.id), &self.partition, batch)
                .unwrap()
                .error
        })
    }

    pub(super) fn commit_offset(&self, offset: i64) -> String {
        let version = if self.is_tv2 { 5 } else { 4 };
        let commit = TxnOffsetCommit {
            transactional_id: &self.id,
            producer: self.producer,
            group_id: &self.id,
            member: GroupMember::unknown(),
            partition: self.partition.clone(),
            offset,
        };
        self.send(&format!("TxnOffsetCommit v{version}"), || {
            self.kafka
                .connect(1)
                .txn_offset_commit(version, &commit)
                .unwrap()
        })
    }

    /// Sends the epoch's first batch, and runs `meanwhile` while the proxy delays its verification.
    pub(super) fn produce_during(&self, verification: Traffic, meanwhile: impl FnOnce()) -> String {
        thread::scope(|scope| {
            let delay = self.kafka.proxy.delay(verification);
            println!("  {} {}: sends Produce", self.name, self.producer);
            let produce = scope.spawn(|| self.produce(0));
            delay.wait();
            meanwhile();
            drop(delay);
            produce.join().unwrap()
        })
    }

    /// Sends the marker of `kafka-transactions.sh abort`, and returns its error.
    pub(super) fn abort_as_operator(&self) -> String {
        let (_, producers) = self
            .kafka
            .connect(self.leader)
            .describe_producers(&self.partition)
            .unwrap();
        let marker = Marker {
            producer: producers[0].producer,
            result: TransactionResult::Abort,
            coordinator_epoch: producers[0].coordinator_epoch.max(0),
            transaction_version: 0,
            partition: self.partition.clone(),
        };
        let error = self
            .kafka
            .connect(self.leader)
            .write_txn_markers(1, &marker)
            .unwrap();
        println!(
            "  admin: WriteTxnMarkers Abort {} -> {error}",
            marker.producer
        );
        error.to_string()
    }

    /// The coordinator's transaction state, or its error code.
    pub(super) fn state(&self) -> String {
        let description = self
            .kafka
            .coordinator()
            .describe_transaction(&self.id)
            .unwrap();
        match description.error {
            ErrorCode::NONE => description.state,
            error => error.to_string(),
        }
    }

    pub(super) fn wait_for_state(&self, state: &str) {
        wait_until(state, || self.state() == state);
        println!("  coordinator: {state}");
    }

    /// The whole log. A response may end at a segment's end.
    pub(super) fn fetch(&self) -> FetchResponse {
        let mut leader = self.kafka.connect(self.leader);
        let mut fetch = |offset| {
            let response = leader
                .fetch(&self.partition, offset, IsolationLevel::ReadUncommitted)
                .unwrap();
            assert_eq!(response.error, ErrorCode::NONE);
            response
        };
        let mut log = fetch(0);
        while let Some(next) = log.batches.last().map(|batch| batch.last_offset + 1)
            && next < log.high_watermark
        {
            log.batches.extend(fetch(next).batches);
        }
        log
    }

    /// The coordinator's state, the partition's log and its last stable offset.
    pub(super) fn outcome(&self) -> String {
        let response = self.fetch();
        let log = response.batches.iter().map(|it| match it.control {
            Some(marker) if marker.committed => "COMMIT",
            Some(_) => "ABORT",
            None => "data",
        });
        let log = Vec::from_iter(log).join(" ");
        format!(
            "{}, log [{log}], LSO {}",
            self.state(),
            response.last_stable_offset
        )
    }
}
