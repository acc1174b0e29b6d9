//! The variables of a message. Every message has the same fields, and those that its type lacks are unset.

use super::field::{Field, View, fields};
use super::kind::{Enumeration, Kind, Type};
use super::value::*;
use crate::actors::coordinator::TransactionMetadata;
use crate::protocol::error_code::ErrorCode;
use crate::protocol::message::{Correlation, Message, RequestKind};
use crate::protocol::types::*;

fields! {
    MESSAGE: |view, Object::Message(message)| let content = Content::of(message);
    /// VerifyPartition is a leader's AddPartitionsToTxn, and AppendTxnRecord a write to the transaction log.
    "type" | "kind": Type::Enum(&MESSAGE_TYPES) => MessageType::of(message),
    /// The producer that sends the request, or receives the response.
    "client": Type::Object(Kind::Producer) =>
        view.producer(content.correlation?.producer)?.0.index,
    /// Its transactional ID.
    "TransactionalId" | "id": Type::Object(Kind::Id) => content.id,
    /// The producer ID that it carries.
    "ProducerId": Type::Number => content.identity?.producer_id,
    /// The producer epoch that it carries.
    "epoch" | "ProducerEpoch": Type::Number => content.identity?.producer_epoch,
    /// Its partition.
    "partition": Type::Object(Kind::Partition) => content.partition,
    /// The sequence number of its batch.
    "sequence": Type::Number => content.sequence,
    /// What an EndTxn or a marker asks for.
    "result": Type::Enum(&RESULTS) => content.result,
    /// A response's error code; NONE for success.
    "error": Type::Enum(&ERRORS) => content.error,
    /// The epoch of the coordinator that sends or receives it.
    "coordinator epoch": Type::Number => content.coordinator_epoch,
    /// The group offset that it commits or returns.
    "offset": Type::Number => content.offset,
    /// The group generation that it carries.
    "generation": Type::Number => content.generation,
    /// The transaction version of the request.
    "version": Type::Enum(&VERSIONS) => content.version,
    /// The transaction log entry that it appends; unset for a tombstone.
    "entry": Type::Object(Kind::Entry) => content.entry,
    /// The transaction that its sender means.
    "transaction": Type::Object(Kind::Transaction) => view.transaction(content.ghost?),
}

/// Sorted, because a step is checked before the network is.
pub(super) fn in_flight(view: &dyn View) -> Value {
    let mut messages = view.network().to_vec();
    messages.sort_short();
    Value::list(messages)
}

/// Its type, with the fields that best tell it from others: `WriteTxnMarkers commit 1/0 for p0`.
pub(super) fn text(message: Message) -> String {
    let content = Content::of(message);
    let words = [
        Some(format!("{:?}", MessageType::of(message))),
        content.result.map(|result| result.to_string()),
        content.identity.map(|identity| identity.to_string()),
        content
            .partition
            .map(|partition| format!("for p{}", partition.0)),
        content.error.map(|error| format!("with {error}")),
    ];
    Vec::from_iter(words.into_iter().flatten()).join(" ")
}

#[derive(Clone, Copy, Debug)]
enum MessageType {
    InitProducerId,
    InitProducerIdResponse,
    AddPartitionsToTxn,
    AddPartitionsToTxnResponse,
    AddOffsetsToTxn,
    AddOffsetsToTxnResponse,
    EndTxn,
    EndTxnResponse,
    Produce,
    ProduceResponse,
    TxnOffsetCommit,
    TxnOffsetCommitResponse,
    OffsetFetch,
    OffsetFetchResponse,
    VerifyPartition,
    VerifyPartitionResponse,
    WriteTxnMarkers,
    WriteTxnMarkersResponse,
    AppendTxnRecord,
    AppendTxnRecordResponse,
}

enumerations! {
    MESSAGE_TYPES "a message type": MessageType {
        InitProducerId, InitProducerIdResponse, AddPartitionsToTxn, AddPartitionsToTxnResponse, AddOffsetsToTxn,
        AddOffsetsToTxnResponse, EndTxn, EndTxnResponse, Produce, ProduceResponse, TxnOffsetCommit, TxnOffsetCommitResponse,
        OffsetFetch, OffsetFetchResponse, VerifyPartition, VerifyPartitionResponse, WriteTxnMarkers, WriteTxnMarkersResponse,
        AppendTxnRecord, AppendTxnRecordResponse
    }
}

