//! A transactional or idempotent producer.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::{Duration, Instant, SystemTime};

use fencepost::batch::Compression;
use fencepost_client::TransactionResult::{self, Abort, Commit};
use fencepost_client::{self as wire, CoordinatorKey, ErrorCode, InitProducerId};
use fencepost_simulation::history::Kind;
use kafka_protocol::messages;
use kafka_protocol::messages::add_partitions_to_txn_request::AddPartitionsToTxnTopic;

use super::additions::{self, Addition};
use super::batches::Batch;
use super::client::Client;
use super::history::{Fact, PARTITIONS, Subject, sentinel};
use super::offsets;
use super::writes::{self, Request, Sender};
use crate::suite::context::{Outcome, Stop, TestContext};
use crate::suite::steps::coordinator::DEFAULT_TIMEOUT_MS;
use crate::suite::steps::partition::MAX_IN_FLIGHT;

mod timeouts;

/// Each producer takes these in turn. `None` is a crash, after which the successor's InitProducerId aborts. An idempotent
/// producer bumps its epoch in place of an abort.
const ENDINGS: [Option<TransactionResult>; 8] = {
    let commit = Some(Commit);
    let abort = Some(Abort);
    [commit, abort, commit, None, commit, abort, commit, abort]
};
/// A producer gives up if none of this many transactions commits.
const MAX_TRANSACTIONS: usize = 40;
const MAX_RECORDS: u64 = 16;
/// The size of the batches that cross an idempotent producer's boundaries.
const BOUNDARY_RECORDS: u64 = 3;

pub(super) struct Producer<'a> {
    pub client: Client<'a>,
    /// `None` if it is only idempotent.
    id: Option<String>,
    is_tv2: bool,
    /// The partitions for which it commits offsets.
    inputs: Vec<usize>,
    identity: wire::Producer,
    /// The transaction timeout of `identity`.
    timeout: Duration,
    sequences: [i32; PARTITIONS],
    /// The producer IDs and partitions of its acknowledged batches.
    written: BTreeSet<(i64, usize)>,
}

impl<'a> Producer<'a> {
    pub(super) fn idempotent(client: Client<'a>) -> Self {
        Self {
            client,
            id: None,
            is_tv2: false,
            inputs: Vec::new(),
            identity: wire::Producer::NONE,
            timeout: Duration::ZERO,
            sequences: [0; PARTITIONS],
            written: BTreeSet::new(),
        }
    }

    pub(super) fn transactional(
        mut self,
        s: &mut TestContext,
        is_tv2: bool,
        inputs: Range<usize>,
    ) -> Self {
        self.id = Some(format!("{}{}", s.producers.id(), self.client.number));
        self.is_tv2 = is_tv2;
        self.inputs = inputs.collect();
        s.producers.others.extend(self.id.clone());
        self
    }

    /// Runs a transaction for each ending: fewer if the broker is slow, and more until one commits. Otherwise it is inconclusive.
    pub(super) fn produce(&mut self) -> Outcome {
        if self.id.is_none() {
            for boundary in [Self::cross_epochs, Self::cross_last_sequence] {
                self.init(DEFAULT_TIMEOUT_MS)?;
                match boundary(self) {
                    // The client has recorded the rejection, and the traffic continues so that the guarantees are checked.
                    Ok(()) | Err(Stop::Wrong(_)) => {}
                    Err(stop) => return Err(stop),
                }
            }
        }
        self.init(DEFAULT_TIMEOUT_MS)?;
        // Under TV2, only a write adds a partition.
        if self.id.is_some() && !self.is_tv2 {
            match self.transact_without_records() {
                Err(Stop::Wrong(_)) => self.init(DEFAULT_TIMEOUT_MS)?,
                other => other?,
            }
        }
        let deadline = Instant::now() + self.client.run.retry_limit / 3;
        let first = self.client.random.below(ENDINGS.len() as u64) as usize;
        let mut has_committed = false;
        let mut rejection = String::new();
        for count in 1..=MAX_TRANSACTIONS {
            let ending = ENDINGS[(first + count) % ENDINGS.len()];
            match self.transact(ending) {
                Ok(()) => has_committed |= ending == Some(Commit),
                // A new producer continues, so that the guarantees are judged even after a fatal error.
                Err(Stop::Wrong(error)) => {
                    rejection = error;
                    self.init(DEFAULT_TIMEOUT_MS)?;
                }
                Err(stop) => return Err(stop),
            }
            offsets::fetch_after_transaction(&mut self.client, &self.inputs)?;
            if has_committed && (count >= ENDINGS.len() || Instant::now() > deadline) {
                break;
            }
        }
        if !has_committed {
            return Err(Stop::Unclear(rejection));
        }
        Ok(())
    }

