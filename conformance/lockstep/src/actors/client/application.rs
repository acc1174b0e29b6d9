//! The application: the model's script, as calls of the production client.

use super::driver::batch_id;
use super::{ClientInput, Ended, Gap, Running, StepContext};
use crate::actors::Difference;
use crate::actors::offsets::consumer::Consumer;
use crate::map::{self, DATA_TOPIC, GROUP, cluster_version};
use fencepost::client::{
    Api, Call, Cause, ConsumerGroupMetadata, Input, OffsetAndMetadata, Response, State,
};
use fencepost::types::{GenerationId, GroupId, MemberId, Offset as ImplOffset, TopicPartition};
use fencepost_spec::actors::producer::{Item, Outcome, Phase, Workload};
use fencepost_spec::message::Message;
use fencepost_spec::types::*;
use std::collections::BTreeMap;

impl Running {
    pub(super) fn start(
        &mut self,
        context: &mut StepContext<'_>,
    ) -> Result<Option<Ended>, Difference> {
        let init = Input::Call(Call::InitTransactions);
        match context.seeded.filter(|_| context.is_initialized) {
            None => self.drive(context, init)?,
            Some((identity, _)) => {
                self.core.step(init);
                let response = Response::Identity(map::identity(identity)?);
                self.core.step(Input::Answered(response));
                self.skip_seeded_records(context)?;
            }
        }
        self.proceed(context)
    }

    pub(super) fn take(
        &mut self,
        context: &mut StepContext<'_>,
        input: &ClientInput,
    ) -> Result<Option<Ended>, Difference> {
        match input {
            ClientInput::Start => return Err(Difference::Missing("client to start".to_owned())),
            ClientInput::TwoPhase => self.prepare_or_end(context)?,
            ClientInput::Crash => return Ok(Some(Ended::Closed(Phase::Crashed))),
            ClientInput::End(result) => self.end(context, *result)?,
            ClientInput::ResendRequest => self.lose_request(context)?,
            ClientInput::ResendBatch(at) => self.resend_batch(context, usize::from(*at))?,
            ClientInput::GiveUp(at) if usize::from(*at) >= self.in_flight().count() => {
                return Ok(Some(Ended::LeftOut(Gap::GivenUpOffsets)));
            }
            ClientInput::GiveUp(at) => self.expire(context, usize::from(*at))?,
            ClientInput::Answer(response) => self.on_response(context, response)?,
        }
        let ended = self.proceed(context)?;
        self.forget_tries();
        Ok(ended)
    }

    pub(super) fn end(
        &mut self,
        context: &mut StepContext<'_>,
        result: TransactionResult,
    ) -> Result<(), Difference> {
        let (call, requested) = match result {
            TransactionResult::Commit => (Call::CommitTransaction, Outcome::CommitRequested),
            TransactionResult::Abort => (Call::AbortTransaction, Outcome::AbortRequested),
        };
        self.ending = true;
        self.item = 0;
        self.report(requested);
        if context.may_upgrade && self.txn + 1 < context.workload.transactions {
            let mut upgraded = Box::new(self.core.clone());
            upgraded.step(Input::Features(cluster_version(TransactionVersion::Tv2)));
            self.upgraded = Some(upgraded);
        }
        self.drive(context, Input::Call(call))
    }

    /// Runs the script until it needs a response. Returns `Some` if the application has finished.
    pub(super) fn proceed(
        &mut self,
        context: &mut StepContext<'_>,
    ) -> Result<Option<Ended>, Difference> {
        if self.is_consumed {
            return Ok(Some(Ended::Closed(Phase::Done)));
        }
        if self.core.is_idempotent() {
            return self.proceed_idempotent(context);
        }
        loop {
            let state = self.core.state();
            if self.is_taking_over() && state == State::Ready {
                self.ended();
            } else if self.ending && matches!(state, State::Ready | State::Initializing) {
                self.ended();
                // An application that never fetches its offset moves on to the next input, even after an abort.
                let workload = context.workload;
                let reads_on = workload.inputs > 0 && !workload.items.contains(&Item::FetchOffset);
                let advances = reads_on || self.skips_fetch(workload);
                self.position.0 += u8::from(advances);
                let is_exhausted = advances && self.position.0 >= workload.inputs;
                if is_exhausted || self.txn >= workload.transactions {
                    if state == State::Initializing {
                        context
                            .output
                            .messages
                            .retain(|it| !matches!(it, Message::InitProducerId(_)));
                        context.output.gaps.push(Gap::LastBump);
                    }
                    return Ok(Some(Ended::Closed(Phase::Done)));
                }
            }
            let goes_on = match state {
                State::Ready if self.txn >= context.workload.transactions => {
                    return Ok(Some(Ended::Closed(Phase::Done)));
                }
                State::Ready => {
                    self.item = u8::from(self.skips_fetch(context.workload));
                    self.drive(context, Input::Call(Call::BeginTransaction))?;
                    true
                }
                State::InTransaction => self.next_item(context)?,
                State::AbortableError if self.upgrades_after_empty_transaction(context) => {
                    return Ok(Some(Ended::LeftOut(Gap::LateUpgrade)));
                }
                // The external decision is final, so the application cannot abort a resumed transaction instead.
                State::AbortableError if !self.is_taking_over() => self.abort(context)?,
                State::AbortableError | State::FatalError => {
                    self.failed();
                    return Ok(Some(Ended::Closed(Phase::Fatal)));
                }
                State::Uninitialized
                | State::Initializing
                | State::CommittingTransaction
                | State::AbortingTransaction => false,
            };
            if !goes_on {
                return Ok(None);
            }
        }
    }

