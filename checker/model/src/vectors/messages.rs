//! Inputs and outputs with the field names of Kafka's schemas. A field that starts with a capital is Kafka's.

use super::step::{Input, Log, Membership, Output};
use fencepost_spec::actors::coordinator::TransactionMetadata;
use fencepost_spec::actors::partition::{Record, RecordKind};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{
    CoordinatorResponse, InitProducerId, Message, RequestKind, TxnOffsetCommit,
};
use fencepost_spec::types::TransactionVersion::{Tv1, Tv2};
use fencepost_spec::types::*;
use itertools::Itertools;
use serde::Serialize;
use serde_json::{Map, Value, json};

pub(super) const GROUP: &str = "billing";
pub(super) const MAX_TIMEOUT_MS: i32 = 900_000;
const TIMEOUT_MS: i32 = 60_000;

/// An input or an output.
#[derive(Serialize)]
pub(super) struct Rendered {
    #[serde(rename = "type")]
    pub kind: &'static str,
    #[serde(flatten)]
    fields: Map<String, Value>,
}

impl Rendered {
    fn new(kind: &'static str) -> Self {
        let fields = Map::new();
        Self { kind, fields }
    }

    fn with(mut self, field: &str, value: impl Into<Value>) -> Self {
        self.fields.insert(field.to_owned(), value.into());
        self
    }

    /// A request at this API version.
    fn request(kind: &'static str, version: i16) -> Self {
        Self::new(kind).with("version", version)
    }

    fn result(kind: &'static str, error: ErrorCode) -> Self {
        let result = Self::new(kind).with("ErrorCode", error.number());
        result.with("error", error.name())
    }

    fn id(self, id: impl Into<Option<TransactionalId>>) -> Self {
        self.with(
            "TransactionalId",
            id.into().map(|id| format!("txn-{}", id.0)),
        )
    }

    fn producer(self, identity: impl Into<Option<Identity>>) -> Self {
        self.pair(["ProducerId", "ProducerEpoch"], identity.into())
    }

    fn pair(self, [id, epoch]: [&str; 2], identity: Option<Identity>) -> Self {
        self.with(id, identity.map_or(-1, |it| i64::from(it.producer_id.0)))
            .with(epoch, identity.map_or(-1, |it| it.producer_epoch.0))
    }
}

/// The value of `transaction.version`.
pub(super) fn level(version: TransactionVersion) -> i16 {
    match version {
        Tv1 => 1,
        Tv2 => 2,
    }
}

/// The version that Kafka derives from a client's request, and writes into log records and markers.
fn client_level(version: TransactionVersion) -> i16 {
    match version {
        Tv1 => 0,
        Tv2 => 2,
    }
}

/// The API version of a request that KIP-890 changes with version `first_of_tv2`.
fn api_version(version: TransactionVersion, first_of_tv2: i16) -> i16 {
    match version {
        Tv1 => first_of_tv2 - 1,
        Tv2 => first_of_tv2,
    }
}

/// What the names of partitions and members depend on.
pub(super) struct Names {
    pub offsets: PartitionIndex,
    /// The group's members at present, if the actor is a group coordinator.
    pub membership: Option<Membership>,
}

impl Names {
    pub(super) fn partition(&self, index: PartitionIndex) -> (&'static str, u8) {
        if index == self.offsets {
            ("__consumer_offsets", 0)
        } else {
            ("orders", index.0)
        }
    }

    /// The partitions by topic, under a schema's names for the two fields.
    fn topics(&self, partitions: PartitionSet, [name, indexes]: [&str; 2]) -> Value {
        let named = partitions
            .iter()
            .map(|index| self.partition(index))
            .sorted();
        let topics = named.chunk_by(|(topic, _)| *topic);
        let topics = topics.into_iter().map(|(topic, partitions)| {
            json!({name: topic, indexes: Vec::from_iter(partitions.map(|(_, index)| index))})
        });
        topics.collect()
    }

    fn added(&self, partition: PartitionIndex) -> Value {
        self.topics(PartitionSet::one(partition), ["Name", "Partitions"])
    }

    fn marked(&self, partition: PartitionIndex) -> Value {
        self.topics(PartitionSet::one(partition), ["Name", "PartitionIndexes"])
    }

    pub(super) fn log(&self, log: &Log) -> Value {
        let records = (0..).map(TransactionalId).zip(log);
        let records =
            records.filter_map(|(id, record)| Some(self.log_record(id, record.as_ref()?)));
        json!(Vec::from_iter(records))
    }

