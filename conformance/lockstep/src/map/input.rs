//! The model's requests as the implementation's inputs.

use super::{
    Clock, CoordinatorToken, DATA_TOPIC, PartitionToken, Topics, Unmapped, client_version,
    coordinator_epoch, identity, impl_error, producer_epoch, producer_id, result, sequence,
    transactional_id, version_of,
};
use fencepost::batch::{BatchProducer, NewBatch, NewRecord, no_codecs};
use fencepost::group::{self as g, MemberIdentity, OffsetToCommit};
use fencepost::{coordinator as c, partition as p, types as i};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::*;
use fencepost_spec::types as s;

/// The consumer group of every scenario with offsets.
pub const GROUP: &str = "group";

/// Whether a message is a request to a broker that acts as transaction coordinator.
pub fn is_to_coordinator(message: &Message) -> bool {
    match message {
        Message::InitProducerId(_)
        | Message::AddPartitionsToTxn(_)
        | Message::AddOffsetsToTxn(_)
        | Message::EndTxn(_)
        | Message::VerifyPartition(_) => true,
        Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorResponse(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. }
        | Message::VerifyResponse { .. }
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecordResponse(_) => false,
    }
}

/// Translates a coordinator request, and returns it with the token for its response.
///
/// # Errors
/// [`Unmapped`] for any other message, or a value that the implementation cannot represent.
pub fn coordinator_request(
    topics: Topics,
    message: &Message,
) -> Result<(CoordinatorToken, c::Request), Unmapped> {
    let producer = CoordinatorToken::Producer;
    Ok(match message {
        Message::InitProducerId(m) => (
            producer(RequestKind::InitProducerId, m.correlation),
            c::Request::InitProducerId(init_producer_id(m)?),
        ),
        Message::AddPartitionsToTxn(m) => (
            producer(RequestKind::AddPartitionsToTxn, m.correlation),
            c::Request::AddPartitionsToTxn(c::AddPartitionsToTxn {
                form: c::AddPartitionsToTxnForm::Client { version: 3 },
                transactional_id: transactional_id(m.transactional_id),
                claim: claim(m.identity)?,
                partitions: vec![(topics.partition(m.partition), c::PartitionAccess::Allowed)],
                authorization: c::Authorization::Allowed,
            }),
        ),
        Message::AddOffsetsToTxn(m) => (
            producer(RequestKind::AddOffsetsToTxn, m.correlation),
            c::Request::AddOffsetsToTxn(c::AddOffsetsToTxn {
                version: 4,
                transactional_id: transactional_id(m.transactional_id),
                claim: claim(m.identity)?,
                group_id: i::GroupId::new(GROUP),
                authorization: c::Authorization::Allowed,
                group_authorization: c::Authorization::Allowed,
            }),
        ),
        Message::EndTxn(m) => (
            producer(RequestKind::EndTxn, m.correlation),
            c::Request::EndTxn(c::EndTxn {
                version: version_of(m.version),
                transactional_id: transactional_id(m.transactional_id),
                claim: claim(m.identity)?,
                result: result(m.result),
                authorization: c::Authorization::Allowed,
            }),
        ),
        Message::VerifyPartition(m) => (
            CoordinatorToken::Leader {
                partition: m.partition,
                identity: m.identity,
                sequence: m.sequence,
            },
            c::Request::AddPartitionsToTxn(c::AddPartitionsToTxn {
                form: if m.verify_only {
                    c::AddPartitionsToTxnForm::VerifyOnly
                } else {
                    c::AddPartitionsToTxnForm::Broker
                },
                transactional_id: transactional_id(m.transactional_id),
                claim: claim(m.identity)?,
                partitions: vec![(topics.partition(m.partition), c::PartitionAccess::Allowed)],
                authorization: c::Authorization::Allowed,
            }),
        ),
        Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::CoordinatorResponse(_)
        | Message::ProduceResponse { .. }
        | Message::TxnOffsetCommitResponse { .. }
        | Message::OffsetFetchResponse { .. }
        | Message::VerifyResponse { .. }
        | Message::WriteTxnMarkersResponse(_)
        | Message::AppendTxnRecordResponse(_) => {
            return Err(Unmapped::new("request to a coordinator", message));
        }
    })
}

