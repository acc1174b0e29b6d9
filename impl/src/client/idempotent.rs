//! A producer without a transactional ID.
//!
//! No coordinator knows its epoch, so it bumps the epoch itself when a failed batch leaves a sequence in doubt. Source: KIP-98,
//! KIP-360, KAFKA-14034.

use std::collections::{BTreeMap, BTreeSet};

use super::batches::Batches;
use super::errors::{Api, Class, classify};
use super::input::{Call, Effect, Input};
use super::request::{
    Backoff, BatchId, CallError, Cause, Operation, ProduceBatch, Request, Response,
};
use super::state::State;
use crate::error_code::ErrorCode;
use crate::types::{ProducerIdAndEpoch, TopicPartition, TransactionVersion};

const INIT: Request = Request::InitProducerId { expected: None };

/// An idempotent producer.
///
/// It has the inputs and effects of a [`TransactionManager`](super::TransactionManager). [`Call::InitTransactions`] requests its
/// producer ID, [`Call::Send`] is valid from then on, and the other calls are rejected. Its batches are not transactional.
/// When it sends a batch again under a new epoch, the caller discards responses to the earlier send.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct IdempotentProducer {
    state: State,
    /// The cluster's version, and the one that applied when the producer ID was obtained.
    features: TransactionVersion,
    version: TransactionVersion,
    producer: Option<ProducerIdAndEpoch>,
    fatal_error: Option<Cause>,
    epoch_bump_required: bool,
    batches: BTreeMap<TopicPartition, Batches>,
    /// The incomplete batches behind which another has been acknowledged.
    overtaken: BTreeSet<BatchId>,
}

impl IdempotentProducer {
    /// An uninitialised producer in a cluster with this finalized `transaction.version`.
    #[must_use]
    pub fn new(features: TransactionVersion) -> Self {
        Self {
            state: State::Uninitialized,
            features,
            version: features,
            producer: None,
            fatal_error: None,
            epoch_bump_required: false,
            batches: BTreeMap::new(),
            overtaken: BTreeSet::new(),
        }
    }

    /// Applies one input and returns its effects. The caller owns all timers.
    pub fn step(&mut self, input: Input) -> Vec<Effect> {
        let mut effects = Vec::new();
        match input {
            Input::Call(call) => self.call(call, &mut effects),
            Input::Answered(response) if self.state == State::Initializing => {
                self.on_init_response(&response, &mut effects);
            }
            Input::Disconnected if self.state == State::Initializing => {
                self.request_producer_id(Backoff::Retry, &mut effects);
            }
            Input::Answered(_) | Input::Disconnected => {}
            Input::BatchAnswered {
                partition,
                batch,
                code,
            } => self.on_batch_response(partition, batch, code, &mut effects),
            Input::BatchExpired { partition, batch } => {
                self.fail_batch(partition, batch, Cause::BatchExpired, &mut effects);
            }
            Input::Features(features) => self.features = features,
        }
        self.bump_if_drained(&mut effects);
        self.produce_next(&mut effects);
        effects
    }

    /// Uninitialized, Initializing, Ready or FatalError.
    #[must_use]
    pub fn state(&self) -> State {
        self.state
    }

    /// The producer ID and epoch.
    #[must_use]
    pub fn producer(&self) -> Option<ProducerIdAndEpoch> {
        self.producer
    }

    /// The version that selects the Produce version.
    #[must_use]
    pub fn version(&self) -> TransactionVersion {
        self.version
    }

    /// The in-flight request.
    #[must_use]
    pub fn in_flight(&self) -> Option<&Request> {
        (self.state == State::Initializing).then_some(&INIT)
    }

    /// The batches of each partition.
    #[must_use]
    pub fn batches(&self) -> &BTreeMap<TopicPartition, Batches> {
        &self.batches
    }

    /// Whether new batches wait for an epoch bump, which waits for all batches that were sent.
    #[must_use]
    pub fn epoch_bump_required(&self) -> bool {
        self.epoch_bump_required
    }

    fn call(&mut self, call: Call, effects: &mut Vec<Effect>) {
        let is_started = self.state != State::Uninitialized;
        match (call, self.fatal_error) {
            (_, Some(cause)) => effects.push(Effect::Refused(CallError::Fatal(cause))),
            (Call::InitTransactions, None) if !is_started => {
                self.request_producer_id(Backoff::None, effects);
            }
            (
                Call::Send {
                    partition,
                    batch,
                    count,
                },
                None,
            ) if is_started => self
                .batches
                .entry(partition)
                .or_default()
                .push(batch, count),
            (
                Call::InitTransactions
                | Call::Send { .. }
                | Call::BeginTransaction
                | Call::SendOffsetsToTransaction { .. }
                | Call::CommitTransaction
                | Call::AbortTransaction,
                None,
            ) => effects.push(Effect::Refused(CallError::State(self.state))),
        }
    }

    /// Any broker can assign a producer ID.
    fn request_producer_id(&mut self, backoff: Backoff, effects: &mut Vec<Effect>) {
        self.state = State::Initializing;
        effects.push(Effect::Send {
            request: INIT,
            to: None,
            backoff,
        });
    }

