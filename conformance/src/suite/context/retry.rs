//! Retries a request as a client does, so that no passing error counts against a broker.

use std::time::{Duration, Instant};

use fencepost_client::{
    CommittedOffset, ConsumerHeartbeatResponse, ErrorCode, FetchResponse, InitProducerIdResponse,
    JoinGroupResponse, Router, TransactionDescription, WireError, timed_out,
};
use kafka_protocol::ResponseError::{self, *};

use super::outcome::{ResponseFailure, Stop};
use super::{Observed, SendMode, TestContext};

/// COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_LEADER_OR_FOLLOWER: a correct broker may return
/// these for any length of time.
pub(crate) const TRANSIENT: [i16; 4] = [14, 15, 16, 6];
/// The request went to the right broker, so its retry needs no new metadata.
const BUSY: [ResponseError; 5] = [
    RequestTimedOut,
    NotEnoughReplicas,
    NotEnoughReplicasAfterAppend,
    ConcurrentTransactions,
    ThrottlingQuotaExceeded,
];
/// Clients refresh their metadata, and retry.
const STALE_METADATA: [ResponseError; 10] = [
    UnknownTopicOrPartition,
    LeaderNotAvailable,
    ReplicaNotAvailable,
    NetworkException,
    KafkaStorageError,
    FencedLeaderEpoch,
    UnknownLeaderEpoch,
    OffsetNotAvailable,
    UnknownTopicId,
    InconsistentTopicId,
];
/// Any broker may return one of these once, to see whether the client still wants the request, and has no earlier batch to retry.
const DEFERRING: [ResponseError; 2] = [UnknownTopicOrPartition, NotEnoughReplicas];
/// The first delay before a request is repeated.
pub(crate) const RETRY_DELAY: Duration = Duration::from_millis(5);
const MAX_RETRY_DELAY: Duration = Duration::from_millis(320);
/// A broker that closes the connection more often than this does not implement the request.
pub(crate) const MAX_DISCONNECTS: u32 = 6;
/// A request is repeated this often even after the case's deadline, so that one error never decides a verdict.
const MIN_RETRIES: u32 = 3;
/// A read that is behind for longer is a difference from Kafka.
pub(crate) const MAX_LAG: Duration = Duration::from_secs(3);
const REREAD_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) fn is_one_of(error: ErrorCode, errors: &[ResponseError]) -> bool {
    errors.iter().any(|other| other.code() == error.0)
}

/// Whether clients repeat a request that has failed with this error.
pub(crate) fn is_retriable(error: ErrorCode) -> bool {
    TRANSIENT.contains(&error.0) || is_busy(error) || is_one_of(error, &STALE_METADATA)
}

/// Whether clients retry without looking for the leader or coordinator again.
pub(crate) fn is_busy(error: ErrorCode) -> bool {
    is_one_of(error, &BUSY)
}

/// The first of a response's error codes that is not NONE. OPERATION_NOT_ATTEMPTED only accompanies another.
pub(crate) fn first_error(codes: impl IntoIterator<Item = i16>) -> ErrorCode {
    let errors = codes.into_iter().filter(|code| *code != 0);
    let first = errors.min_by_key(|code| *code == OperationNotAttempted.code());
    ErrorCode(first.unwrap_or(0))
}

/// A response whose error code decides whether its request is repeated.
pub(crate) trait Response {
    fn error(&self) -> ErrorCode;
}

impl Response for ErrorCode {
    fn error(&self) -> ErrorCode {
        *self
    }
}

impl<T> Response for (ErrorCode, T) {
    fn error(&self) -> ErrorCode {
        self.0
    }
}

macro_rules! has_error_field {
    ($($response:ty),*) => {$(
        impl Response for $response {
            fn error(&self) -> ErrorCode {
                self.error
            }
        }
    )*};
}

has_error_field!(
    CommittedOffset,
    ConsumerHeartbeatResponse,
    FetchResponse,
    InitProducerIdResponse,
    JoinGroupResponse,
    Observed,
    TransactionDescription
);

/// What follows a failed attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// The delay has passed, and the request is sent again.
    Retry,
    /// The error is not retriable, or has lasted too long. It is the broker's response.
    Accept,
    /// The case has run out of time.
    TimeOut,
}

/// The failed attempts at one request.
pub(super) struct Attempts {
    /// Until then, errors that are retriable but not transient are retried.
    limit: Instant,
    count: u32,
    disconnects: u32,
    /// False for the broker in this process, which has no reason for such errors or for closing a connection.
    is_tolerant: bool,
}

impl Attempts {
    pub(super) fn new(s: &TestContext) -> Self {
        Self {
            limit: Instant::now() + s.router.timeout(),
            count: 0,
            disconnects: 0,
            is_tolerant: !s.faults.is_in_process(),
        }
    }

