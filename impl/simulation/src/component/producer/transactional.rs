//! A transactional producer accepts only the calls that KafkaProducer does, completes each once, and commits only whole
//! transactions.

use std::collections::BTreeSet;

use fencepost::client::{
    Api, Backoff, BatchId, Call, CallError, Cause, ConsumerGroupMetadata, CoordinatorKey, Effect,
    Input, OffsetAndMetadata, Operation, ProducerConfig, Request, Response, State,
    TransactionManager,
};
use fencepost::error_code::ErrorCode::{
    self, ConcurrentTransactions, InvalidRecord, NotCoordinator, NotLeaderOrFollower,
    ProducerFenced, RequestTimedOut, TransactionAbortable,
};
use fencepost::types::TransactionVersion::{V1, V2};
use fencepost::types::{
    GroupId, MemberId, Offset, ProducerIdAndEpoch, TopicPartition, TransactionResult,
};
use fencepost_storage::Random;

use super::partitions::{Partitions, first_producer};
use crate::swarm::pick;

/// What the application and the brokers have seen of the current transaction.
#[derive(Debug, Default)]
struct Transaction {
    has_failed: bool,
    /// Whether the coordinator needs an EndTxn.
    is_open: bool,
    added: BTreeSet<TopicPartition>,
}

struct Run {
    manager: TransactionManager,
    partitions: Partitions,
    producer: ProducerIdAndEpoch,
    coordinators: BTreeSet<CoordinatorKey>,
    request: Option<Request>,
    operation: Option<Operation>,
    transaction: Transaction,
    may_be_fatal: bool,
}

pub(super) fn check(random: &mut Random) {
    let config = ProducerConfig {
        features: pick(random, &[V1, V1, V2]),
        coordinator_can_bump: random.chance(80),
    };
    let mut run = Run {
        manager: TransactionManager::new(config),
        partitions: Partitions::default(),
        producer: first_producer(),
        coordinators: BTreeSet::new(),
        request: None,
        operation: None,
        transaction: Transaction::default(),
        may_be_fatal: false,
    };
    for step in 0..400 {
        let is_faulty = random.chance(25);
        let input = match random.below(100) {
            0..40 => run.call(random),
            40..65 if is_faulty && step > 350 => run.respond(ProducerFenced),
            40..65 if is_faulty => run.respond(pick(
                random,
                &[
                    ConcurrentTransactions,
                    NotCoordinator,
                    ErrorCode::NetworkException,
                    TransactionAbortable,
                ],
            )),
            40..65 => run.respond(ErrorCode::None),
            65 if is_faulty && config.coordinator_can_bump => Some(Input::Features(V2)),
            66 => {
                run.may_be_fatal |= !config.coordinator_can_bump && config.features == V1;
                run.partitions.expire(random)
            }
            67..70 => run.split(),
            _ => run.partitions.respond(is_faulty.then(|| {
                pick(
                    random,
                    &[NotLeaderOrFollower, RequestTimedOut, InvalidRecord],
                )
            })),
        };
        if let Some(input) = input {
            run.step(input);
        }
    }
    for _ in 0..300 {
        let Some(input) = run
            .respond(ErrorCode::None)
            .or_else(|| run.partitions.respond(None))
        else {
            return;
        };
        run.step(input);
    }
    panic!("the producer retries for ever: {:?}", run.manager);
}

pub(super) fn send_offsets() -> Call {
    let member = ConsumerGroupMetadata {
        group: GroupId::new("g"),
        generation: None,
        member_id: MemberId::new(""),
        instance_id: None,
    };
    let offset = OffsetAndMetadata {
        offset: Offset::ZERO,
        leader_epoch: None,
        metadata: String::new(),
    };
    Call::SendOffsetsToTransaction {
        member,
        offsets: [0, 1]
            .map(|it| (TopicPartition::new("in", it), offset.clone()))
            .into(),
    }
}