    /// Sends batches with the same sequence numbers at the lowest and the highest epochs, which an idempotent producer bumps
    /// on its own (KIP-360). A broker that ignores the epoch drops them as duplicates.
    fn cross_epochs(&mut self) -> Outcome {
        for epoch in [self.identity.epoch, 1, 2, i16::MAX - 1, i16::MAX] {
            self.start_epoch(epoch.max(self.identity.epoch));
            self.write_to_all()?;
        }
        Ok(())
    }

    /// Sends batches that end just before, end at, and span the highest sequence number, after which numbers start again at 0.
    fn cross_last_sequence(&mut self) -> Outcome {
        let size = BOUNDARY_RECORDS as i32;
        self.sequences = std::array::from_fn(|partition| i32::MAX - size - partition as i32 % size);
        // Kafka accepts any first sequence number, because it may have evicted the producer. Other brokers require 0.
        self.client.valid_until = Some(Instant::now());
        if self.write_to_all().is_err() {
            return Ok(());
        }
        self.client.valid_until = None;
        self.write_to_all()?;
        self.write_to_all()
    }

    /// Sends every partition a small batch, and retries it.
    fn write_to_all(&mut self) -> Outcome {
        let run = self.client.run;
        self.client.txn = run.numbers(1).start;
        let mut request = Request::new();
        for partition in 0..PARTITIONS {
            let values = run.numbers(BOUNDARY_RECORDS);
            request.insert(partition, self.batch(partition, values, Compression::None));
        }
        let written = self
            .send(request.clone(), "Produce")
            .and_then(|()| self.send(request, "Produce again"));
        self.record_end(Kind::Ok, "");
        written
    }

    /// Sequence numbers start at 0 in each epoch.
    fn start_epoch(&mut self, epoch: i16) {
        if epoch != self.identity.epoch {
            (self.identity.epoch, self.sequences) = (epoch, [0; PARTITIONS]);
        }
    }

    /// Ends two transactions that have added partitions but written nothing, as when a producer fails before its first batch.
    fn transact_without_records(&mut self) -> Outcome {
        for result in [Abort, Commit] {
            self.begin();
            self.add_partitions(&Vec::from_iter(0..PARTITIONS));
            self.client.complete_additions()?;
            self.end_txn(self.identity, result)?;
        }
        Ok(())
    }

    /// Writes batches that have no producer ID, between those of the other producers. They are never retried, because a broker
    /// could not recognize the retry.
    pub(super) fn produce_without_id(&mut self) -> Outcome {
        let sender = Sender {
            id: None,
            is_tv2: false,
        };
        for _ in 0..ENDINGS.len() {
            self.begin();
            let mut request = self.request();
            request.values_mut().for_each(|batch| batch.sequence = -1);
            let written = writes::pipeline(&mut self.client, sender, &mut [request]);
            self.record_end(Kind::Ok, "");
            written?;
            self.pause();
        }
        Ok(())
    }

    /// Appends a last record to each partition, by the simplest request.
    pub(super) fn write_sentinels(&mut self, phase: usize) -> Outcome {
        self.init(DEFAULT_TIMEOUT_MS)?;
        self.client.txn = self.client.run.numbers(1).start;
        let written = (0..PARTITIONS).try_for_each(|partition| {
            let value = sentinel(phase, partition);
            let batch = self.batch(partition, value..value + 1, Compression::None);
            self.send([(partition, batch)].into(), "Produce")
        });
        self.record_end(Kind::Ok, "");
        written
    }

