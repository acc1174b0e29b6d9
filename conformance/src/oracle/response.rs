//! Responses, in the model's terms.

use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::Message;
use fencepost_spec::system::State;
use fencepost_spec::types::*;

use super::OUR_ROUND;
use super::repairs::is_reused;

/// A response in the model's terms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct ModelResponse {
    /// The error code.
    pub error: ErrorCode,
    /// InitProducerId and EndTxn v5: the new producer ID and epoch.
    pub identity: Option<Identity>,
    /// KIP-939: the ongoing transaction's producer ID and epoch.
    pub ongoing: Option<Identity>,
    /// Produce: the batch's offset.
    pub offset: Option<u8>,
    /// Produce: the sequence number was rejected as reused, for which UNKNOWN_PRODUCER_ID is also right.
    pub is_reused_sequence: bool,
}

/// Takes the response to `request` out of the network, if it is there.
pub(crate) fn take_response(state: &mut State, request: &Message) -> Option<ModelResponse> {
    let at = state
        .network
        .iter()
        .position(|m| is_response_to(m, request))?;
    let response = state.network.remove(at);
    let plain = |error| ModelResponse {
        error,
        identity: None,
        ongoing: None,
        offset: None,
        is_reused_sequence: false,
    };
    match response {
        Message::CoordinatorResponse(m) => Some(ModelResponse {
            identity: m.identity,
            ongoing: m.ongoing,
            ..plain(m.error)
        }),
        Message::ProduceResponse {
            identity,
            partition,
            sequence,
            error,
            ..
        } => {
            let at_leader = &state.partitions[usize::from(partition.0)];
            let batch = at_leader
                .producer(identity.producer_id)
                .and_then(|entry| entry.batches.iter().find(|b| b.sequence == sequence));
            Some(ModelResponse {
                offset: batch
                    .filter(|_| error == ErrorCode::None)
                    .map(|b| b.offset.0),
                is_reused_sequence: error == ErrorCode::OutOfOrderSequenceNumber
                    && is_reused(state, partition, identity, sequence),
                ..plain(error)
            })
        }
        Message::TxnOffsetCommitResponse { error, .. } | Message::VerifyResponse { error, .. } => {
            Some(plain(error))
        }
        Message::WriteTxnMarkersResponse(m) => Some(plain(m.error)),
        _ => None,
    }
}

/// Whether `response` belongs to `request`.
fn is_response_to(response: &Message, request: &Message) -> bool {
    let expected = match request {
        Message::InitProducerId(m) => m.correlation,
        Message::AddPartitionsToTxn(m) | Message::AddOffsetsToTxn(m) => m.correlation,
        Message::EndTxn(m) => m.correlation,
        Message::Produce(m) => m.correlation,
        Message::TxnOffsetCommit(m) => m.correlation,
        Message::VerifyPartition(m) => {
            return matches!(response, Message::VerifyResponse { partition, identity, sequence, .. }
                if (*partition, *identity, *sequence) == (m.partition, m.identity, m.sequence));
        }
        Message::WriteTxnMarkers(_) => {
            return matches!(response, Message::WriteTxnMarkersResponse(m) if m.round == OUR_ROUND);
        }
        _ => return false,
    };
    match response {
        Message::CoordinatorResponse(m) => m.correlation == expected,
        Message::ProduceResponse { correlation, .. }
        | Message::TxnOffsetCommitResponse { correlation, .. } => *correlation == expected,
        _ => false,
    }
}