    fn on_init_response(&mut self, response: &Response, effects: &mut Vec<Effect>) {
        let api = Api::InitProducerId;
        let is_first = self.producer.is_none();
        let outcome = match *response {
            Response::Identity(producer) => {
                (self.state, self.version) = (State::Ready, self.features);
                self.producer = Some(producer);
                Ok(())
            }
            Response::Code(code) => match classify(api, code) {
                Class::Retry | Class::FindAndRetry => {
                    return self.request_producer_id(Backoff::Retry, effects);
                }
                Class::Success => Err(Cause::Poisoned),
                Class::Abortable | Class::AbortableWithBump | Class::OutOfOrder | Class::Fatal => {
                    Err(Cause::Answered { api, code })
                }
            },
            Response::Partitions(_) => Err(Cause::Poisoned),
        };
        if let Err(cause) = outcome {
            self.fatal(cause, effects);
        }
        if is_first {
            effects.push(Effect::Finished {
                operation: Operation::Init,
                outcome: outcome.map_err(CallError::Fatal),
            });
        }
    }

    fn on_batch_response(
        &mut self,
        partition: TopicPartition,
        batch: BatchId,
        code: ErrorCode,
        effects: &mut Vec<Effect>,
    ) {
        let batches = self.batches.get_mut(&partition);
        let Some(batches) = batches.filter(|it| it.is_in_flight(batch)) else {
            return;
        };
        // An earlier batch that is incomplete, or that has expired, may still arrive and close the gap.
        let may_close = batches.queue()[0].id != batch || self.epoch_bump_required;
        let api = Api::Produce;
        match classify(api, code) {
            Class::Success => {
                let earlier = batches.queue().iter().map(|it| it.id);
                self.overtaken.extend(earlier.take_while(|it| *it != batch));
                self.overtaken.remove(&batch);
                batches.remove(batch);
                effects.push(Effect::BatchFinished {
                    partition,
                    batch,
                    outcome: Ok(()),
                });
            }
            Class::Retry | Class::FindAndRetry => batches.retry(batch),
            Class::OutOfOrder if may_close => batches.retry(batch),
            // None of the partition's batches is in the log, so they can start again under a new epoch.
            Class::OutOfOrder if !self.overtaken.contains(&batch) => {
                batches.renumber();
                self.bump(effects);
            }
            Class::OutOfOrder | Class::Abortable | Class::AbortableWithBump => {
                self.fail_batch(partition, batch, Cause::Answered { api, code }, effects);
            }
            Class::Fatal => self.fatal(Cause::Answered { api, code }, effects),
        }
    }

    /// A batch that was sent may be in the log or may still arrive, so its sequence cannot be reused or skipped.
    fn fail_batch(
        &mut self,
        partition: TopicPartition,
        batch: BatchId,
        cause: Cause,
        effects: &mut Vec<Effect>,
    ) {
        let Some(batches) = self.batches.get_mut(&partition) else {
            return;
        };
        let Some(failed) = batches.queue().iter().find(|it| it.id == batch) else {
            return;
        };
        self.epoch_bump_required |= failed.number.is_some();
        batches.remove(batch);
        self.overtaken.remove(&batch);
        effects.push(Effect::BatchFinished {
            partition,
            batch,
            outcome: Err(cause),
        });
    }

    fn fatal(&mut self, cause: Cause, effects: &mut Vec<Effect>) {
        (self.state, self.fatal_error) = (State::FatalError, Some(cause));
        self.epoch_bump_required = false;
        self.overtaken.clear();
        for (partition, mut batches) in std::mem::take(&mut self.batches) {
            let failed = batches.take_all().into_iter();
            effects.extend(failed.map(|batch| Effect::BatchFinished {
                partition: partition.clone(),
                batch: batch.id,
                outcome: Err(cause),
            }));
        }
    }

    /// Renumbering a batch that may be in the log could write it twice, so this bump waits until none is left.
    fn bump_if_drained(&mut self, effects: &mut Vec<Effect>) {
        let mut queued = self.batches.values().flat_map(Batches::queue);
        if self.epoch_bump_required && queued.all(|it| it.number.is_none()) {
            self.bump(effects);
        }
    }

    /// Restarts the sequences of every partition (KAFKA-12152).
    fn bump(&mut self, effects: &mut Vec<Effect>) {
        self.epoch_bump_required = false;
        self.batches.values_mut().for_each(Batches::restart);
        let bumped = self.producer.and_then(|producer| {
            let producer_epoch = producer.producer_epoch.next()?;
            Some(ProducerIdAndEpoch {
                producer_epoch,
                ..producer
            })
        });
        match bumped {
            Some(_) => self.producer = bumped,
            None if self.state == State::Ready => self.request_producer_id(Backoff::None, effects),
            None => {}
        }
    }

    fn produce_next(&mut self, effects: &mut Vec<Effect>) {
        let Some(producer) = self.producer.filter(|_| self.state == State::Ready) else {
            return;
        };
        for (partition, batches) in &mut self.batches {
            // A batch of the new epoch would fence those of an older one.
            let mut sent = batches.queue().iter().filter_map(|it| it.number);
            let holds_new = self.epoch_bump_required || sent.any(|it| it.producer != producer);
            while (!holds_new || batches.has_retry())
                && let Some(batch) = batches.next_to_send(producer)
                && let Some(number) = batch.number
            {
                effects.push(Effect::Produce(ProduceBatch {
                    partition: partition.clone(),
                    batch: batch.id,
                    producer: number.producer,
                    base_sequence: number.base_sequence,
                    version: self.version,
                }));
            }
        }
    }
}
