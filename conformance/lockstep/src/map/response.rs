//! Translates the implementation's responses to the model's messages.

use super::{CoordinatorToken, PartitionToken, Topics, Unmapped, spec_error, spec_identity};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::{coordinator as c, group as g, partition as p};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{CoordinatorResponse, MarkerResponse, Message, WriteTxnMarkers};
use fencepost_spec::types::{CoordinatorEpoch, Generation, PartitionIndex, Payload};

/// Translates a transaction coordinator's response. `epoch` is the responder's coordinator epoch.
///
/// # Errors
/// [`Unmapped`] for a response that the model cannot represent.
pub fn coordinator_response(
    topics: Topics,
    token: CoordinatorToken,
    response: &c::Response,
    epoch: CoordinatorEpoch,
) -> Result<Message, Unmapped> {
    let (mut identity, mut ongoing) = (None, None);
    let error = match response {
        c::Response::InitProducerId(Ok(assigned)) => {
            identity = Some(spec_identity(assigned.producer)?);
            ongoing = assigned.ongoing.map(spec_identity).transpose()?;
            ErrorCode::None
        }
        c::Response::EndTxn(Ok(producer)) => {
            identity = producer.map(spec_identity).transpose()?;
            ErrorCode::None
        }
        c::Response::AddPartitionsToTxn(Ok(outcomes)) => {
            let [(added, error)] = outcomes.as_slice() else {
                return Err(Unmapped::new("outcomes", outcomes));
            };
            if let CoordinatorToken::Leader { partition, .. } = token
                && topics.spec_partition(added)? != partition
            {
                return Err(Unmapped::new("partition", added));
            }
            spec_error(*error)?
        }
        c::Response::AddOffsetsToTxn(result) => code(result)?,
        c::Response::InitProducerId(Err(error))
        | c::Response::EndTxn(Err(error))
        | c::Response::AddPartitionsToTxn(Err(error)) => spec_error(*error)?,
        c::Response::DescribeTransactions(_) | c::Response::ListTransactions(_) => {
            return Err(Unmapped::new("answer", response));
        }
    };
    Ok(match token {
        CoordinatorToken::Producer(request, correlation) => {
            Message::CoordinatorResponse(CoordinatorResponse {
                correlation,
                request,
                error,
                identity,
                ongoing,
                coordinator_epoch: epoch,
            })
        }
        CoordinatorToken::Leader {
            partition,
            identity,
            sequence,
        } => Message::VerifyResponse {
            partition,
            identity,
            sequence,
            error,
            coordinator_epoch: epoch,
        },
    })
}

fn code<T>(result: &Result<T, ImplError>) -> Result<ErrorCode, Unmapped> {
    match result {
        Ok(_) => Ok(ErrorCode::None),
        Err(error) => spec_error(*error),
    }
}

/// Translates a data partition's response.
///
/// # Errors
/// [`Unmapped`] for a response that does not match its request.
pub fn partition_response(
    partition: PartitionIndex,
    token: PartitionToken,
    response: &p::Answer,
) -> Result<Message, Unmapped> {
    match (token, response) {
        (
            PartitionToken::Produce {
                correlation,
                identity,
                sequence,
                copy: _,
            },
            p::Answer::Produce(result),
        ) => Ok(Message::ProduceResponse {
            correlation,
            identity,
            partition,
            sequence,
            error: code(result)?,
        }),
        (PartitionToken::Marker { .. }, p::Answer::WriteTxnMarker(result)) => {
            marker_response(partition, token, code(result)?)
        }
        (
            PartitionToken::Produce { .. }
            | PartitionToken::Marker { .. }
            | PartitionToken::TxnOffsetCommit { .. }
            | PartitionToken::OffsetFetch(_),
            _,
        ) => Err(Unmapped::new("answer", response)),
    }
}

fn marker_response(
    partition: PartitionIndex,
    token: PartitionToken,
    error: ErrorCode,
) -> Result<Message, Unmapped> {
    let PartitionToken::Marker {
        broker,
        coordinator_epoch,
        transactional_id,
        round,
        copy: _,
    } = token
    else {
        return Err(Unmapped::new("token", token));
    };
    Ok(Message::WriteTxnMarkersResponse(MarkerResponse {
        broker,
        coordinator_epoch,
        transactional_id,
        round,
        partition,
        error,
    }))
}

/// The response that a marker gets with this error code.
pub(crate) fn response_to_marker(marker: &WriteTxnMarkers, error: ErrorCode) -> MarkerResponse {
    MarkerResponse {
        broker: marker.broker,
        coordinator_epoch: marker.coordinator_epoch,
        transactional_id: marker.transactional_id,
        round: marker.round,
        partition: marker.partition,
        error,
    }
}

/// Translates a group coordinator's response. `generation` is the group's generation.
///
/// # Errors
/// [`Unmapped`] for a response that does not match its request.
pub fn group_response(
    partition: PartitionIndex,
    input: &OffsetCommitKey,
    token: PartitionToken,
    response: &g::Answer,
    generation: Generation,
) -> Result<Message, Unmapped> {
    match (token, response) {
        (
            PartitionToken::TxnOffsetCommit { correlation, .. },
            g::Answer::TxnOffsetCommit(results),
        ) => match results.as_slice() {
            [(found, result)] if *found == input.partition => {
                Ok(Message::TxnOffsetCommitResponse {
                    correlation,
                    error: code(result)?,
                })
            }
            _ => Err(Unmapped::new("answer", response)),
        },
        (PartitionToken::OffsetFetch(correlation), g::Answer::OffsetFetch(result)) => {
            let (error, offset) = fetched(input, result)?;
            Ok(Message::OffsetFetchResponse {
                correlation,
                error,
                offset,
                generation,
            })
        }
        (PartitionToken::Marker { .. }, g::Answer::WriteTxnMarker(result)) => {
            marker_response(partition, token, code(result)?)
        }
        (
            PartitionToken::Produce { .. }
            | PartitionToken::Marker { .. }
            | PartitionToken::TxnOffsetCommit { .. }
            | PartitionToken::OffsetFetch(_),
            _,
        ) => Err(Unmapped::new("answer", response)),
    }
}

type Fetched = Result<Vec<g::PartitionResult<Option<g::CommittedOffset>>>, ImplError>;

fn fetched(input: &OffsetCommitKey, result: &Fetched) -> Result<(ErrorCode, Payload), Unmapped> {
    let lines = match result {
        Err(error) => return Ok((spec_error(*error)?, Payload(0))),
        Ok(lines) => lines,
    };
    match lines.as_slice() {
        [(found, Ok(None))] if *found == input.partition => Ok((ErrorCode::None, Payload(0))),
        [(found, Ok(Some(offset)))] if *found == input.partition => {
            let value = u8::try_from(offset.value.offset.get());
            let value = value.map_err(|_| Unmapped::new("offset", offset))?;
            Ok((ErrorCode::None, Payload(value)))
        }
        [(found, Err(error))] if *found == input.partition => Ok((spec_error(*error)?, Payload(0))),
        _ => Err(Unmapped::new("answer", lines)),
    }
}
