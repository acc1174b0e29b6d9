//! Drives a `TransactionManager` over simulated connections. Batches are pipelined.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use fencepost::client::{
    Backoff, BatchId, Call, CallError, Effect, Input, Operation, ProduceBatch, ProducerConfig,
    Request, Response, State, TransactionManager,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{Timestamp, TopicPartition, TransactionResult};
use fencepost_broker::protocol::{client, producer as wire};
use kafka_protocol::messages::ProduceRequest;

use super::connection::{CLIENT, PendingRequest, Sent, with_version};
use super::records::{FILLERS, compress, written};
use super::routing::Connections;
use super::{Context, Target};
use crate::history::{Kind, Value, What};
use crate::monitor::HEALTHY_REJECTED;
use crate::network::Cut;

/// The time after which the coordinator aborts an open transaction.
pub(crate) const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(4);
/// The backoff before a retry.
const RETRY: Duration = Duration::from_millis(40);

/// An in-flight request.
#[derive(Debug)]
enum InFlight {
    Request(Request, Sent),
    Produce(ProduceBatch, PendingRequest<ProduceRequest>),
}

/// A producer session, which starts with `initTransactions`.
#[derive(Debug)]
pub(super) struct Session {
    context: Context,
    pub(super) process: u32,
    transactional_id: String,
    connections: Connections,
    manager: TransactionManager,
    in_flight: VecDeque<InFlight>,
    records: BTreeMap<BatchId, Vec<(Value, usize)>>,
    /// The timestamp of each batch that has been sent. A retry keeps it, as in real clients that have several batches in flight.
    create_times: BTreeMap<BatchId, Timestamp>,
    next_batch: u64,
    /// The offsets at which the broker acknowledged records.
    pub(super) offsets: BTreeMap<Value, i64>,
    /// Whether a commit was requested in this transaction. If so, only the coordinator knows the outcome after a failure.
    pub(super) may_be_committed: bool,
    /// Whether the session ends on a disconnect instead of retrying.
    pub(super) ends_with_connection: bool,
    ended: Option<Result<(), CallError>>,
}

impl Session {
    /// Calls InitProducerId, which fences earlier instances.
    pub(super) async fn start(
        context: &Context,
        transactional_id: &str,
    ) -> Result<Self, CallError> {
        let mut session = Self {
            context: context.clone(),
            process: context.new_process(),
            transactional_id: transactional_id.to_owned(),
            connections: Connections::new(context),
            manager: TransactionManager::new(ProducerConfig {
                features: context.version,
                coordinator_can_bump: true,
            }),
            in_flight: VecDeque::new(),
            records: BTreeMap::new(),
            create_times: BTreeMap::new(),
            next_batch: 0,
            offsets: BTreeMap::new(),
            may_be_committed: false,
            ends_with_connection: false,
            ended: None,
        };
        session.perform(Call::InitTransactions).await?;
        if let Some(identity) = session.manager.producer() {
            let given = What::Init {
                producer_id: identity.producer_id.get(),
                epoch: identity.producer_epoch.get(),
            };
            context.record(session.process, Kind::Ok, given);
        }
        Ok(session)
    }

    pub(super) async fn begin(&mut self) -> Result<(), CallError> {
        self.may_be_committed = false;
        self.offsets.clear();
        self.call(Call::BeginTransaction).await
    }

    /// Sends a batch without waiting for its acknowledgement.
    pub(super) async fn send(
        &mut self,
        partition: TopicPartition,
        records: Vec<(Value, usize)>,
    ) -> Result<(), CallError> {
        self.next_batch += 1;
        let batch = BatchId(self.next_batch);
        let count = i32::try_from(records.len() + FILLERS).unwrap_or(i32::MAX);
        self.records.insert(batch, records);
        self.call(Call::Send {
            partition,
            batch,
            count,
        })
        .await
    }

    /// Makes a call that completes immediately.
    async fn call(&mut self, call: Call) -> Result<(), CallError> {
        self.ended = None;
        let effects = self.manager.step(Input::Call(call));
        self.execute(effects).await;
        self.ended.take().unwrap_or(Ok(()))
    }