    pub(super) fn after_error(&mut self, router: &mut Router, error: ErrorCode) -> Next {
        let has_time = self.count < MIN_RETRIES || Instant::now() < self.limit;
        let is_tolerated = self.is_tolerant && has_time && is_retriable(error);
        let is_deferred = self.count == 0 && is_one_of(error, &DEFERRING);
        if TRANSIENT.contains(&error.0) {
            router.reset();
        } else if !is_tolerated && !is_deferred {
            return Next::Accept;
        } else if !is_busy(error) {
            router.forget_routes();
        }
        self.back_off(router)
    }

    /// Whether to retry a request that has no readable response.
    pub(super) fn after_failure(&mut self, router: &mut Router, failure: &ResponseFailure) -> bool {
        if !self.is_tolerant || !failure.is_disconnect() || self.disconnects == MAX_DISCONNECTS {
            return false;
        }
        self.disconnects += 1;
        router.reset();
        // The number of disconnects is limited, so the deadline need not be.
        self.back_off(router);
        true
    }

    fn back_off(&mut self, router: &Router) -> Next {
        let delay = RETRY_DELAY.saturating_mul(2_u32.saturating_pow(self.count));
        self.count += 1;
        if router.pause(delay.min(MAX_RETRY_DELAY)) || self.count <= MIN_RETRIES {
            Next::Retry
        } else {
            Next::TimeOut
        }
    }
}

/// The failure of a request that still returns `error` at the case's deadline.
pub(super) fn still_failing(error: ErrorCode) -> ResponseFailure {
    timed_out(&format!("a response other than {error}")).into()
}

/// The remaining repetitions of a read that may be behind. They are counted, so that a suspended process loses none.
pub(crate) struct Rereads(u128);

impl Rereads {
    /// Waits for the next repetition, if one remains.
    pub(crate) fn wait(&mut self) -> bool {
        if self.0 == 0 {
            return false;
        }
        self.0 -= 1;
        std::thread::sleep(REREAD_INTERVAL);
        true
    }
}

impl TestContext {
    /// The repetitions that fill `lag`. The broker in this process is never behind, so it gets none.
    pub(crate) fn rereads(&self, lag: Duration) -> Rereads {
        if self.faults.is_in_process() {
            return Rereads(0);
        }
        Rereads(lag.as_millis() / REREAD_INTERVAL.as_millis())
    }

    /// Repeats `send` after retriable errors and closed connections, and returns the last response. The request must be one that
    /// may be applied twice.
    pub(crate) fn retry<R: Response>(
        &mut self,
        send: impl FnMut(&mut Router) -> Result<R, WireError>,
    ) -> Result<R, Stop> {
        self.retry_unless(|_| false, send)
    }

    /// Repeats `send` after closed connections, and after the retriable errors that the case does not expect.
    pub(crate) fn retry_unless<R: Response>(
        &mut self,
        is_expected: impl Fn(ErrorCode) -> bool,
        mut send: impl FnMut(&mut Router) -> Result<R, WireError>,
    ) -> Result<R, Stop> {
        let mut attempts = Attempts::new(self);
        loop {
            let response = match send(&mut self.router).map_err(ResponseFailure::from) {
                Ok(response) => response,
                Err(failure) if attempts.after_failure(&mut self.router, &failure) => continue,
                Err(failure) => return Err(Stop::ResponseFailure(failure)),
            };
            let error = response.error();
            if is_expected(error) || self.mode == SendMode::WrongBroker {
                return Ok(response);
            }
            match attempts.after_error(&mut self.router, error) {
                Next::Retry => {}
                Next::Accept => return Ok(response),
                Next::TimeOut => return Err(Stop::ResponseFailure(still_failing(error))),
            }
        }
    }

    /// Retries a request that fails with `already_applied` if it is applied twice. After a retry, that error counts as success.
    pub(crate) fn retry_change(
        &mut self,
        already_applied: ResponseError,
        mut send: impl FnMut(&mut Router) -> Result<ErrorCode, WireError>,
    ) -> Result<ErrorCode, Stop> {
        let mut attempts = 0;
        self.retry(|router| {
            attempts += 1;
            let error = send(router)?;
            if attempts > 1 && error.0 == already_applied.code() {
                return Ok(ErrorCode::NONE);
            }
            Ok(error)
        })
    }

    /// Sends a request whose response has no error code, until the connection stays open.
    pub(crate) fn reconnecting<T>(
        &mut self,
        mut send: impl FnMut(&mut Router) -> Result<T, WireError>,
    ) -> Result<T, Stop> {
        let (_, response) = self.retry(|router| Ok((ErrorCode::NONE, send(router)?)))?;
        Ok(response)
    }
}