    pub(super) fn input(&self, input: &Input) -> Rendered {
        match *input {
            Input::Request(ref request) => self.message(request),
            Input::AppendResult(id, error) => Rendered::result("AppendResult", error).id(id),
            Input::MarkerResult(id, partition, error) => {
                let response = Rendered::result("WriteTxnMarkersResponse", error);
                response.id(id).with("Topics", self.marked(partition))
            }
            Input::VerificationResult(position, error) => {
                Rendered::result("AddPartitionsToTxnResponse", error).with("position", position)
            }
            Input::Timeout => Rendered::new("Timeout"),
            Input::ExpireIds => Rendered::new("ExpireTransactionalIds"),
            Input::Resign(epoch) => Rendered::new("Resign").with("CoordinatorEpoch", epoch.0),
            Input::Elect(epoch) => Rendered::new("Elect").with("CoordinatorEpoch", epoch.0),
            Input::Load(ref log) => Rendered::new("Load").with("log", self.log(log)),
            Input::ExpireProducer(id) => Rendered::new("ExpireProducer").with("ProducerId", id.0),
            Input::DeleteTopic => Rendered::new("DeleteTopic"),
            Input::ListOffsets => Rendered::request("ListOffsetsRequest", 2)
                .with("IsolationLevel", 1)
                .with("Timestamp", -1),
            Input::Membership(ref membership) => members(membership),
        }
    }

    pub(super) fn output(&self, output: &Output) -> Rendered {
        match *output {
            Output::Message(ref message) => self.message(message),
            Output::Produced(error, offset) => Rendered::result("ProduceResponse", error).with(
                "BaseOffset",
                offset.map_or(-1, |offset| i64::from(offset.0)),
            ),
            Output::Appended(ref record) => self.appended(record),
            Output::LastStableOffset(offset) => {
                Rendered::result("ListOffsetsResponse", ErrorCode::None).with("Offset", offset.0)
            }
        }
    }

    fn message(&self, message: &Message) -> Rendered {
        match *message {
            Message::InitProducerId(ref request) => init_producer_id(request),
            Message::AddPartitionsToTxn(request) => {
                Rendered::request("AddPartitionsToTxnRequest", 3)
                    .id(request.transactional_id)
                    .producer(request.identity)
                    .with("VerifyOnly", false)
                    .with("Topics", self.added(request.partition))
            }
            Message::VerifyPartition(request) => Rendered::request("AddPartitionsToTxnRequest", 5)
                .id(request.transactional_id)
                .producer(request.identity)
                .with("VerifyOnly", request.verify_only)
                .with("Topics", self.added(request.partition)),
            Message::AddOffsetsToTxn(request) => Rendered::request("AddOffsetsToTxnRequest", 4)
                .id(request.transactional_id)
                .producer(request.identity)
                .with("GroupId", GROUP),
            Message::EndTxn(request) => {
                Rendered::request("EndTxnRequest", api_version(request.version, 5))
                    .id(request.transactional_id)
                    .producer(request.identity)
                    .with("Committed", request.result == TransactionResult::Commit)
            }
            Message::Produce(request) => {
                Rendered::request("ProduceRequest", api_version(request.version, 12))
                    .id(request.transactional_id)
                    .producer(request.identity)
                    .with("BaseSequence", request.sequence.0)
                    .with("IsTransactional", request.transactional)
            }
            Message::TxnOffsetCommit(ref request) => self.txn_offset_commit(request),
            Message::OffsetFetch(_) => Rendered::request("OffsetFetchRequest", 7)
                .with("GroupId", GROUP)
                .with("RequireStable", true),
            Message::WriteTxnMarkers(marker) => Rendered::request("WriteTxnMarkersRequest", 2)
                .producer(marker.identity)
                .with(
                    "TransactionResult",
                    marker.result == TransactionResult::Commit,
                )
                .with("Topics", self.marked(marker.partition))
                .with("CoordinatorEpoch", marker.coordinator_epoch.0)
                .with("TransactionVersion", client_level(marker.version)),
            Message::AppendTxnRecord(append) => match append.value {
                Some(ref value) => self.log_record(append.transactional_id, value),
                None => Rendered::new("Tombstone").id(append.transactional_id),
            },
            Message::CoordinatorResponse(ref response) => coordinator_response(response),
            Message::VerifyResponse { error, .. } => {
                Rendered::result("AddPartitionsToTxnResponse", error)
            }
            Message::ProduceResponse { error, .. } => Rendered::result("ProduceResponse", error),
            Message::TxnOffsetCommitResponse { error, .. } => {
                Rendered::result("TxnOffsetCommitResponse", error)
            }
            Message::OffsetFetchResponse { error, offset, .. } => {
                let committed = match (error, offset) {
                    (ErrorCode::None, Payload(offset @ 1..)) => i64::from(offset),
                    (_, _) => -1,
                };
                Rendered::result("OffsetFetchResponse", error).with("CommittedOffset", committed)
            }
            Message::WriteTxnMarkersResponse(response) => {
                Rendered::result("WriteTxnMarkersResponse", response.error)
            }
            Message::AppendTxnRecordResponse(result) => {
                Rendered::result("AppendResult", result.error).id(result.transactional_id)
            }
        }
    }

