//! Facts about responses, read from the messages that a step sends.

use crate::actors::partition::ParkedRequest;
use crate::error_code::ErrorCode;
use crate::message::{Message, RequestKind};
use crate::system::Action;
use crate::system::{Actors, State, System};
use crate::trace::request_word;
use crate::types::ProducerIndex;

/// The producer, the request's keyword and the error code.
type Pattern<'a> = (Option<ProducerIndex>, Option<&'a str>, ErrorCode);

/// Whether the step sends a matching response. Without a request, only responses to producers match.
pub(super) fn sends(world: &System, from: &State, action: &Action, pattern: Pattern<'_>) -> bool {
    // Repeating the step costs as much as taking it, and producers never respond.
    let is_of_producer =
        matches!(action, Action::Deliver { message, .. } if message.is_response_to_producer());
    !is_of_producer
        && world
            .output(from, action)
            .messages
            .iter()
            .any(|it| matches(world, from, it, pattern))
}

/// Whether a message is a response that matches.
pub fn matches(
    world: &System,
    from: &Actors,
    message: &Message,
    (who, request, wanted): Pattern<'_>,
) -> bool {
    let to_producer = |kind: Option<RequestKind>, producer, error| {
        error == wanted
            && who.is_none_or(|who| who == producer)
            && request.is_none_or(|word| word == kind.map_or("produce", request_word))
    };
    match *message {
        Message::CoordinatorResponse(it) => {
            to_producer(Some(it.request), it.correlation.producer, it.error)
        }
        Message::ProduceResponse {
            correlation, error, ..
        } => to_producer(None, correlation.producer, error),
        Message::TxnOffsetCommitResponse { correlation, error } => to_producer(
            Some(RequestKind::TxnOffsetCommit),
            correlation.producer,
            error,
        ),
        Message::OffsetFetchResponse {
            correlation, error, ..
        } => to_producer(Some(RequestKind::OffsetFetch), correlation.producer, error),
        // A producer's verification is that of its waiting write.
        Message::VerifyResponse {
            partition,
            identity,
            sequence,
            error,
            ..
        } => {
            let waiting = from.partitions[usize::from(partition.0)]
                .parked
                .iter()
                .map(|it| it.request);
            let mut writers = waiting
                .filter(|it| (it.identity(), it.sequence()) == (identity, sequence))
                .map(|it| match it {
                    ParkedRequest::Produce(it) => it.correlation.producer,
                    ParkedRequest::TxnOffsetCommit(it) => it.correlation.producer,
                });
            (request, error) == (Some("verify_partition"), wanted)
                && who.is_none_or(|who| writers.any(|it| it == who))
        }
        // A producer's markers are those of its transactional ID.
        Message::WriteTxnMarkersResponse(it) => {
            (request, it.error) == (Some("write_txn_markers"), wanted)
                && who.is_none_or(|who| {
                    world.workload(who).transactional_id == Some(it.transactional_id)
                })
        }
        Message::InitProducerId(_)
        | Message::AddPartitionsToTxn(_)
        | Message::AddOffsetsToTxn(_)
        | Message::EndTxn(_)
        | Message::Produce(_)
        | Message::TxnOffsetCommit(_)
        | Message::OffsetFetch(_)
        | Message::VerifyPartition(_)
        | Message::WriteTxnMarkers(_)
        | Message::AppendTxnRecord(_)
        | Message::AppendTxnRecordResponse(_) => false,
    }
}
