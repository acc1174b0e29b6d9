//! A session: one transactional ID with its own partition and group, and the requests that several steps send.

use std::collections::BTreeMap;

use fencepost_client::{
    Batch, Connection, EndTxnResponse, ErrorCode, GroupMember, InitProducerId, Marker,
    ProduceResponse, Producer, TopicPartition, TransactionDescription, TransactionResult,
};
use fencepost_conformance::answers::Answer;
use fencepost_harness::wait::wait_until;

use super::harness::{FAR_EPOCH, Facts, TIMEOUT};
use super::words;

/// Kafka assigns no producer ID this large during a test.
const FIRST_UNASSIGNED_ID: i64 = 900_000;

pub(super) struct Session {
    pub area: String,
    /// The recorded state in which the session begins.
    pub first_state: String,
    pub coordinator: Connection,
    pub leader: Connection,
    pub id: String,
    /// Whether InitProducerId and Produce have a null transactional ID.
    pub omits_id: bool,
    pub timeout_ms: i32,
    pub partition: TopicPartition,
    pub group: String,
    pub member: GroupMember,
    /// The producer ID and epoch that the steps to the first state use.
    pub producer: Producer,
    /// The producer IDs in order of appearance. They are named P, Q and R.
    producer_ids: Vec<i64>,
    /// The transactional ID of each producer ID, if the session has several.
    pub owners: BTreeMap<i64, String>,
    /// Whether markers cannot be written, so that a Prepare* state lasts.
    pub is_stuck: bool,
}

impl Session {
    pub(super) fn new(facts: &mut Facts, first_line: &Answer) -> Self {
        let id = facts.new_transactional_id();
        let partition = facts.new_partition();
        let group = format!("group-of-{id}");
        if first_line.area == "offsets" {
            facts.await_group(&group);
        }
        Self {
            area: first_line.area.clone(),
            first_state: first_line.before.clone(),
            coordinator: facts.connect(),
            leader: facts.connect_to_leader(&partition),
            timeout_ms: InitProducerId::plain(&id).timeout_ms,
            id,
            omits_id: false,
            partition,
            group,
            member: GroupMember::unknown(),
            producer: Producer::NONE,
            producer_ids: Vec::new(),
            owners: BTreeMap::new(),
            is_stuck: false,
        }
    }

    pub(super) fn reconnect(&mut self, facts: &Facts) {
        self.coordinator = facts.connect();
        self.leader = facts.connect_to_leader(&self.partition);
    }

    /// The name of a producer ID. A new ID gets the next letter.
    pub(super) fn name(&mut self, id: i64) -> String {
        if id < 0 {
            return id.to_string();
        }
        if !self.producer_ids.contains(&id) {
            self.producer_ids.push(id);
        }
        let index = self.producer_ids.iter().position(|known| *known == id);
        char::from(b'P' + index.expect("the ID is listed") as u8).to_string()
    }

    /// The producer ID with this name. A new name gets an ID that Kafka has not assigned.
    pub(super) fn producer_id(&mut self, name: &str) -> i64 {
        if let Ok(id) = name.parse() {
            return id;
        }
        let index = usize::from(name.as_bytes()[0] - b'P');
        if index == self.producer_ids.len() {
            self.producer_ids.push(FIRST_UNASSIGNED_ID + index as i64);
        }
        self.producer_ids[index]
    }

    /// The producer ID and epoch in a request's text, or [`Producer::NONE`].
    pub(super) fn producer_in(&mut self, request: &str) -> Producer {
        let Some((name, epoch)) = words::producer(request) else {
            return Producer::NONE;
        };
        let id = self.producer_id(name);
        Producer { id, epoch }
    }

    pub(super) fn describe(&mut self) -> TransactionDescription {
        let response = self.coordinator.describe_transaction(&self.id);
        response.expect("DescribeTransactions")
    }

    /// Waits until no marker is outstanding. Kafka clears the pending transition in the step that shows Complete*, so
    /// CONCURRENT_TRANSACTIONS cannot follow.
    pub(super) fn await_markers(&mut self) {
        if self.is_stuck {
            return;
        }
        let what = format!("`{}` to leave Prepare*", self.first_state);
        wait_until(&what, TIMEOUT, || {
            !self.describe().state.starts_with("Prepare")
        });
    }

    pub(super) fn await_timeout(&mut self) {
        wait_until("the transaction timeout", TIMEOUT, || {
            self.describe().state == "CompleteAbort"
        });
    }

    pub(super) fn end_txn(
        &mut self,
        version: i16,
        producer: Producer,
        result: TransactionResult,
    ) -> EndTxnResponse {
        let response = self
            .coordinator
            .end_txn(version, &self.id, producer, result);
        response.expect("EndTxn")
    }

    pub(super) fn produce(&mut self, version: i16, batch: &Batch) -> ProduceResponse {
        let id = if self.omits_id { None } else { Some(&*self.id) };
        let response = self.leader.produce(version, id, &self.partition, batch);
        response.expect("Produce")
    }

    pub(super) fn write_marker(&mut self, version: i16, marker: &Marker) -> ErrorCode {
        // The partition now rejects the real coordinator's markers, and the coordinator abandons the transaction.
        self.is_stuck |= marker.coordinator_epoch == FAR_EPOCH;
        let response = self.leader.write_txn_markers(version, marker);
        response.expect("WriteTxnMarkers")
    }

    pub(super) fn add_offsets(&mut self, version: i16, producer: Producer) -> ErrorCode {
        let response =
            self.coordinator
                .add_offsets_to_txn(version, &self.id, producer, &self.group);
        response.expect("AddOffsetsToTxn")
    }

    /// Commits an offset outside a transaction.
    pub(super) fn commit_offset(&mut self, offset: i64) -> ErrorCode {
        let member = GroupMember::unknown();
        let response =
            self.coordinator
                .offset_commit(&self.group, &member, &self.partition, offset);
        response.expect("OffsetCommit")
    }
}