impl Run {
    /// Returns a random call if it is valid, and otherwise checks its rejection.
    fn call(&mut self, random: &mut Random) -> Option<Input> {
        use State::*;
        let (call, operation, states): (_, _, &[_]) = match random.below(14) {
            0 => (
                Call::InitTransactions,
                Some(Operation::Init),
                &[Uninitialized],
            ),
            1..4 => (Call::BeginTransaction, None, &[Ready]),
            4 => (
                Call::CommitTransaction,
                Some(Operation::Commit),
                &[InTransaction],
            ),
            5 => (
                Call::AbortTransaction,
                Some(Operation::Abort),
                &[InTransaction, AbortableError],
            ),
            6 => (
                send_offsets(),
                Some(Operation::SendOffsets),
                &[InTransaction],
            ),
            _ => (self.partitions.new_batch(random), None, &[InTransaction]),
        };
        let state = self.manager.state();
        let rejection = match (self.operation, self.manager.last_error()) {
            // KAFKA-13412: a call that timed out may be repeated.
            (Some(pending), _)
                if operation == Some(pending) && pending != Operation::SendOffsets =>
            {
                None
            }
            (Some(pending), _) => Some(CallError::Pending(pending)),
            _ if states.contains(&state) => {
                self.operation = operation;
                self.partitions.accepted(&call);
                return Some(Input::Call(call));
            }
            (_, Some(cause)) if state == FatalError => Some(CallError::Fatal(cause)),
            (_, Some(cause)) => Some(CallError::Abortable(cause)),
            (_, None) => Some(CallError::State(state)),
        };
        assert_eq!(
            self.manager.step(Input::Call(call)),
            rejection.map(Effect::Refused).as_slice()
        );
        assert_eq!(self.manager.state(), state);
        None
    }

    /// Splits the oldest batch in flight, as after MESSAGE_TOO_LARGE. Returns a stale response, which must be ignored.
    fn split(&mut self) -> Option<Input> {
        let id = self
            .partitions
            .in_flight
            .front()
            .map(|it| it.batch)
            .filter(|it| !self.partitions.is_written(*it))?;
        let ((partition, count), second) =
            (self.partitions.incomplete[&id].clone(), BatchId(id.0 + 1));
        for invalid in [
            &[(id, count)][..],
            &[(id, count), (second, 0)],
            &[(id, count), (second, 1)],
        ] {
            assert!(
                self.manager.split_batch(&partition, id, invalid).is_err(),
                "{invalid:?}"
            );
        }
        if count > 1 {
            let parts = [(id, 1), (second, count - 1)];
            self.partitions.in_flight.pop_front();
            self.partitions
                .incomplete
                .extend(parts.map(|it| (it.0, (partition.clone(), it.1))));
            let effects = self
                .manager
                .split_batch(&partition, id, &parts)
                .expect("the parts add up");
            effects.into_iter().for_each(|it| self.observe(it));
        }
        (count > 1).then_some(Input::BatchAnswered {
            partition,
            batch: second,
            code: ErrorCode::None,
        })
    }

    /// The coordinator. NETWORK_EXCEPTION stands for a lost connection.
    fn respond(&mut self, code: ErrorCode) -> Option<Input> {
        let is_setup = matches!(
            self.request.as_ref()?.api(),
            Api::FindCoordinator | Api::InitProducerId
        );
        let is_abort = matches!(
            self.request,
            Some(Request::EndTxn {
                result: TransactionResult::Abort,
                ..
            })
        );
        let request = self
            .request
            .take_if(|_| !(is_setup && code == TransactionAbortable))?;
        self.may_be_fatal |= code == ProducerFenced || is_abort && code == TransactionAbortable;
        self.transaction.has_failed |= matches!(code, ProducerFenced | TransactionAbortable);
        if matches!(code, NotCoordinator | ErrorCode::NetworkException) {
            self.coordinators
                .retain(|it| Some(it) != request.coordinator().as_ref());
        }
        let succeeds = code == ErrorCode::None;
        if succeeds && !is_setup {
            self.transaction.is_open = request.api() != Api::EndTxn;
        }
        Some(Input::Answered(match request {
            _ if code == ErrorCode::NetworkException => return Some(Input::Disconnected),
            Request::AddPartitionsToTxn { partitions, .. } => {
                self.transaction
                    .added
                    .extend(partitions.iter().filter(|_| succeeds).cloned());
                Response::Partitions(partitions.into_iter().map(|it| (it, code)).collect())
            }
            // Only the first partition has the error.
            Request::TxnOffsetCommit { offsets, .. } => {
                Response::Partitions(offsets.into_keys().zip([code, ErrorCode::None]).collect())
            }
            Request::InitProducerId { .. } | Request::EndTxn { version: V2, .. } if succeeds => {
                self.producer.producer_epoch = self.producer.producer_epoch.next()?;
                Response::Identity(self.producer)
            }
            Request::FindCoordinator(key) if succeeds => {
                assert!(self.coordinators.insert(key), "the coordinator was known");
                Response::Code(code)
            }
            _ => Response::Code(code),
        }))
    }

