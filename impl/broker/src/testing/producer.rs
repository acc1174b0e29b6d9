//! A small transactional producer: the client state machine over a blocking connection.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::thread::sleep;
use std::time::{Duration, Instant};

use bytes::Bytes;
use fencepost::batch::NewRecord;
use fencepost::client::{
    Backoff, BatchId, Call, CallError, Effect, Input, Operation, ProduceBatch, ProducerConfig,
    Request, Response, TransactionManager,
};
use fencepost::error_code::ErrorCode;
use fencepost::types::{ProducerIdAndEpoch, TopicPartition, TransactionVersion};

use super::connection::{CLIENT, Connection, Error};
use crate::protocol::{client, producer as wire};

const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);
/// Short, because the broker is local.
const BACKOFF: Duration = Duration::from_millis(2);
/// Production clients retry for a minute or two. In a test, a long wait usually means a misspelt topic.
const TIMEOUT: Duration = Duration::from_secs(10);

/// A transactional producer for tests. Each call blocks until it completes, and retries on retriable errors.
#[derive(Debug)]
pub struct Producer {
    address: SocketAddr,
    features: TransactionVersion,
    connection: Option<Connection>,
    transactional_id: String,
    manager: TransactionManager,
    values: BTreeMap<BatchId, Vec<NewRecord>>,
    next_batch: u64,
    retry_timeout: Duration,
}

