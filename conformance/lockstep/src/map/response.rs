//! Translates the implementation's responses to the model's messages.

use super::{CoordinatorToken, PartitionToken, Topics, Unmapped, spec_error, spec_identity};
use fencepost::error_code::ErrorCode as ImplError;
use fencepost::records::offset_commit::OffsetCommitKey;
use fencepost::{coordinator as c, group as g, partition as p};
use fencepost_spec::error_code::ErrorCode;
use fencepost_spec::message::{CoordinatorResponse, MarkerResponse, Message};
use fencepost_spec::types::{CoordinatorEpoch, Generation, Identity, PartitionIndex, Payload};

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
    let verdict = verdict(topics, token, response)?;
    Ok(match token {
        CoordinatorToken::Producer(request, correlation) => {
            Message::CoordinatorResponse(CoordinatorResponse {
                correlation,
                request,
                error: verdict.error,
                identity: verdict.identity,
                ongoing: verdict.ongoing,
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
            error: verdict.error,
            coordinator_epoch: epoch,
        },
    })
}

struct Verdict {
    error: ErrorCode,
    identity: Option<Identity>,
    ongoing: Option<Identity>,
}

impl Verdict {
    fn of(error: ImplError) -> Result<Self, Unmapped> {
        Ok(Self {
            error: spec_error(error)?,
            identity: None,
            ongoing: None,
        })
    }
}

fn verdict(
    topics: Topics,
    token: CoordinatorToken,
    response: &c::Response,
) -> Result<Verdict, Unmapped> {
    match response {
        c::Response::InitProducerId(Ok(producer)) => Ok(Verdict {
            error: ErrorCode::None,
            identity: Some(spec_identity(producer.producer)?),
            ongoing: producer.ongoing.map(spec_identity).transpose()?,
        }),
        c::Response::EndTxn(Ok(producer)) => Ok(Verdict {
            error: ErrorCode::None,
            identity: producer.map(spec_identity).transpose()?,
            ongoing: None,
        }),
        c::Response::AddPartitionsToTxn(Ok(outcomes)) => match outcomes.as_slice() {
            [(partition, error)] => {
                if let CoordinatorToken::Leader {
                    partition: requested,
                    ..
                } = token
                    && topics.spec_partition(partition)? != requested
                {
                    return Err(Unmapped::new("partition", partition));
                }
                Verdict::of(*error)
            }
            _ => Err(Unmapped::new("outcomes", outcomes)),
        },
        c::Response::AddOffsetsToTxn(Ok(())) => Verdict::of(ImplError::None),
        c::Response::InitProducerId(Err(error))
        | c::Response::EndTxn(Err(error))
        | c::Response::AddPartitionsToTxn(Err(error))
        | c::Response::AddOffsetsToTxn(Err(error)) => Verdict::of(*error),
        c::Response::DescribeTransactions(_) | c::Response::ListTransactions(_) => {
            Err(Unmapped::new("answer", response))
        }
    }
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
