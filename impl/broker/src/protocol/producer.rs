//! Converts the transactional producer state machine's requests to wire messages, and wire responses to its inputs. The client is
//! responsible for sending requests and awaiting responses.

use fencepost::batch::{BatchError, BatchProducer, NewBatch, NewRecord};
use fencepost::client::{ProduceBatch, Response};
use fencepost::error_code::ErrorCode;
use fencepost::types::{
    Offset, ProducerEpoch, ProducerId, ProducerIdAndEpoch, TopicPartition, TransactionResult,
    TransactionVersion,
};
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use kafka_protocol::messages::produce_request::{PartitionProduceData, TopicProduceData};
use kafka_protocol::messages::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, EndTxnRequest, InitProducerIdRequest,
    ProduceRequest, ProducerId as WireProducerId, TopicName, TransactionalId,
};
use kafka_protocol::protocol::StrBytes;

/// The version of InitProducerId that these are for.
pub const INIT_PRODUCER_ID: i16 = 5;
/// The last version of AddPartitionsToTxn that is a client's.
pub const ADD_PARTITIONS_TO_TXN: i16 = 3;

/// The version of EndTxn: from 5 on it raises the epoch. KIP-890.
#[must_use]
pub fn end_txn_version(version: TransactionVersion) -> i16 {
    if version.supports_epoch_bump() { 5 } else { 4 }
}

/// The version of Produce: from 12 on it adds its partitions to the transaction. KIP-890.
#[must_use]
pub fn produce_version(version: TransactionVersion) -> i16 {
    if version.supports_epoch_bump() {
        12
    } else {
        11
    }
}

/// A transactional id as a message has it.
#[must_use]
pub fn transactional_id(id: &str) -> TransactionalId {
    TransactionalId(text(id))
}

/// A topic's name as a message has it.
#[must_use]
pub fn topic_name(topic: &str) -> TopicName {
    TopicName(text(topic))
}

pub(super) fn text(value: &str) -> StrBytes {
    StrBytes::from_string(value.to_owned())
}

/// The producer ID and epoch on the wire: -1 if there are none.
#[must_use]
pub fn on_wire(identity: Option<ProducerIdAndEpoch>) -> (WireProducerId, i16) {
    let id = ProducerId::to_wire(identity.map(|it| it.producer_id));
    let epoch = ProducerEpoch::to_wire(identity.map(|it| it.producer_epoch));
    (WireProducerId(id), epoch)
}

/// InitProducerId.
#[must_use]
pub fn init_producer_id(
    id: &str,
    expected: Option<ProducerIdAndEpoch>,
    timeout_ms: i32,
) -> InitProducerIdRequest {
    let (producer_id, epoch) = on_wire(expected);
    InitProducerIdRequest::default()
        .with_transactional_id(Some(transactional_id(id)))
        .with_transaction_timeout_ms(timeout_ms)
        .with_producer_id(producer_id)
        .with_producer_epoch(epoch)
}

/// AddPartitionsToTxn.
#[must_use]
pub fn add_partitions_to_txn<'a>(
    id: &str,
    producer: ProducerIdAndEpoch,
    partitions: impl IntoIterator<Item = &'a TopicPartition>,
) -> AddPartitionsToTxnRequest {
    let (producer_id, epoch) = on_wire(Some(producer));
    let topics = partitions.into_iter().map(|at| {
        AddPartitionsToTxnTopic::default()
            .with_name(topic_name(at.topic.as_str()))
            .with_partitions(vec![at.partition])
    });
    AddPartitionsToTxnRequest::default()
        .with_v3_and_below_transactional_id(transactional_id(id))
        .with_v3_and_below_producer_id(producer_id)
        .with_v3_and_below_producer_epoch(epoch)
        .with_v3_and_below_topics(topics.collect())
}

/// EndTxn.
#[must_use]
pub fn end_txn(id: &str, producer: ProducerIdAndEpoch, result: TransactionResult) -> EndTxnRequest {
    let (producer_id, epoch) = on_wire(Some(producer));
    EndTxnRequest::default()
        .with_transactional_id(transactional_id(id))
        .with_producer_id(producer_id)
        .with_producer_epoch(epoch)
        .with_committed(result == TransactionResult::Commit)
}

/// Produce, of one batch.
///
/// # Errors
/// Where the records do not fit into a batch.
pub fn produce(
    id: &str,
    batch: &ProduceBatch,
    records: Vec<NewRecord>,
) -> Result<ProduceRequest, BatchError> {
    let written = NewBatch {
        base_offset: Offset::ZERO,
        leader_epoch: None,
        producer: Some(BatchProducer {
            producer_id: batch.producer.producer_id,
            producer_epoch: batch.producer.producer_epoch,
            base_sequence: Some(batch.base_sequence),
        }),
        is_transactional: true,
        is_control: false,
        records,
    }
    .write()?;
    let data = PartitionProduceData::default()
        .with_index(batch.partition.partition)
        .with_records(Some(written.bytes().clone()));
    let topic = TopicProduceData::default()
        .with_name(topic_name(batch.partition.topic.as_str()))
        .with_partition_data(vec![data]);
    Ok(ProduceRequest::default()
        .with_transactional_id(Some(transactional_id(id)))
        .with_acks(-1)
        .with_timeout_ms(30_000)
        .with_topic_data(vec![topic]))
}

/// Converts a wire error code. An unrecognised code maps to `UNKNOWN_SERVER_ERROR`.
#[must_use]
pub fn code(wire: i16) -> ErrorCode {
    ErrorCode::from_code(wire).unwrap_or(ErrorCode::UnknownServerError)
}

/// Converts the response to InitProducerId, or to an EndTxn that bumps the epoch.
#[must_use]
pub fn identity(error: i16, id: WireProducerId, epoch: i16) -> Response {
    let given = ProducerId::from_wire(id.0).zip(ProducerEpoch::from_wire(epoch));
    match (code(error), given) {
        (ErrorCode::None, Some((producer_id, producer_epoch))) => {
            Response::Identity(ProducerIdAndEpoch {
                producer_id,
                producer_epoch,
            })
        }
        // A success has to name one.
        (ErrorCode::None, None) => Response::Code(ErrorCode::UnknownServerError),
        (error_code, _) => Response::Code(error_code),
    }
}

/// Converts an AddPartitionsToTxn response.
#[must_use]
pub fn added(response: &AddPartitionsToTxnResponse) -> Response {
    let topics = response.results_by_topic_v3_and_below.iter();
    let lines = topics.flat_map(|topic| {
        topic.results_by_partition.iter().map(|it| {
            let at = TopicPartition::new(topic.name.as_str(), it.partition_index);
            (at, code(it.partition_error_code))
        })
    });
    Response::Partitions(lines.collect())
}