impl Producer {
    /// Connects to the broker at this address, which may be a recorder or another proxy, and initializes the producer.
    /// This fences earlier producers with the same transactional ID.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub fn connect(
        address: SocketAddr,
        features: TransactionVersion,
        transactional_id: &str,
    ) -> Result<Self, Error> {
        Self::on(None, address, features, transactional_id)
    }

    /// Initializes another producer, which takes over this one's connection. Thousands can share one connection this
    /// way.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub fn followed_by(&mut self, transactional_id: &str) -> Result<Self, Error> {
        let connection = self.connection.take();
        Self::on(connection, self.address, self.features, transactional_id)
    }

    /// Takes over the connection of another producer of the same broker. A producer without a connection opens one on
    /// demand.
    pub fn take_connection(&mut self, from: &mut Self) {
        self.connection = from.connection.take();
    }

    fn on(
        connection: Option<Connection>,
        address: SocketAddr,
        features: TransactionVersion,
        transactional_id: &str,
    ) -> Result<Self, Error> {
        let mut producer = Self {
            address,
            features,
            connection,
            transactional_id: transactional_id.to_owned(),
            manager: TransactionManager::new(ProducerConfig {
                features,
                coordinator_can_bump: true,
            }),
            values: BTreeMap::new(),
            next_batch: 0,
            retry_timeout: TIMEOUT,
        };
        producer.call(Call::InitTransactions)?;
        Ok(producer)
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// If the producer's state does not allow it.
    pub fn begin(&mut self) -> Result<(), Error> {
        self.call(Call::BeginTransaction)
    }

    /// Sends one record, and waits until it is written.
    ///
    /// # Errors
    /// On a non-retriable error, or if retries time out. The transaction must then be aborted, or the producer closed.
    pub fn send(&mut self, topic: &str, partition: i32, value: &str) -> Result<(), Error> {
        let now = crate::node::timestamp(std::time::SystemTime::now());
        let record = NewRecord::new(now, None, Some(Bytes::from(value.to_owned())));
        self.send_records(topic, partition, vec![record])
    }

    /// Sends records as one batch, and waits until it is written.
    ///
    /// # Errors
    /// As [`Self::send`].
    pub fn send_records(
        &mut self,
        topic: &str,
        partition: i32,
        records: Vec<NewRecord>,
    ) -> Result<(), Error> {
        let count = records.len().try_into().map_err(io::Error::other)?;
        self.next_batch += 1;
        let batch = BatchId(self.next_batch);
        self.values.insert(batch, records);
        self.call(Call::Send {
            partition: TopicPartition::new(topic, partition),
            batch,
            count,
        })
    }

    /// Commits the transaction.
    ///
    /// # Errors
    /// If the transaction can no longer be committed.
    pub fn commit(&mut self) -> Result<(), Error> {
        self.call(Call::CommitTransaction)
    }

    /// Aborts the transaction.
    ///
    /// # Errors
    /// If the producer has failed fatally.
    pub fn abort(&mut self) -> Result<(), Error> {
        self.call(Call::AbortTransaction)
    }

    /// Sets how long a call retries on retriable errors. The default is ten seconds.
    pub fn set_patience(&mut self, timeout: Duration) {
        self.retry_timeout = timeout;
    }

    /// Its producer id and epoch.
    #[must_use]
    pub fn identity(&self) -> Option<ProducerIdAndEpoch> {
        self.manager.producer()
    }

    /// Makes a call, and executes the state machine's effects until none remain.
    fn call(&mut self, call: Call) -> Result<(), Error> {
        let mut result = Ok(());
        let last_try = Instant::now() + self.retry_timeout;
        let mut rejected = None;
        let mut effects: VecDeque<Effect> = self.manager.step(Input::Call(call)).into();
        while let Some(effect) = effects.pop_front() {
            let heard = match effect {
                Effect::Refused(why)
                | Effect::Finished {
                    outcome: Err(why),
                    operation:
                        Operation::Init | Operation::SendOffsets | Operation::Commit | Operation::Abort,
                } => {
                    result = Err(why.into());
                    continue;
                }
                Effect::Finished {
                    outcome: Ok(()), ..
                } => continue,
                Effect::BatchFinished { batch, outcome, .. } => {
                    self.values.remove(&batch);
                    if let Err(cause) = outcome {
                        let why = rejected.take().map(Error::Refused);
                        result = Err(why.unwrap_or_else(|| CallError::Abortable(cause).into()));
                    }
                    continue;
                }
                Effect::Send {
                    request, backoff, ..
                } => {
                    if backoff != Backoff::None {
                        if Instant::now() > last_try {
                            let why = format!("timed out retrying {request:?}");
                            return Err(io::Error::new(io::ErrorKind::TimedOut, why).into());
                        }
                        sleep(BACKOFF);
                    }
                    // Reopens a closed connection. If that fails, the broker has stopped.
                    self.connection()?;
                    match self.send_request(&request) {
                        Ok(response) => Input::Answered(response),
                        Err(_) => self.disconnected(Input::Disconnected),
                    }
                }
                Effect::Produce(batch) => {
                    self.connection()?;
                    let code = match self.produce(&batch) {
                        Ok(ErrorCode::None) => ErrorCode::None,
                        Ok(code) => {
                            sleep(BACKOFF);
                            code
                        }
                        Err(Error::Batch(error)) => return Err(error.into()),
                        Err(_) => {
                            self.connection = None;
                            ErrorCode::NetworkException
                        }
                    };
                    let (partition, batch) = (batch.partition, batch.batch);
                    if code != ErrorCode::None && Instant::now() > last_try {
                        rejected = Some(code);
                        Input::BatchExpired { partition, batch }
                    } else {
                        Input::BatchAnswered {
                            partition,
                            batch,
                            code,
                        }
                    }
                }
            };
            effects.extend(self.manager.step(heard));
        }
        result
    }

    fn disconnected(&mut self, input: Input) -> Input {
        self.connection = None;
        input
    }

    fn connection(&mut self) -> Result<&mut Connection, Error> {
        if self.connection.is_none() {
            self.connection = Some(Connection::open(self.address)?);
        }
        self.connection
            .as_mut()
            .ok_or_else(|| io::Error::other("no connection").into())
    }

    fn send_request(&mut self, request: &Request) -> Result<Response, Error> {
        // There is one broker.
        if matches!(request, Request::FindCoordinator(_)) {
            return Ok(Response::Code(ErrorCode::None));
        }
        let frame =
            CLIENT.encode_transactional(&self.transactional_id, TRANSACTION_TIMEOUT, request)?;
        let response = self.connection()?.exchange(&frame)?;
        Ok(client::decode_transactional(request, response)?)
    }

    fn produce(&mut self, batch: &ProduceBatch) -> Result<ErrorCode, Error> {
        let records = self.values.get(&batch.batch).cloned().unwrap_or_default();
        let request = wire::produce(&self.transactional_id, batch, records)?;
        let version = wire::produce_version(batch.version);
        let response = self.connection()?.call(version, &request)?;
        let mut lines = response
            .responses
            .iter()
            .flat_map(|it| &it.partition_responses);
        Ok(lines.next().map_or(ErrorCode::UnknownServerError, |it| {
            wire::code(it.error_code)
        }))
    }
}