    fn step(&mut self, input: Input) {
        let is_concurrent = matches!(&input, Input::Answered(Response::Partitions(it)) if it[0].1 == ConcurrentTransactions);
        for effect in self.manager.step(input) {
            // The first AddPartitionsToTxn of a transaction is retried sooner.
            if is_concurrent
                && let Effect::Send {
                    request, backoff, ..
                } = &effect
                && *backoff == Backoff::Retry
                && self.manager.queued().next().is_none()
            {
                assert!(
                    request.api() != Api::AddPartitionsToTxn || !self.transaction.added.is_empty()
                );
            }
            self.observe(effect);
        }
        let (manager, state) = (&self.manager, self.manager.state());
        assert!(
            state != State::FatalError || self.may_be_fatal,
            "{manager:?}"
        );
        assert!(
            state != State::InTransaction || !self.transaction.has_failed,
            "{manager:?}"
        );
        assert!(
            state != State::AbortableError || self.transaction.has_failed,
            "{manager:?}"
        );
        let is_active = self.request.is_some() || !self.partitions.in_flight.is_empty();
        let is_awaited = self.operation.is_some() || !self.partitions.incomplete.is_empty();
        assert!(
            !is_awaited || is_active && state != State::FatalError,
            "the application waits for ever: {manager:?}"
        );
    }

    fn observe(&mut self, effect: Effect) {
        let transaction = &mut self.transaction;
        match effect {
            Effect::Refused(error) => panic!("a valid call fails: {error}"),
            Effect::Produce(batch) => {
                assert_eq!(batch.producer, self.producer);
                assert!(
                    batch.version == V2 || transaction.added.contains(&batch.partition),
                    "{batch:?}"
                );
                transaction.is_open = true;
                self.partitions.sent(batch);
            }
            Effect::Send { request, to, .. } => {
                assert!(
                    to.is_none_or(|it| self.coordinators.contains(&it)),
                    "{request:?}"
                );
                match &request {
                    Request::EndTxn { result, .. } => assert!(
                        self.partitions.incomplete.is_empty()
                            && (*result == TransactionResult::Abort || !transaction.has_failed)
                    ),
                    Request::AddPartitionsToTxn { partitions, .. } => {
                        assert!(!partitions.iter().any(|it| transaction.added.contains(it)))
                    }
                    _ => {}
                }
                assert_eq!(self.request.replace(request), None);
            }
            Effect::BatchFinished { batch, outcome, .. } => {
                let has_gap = matches!(
                    outcome,
                    Err(Cause::Answered {
                        code: ErrorCode::OutOfOrderSequenceNumber,
                        ..
                    })
                );
                assert!(
                    !has_gap || transaction.has_failed,
                    "a sequence gap without a failed batch"
                );
                transaction.has_failed |= outcome.is_err();
                self.partitions.finished(batch, outcome.is_ok());
            }
            Effect::Finished { operation, outcome } => {
                assert_eq!(self.operation.take(), Some(operation));
                assert!(
                    outcome.is_ok() || transaction.has_failed,
                    "{operation:?}: {outcome:?}"
                );
                if outcome.is_ok() && operation != Operation::SendOffsets {
                    assert!(
                        !transaction.is_open
                            && (operation == Operation::Abort || !transaction.has_failed),
                        "{operation:?} of {transaction:?}"
                    );
                    assert_eq!(self.manager.state(), State::Ready);
                    *transaction = Transaction::default();
                }
            }
        }
    }
}
