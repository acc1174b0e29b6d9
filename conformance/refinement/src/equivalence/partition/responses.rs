//! Checks what a Produce response has beyond the model's: its offsets, and which of two sequence errors it is.

use super::units;
use crate::equivalence::errors::name;
use crate::equivalence::mismatch::{Mismatch, compare_lists};
use fencepost::error_code::ErrorCode;
use fencepost::partition::{Answer, Produced};
use fencepost::types::RequestId;
use fencepost_lockstep::map::{self, PartitionToken};
use fencepost_spec::actors::Context;
use fencepost_spec::actors::partition::{Partition, Record, RecordKind};
use fencepost_spec::message::Produce;

/// The error for a batch that the model rejects with OUT_OF_ORDER_SEQUENCE_NUMBER.
///
/// A client recovers from UNKNOWN_PRODUCER_ID by bumping its epoch, so that is the error for a reused sequence number.
pub(super) fn sequence_error(
    context: &Context<'_>,
    model: &Partition,
    request: &Produce,
) -> ErrorCode {
    if model.reuses_sequence(context, request) {
        ErrorCode::UnknownProducerId
    } else {
        ErrorCode::OutOfOrderSequenceNumber
    }
}

/// `log` is the model's in production's units. `sequence_error` is that of the batch which the step has decided.
pub(super) fn compare(
    log: &[Record],
    sequence_error: Option<ErrorCode>,
    (request, response): &(RequestId, Answer),
) -> Result<(), Mismatch> {
    match *response {
        Answer::Produce(Ok(produced)) => compare_offsets(log, *request, produced),
        Answer::Produce(Err(
            error @ (ErrorCode::UnknownProducerId | ErrorCode::OutOfOrderSequenceNumber),
        )) => compare_lists(
            "the sequence error",
            sequence_error.as_slice(),
            &[error],
            |it| name(*it),
        ),
        Answer::Produce(Err(_)) | Answer::WriteTxnMarker(_) => Ok(()),
    }
}

/// The response must name the offsets of its batch. After an eviction, the log can have that batch twice.
fn compare_offsets(log: &[Record], request: RequestId, produced: Produced) -> Result<(), Mismatch> {
    let PartitionToken::Produce {
        identity, sequence, ..
    } = PartitionToken::unpack(request)
    else {
        return Err(Mismatch::failure("a Produce response to another request"));
    };
    let is_batch = |it: &&Record| {
        it.kind == RecordKind::Data && it.identity == identity && it.sequence == sequence
    };
    let range = |it: &Record| {
        let first = map::offset(it.offset).get();
        (first, first + i64::from(units::size(it)) - 1)
    };
    let expected = Vec::from_iter(log.iter().filter(is_batch).map(range));
    let found = (produced.base_offset.get(), produced.last_offset.get());
    if expected.contains(&found) {
        return Ok(());
    }
    let text = |(first, last): &(i64, i64)| format!("{first} to {last}");
    compare_lists("the offsets in the response", &expected, &[found], text)
}
