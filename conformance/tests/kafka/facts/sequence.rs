//! A request sequence for one transactional ID.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use fencepost_conformance::answers::Answer;
use fencepost_harness::wait::wait_until;
use fencepost_wire::{
    Batch, Connection, EndTxnResponse, ErrorCode, InitProducerId, InitProducerIdResponse, Marker,
    Producer, TopicPartition, TransactionDescription, TransactionResult,
};

use super::harness::{FAR_EPOCH, Facts, NOT_YET, TIMEOUT};

pub(super) use TransactionResult::{Abort, Commit};

/// A request sequence for one transactional ID. Producer IDs are named P, Q and R in order of appearance.
pub(crate) struct RequestSequence<'a> {
    pub facts: &'a mut Facts,
    pub area: &'static str,
    pub id: String,
    pub partition: TopicPartition,
    pub start: String,
    /// The client's producer ID and epoch.
    pub producer: Producer,
    pub names: BTreeMap<i64, String>,
    pub stuck: bool,
}

impl RequestSequence<'_> {
    /// The initial state, for the table.
    pub(crate) fn named(mut self, start: &str) -> Self {
        start.clone_into(&mut self.start);
        self
    }

    pub(crate) fn wire(&mut self) -> &mut Connection {
        &mut self.facts.wire
    }

    // --- setup: these panic on an error ---

    /// Empty at epoch `epoch`.
    pub(crate) fn empty_at(mut self, epoch: i16) -> Self {
        loop {
            let answer = self.init_raw(5, Producer::NONE);
            if NOT_YET.contains(&answer.error.0) {
                std::thread::sleep(Duration::from_millis(20));
                continue;
            }
            assert_eq!(answer.error, ErrorCode::NONE, "init of {}", self.id);
            self.producer = answer.producer;
            self.name(answer.producer.id);
            if answer.producer.epoch == epoch {
                break;
            }
        }
        self.named(&format!("Empty (P,{epoch})"))
    }

    /// Ongoing at epoch `epoch`, with one record in the sequence's partition.
    pub(crate) fn ongoing_at(self, epoch: i16) -> Self {
        let mut seq = self.empty_at(epoch);
        seq.begin();
        seq.named(&format!("Ongoing (P,{epoch})"))
    }

    /// Adds the partition and produces one record, or panics.
    pub(crate) fn begin(&mut self) {
        self.add_insisting();
        let batch = Batch::transactional(self.producer, 0, "v");
        let (id, partition) = (self.id.clone(), self.partition.clone());
        let answer = self
            .wire()
            .produce(11, Some(&id), &partition, &batch)
            .expect("Produce");
        assert_eq!(answer.error, ErrorCode::NONE, "{:?}", answer.message);
    }

    pub(crate) fn add_insisting(&mut self) {
        wait_until("AddPartitionsToTxn", TIMEOUT, || {
            let error = self.add_raw(3, self.producer);
            assert!(
                [ErrorCode::NONE, ErrorCode::CONCURRENT_TRANSACTIONS].contains(&error),
                "{error}"
            );
            error == ErrorCode::NONE
        });
    }

    /// CompleteCommit or CompleteAbort, ended from epoch `epoch` by EndTxn v4 or v5.
    pub(crate) fn complete_from(self, epoch: i16, result: TransactionResult, version: i16) -> Self {
        let mut seq = self.ongoing_at(epoch);
        let answer = seq.end_raw(version, seq.producer, result);
        assert_eq!(answer.error, ErrorCode::NONE);
        seq.settle();
        let described = seq.describe();
        seq.producer = described.producer;
        let start = format!("{} by EndTxn v{version}", seq.state_of(&described));
        seq.named(&start)
    }

    /// Stuck in Prepare*: a marker with a far higher coordinator epoch fences the coordinator at the data partition, so it
    /// abandons the transaction until a reload.
    pub(crate) fn stuck_from(self, epoch: i16, result: TransactionResult, version: i16) -> Self {
        let mut seq = self.ongoing_at(epoch);
        seq.hold_markers();
        let answer = seq.end_raw(version, seq.producer, result);
        assert_eq!(answer.error, ErrorCode::NONE);
        seq.producer = Producer {
            id: seq.producer.id,
            epoch: seq.describe().producer.epoch,
        };
        std::thread::sleep(Duration::from_millis(30));
        let start = seq.state();
        seq.named(&start)
    }

    /// Fences every real coordinator at the sequence's partition, for its producer.
    pub(crate) fn hold_markers(&mut self) {
        let marker = Marker {
            producer: self.producer,
            result: Abort,
            coordinator_epoch: FAR_EPOCH,
            transaction_version: 1,
            partition: self.partition.clone(),
        };
        let error = self.wire().write_txn_markers(1, &marker).expect("marker");
        assert_eq!(error, ErrorCode::NONE);
        self.stuck = true;
    }

    /// Stops waiting for Prepare* to complete.
    pub(crate) fn hold(&mut self) {
        self.stuck = true;
    }

    /// The end of [`Self::hold`].
    pub(crate) fn let_go(&mut self) {
        self.stuck = false;
        self.settle();
    }

    /// Waits until no marker is outstanding.
    pub(crate) fn settle(&mut self) {
        let what = format!("{} to leave Prepare*", self.id);
        wait_until(&what, TIMEOUT, || {
            !self.describe().state.starts_with("Prepare")
        });
        // DescribeTransactions shows Complete* once it is applied. pendingState is cleared in the same step, so
        // CONCURRENT_TRANSACTIONS cannot follow.
    }

    /// As [`Self::settle`], unless the markers are blocked.
    pub(crate) fn settle_unless_stuck(&mut self) {
        if !self.stuck {
            self.settle();
        }
    }

    // --- single requests ---

    pub(crate) fn init_raw(&mut self, version: i16, expected: Producer) -> InitProducerIdResponse {
        let id = self.id.clone();
        self.wire()
            .init_producer_id(version, InitProducerId::plain(&id).expecting(expected))
            .expect("InitProducerId")
    }

    pub(crate) fn add_raw(&mut self, version: i16, producer: Producer) -> ErrorCode {
        let (id, partition) = (self.id.clone(), self.partition.clone());
        let errors = self
            .wire()
            .add_partitions_to_txn(version, &id, producer, &[partition])
            .expect("AddPartitionsToTxn");
        errors[0].1
    }

    pub(crate) fn end_raw(
        &mut self,
        version: i16,
        producer: Producer,
        result: TransactionResult,
    ) -> EndTxnResponse {
        let id = self.id.clone();
        self.wire()
            .end_txn(version, &id, producer, result)
            .expect("EndTxn")
    }

    pub(crate) fn describe(&mut self) -> TransactionDescription {
        let id = self.id.clone();
        self.wire().describe_transaction(&id).expect("Describe")
    }

    // --- cells: one request, one line ---

    /// InitProducerId v5 with an expected producer ID and epoch, or [`Producer::NONE`].
    pub(crate) fn init(&mut self, expected: Producer, promised: &str) -> InitProducerIdResponse {
        self.init_version(5, expected, promised)
    }

    pub(crate) fn init_version(
        &mut self,
        version: i16,
        expected: Producer,
        promised: &str,
    ) -> InitProducerIdResponse {
        let request = if expected == Producer::NONE {
            format!("InitProducerId v{version}")
        } else {
            let expected = self.pair(expected);
            format!("InitProducerId v{version} expecting {expected}")
        };
        let answer = self.init_raw(version, expected);
        let shown = self.init_text(&answer);
        self.row(&request, promised, &shown);
        answer
    }

    pub(crate) fn init_text(&mut self, answer: &InitProducerIdResponse) -> String {
        let mut text = self.with_pair(answer.error, answer.producer);
        if answer.ongoing != Producer::NONE {
            let ongoing = self.pair(answer.ongoing);
            let _ = write!(text, " ongoing {ongoing}");
        }
        text
    }

    pub(crate) fn add(&mut self, version: i16, producer: Producer, promised: &str) {
        let error = self.add_raw(version, producer);
        let request = format!("AddPartitionsToTxn v{version} {}", self.pair(producer));
        self.row(&request, promised, &error.to_string());
    }

    pub(crate) fn end(
        &mut self,
        version: i16,
        producer: Producer,
        result: TransactionResult,
        promised: &str,
    ) -> EndTxnResponse {
        let answer = self.end_raw(version, producer, result);
        let request = format!("EndTxn v{version} {result:?} {}", self.pair(producer));
        let shown = self.with_pair(answer.error, answer.producer);
        self.row(&request, promised, &shown);
        answer
    }

    /// A line with the coordinator's state after it; the next line starts from that state.
    pub(crate) fn row(&mut self, request: &str, promised: &str, kafka: &str) {
        self.settle_unless_stuck();
        let after = self.state();
        self.row_after(request, promised, kafka, &after);
    }

    /// A line with a state of the caller's choice after it.
    pub(crate) fn row_after(&mut self, request: &str, promised: &str, answered: &str, after: &str) {
        let row = Answer {
            area: self.area.to_owned(),
            before: self.start.clone(),
            request: request.to_owned(),
            promised: promised.to_owned(),
            answered: answered.to_owned(),
            after: after.to_owned(),
        };
        self.facts.rows.push(row);
        self.start = "…".to_owned();
    }
}
