//! The client-side codec that `TestBroker`, the simulator and journal replay share. Frames exclude their length prefix.
//!
//! It trusts the broker. The conformance suite, which cannot, validates responses with a client of its own.

use std::io;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use fencepost::client::{Request, Response};
use fencepost::types::TopicPartition;
use kafka_protocol::messages::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use kafka_protocol::messages::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, FindCoordinatorRequest,
    GroupId, InitProducerIdRequest, RequestHeader, ResponseHeader, TxnOffsetCommitRequest,
};
use kafka_protocol::protocol::{self, Decodable, Encodable, HeaderVersion};

use super::producer::{self as wire, text};

/// Encodes requests under one client ID. The correlation ID is always 0.
#[derive(Clone, Copy, Debug)]
pub struct Encoder(pub &'static str);

impl Encoder {
    pub fn encode<R: protocol::Request>(self, version: i16, request: &R) -> io::Result<Bytes> {
        let header = RequestHeader::default()
            .with_request_api_key(R::KEY)
            .with_request_api_version(version)
            .with_client_id(Some(self.0.into()));
        let mut frame = BytesMut::new();
        header
            .encode(&mut frame, R::header_version(version))
            .and_then(|()| request.encode(&mut frame, version))
            .map_err(io::Error::other)?;
        Ok(frame.freeze())
    }

    /// Encodes a request of the `TransactionManager` with this transactional ID and transaction timeout.
    pub fn encode_transactional(
        self,
        id: &str,
        timeout: Duration,
        request: &Request,
    ) -> io::Result<Bytes> {
        let version = api_version(request);
        match request {
            Request::FindCoordinator(_) => {
                let request = FindCoordinatorRequest::default()
                    .with_key(text(id))
                    .with_key_type(1);
                self.encode(version, &request)
            }
            Request::InitProducerId { expected } => {
                let timeout = i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX);
                let request = wire::init_producer_id(id, *expected, timeout);
                self.encode(version, &request)
            }
            Request::AddPartitionsToTxn {
                producer,
                partitions,
            } => {
                let request = wire::add_partitions_to_txn(id, *producer, partitions);
                self.encode(version, &request)
            }
            Request::AddOffsetsToTxn {
                producer, member, ..
            } => {
                let (producer_id, epoch) = wire::on_wire(Some(*producer));
                let request = AddOffsetsToTxnRequest::default()
                    .with_transactional_id(wire::transactional_id(id))
                    .with_producer_id(producer_id)
                    .with_producer_epoch(epoch)
                    .with_group_id(GroupId(text(member.group.as_str())));
                self.encode(version, &request)
            }
            Request::TxnOffsetCommit {
                producer,
                member,
                offsets,
                ..
            } => {
                let (producer_id, epoch) = wire::on_wire(Some(*producer));
                let topics = offsets.iter().map(|(at, it)| {
                    let partition = TxnOffsetCommitRequestPartition::default()
                        .with_partition_index(at.partition)
                        .with_committed_offset(it.offset.get());
                    TxnOffsetCommitRequestTopic::default()
                        .with_name(wire::topic_name(at.topic.as_str()))
                        .with_partitions(vec![partition])
                });
                let request = TxnOffsetCommitRequest::default()
                    .with_transactional_id(wire::transactional_id(id))
                    .with_group_id(GroupId(text(member.group.as_str())))
                    .with_producer_id(producer_id)
                    .with_producer_epoch(epoch)
                    .with_generation_id_or_member_epoch(member.generation.map_or(-1, |it| it.get()))
                    .with_member_id(text(member.member_id.as_str()))
                    .with_topics(topics.collect());
                self.encode(version, &request)
            }
            Request::EndTxn {
                producer, result, ..
            } => {
                let request = wire::end_txn(id, *producer, *result);
                self.encode(version, &request)
            }
        }
    }
}

/// Decodes the response to an `R`.
pub fn decode<R: protocol::Request>(version: i16, mut frame: Bytes) -> io::Result<R::Response> {
    ResponseHeader::decode(&mut frame, R::Response::header_version(version))
        .and_then(|_| R::Response::decode(&mut frame, version))
        .map_err(io::Error::other)
}

/// Decodes the response to a request of [`Encoder::encode_transactional`].
pub fn decode_transactional(request: &Request, frame: Bytes) -> io::Result<Response> {
    let version = api_version(request);
    let code = |code| Response::Code(wire::code(code));
    Ok(match request {
        Request::FindCoordinator(_) => {
            code(decode::<FindCoordinatorRequest>(version, frame)?.error_code)
        }
        Request::InitProducerId { .. } => {
            let it = decode::<InitProducerIdRequest>(version, frame)?;
            wire::identity(it.error_code, it.producer_id, it.producer_epoch)
        }
        Request::AddPartitionsToTxn { .. } => {
            wire::added(&decode::<AddPartitionsToTxnRequest>(version, frame)?)
        }
        Request::AddOffsetsToTxn { .. } => {
            code(decode::<AddOffsetsToTxnRequest>(version, frame)?.error_code)
        }
        Request::TxnOffsetCommit { .. } => {
            let topics = decode::<TxnOffsetCommitRequest>(version, frame)?.topics;
            let errors = topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|it| {
                    let at = TopicPartition::new(topic.name.as_str(), it.partition_index);
                    (at, wire::code(it.error_code))
                })
            });
            Response::Partitions(errors.collect())
        }
        Request::EndTxn { .. } => match decode::<EndTxnRequest>(version, frame)? {
            it if version >= 5 => wire::identity(it.error_code, it.producer_id, it.producer_epoch),
            it => code(it.error_code),
        },
    })
}

fn api_version(request: &Request) -> i16 {
    match request {
        Request::FindCoordinator(_) | Request::AddOffsetsToTxn { .. } => 3,
        Request::InitProducerId { .. } => wire::INIT_PRODUCER_ID,
        Request::AddPartitionsToTxn { .. } => wire::ADD_PARTITIONS_TO_TXN,
        Request::TxnOffsetCommit { version, .. } if version.supports_epoch_bump() => 5,
        Request::TxnOffsetCommit { .. } => 4,
        Request::EndTxn { version, .. } => wire::end_txn_version(*version),
    }
}