impl MessageType {
    fn of(message: Message) -> Self {
        match message {
            Message::InitProducerId(_) => Self::InitProducerId,
            Message::AddPartitionsToTxn(_) => Self::AddPartitionsToTxn,
            Message::AddOffsetsToTxn(_) => Self::AddOffsetsToTxn,
            Message::EndTxn(_) => Self::EndTxn,
            Message::Produce(_) => Self::Produce,
            Message::TxnOffsetCommit(_) => Self::TxnOffsetCommit,
            Message::OffsetFetch(_) => Self::OffsetFetch,
            Message::VerifyPartition(_) => Self::VerifyPartition,
            Message::WriteTxnMarkers(_) => Self::WriteTxnMarkers,
            Message::AppendTxnRecord(_) => Self::AppendTxnRecord,
            Message::CoordinatorResponse(response) => match response.request {
                RequestKind::InitProducerId => Self::InitProducerIdResponse,
                RequestKind::AddPartitionsToTxn => Self::AddPartitionsToTxnResponse,
                RequestKind::AddOffsetsToTxn => Self::AddOffsetsToTxnResponse,
                RequestKind::TxnOffsetCommit => Self::TxnOffsetCommitResponse,
                RequestKind::EndTxn => Self::EndTxnResponse,
                RequestKind::OffsetFetch => Self::OffsetFetchResponse,
            },
            Message::ProduceResponse { .. } => Self::ProduceResponse,
            Message::TxnOffsetCommitResponse { .. } => Self::TxnOffsetCommitResponse,
            Message::OffsetFetchResponse { .. } => Self::OffsetFetchResponse,
            Message::VerifyResponse { .. } => Self::VerifyPartitionResponse,
            Message::WriteTxnMarkersResponse(_) => Self::WriteTxnMarkersResponse,
            Message::AppendTxnRecordResponse(_) => Self::AppendTxnRecordResponse,
        }
    }
}

/// The fields of any message.
#[derive(Default)]
struct Content {
    correlation: Option<Correlation>,
    id: Option<TransactionalId>,
    identity: Option<Identity>,
    partition: Option<PartitionIndex>,
    sequence: Option<Sequence>,
    result: Option<TransactionResult>,
    error: Option<ErrorCode>,
    coordinator_epoch: Option<CoordinatorEpoch>,
    offset: Option<Payload>,
    generation: Option<Generation>,
    version: Option<TransactionVersion>,
    entry: Option<TransactionMetadata>,
    ghost: Option<Ghost>,
}

/// A [`Content`] with only these fields, each of which may be optional already.
macro_rules! content {
    ($($field:ident: $value:expr),+) => { Content { $($field: $value.into(),)+ ..Content::default() } };
}

impl Content {
    fn of(message: Message) -> Self {
        match message {
            Message::InitProducerId(it) => content! {
                correlation: it.correlation, id: it.transactional_id, identity: it.expected
            },
            Message::AddPartitionsToTxn(it) | Message::AddOffsetsToTxn(it) => content! {
                correlation: it.correlation, id: it.transactional_id, identity: it.identity, partition: it.partition,
                ghost: it.ghost
            },
            Message::EndTxn(it) => content! {
                correlation: it.correlation, id: it.transactional_id, identity: it.identity, result: it.result,
                version: it.version, ghost: it.ghost
            },
            Message::Produce(it) => content! {
                correlation: it.correlation, id: it.transactional_id, identity: it.identity, partition: it.partition,
                sequence: it.sequence, version: it.version, ghost: it.ghost
            },
            Message::TxnOffsetCommit(it) => content! {
                correlation: it.correlation, id: it.transactional_id, identity: it.identity, offset: it.offset,
                generation: it.member.map(|member| member.generation), version: it.version, ghost: it.ghost
            },
            Message::OffsetFetch(correlation) => content! { correlation: correlation },
            Message::VerifyPartition(it) => content! {
                id: it.transactional_id, identity: it.identity, partition: it.partition, sequence: it.sequence, ghost: it.ghost
            },
            Message::WriteTxnMarkers(it) => content! {
                id: it.transactional_id, identity: it.identity, partition: it.partition, result: it.result,
                coordinator_epoch: it.coordinator_epoch, version: it.version, ghost: it.ghost
            },
            Message::AppendTxnRecord(it) => content! {
                id: it.transactional_id, identity: it.value.map(|entry| entry.identity()), entry: it.value,
                coordinator_epoch: it.coordinator_epoch
            },
            Message::CoordinatorResponse(it) => content! {
                correlation: it.correlation, identity: it.identity, error: it.error, coordinator_epoch: it.coordinator_epoch
            },
            Message::ProduceResponse {
                correlation,
                identity,
                partition,
                sequence,
                error,
            } => content! {
                correlation: correlation, identity: identity, partition: partition, sequence: sequence, error: error
            },
            Message::TxnOffsetCommitResponse { correlation, error } => content! {
                correlation: correlation, error: error
            },
            Message::OffsetFetchResponse {
                correlation,
                error,
                offset,
                generation,
            } => content! {
                correlation: correlation, error: error, offset: offset, generation: generation
            },
            Message::VerifyResponse {
                partition,
                identity,
                sequence,
                error,
                coordinator_epoch,
            } => content! {
                partition: partition, identity: identity, sequence: sequence, error: error, coordinator_epoch: coordinator_epoch
            },
            Message::WriteTxnMarkersResponse(it) => content! {
                id: it.transactional_id, partition: it.partition, error: it.error, coordinator_epoch: it.coordinator_epoch
            },
            Message::AppendTxnRecordResponse(it) => content! {
                id: it.transactional_id, identity: it.value.map(|entry| entry.identity()), entry: it.value, error: it.error,
                coordinator_epoch: it.coordinator_epoch
            },
        }
    }
}