fn init_producer_id(m: &InitProducerId) -> Result<c::InitProducerId, Unmapped> {
    let expected = m.expected.map(identity).transpose()?;
    Ok(c::InitProducerId {
        version: if m.enable_2pc || m.keep_prepared_txn {
            6
        } else {
            5
        },
        transactional_id: m.transactional_id.map(transactional_id),
        transaction_timeout_ms: if m.timeout_in_range {
            Clock::TRANSACTION_TIMEOUT_MS
        } else {
            0
        },
        expected_producer_id: expected.map(|expected| expected.producer_id),
        expected_producer_epoch: expected.map(|expected| expected.producer_epoch),
        enable_2pc: m.enable_2pc,
        keep_prepared_txn: m.keep_prepared_txn,
        authorization: if m.authorized {
            c::Authorization::Allowed
        } else {
            c::Authorization::Denied
        },
        two_phase_commit_authorization: c::Authorization::Allowed,
    })
}

fn claim(claimed: s::Identity) -> Result<c::Claim, Unmapped> {
    let producer = identity(claimed)?;
    Ok(c::Claim {
        producer_id: Some(producer.producer_id),
        producer_epoch: Some(producer.producer_epoch),
    })
}

/// Translates a Produce request with these records, at version 11 under TV1 and 12 under TV2, and validates it at `now`.
///
/// # Errors
/// [`Unmapped`] for a value that a valid batch cannot hold.
pub fn produce(
    m: &Produce,
    records: Vec<NewRecord>,
    now: i::Timestamp,
) -> Result<p::ProduceBatch, Unmapped> {
    let token = PartitionToken::Produce {
        correlation: m.correlation,
        identity: m.identity,
        sequence: m.sequence,
        copy: 0,
    };
    let batch = NewBatch {
        base_offset: i::Offset::ZERO,
        leader_epoch: None,
        producer: Some(BatchProducer {
            producer_id: producer_id(m.identity.producer_id),
            producer_epoch: producer_epoch(m.identity.producer_epoch)?,
            base_sequence: Some(sequence(m.sequence)?),
        }),
        is_transactional: m.transactional,
        is_control: false,
        records,
    };
    let batch = batch
        .write()
        .map_err(|error| Unmapped::new("batch", error))?;
    let version = match m.version {
        s::TransactionVersion::Tv1 => 11,
        s::TransactionVersion::Tv2 => 12,
    };
    let records = p::CheckedRecords::check(
        batch.bytes().clone(),
        version,
        &p::RecordRules::default(),
        &no_codecs,
        now,
    );
    Ok(p::ProduceBatch::new(
        token.pack()?,
        m.transactional_id.map(transactional_id),
        p::TransactionSupport::of_produce(version),
        p::Acks::All,
        records.map_err(|error| Unmapped::new("rejected batch", error))?,
    ))
}

/// Translates a TxnOffsetCommit for the scenario's only input partition.
///
/// # Errors
/// [`Unmapped`] for a value that the request cannot hold.
pub fn txn_offset_commit(
    m: &TxnOffsetCommit,
    member: MemberIdentity,
) -> Result<g::TxnOffsetCommit, Unmapped> {
    let token = PartitionToken::TxnOffsetCommit {
        correlation: m.correlation,
        copy: 0,
    };
    Ok(g::TxnOffsetCommit {
        request: token.pack()?,
        version: version_of(m.version),
        transactional_id: transactional_id(m.transactional_id),
        producer: identity(m.identity)?,
        group: i::GroupId::new(GROUP),
        member,
        offsets: vec![OffsetToCommit {
            partition: i::TopicPartition::new(DATA_TOPIC, 0),
            offset: i::Offset::new(i64::from(m.offset.0)),
            leader_epoch: None,
            metadata: String::new(),
        }],
    })
}

/// A marker for one partition.
///
/// # Errors
/// [`Unmapped`] for an epoch that a marker cannot hold.
pub fn write_txn_marker(m: &WriteTxnMarkers) -> Result<p::WriteTxnMarker, Unmapped> {
    let token = PartitionToken::Marker {
        broker: m.broker,
        coordinator_epoch: m.coordinator_epoch,
        transactional_id: m.transactional_id,
        round: m.round,
        copy: 0,
    };
    Ok(p::WriteTxnMarker {
        request: token.pack()?,
        producer_id: producer_id(m.identity.producer_id),
        producer_epoch: producer_epoch(m.identity.producer_epoch)?,
        result: result(m.result),
        coordinator_epoch: coordinator_epoch(m.coordinator_epoch),
        transaction_version: client_version(m.version),
    })
}

/// The outcome that the coordinator receives for a marker response. A missing partition is detected from cluster metadata.
///
/// # Errors
/// [`Unmapped`] for a code that the implementation does not know.
pub fn marker_outcome(error: ErrorCode) -> Result<c::MarkerOutcome, Unmapped> {
    if error == ErrorCode::UnknownTopicOrPartition {
        return Ok(c::MarkerOutcome::NoSuchPartition);
    }
    Ok(c::MarkerOutcome::Answered(impl_error(error)?))
}
