//! Opens the packets between shards for the replay of the shards model, which delivers one message at a time.

use bytes::Bytes;
use fencepost::partition::WriteTxnMarker;
use fencepost::types::{ProducerIdAndEpoch, RequestId};
use fencepost_cluster::Wire;

use super::shard_peer::{Packet, ShardPeerMessage};
use crate::state::shard_message::{Marker, ShardMessage};

/// The fields of a message that the model has too. Partitions are given by their index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// The flag is `verify_only`.
    Verify(Vec<i32>, ProducerIdAndEpoch, bool),
    /// The error codes.
    VerifyResponse(Vec<i16>),
    /// Its request ID is 0.
    Marker(i32, WriteTxnMarker),
    /// The error code.
    MarkerResponse(i16),
    /// From the controller.
    UpdateMetadata,
    /// To the controller.
    UpdateMetadataResponse,
    /// A request or response that follows a recovery, which the model does not have.
    Truncations,
    /// A request or response about an operator's marker, which the model of shards does not have.
    Status,
}

/// A packet with one message.
#[derive(Clone, Debug)]
pub struct Single {
    /// The message.
    pub content: Content,
    /// The term of the leader that it is for.
    pub to_term: u64,
    /// The encoded packet.
    pub payload: Bytes,
}

/// Splits a packet, keeping the order of sequence numbers. `None` for a payload outside the streams, such as a heartbeat.
pub fn split(payload: Bytes) -> Option<Vec<Single>> {
    let Ok(ShardPeerMessage::Stream(packet)) = ShardPeerMessage::decode(payload) else {
        return None;
    };
    let Packet {
        term,
        sequence,
        to,
        messages,
    } = packet;
    let single = |(sequence, message)| Single {
        content: content(&message),
        to_term: to.term,
        payload: ShardPeerMessage::Stream(Packet {
            term,
            sequence,
            to,
            messages: vec![message],
        })
        .encode(),
    };
    Some((sequence << 16..).zip(messages).map(single).collect())
}

fn content(message: &ShardMessage) -> Content {
    match message {
        ShardMessage::Verify(_, it) => Content::Verify(
            it.partitions.iter().map(|it| it.partition).collect(),
            it.transaction.producer,
            it.transaction.verify_only,
        ),
        ShardMessage::VerifyResponse(_, codes) => Content::VerifyResponse(codes.clone()),
        ShardMessage::WriteMarker(Marker(at, marker)) => Content::Marker(
            at.partition,
            WriteTxnMarker {
                request: RequestId(0),
                ..*marker
            },
        ),
        ShardMessage::WriteMarkerResponse(_, code) => Content::MarkerResponse(*code),
        ShardMessage::UpdateMetadata(_) => Content::UpdateMetadata,
        ShardMessage::UpdateMetadataResponse(..) => Content::UpdateMetadataResponse,
        ShardMessage::Truncations(..) | ShardMessage::TruncationsResponse(_) => {
            Content::Truncations
        }
        ShardMessage::Status(..) | ShardMessage::StatusResponse(..) => Content::Status,
    }
}