    /// Makes a call and waits for it to complete.
    pub(super) async fn perform(&mut self, call: Call) -> Result<(), CallError> {
        self.ended = None;
        let effects = self.manager.step(Input::Call(call));
        self.execute(effects).await;
        loop {
            if let Some(ended) = self.ended.take() {
                return ended;
            }
            self.poll_response().await;
        }
    }

    /// Waits for the next response and executes the resulting effects.
    ///
    /// # Panics
    /// If no request is in flight, which means that the transaction manager is stuck.
    async fn poll_response(&mut self) {
        let Some(flight) = self.in_flight.pop_front() else {
            panic!(
                "a producer is stuck with no request in flight: {:?}",
                self.manager
            );
        };
        let input = match self.receive_response(&flight).await {
            Ok(input) => input,
            Err(Cut) if self.ends_with_connection => {
                let commit_pending = CallError::Pending(Operation::Commit);
                self.ended = Some(Err(commit_pending));
                return;
            }
            Err(Cut) => return self.disconnected(flight).await,
        };
        if let Input::BatchAnswered { code, .. } = &input
            && *code != ErrorCode::None
        {
            self.context.pause(RETRY).await;
        }
        let code = match &input {
            Input::BatchAnswered { code, .. } => *code,
            Input::Answered(response) => first_code(response),
            _ => ErrorCode::None,
        };
        let effects = self.manager.step(input);
        self.check_rejection(code);
        self.execute(effects).await;
    }

    /// The outcome of every in-flight request on its connection is unknown.
    async fn disconnected(&mut self, first: InFlight) {
        self.connections.close(&self.target(&first));
        self.context.pause(RETRY).await;
        let (lost, others): (VecDeque<_>, _) = std::mem::take(&mut self.in_flight)
            .into_iter()
            .partition(|it| self.connections.get(&self.target(it)).is_none());
        self.in_flight = others;
        let mut effects = Vec::new();
        for flight in std::iter::once(first).chain(lost) {
            effects.extend(self.manager.step(match flight {
                InFlight::Produce(batch, _) => Input::BatchAnswered {
                    partition: batch.partition,
                    batch: batch.batch,
                    code: ErrorCode::NetworkException,
                },
                InFlight::Request(..) => Input::Disconnected,
            }));
        }
        self.execute(effects).await;
    }

    async fn execute(&mut self, effects: Vec<Effect>) {
        for effect in effects {
            match effect {
                Effect::Refused(why) => self.ended = Some(Err(why)),
                Effect::Finished {
                    operation:
                        Operation::Init | Operation::SendOffsets | Operation::Commit | Operation::Abort,
                    outcome,
                } => self.ended = Some(outcome),
                // A failed batch fails the transaction, which the next call reports.
                Effect::BatchFinished { batch, .. } => {
                    self.records.remove(&batch);
                    self.create_times.remove(&batch);
                }
                Effect::Send {
                    request, backoff, ..
                } => {
                    if backoff != Backoff::None {
                        self.context.pause(RETRY).await;
                    }
                    let flight = self.request(request).await;
                    self.in_flight.push_back(flight);
                }
                Effect::Produce(batch) => {
                    let pending = self.produce(&batch).await;
                    self.in_flight.push_back(InFlight::Produce(batch, pending));
                }
            }
        }
    }

    fn target(&self, flight: &InFlight) -> Target {
        match flight {
            InFlight::Request(request, _) => self.coordinator(request),
            InFlight::Produce(batch, _) => leader(batch),
        }
    }

    fn coordinator(&self, request: &Request) -> Target {
        match request {
            Request::TxnOffsetCommit { member, .. } => {
                Target::Group(member.group.as_str().to_owned())
            }
            _ => Target::Transaction(self.transactional_id.clone()),
        }
    }

    /// A timeout, a successor or an expiry changes the committed transaction log first. Without that, nothing may reject the producer.
    fn check_rejection(&self, code: ErrorCode) {
        use ErrorCode::*;
        let is_rejected = self.manager.state() == State::FatalError
            || matches!(
                code,
                InvalidTxnState
                    | TransactionAbortable
                    | InvalidProducerEpoch
                    | ProducerFenced
                    | InvalidProducerIdMapping
            );
        let Some(producer) = self
            .manager
            .producer()
            .filter(|_| is_rejected && self.context.topology().is_sharded())
        else {
            return;
        };
        let (monitor, id) = (
            &mut self.context.shared.borrow_mut().monitor,
            &self.transactional_id,
        );
        let current = (producer.producer_id.get(), producer.producer_epoch.get());
        if monitor
            .shards
            .iter()
            .any(|it| it.reference.is_current(current))
        {
            monitor.violate(
                HEALTHY_REJECTED,
                format!("{id} gets {code:?}, although its coordinator still has {producer:?}"),
            );
        }
    }