    fn txn_offset_commit(&self, request: &TxnOffsetCommit) -> Rendered {
        let commit = Rendered::request("TxnOffsetCommitRequest", api_version(request.version, 5))
            .id(request.transactional_id)
            .producer(request.identity)
            .with("GroupId", GROUP)
            .with("CommittedOffset", request.offset.0);
        match request.member.zip(self.membership) {
            Some((member, membership)) => commit
                .with("GenerationId", member.generation.0)
                .with("MemberId", member_id(member.id))
                .with("GroupInstanceId", instance_id(&membership, member.id)),
            None => commit
                .with("GenerationId", -1)
                .with("MemberId", "")
                .with("GroupInstanceId", Value::Null),
        }
    }

    fn log_record(&self, id: TransactionalId, value: &TransactionMetadata) -> Rendered {
        let partitions = self.topics(value.partitions, ["Topic", "PartitionIds"]);
        let timeout_ms = if value.two_phase {
            i32::MAX
        } else {
            TIMEOUT_MS
        };
        let record = Rendered::new("TransactionLogValue")
            .id(id)
            .producer(value.identity())
            .with("TransactionStatus", value.state as i8)
            .with("state", format!("{:?}", value.state))
            .with("TransactionPartitions", partitions)
            .with("TransactionTimeoutMs", timeout_ms)
            .with("PreviousProducerId", value.prev_producer_id.0)
            .with(
                "ClientTransactionVersion",
                client_level(value.client_version),
            )
            .pair(["NextProducerId", "NextProducerEpoch"], value.next);
        if value.is_kept() {
            return record;
        }
        // After an overflow, the next epoch is implicitly 0.
        record.with("NextProducerEpoch", -1)
    }

    fn appended(&self, record: &Record) -> Rendered {
        let batch = match (record.kind, self.membership) {
            (RecordKind::Marker(result), _) => Rendered::new("EndTxnMarker")
                .with("TransactionResult", result == TransactionResult::Commit)
                .with(
                    "CoordinatorEpoch",
                    record.coordinator_epoch.map_or(-1, |it| i32::from(it.0)),
                ),
            (RecordKind::Data | RecordKind::Emptied, Some(_)) => {
                Rendered::new("OffsetCommitValue").with("Offset", record.payload.0)
            }
            (RecordKind::Data | RecordKind::Emptied, None) => Rendered::new("RecordBatch")
                .with("BaseSequence", record.sequence.0)
                .with("IsTransactional", record.transactional),
        };
        let batch = batch.producer(record.identity);
        batch.with("BaseOffset", record.offset.0)
    }
}

fn init_producer_id(request: &InitProducerId) -> Rendered {
    let is_two_phase = request.enable_2pc || request.keep_prepared_txn;
    let timeout_ms = if request.timeout_in_range {
        TIMEOUT_MS
    } else {
        MAX_TIMEOUT_MS + 1
    };
    Rendered::request("InitProducerIdRequest", if is_two_phase { 6 } else { 5 })
        .id(request.transactional_id)
        .producer(request.expected)
        .with("TransactionTimeoutMs", timeout_ms)
        .with("Enable2Pc", request.enable_2pc)
        .with("KeepPreparedTxn", request.keep_prepared_txn)
        .with("authorized", request.authorized)
}

fn coordinator_response(response: &CoordinatorResponse) -> Rendered {
    let result = |kind| Rendered::result(kind, response.error);
    match response.request {
        RequestKind::InitProducerId => {
            let plain = result("InitProducerIdResponse").producer(response.identity);
            match response.ongoing {
                None => plain,
                kept => plain.pair(["OngoingTxnProducerId", "OngoingTxnProducerEpoch"], kept),
            }
        }
        RequestKind::EndTxn => result("EndTxnResponse").producer(response.identity),
        RequestKind::AddPartitionsToTxn => result("AddPartitionsToTxnResponse"),
        RequestKind::AddOffsetsToTxn => result("AddOffsetsToTxnResponse"),
        RequestKind::TxnOffsetCommit => result("TxnOffsetCommitResponse"),
        RequestKind::OffsetFetch => result("OffsetFetchResponse"),
    }
}

fn members(membership: &Membership) -> Rendered {
    let members = (0..8).map(ProducerIndex);
    let members = members
        .filter(|member| membership.members.contains(*member))
        .map(|member| json!({"MemberId": member_id(member), "GroupInstanceId": instance_id(membership, member)}));
    Rendered::new("Membership")
        .with("GroupState", format!("{:?}", membership.state))
        .with("GenerationId", membership.generation.0)
        .with("Members", Vec::from_iter(members))
}

fn member_id(member: ProducerIndex) -> String {
    format!("member-{}", member.0)
}

fn instance_id(membership: &Membership, member: ProducerIndex) -> Option<&'static str> {
    if membership.is_static(member) {
        Some("instance")
    } else {
        None
    }
}
