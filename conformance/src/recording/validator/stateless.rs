//! Names and stateless checks of requests and responses.

use fencepost_client::ErrorCode;
use kafka_protocol::ResponseError;

use super::Part;
use crate::recording::event::{RecordedRequest, Verdict};
use crate::recording::track::ObservedResponse;

/// An InitProducerId with an empty ID, or with only one of producer ID and epoch.
pub(super) fn is_malformed(request: &RecordedRequest) -> bool {
    match request {
        RecordedRequest::InitProducerId { id, expected, .. } => {
            let half = expected.is_some_and(|it| (it.0 < 0) != (it.1 < 0));
            id.as_deref() == Some("") || half
        }
        _ => false,
    }
}

/// Rejects an error about a producer in response to a request that names none.
pub(super) fn check_read_errors(
    api: &str,
    errors: impl Iterator<Item = i16>,
) -> Result<(), String> {
    const OF_PRODUCERS: [ResponseError; 7] = [
        ResponseError::OutOfOrderSequenceNumber,
        ResponseError::InvalidProducerEpoch,
        ResponseError::InvalidTxnState,
        ResponseError::InvalidProducerIdMapping,
        ResponseError::ConcurrentTransactions,
        ResponseError::ProducerFenced,
        ResponseError::TransactionAbortable,
    ];
    match errors
        .map(ErrorCode)
        .find(|it| OF_PRODUCERS.iter().any(|error| error.code() == it.0))
    {
        Some(error) => Err(format!(
            "{api} returned {error}, which only a producer can get"
        )),
        None => Ok(()),
    }
}

/// The error code for one part of a request.
pub(super) fn verdict_of(verdicts: &[Verdict], part: &Part) -> i16 {
    let found = part.of.as_ref().and_then(|(of, place)| {
        let mut verdicts = verdicts.iter();
        verdicts.find(|it| it.of == *of && it.at == *place)
    });
    // A missing entry counts as NETWORK_EXCEPTION, as in clients.
    found.map_or(13, |it| it.error)
}

pub(super) const fn name(request: &RecordedRequest) -> &'static str {
    match request {
        RecordedRequest::InitProducerId { .. } => "InitProducerId",
        RecordedRequest::AddPartitions { .. } | RecordedRequest::BrokerAdditions { .. } => {
            "AddPartitionsToTxn"
        }
        RecordedRequest::AddOffsets { .. } => "AddOffsetsToTxn",
        RecordedRequest::EndTxn { .. } => "EndTxn",
        RecordedRequest::Produce { .. } => "Produce",
        RecordedRequest::TxnOffsetCommit { .. } => "TxnOffsetCommit",
        RecordedRequest::OffsetCommit { .. } => "OffsetCommit",
        RecordedRequest::OffsetFetch { .. } => "OffsetFetch",
        RecordedRequest::ForgetOffsets { .. } => "OffsetDelete",
        RecordedRequest::ConsumerGroup { .. } => "ConsumerGroupHeartbeat",
        RecordedRequest::WriteTxnMarkers { .. } => "WriteTxnMarkers",
        RecordedRequest::DeleteTopics { .. } => "DeleteTopics",
        RecordedRequest::Fetch { .. } => "Fetch",
    }
}

pub(super) fn response_text(observed: ObservedResponse) -> String {
    let error = ErrorCode(observed.error);
    match observed.identity.filter(|it| it.0 >= 0) {
        Some((producer, epoch)) => format!("{error} ({producer},{epoch})"),
        None => error.to_string(),
    }
}
