//! The non-retriable errors in a recording.

use super::named;
use crate::evidence::incident::Rejection;
use crate::evidence::summary::printable;
use fencepost_conformance::recording::{
    PartitionId, RecordedRequest, RecordedResponse, is_rejection,
};
use fencepost_spec::error_code::ErrorCode;

/// The name of a request in query syntax.
pub(super) fn word(request: &RecordedRequest) -> Option<&'static str> {
    match request {
        RecordedRequest::InitProducerId { .. } => Some("init_producer_id"),
        RecordedRequest::AddPartitions { .. } => Some("add_partitions_to_txn"),
        RecordedRequest::AddOffsets { .. } => Some("add_offsets_to_txn"),
        RecordedRequest::EndTxn { .. } => Some("end_txn"),
        RecordedRequest::Produce { .. } => Some("produce"),
        RecordedRequest::TxnOffsetCommit { .. } => Some("txn_offset_commit"),
        _ => None,
    }
}

pub(super) fn errors(response: &RecordedResponse) -> Vec<i16> {
    match response {
        RecordedResponse::Identity { error, .. } | RecordedResponse::Plain { error } => {
            vec![*error]
        }
        RecordedResponse::Produce { written } => written.iter().map(|it| it.error).collect(),
        RecordedResponse::Each { .. }
        | RecordedResponse::Offsets { .. }
        | RecordedResponse::Fetch { .. } => Vec::new(),
    }
}

/// The non-retriable errors in a response.
pub(super) fn rejections(
    request: &RecordedRequest,
    word: &str,
    response: &RecordedResponse,
    exchange: u64,
) -> Vec<Rejection> {
    let id = match request {
        RecordedRequest::InitProducerId { id, .. } | RecordedRequest::Produce { id, .. } => {
            id.as_deref()
        }
        RecordedRequest::AddPartitions { id, .. }
        | RecordedRequest::AddOffsets { id, .. }
        | RecordedRequest::EndTxn { id, .. }
        | RecordedRequest::TxnOffsetCommit { id, .. } => Some(id.as_str()),
        _ => None,
    };
    let rejection = |place: Option<&PartitionId>, error: i16| {
        let to = place.map(|at| format!(" to {}", printable(&named(at))));
        let to = to.unwrap_or_default();
        is_rejection(error).then(|| Rejection {
            id: id.map(printable),
            request: format!("{word}{to}"),
            error: fencepost_client::ErrorCode(error),
            exchange,
        })
    };
    match response {
        RecordedResponse::Produce { written } => {
            let written = written.iter();
            written
                .filter_map(|it| rejection(Some(&it.at), it.error))
                .collect()
        }
        _ => errors(response)
            .into_iter()
            .filter_map(|it| rejection(None, it))
            .collect(),
    }
}

/// The coordinator reports fencing to older clients with a different error code (KIP-588); the model uses the newest versions.
pub(super) fn newest(word: &str, error: ErrorCode) -> ErrorCode {
    match (word, error) {
        ("produce" | "txn_offset_commit", _) => error,
        (_, ErrorCode::InvalidProducerEpoch) => ErrorCode::ProducerFenced,
        _ => error,
    }
}

/// The error code, if it is a fatal one whose cause the model is searched for.
pub(super) fn fatal_error(number: i16) -> Option<ErrorCode> {
    let known = ErrorCode::ALL
        .iter()
        .find(|error| error.number() == number)?;
    let rendered = [
        ErrorCode::OutOfOrderSequenceNumber,
        ErrorCode::InvalidProducerEpoch,
        ErrorCode::InvalidTxnState,
        ErrorCode::InvalidProducerIdMapping,
        ErrorCode::ProducerFenced,
    ];
    rendered.contains(known).then_some(*known)
}
