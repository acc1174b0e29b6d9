//! Requests in progress. A request consists of operations, such as one append per partition, and is complete when each has an outcome.

use std::collections::BTreeMap;

use bytes::Bytes;
use fencepost::coordinator::{self, MarkerTicket, TransactionStatus};
use fencepost::error_code::ErrorCode;
use fencepost::group;
use fencepost::partition::ProducerState;
use fencepost::types::{Offset, RequestId, Timestamp, TopicPartition};
use fencepost_cluster::CommandError;
use kafka_protocol::ResponseError;

use super::connections::ConnectionId;
use super::offset_search::FoundOffset;
use super::queue::OperatorMarker;
use super::topology::LeaderId;
use crate::protocol::Head;
use crate::protocol::rejection::{ApiError, RequestError};

/// The result of one operation.
#[derive(Debug)]
pub(crate) enum Outcome {
    Coordinator(coordinator::Response),
    Group(group::Response),
    Produced(Produced),
    Offset(FoundOffset),
    MarkerWritten,
    /// The error code of each partition, from the coordinator on another shard.
    Verified(Vec<i16>),
    /// Of the transaction that an operator's marker would end.
    Status(TransactionStatus),
    /// Of a change to the Raft quorum.
    Command(Result<(), ApiError>),
    /// The body of the response.
    Encoded(Bytes),
    Rejected(ResponseError),
}

/// Where a batch was appended, by this request or by the one that it duplicates.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Produced {
    pub(crate) base_offset: Offset,
    pub(crate) log_start_offset: Offset,
    pub(crate) log_append_time: Option<Timestamp>,
}

impl Outcome {
    /// The error code of the operation as a whole, 0 for success.
    pub(crate) fn code(&self) -> i16 {
        match self {
            Self::Coordinator(response) => coordinator_error(response).map_or(0, ErrorCode::code),
            Self::Group(group::Response::Classic(response)) => {
                group_error(response).map_or(0, ErrorCode::code)
            }
            Self::Group(
                group::Response::DeleteGroup(Err(error))
                | group::Response::DeleteOffsets(Err(error)),
            ) => error.code(),
            Self::Group(group::Response::ConsumerHeartbeat(Err(error))) => error.code(),
            Self::Rejected(error) => error.code(),
            Self::Command(result) => result.as_ref().err().map_or(0, |it| it.error.code()),
            Self::Group(_)
            | Self::Produced(_)
            | Self::Offset(_)
            | Self::MarkerWritten
            | Self::Encoded(_)
            | Self::Status(_)
            | Self::Verified(_) => 0,
        }
    }

    /// The error code of each of the `count` partitions of the operation, in request order.
    pub(crate) fn partition_codes(&self, count: usize) -> Vec<i16> {
        use group::Answer::{OffsetCommit, TxnOffsetCommit};
        match self {
            Self::Coordinator(coordinator::Response::AddPartitionsToTxn(Ok(results))) => {
                results.iter().map(|(_, error)| error.code()).collect()
            }
            Self::Group(group::Response::Classic(
                TxnOffsetCommit(results) | OffsetCommit(results),
            )) => results
                .iter()
                .map(|(_, result)| result.err().map_or(0, ErrorCode::code))
                .collect(),
            Self::Group(group::Response::TxnOffsetCommitById(results)) => results
                .iter()
                .map(|(_, result)| result.err().map_or(0, |it| it.code()))
                .collect(),
            Self::Verified(codes) => codes.clone(),
            _ => vec![self.code(); count],
        }
    }
}

impl From<Result<(), CommandError>> for Outcome {
    fn from(result: Result<(), CommandError>) -> Self {
        Self::Command(result.map_err(|error| {
            let code = match error {
                CommandError::NotLeader => ResponseError::NotLeaderOrFollower,
                CommandError::Pending(_) => ResponseError::RequestTimedOut,
                CommandError::NotFound(_) => ResponseError::VoterNotFound,
                CommandError::Invalid(_) => ResponseError::InvalidRequest,
            };
            ApiError::new(code, error.to_string())
        }))
    }
}

fn coordinator_error(response: &coordinator::Response) -> Option<ErrorCode> {
    use coordinator::Response;
    match response {
        Response::InitProducerId(result) => result.err(),
        Response::AddPartitionsToTxn(result) => result.as_ref().err().copied(),
        Response::AddOffsetsToTxn(result) => result.err(),
        Response::EndTxn(result) => result.err(),
        Response::DescribeTransactions(result) => result.as_ref().err().copied(),
        Response::ListTransactions(result) => result.as_ref().err().copied(),
    }
}