    async fn request(&mut self, request: Request) -> InFlight {
        if let Request::EndTxn { result, .. } = request {
            self.may_be_committed |= result == TransactionResult::Commit;
        }
        let mut frame =
            CLIENT.encode_transactional(&self.transactional_id, TRANSACTION_TIMEOUT, &request);
        // These versions have the same layout. The scratch producers send the others.
        let version = match request {
            Request::InitProducerId { .. } => Some(self.context.api_version(5, 3..=5)),
            Request::TxnOffsetCommit { version, .. } if !version.supports_epoch_bump() => {
                Some(self.context.api_version(4, 3..=4))
            }
            _ => None,
        };
        if let Some(version) = version {
            frame = frame.map(|it| with_version(&it, version));
        }
        let connection = self.connections.to(&self.coordinator(&request)).await;
        // The late copy of a first InitProducerId fences its sender, as on Kafka.
        if !matches!(request, Request::InitProducerId { .. }) {
            connection.may_stall();
        }
        let sent = connection.send(frame);
        InFlight::Request(request, sent)
    }

    async fn produce(&mut self, batch: &ProduceBatch) -> PendingRequest<ProduceRequest> {
        let records = self.records.get(&batch.batch);
        let records = records.map_or(&[][..], Vec::as_slice);
        let now = self.context.time_of_day();
        let records = written(
            records,
            *self.create_times.entry(batch.batch).or_insert(now),
        );
        let mut request = match wire::produce(&self.transactional_id, batch, records) {
            Ok(request) => request,
            Err(error) => panic!("a client cannot encode a batch: {error}"),
        };
        compress(&mut request, batch.batch.0 + u64::from(self.process));
        let version = wire::produce_version(batch.version);
        let connection = self.connections.to(&leader(batch)).await;
        connection.may_stall();
        connection.send_request(version, &request)
    }

    /// Waits for a response, and converts it to an input of the `TransactionManager`.
    async fn receive_response(&mut self, flight: &InFlight) -> Result<Input, Cut> {
        let connection = self.connections.get(&self.target(flight)).ok_or(Cut)?;
        let response = match flight {
            InFlight::Request(request, sent) => {
                let decode = |frame| client::decode_transactional(request, frame);
                let response = connection.response(sent, decode).await?;
                // Any node serves FindCoordinator.
                if matches!(request, Request::FindCoordinator(_)) {
                    return Ok(Input::Answered(response));
                }
                response
            }
            InFlight::Produce(batch, pending) => {
                let reply = connection.receive_response(pending).await?;
                let mut lines = reply
                    .responses
                    .iter()
                    .flat_map(|it| &it.partition_responses);
                let line = lines.next().ok_or(Cut)?;
                connection.expect_leader(line.error_code).await?;
                let code = wire::code(line.error_code);
                if code == ErrorCode::None && line.base_offset >= 0 {
                    let records = self.records.get(&batch.batch).into_iter().flatten();
                    let values = records.map(|(value, _)| *value);
                    self.offsets.extend(values.zip(line.base_offset..));
                }
                return Ok(Input::BatchAnswered {
                    partition: batch.partition.clone(),
                    batch: batch.batch,
                    code,
                });
            }
        };
        connection
            .expect_leader(first_code(&response).code())
            .await?;
        Ok(Input::Answered(response))
    }
}

fn leader(batch: &ProduceBatch) -> Target {
    Target::Partition(
        batch.partition.topic.as_str().to_owned(),
        batch.partition.partition,
    )
}

fn first_code(response: &Response) -> ErrorCode {
    match response {
        Response::Code(code) => *code,
        Response::Partitions(codes) => codes
            .iter()
            .next()
            .map_or(ErrorCode::None, |(_, code)| *code),
        Response::Identity(_) => ErrorCode::None,
    }
}