    /// Whether the application has just committed its position, and continues from there.
    fn skips_fetch(&self, workload: &Workload) -> bool {
        let previous = self.outcome.iter().take(self.txn.into()).next_back();
        workload.keeps_position() && previous == Some(&Outcome::CommitAcknowledged)
    }

    /// Records that the transaction ended with the requested result.
    fn ended(&mut self) {
        self.ending = false;
        let is_own = !self.is_taking_over();
        let reported = match self.current_outcome() {
            Some(Outcome::CommitRequested) => Outcome::CommitAcknowledged,
            Some(_) | None => Outcome::AbortAcknowledged,
        };
        self.report(reported);
        self.txn += u8::from(is_own);
    }

    /// Records the outcome of a requested commit after the producer has failed.
    fn failed(&mut self) {
        if self.ending && self.current_outcome() == Some(&mut Outcome::CommitRequested) {
            self.report(if self.is_definite() {
                Outcome::DefiniteError
            } else {
                Outcome::Unknown
            });
        }
    }

    fn report(&mut self, outcome: Outcome) {
        if let Some(slot) = self.current_outcome() {
            *slot = outcome;
        }
    }

    fn current_outcome(&mut self) -> Option<&mut Outcome> {
        match self.is_taking_over() {
            true => Some(&mut self.takeover),
            false => self.outcome.get_mut(usize::from(self.txn)),
        }
    }

    /// Runs the next item of the script, unless the client is blocked.
    pub(super) fn next_item(&mut self, context: &mut StepContext<'_>) -> Result<bool, Difference> {
        let most = usize::from(context.workload.max_in_flight);
        if self.waits() || self.in_flight().count() >= most || self.core.unsent() > 0 {
            return Ok(false);
        }
        match context.workload.steps().get(usize::from(self.item)) {
            None => return Ok(false),
            Some(Item::Send(partition)) => {
                let call = Call::Send {
                    partition: context.topics.partition(*partition),
                    batch: batch_id(self.txn, self.item),
                    count: 1,
                };
                self.item += 1;
                self.drive(context, Input::Call(call))?;
            }
            // The model's application waits until an idempotent producer has bumped its epoch. Production only holds batches back.
            Some(Item::FetchOffset)
                if self.core.is_idempotent() && self.core.epoch_bump_required() =>
            {
                return Ok(false);
            }
            Some(Item::FetchOffset) => self.fetch_offset(context),
            Some(Item::Poll(_)) => {
                unreachable!("only the model's producer runs a script that polls")
            }
            Some(Item::CommitOffset) => {
                let next = i64::from(self.position.0) + 1;
                let offset = OffsetAndMetadata {
                    offset: ImplOffset::new(next),
                    leader_epoch: None,
                    metadata: String::new(),
                };
                let call = Call::SendOffsetsToTransaction {
                    member: self.member(context.index),
                    offsets: BTreeMap::from([(input(), offset)]),
                };
                self.drive(context, Input::Call(call))?;
            }
        }
        Ok(true)
    }

    fn member(&self, index: ProducerIndex) -> ConsumerGroupMetadata {
        let generation = self.generation;
        let consumer = Consumer {
            producer: index,
            instance: None,
        };
        ConsumerGroupMetadata {
            group: GroupId::new(GROUP),
            generation: generation.map(|it| GenerationId::new(i32::from(it.0))),
            member_id: generation.map_or_else(|| MemberId::new(""), |_| consumer.member_id()),
            instance_id: None,
        }
    }

    /// After a failed send the transaction must abort, once no request or batch is in flight.
    fn abort(&mut self, context: &mut StepContext<'_>) -> Result<bool, Difference> {
        let batch_failed = matches!(
            self.core.manager().and_then(|it| it.last_error()),
            Some(
                Cause::BatchExpired
                    | Cause::Answered {
                        api: Api::Produce,
                        ..
                    }
            )
        );
        while batch_failed && !self.sent.is_empty() {
            context.output.gaps.push(Gap::GivenUpTogether);
            self.expire(context, 0)?;
        }
        if self.waits() || !self.sent.is_empty() {
            return Ok(false);
        }
        self.end(context, TransactionResult::Abort)?;
        Ok(true)
    }

    /// Whether the transaction has failed before it added a partition, and only an upgrade asks for a bump before the next.
    fn upgrades_after_empty_transaction(&self, context: &StepContext<'_>) -> bool {
        (self.version(), context.version) == (TransactionVersion::Tv1, TransactionVersion::Tv2)
            && self.txn + 1 < context.workload.transactions
            && self
                .core
                .manager()
                .is_some_and(|manager| !manager.transaction_started())
            && !self.core.epoch_bump_required()
    }

    /// Whether there is a next transaction and its transaction version is already selected.
    pub(super) fn has_chosen_next_version(&self, workload: &Workload) -> bool {
        let ends = match self.core.state() {
            State::CommittingTransaction | State::AbortingTransaction => {
                self.txn + 1 < workload.transactions
            }
            State::Initializing => self.txn > 0,
            State::Uninitialized
            | State::Ready
            | State::InTransaction
            | State::AbortableError
            | State::FatalError => false,
        };
        ends && self.version() == TransactionVersion::Tv1
    }

    /// Expires the in-flight batch at index `at`.
    fn expire(&mut self, context: &mut StepContext<'_>, at: usize) -> Result<(), Difference> {
        let sent = self.in_flight().nth(at).copied();
        let sent = sent.ok_or_else(|| Difference::Missing("batch in flight".to_owned()))?;
        self.drive(context, sent.expiry(context.topics))
    }
}

/// The scenario's only input partition.
pub(super) fn input() -> TopicPartition {
    TopicPartition::new(DATA_TOPIC, 0)
}