    fn transact(&mut self, ending: Option<TransactionResult>) -> Outcome {
        let written = self.write();
        if self.id.is_none() {
            self.record_end(Kind::Ok, "");
            written?;
            match ending {
                Some(Commit) => {}
                Some(Abort) => self.start_epoch(self.identity.epoch.saturating_add(1)),
                None => self.init(DEFAULT_TIMEOUT_MS)?,
            }
            return Ok(());
        }
        let (Ok(()), Some(result)) = (&written, ending) else {
            self.record_end(Kind::Fail, "restarts, which aborts its transaction");
            return written.and_then(|()| self.init(DEFAULT_TIMEOUT_MS));
        };
        let identity = self.identity;
        let ended = self.end_txn(identity, result);
        let kind = match (result, &ended) {
            (Abort, _) => Kind::Fail,
            (Commit, Ok(())) => Kind::Ok,
            (Commit, Err(_)) => Kind::Info,
        };
        let response = if ended.is_ok() { "NONE" } else { "an error" };
        self.record_end(kind, &format!("EndTxn {result:?} -> {response}"));
        // As if the response had been lost: the broker must accept the retry.
        if ended.is_ok() && self.client.random.chance(30) {
            return self.end_txn(identity, result);
        }
        ended
    }

    /// Numbers the next transaction, and starts its timeout.
    fn begin(&mut self) {
        self.client.txn = self.client.run.numbers(1).start;
        self.client.additions.clear();
        // Only a transaction can time out.
        self.client.valid_until = None;
        if self.id.is_some() {
            self.client.valid_until = Some(Instant::now() + self.timeout);
        }
    }

    /// On a fast broker, transactions would rarely overlap without pauses.
    fn pause(&mut self) {
        std::thread::sleep(Duration::from_millis(self.client.random.below(10)));
    }

    /// Begins a transaction, and writes its records and offsets.
    fn write(&mut self) -> Outcome {
        self.begin();
        let count = 1 + self.client.random.below(MAX_IN_FLIGHT as u64) as usize;
        let in_flight = Vec::from_iter((0..count).map(|_| self.request()));
        let at_once = if self.client.random.chance(70) {
            count
        } else {
            1
        };
        let mut added = BTreeSet::new();
        let mut new_partitions = |requests: &[Request]| {
            let partitions = requests.iter().flat_map(Request::keys).copied();
            Vec::from_iter(partitions.filter(|partition| added.insert(*partition)))
        };
        self.add_partitions(&new_partitions(&in_flight[..at_once]));
        self.add_groups();
        self.client.pipeline_additions()?;
        let mut rounds = in_flight.chunks(at_once).peekable();
        while let Some(requests) = rounds.next() {
            match rounds.peek() {
                Some(next) => self.add_partitions(&new_partitions(next)),
                None => self.add_offsets(),
            }
            match requests {
                [only] => self.send(only.clone(), "Produce")?,
                _ => self.send_pipelined(requests)?,
            }
            self.client.complete_additions()?;
            self.pause();
        }
        // As if the connection had closed before any of the responses arrived.
        if self.client.random.chance(50) {
            self.client.router.reset();
            for request in in_flight {
                self.send(request, "Produce again")?;
            }
        }
        if !self.inputs.is_empty() {
            // A consumer that starts now must not see the pending offsets.
            offsets::fetch(&mut self.client)?;
        }
        Ok(())
    }

    /// Queues AddOffsetsToTxn requests. Under TV2, TxnOffsetCommit adds its group.
    fn add_groups(&mut self) {
        if let Some(id) = &self.id
            && !self.is_tv2
            && !self.inputs.is_empty()
        {
            offsets::add_groups(&mut self.client, (id, self.identity));
        }
    }

    /// Queues TxnOffsetCommit requests.
    fn add_offsets(&mut self) {
        if let Some(id) = &self.id
            && !self.inputs.is_empty()
        {
            let producer = (id.as_str(), self.identity);
            offsets::add_offsets(&mut self.client, producer, self.is_tv2, &self.inputs);
        }
    }

    /// A batch for each of up to four partitions.
    fn request(&mut self) -> Request {
        let run = self.client.run;
        let mut request = Request::new();
        for _ in 0..4 {
            let random = &mut self.client.random;
            let partition = random.below(PARTITIONS as u64) as usize;
            let values = run.numbers(1 + random.below(MAX_RECORDS));
            let codec = run.codecs[random.below(run.codecs.len() as u64) as usize];
            let batch = || self.batch(partition, values, codec);
            request.entry(partition).or_insert_with(batch);
        }
        request
    }

    fn batch(&mut self, partition: usize, values: Range<u64>, codec: Compression) -> Batch {
        let sequence = self.sequences[partition];
        let count = (values.end - values.start) as i32;
        self.sequences[partition] = sequence.wrapping_add(count) & i32::MAX;
        Batch {
            producer: self.identity,
            sequence,
            values,
            codec,
            created: SystemTime::now(),
        }
    }