fn group_error(response: &group::Answer) -> Option<ErrorCode> {
    use group::Answer;
    match response {
        Answer::TxnOffsetCommit(_) | Answer::OffsetCommit(_) => None,
        Answer::OffsetFetch(result) => result.as_ref().err().copied(),
        Answer::WriteTxnMarker(result) | Answer::Heartbeat(result) | Answer::LeaveGroup(result) => {
            result.err()
        }
        Answer::JoinGroup(result) => result.as_ref().err().map(|error| error.code),
        Answer::SyncGroup(result) => result.as_ref().err().copied(),
    }
}

/// An encoded response body. `None` if the request has no response; an error closes the connection.
pub(crate) type Body = Result<Option<Bytes>, RequestError>;

/// Builds the response from the outcomes, which are in the order of submission.
pub(crate) type Finish = Box<dyn FnOnce(Vec<Outcome>) -> Body + Send>;

/// The two bodies of the response to a request that takes access away.
#[derive(Debug)]
pub(crate) struct RevocationResponse {
    /// Every shard has committed the change.
    pub(crate) confirmed: Bytes,
    pub(crate) timed_out: Bytes,
}

/// Where a response goes.
#[derive(Debug)]
pub(crate) struct Origin {
    pub(crate) connection: ConnectionId,
    pub(crate) head: Head,
    /// The number that the `Watch` gave to the request.
    pub(crate) exchange: Option<u64>,
    /// Whether the response may reveal uncommitted state, and so has to wait at the commit gate.
    pub(crate) awaits_commit: bool,
}

/// The recipient of an outcome.
#[derive(Debug)]
pub(crate) enum Waiter {
    /// An operation of a client's request.
    Operation { request: u64, index: usize },
    /// Writes that await the verification of one transaction.
    Verification(Vec<(TopicPartition, RequestId)>),
    /// The transaction coordinator, for one of its markers.
    Marker(MarkerTicket, TopicPartition),
    /// A client's marker, which awaits the status of the transaction in this producer state.
    OperatorMarker(Box<OperatorMarker>, ProducerState),
    /// Another shard's leader, for its verification of this many partitions.
    RemoteVerification {
        from: LeaderId,
        token: u64,
        partitions: usize,
    },
    /// Another shard's leader, for one of its markers.
    RemoteMarker { from: LeaderId, token: u64 },
}

struct InProgress {
    origin: Origin,
    outcomes: Vec<Option<Outcome>>,
    missing: usize,
    finish: Finish,
}

/// Incomplete requests, and the recipient of each outstanding outcome.
#[derive(Default)]
pub(crate) struct Pending {
    last_token: u64,
    waiters: BTreeMap<u64, Waiter>,
    requests: BTreeMap<u64, InProgress>,
}

impl Pending {
    /// A number that was not returned before, and never 0.
    pub(crate) fn token(&mut self) -> u64 {
        self.last_token += 1;
        self.last_token
    }

    /// Returns the token by which an outcome finds `waiter`.
    pub(crate) fn register(&mut self, waiter: Waiter) -> u64 {
        let token = self.token();
        self.waiters.insert(token, waiter);
        token
    }

    pub(crate) fn waiter_mut(&mut self, token: u64) -> Option<&mut Waiter> {
        self.waiters.get_mut(&token)
    }

    pub(crate) fn is_client_operation(&self, token: u64) -> bool {
        matches!(self.waiters.get(&token), Some(Waiter::Operation { .. }))
    }

    pub(crate) fn is_verification(&self, token: u64) -> bool {
        matches!(self.waiters.get(&token), Some(Waiter::Verification(_)))
    }

    pub(crate) fn take_waiter(&mut self, token: u64) -> Option<Waiter> {
        self.waiters.remove(&token)
    }

    pub(crate) fn insert(
        &mut self,
        request: u64,
        origin: Origin,
        outcomes: Vec<Option<Outcome>>,
        finish: Finish,
    ) {
        let missing = outcomes.iter().filter(|it| it.is_none()).count();
        self.requests.insert(
            request,
            InProgress {
                origin,
                outcomes,
                missing,
                finish,
            },
        );
    }

    pub(crate) fn set_outcome(&mut self, request: u64, index: usize, outcome: Outcome) {
        if let Some(request) = self.requests.get_mut(&request) {
            request.outcomes[index] = Some(outcome);
            request.missing -= 1;
        }
    }

    /// Removes a request and builds its response, if it has all its outcomes.
    pub(crate) fn finish(&mut self, request: u64) -> Option<(Origin, Body)> {
        self.requests.get(&request).filter(|it| it.missing == 0)?;
        let InProgress {
            origin,
            outcomes,
            finish,
            ..
        } = self.requests.remove(&request)?;
        Some((origin, finish(outcomes.into_iter().flatten().collect())))
    }

    pub(crate) fn len(&self) -> usize {
        self.requests.len()
    }

    /// Drops all requests and returns their origins.
    pub(crate) fn abandon(&mut self) -> Vec<Origin> {
        self.waiters.clear();
        std::mem::take(&mut self.requests)
            .into_values()
            .map(|it| it.origin)
            .collect()
    }
}
