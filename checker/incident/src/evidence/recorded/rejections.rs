//! The non-retriable errors in a recording.

use super::named;
use crate::evidence::incident::Rejection;
use crate::evidence::summary::printable;
use fencepost_conformance::recording::{RecordedRequest, RecordedResponse, is_rejection};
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
    let rejection = |request: String, error: i16| Rejection {
        id: id.map(printable),
        request,
        error: fencepost_client::ErrorCode(error),
        exchange,
    };
    if let RecordedResponse::Produce { written } = response {
        let rejected = written.iter().filter(|batch| is_rejection(batch.error));
        return Vec::from_iter(rejected.map(|batch| {
            let partition = printable(&named(&batch.at));
            rejection(format!("{word} to {partition}"), batch.error)
        }));
    }
    let rejected = errors(response).into_iter().filter(|it| is_rejection(*it));
    Vec::from_iter(rejected.map(|error| rejection(word.to_owned(), error)))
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
    let rendered = [
        ErrorCode::OutOfOrderSequenceNumber,
        ErrorCode::InvalidProducerEpoch,
        ErrorCode::InvalidTxnState,
        ErrorCode::InvalidProducerIdMapping,
        ErrorCode::ProducerFenced,
    ];
    rendered.into_iter().find(|error| error.number() == number)
}