    /// Sends the batches until each is acknowledged.
    fn send(&mut self, request: Request, api: &str) -> Outcome {
        let sender = Sender {
            id: self.id.as_deref(),
            is_tv2: self.is_tv2,
        };
        let targets = Vec::from_iter(
            request
                .keys()
                .map(|partition| (self.identity.id, *partition)),
        );
        writes::send(&mut self.client, sender, request, api)?;
        self.written.extend(targets);
        Ok(())
    }

    /// Sends the requests without waiting for responses, and then retries the batches that have failed, in order.
    fn send_pipelined(&mut self, mut requests: &[Request]) -> Outcome {
        // A partition accepts any first sequence number from a producer that it does not know. If it rejected the first batch with
        // a retriable error, the second would take its place, and the broker would be accused of the protocol's defect.
        while let [first, rest @ ..] = requests
            && requests
                .iter()
                .flat_map(Request::keys)
                .any(|partition| !self.written.contains(&(self.identity.id, *partition)))
        {
            self.send(first.clone(), "Produce")?;
            requests = rest;
        }
        let sender = Sender {
            id: self.id.as_deref(),
            is_tv2: self.is_tv2,
        };
        let mut pending = requests.to_vec();
        // librdkafka has one batch in each request, and limits only the requests in flight for each partition.
        if self.client.number.is_multiple_of(2) {
            let batches = pending.into_iter().flatten();
            pending = batches.map(|batch| [batch].into()).collect();
        }
        writes::pipeline(&mut self.client, sender, &mut pending)?;
        pending.retain(|request| !request.is_empty());
        pending
            .into_iter()
            .try_for_each(|request| self.send(request, "Produce again"))
    }

    fn init(&mut self, timeout_ms: i32) -> Outcome {
        (self.sequences, self.client.valid_until) = ([0; PARTITIONS], None);
        self.timeout = Duration::from_millis(timeout_ms.unsigned_abs().into());
        let mut request = InitProducerId::plain("");
        request.transactional_id = self.id.as_deref();
        request.timeout_ms = timeout_ms;
        self.client.retry("InitProducerId", |client| {
            let broker = match request.transactional_id {
                Some(id) => client.router.coordinator(CoordinatorKey::Transaction(id))?,
                None => client.router.any()?,
            };
            let version = broker.version::<messages::InitProducerIdRequest>(0..=4)?;
            let response = broker.init_producer_id(version, request)?;
            self.identity = response.producer;
            Ok(response.error)
        })
    }

    /// Queues an AddPartitionsToTxn request. Under TV2, Produce adds its partitions.
    fn add_partitions(&mut self, new: &[usize]) {
        let Some(id) = &self.id else {
            return;
        };
        if self.is_tv2 || new.is_empty() {
            return;
        }
        let mut request = messages::AddPartitionsToTxnRequest::default();
        request.v3_and_below_transactional_id.0 = id.clone().into();
        request.v3_and_below_producer_id.0 = self.identity.id;
        request.v3_and_below_producer_epoch = self.identity.epoch;
        for (name, partitions) in self.client.run.by_topic(new) {
            let numbers = partitions.into_iter().map(|(_, number)| number);
            let topic = AddPartitionsToTxnTopic::default().with_name(name);
            let topic = topic.with_partitions(numbers.collect());
            request.v3_and_below_topics.push(topic);
        }
        let request = additions::Request::Partitions(request);
        self.client.additions.push(Addition::new(request));
    }

    fn end_txn(&mut self, identity: wire::Producer, result: TransactionResult) -> Outcome {
        let id = self.id.as_deref().unwrap_or_default();
        let newest = if self.is_tv2 { 5 } else { 4 };
        self.client.retry("EndTxn", |client| {
            let broker = client.router.coordinator(CoordinatorKey::Transaction(id))?;
            let version = broker.version::<messages::EndTxnRequest>(0..=newest)?;
            let response = broker.end_txn(version, id, identity, result)?;
            // EndTxn v5 returns the producer ID and epoch of the next transaction.
            if response.error == ErrorCode::NONE && response.producer.id >= 0 {
                (self.identity, self.sequences) = (response.producer, [0; PARTITIONS]);
            }
            Ok(response.error)
        })
    }

    fn record_end(&self, kind: Kind, text: &str) {
        let is_atomic = self.id.is_some();
        let fact = Fact::Ended { kind, is_atomic };
        self.client.record(Subject::All, fact, text.to_owned());
    }
}
