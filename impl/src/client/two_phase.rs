//! A transactional producer whose transactions an external transaction manager decides.
//!
//! The application prepares a transaction and stores its producer ID and epoch with its own decision. After a crash, a new instance
//! resumes the open transaction and completes it according to what was stored. Source: KIP-939.

use super::input::{Call, Effect, Input};
use super::request::{CallError, Request, Response};
use super::state::State;
use super::transaction_manager::{ProducerConfig, TransactionManager};
use crate::types::ProducerIdAndEpoch;

/// The fields that KIP-939 adds to InitProducerId.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub struct TwoPhaseConfig {
    /// `transaction.two.phase.commit.enable`: the producer's transactions never time out.
    pub enable_2pc: bool,
    /// The coordinator keeps an earlier instance's open transaction instead of aborting it.
    pub keep_prepared_txn: bool,
}

/// An input of a [`TwoPhaseManager`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum TwoPhaseInput {
    /// An input of any transactional producer.
    Transactional(Input),
    /// The InitProducerId response, if the coordinator has kept an open transaction. That transaction is then prepared.
    Resumed {
        /// This instance's producer ID and epoch.
        producer: ProducerIdAndEpoch,
        /// The transaction's.
        ongoing: ProducerIdAndEpoch,
    },
    /// `prepareTransaction`: from now on the transaction can only be ended. Rejected unless every batch and offset is acknowledged.
    PrepareTransaction,
    /// `completeTransaction`: commits the prepared transaction if this is its [producer ID and epoch](TwoPhaseManager::prepared),
    /// and aborts it otherwise.
    CompleteTransaction(Option<ProducerIdAndEpoch>),
}

/// A [`TransactionManager`] that can prepare and resume transactions.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TwoPhaseManager {
    manager: TransactionManager,
    config: TwoPhaseConfig,
    prepared: Option<ProducerIdAndEpoch>,
}

impl TwoPhaseManager {
    /// An uninitialised producer.
    #[must_use]
    pub fn new(producer: ProducerConfig, config: TwoPhaseConfig) -> Self {
        Self {
            manager: TransactionManager::new(producer),
            config,
            prepared: None,
        }
    }

    /// Applies one input and returns its effects. The caller owns all timers.
    pub fn step(&mut self, input: TwoPhaseInput) -> Vec<Effect> {
        let effects = match input {
            TwoPhaseInput::Transactional(Input::Call(call)) => self.call(call),
            TwoPhaseInput::Transactional(input) => self.manager.step(input),
            TwoPhaseInput::Resumed { producer, ongoing } => self.resume(producer, ongoing),
            TwoPhaseInput::PrepareTransaction => self.prepare(),
            TwoPhaseInput::CompleteTransaction(stored) => match self.prepared {
                None => self.invalid_call(),
                Some(_) if self.prepared == stored => self.call(Call::CommitTransaction),
                Some(_) => self.call(Call::AbortTransaction),
            },
        };
        if self.manager.state != State::InTransaction {
            self.prepared = None;
        }
        effects
    }

    /// The producer's state, requests and batches. A prepared transaction is [`State::InTransaction`].
    #[must_use]
    pub fn manager(&self) -> &TransactionManager {
        &self.manager
    }

    /// The producer ID and epoch that identify the prepared transaction, until the application ends it.
    #[must_use]
    pub fn prepared(&self) -> Option<ProducerIdAndEpoch> {
        self.prepared
    }

    /// The fields to send in the in-flight InitProducerId. An epoch bump never keeps a transaction.
    #[must_use]
    pub fn init_fields(&self) -> TwoPhaseConfig {
        let first = Request::InitProducerId { expected: None };
        TwoPhaseConfig {
            keep_prepared_txn: self.config.keep_prepared_txn
                && self.manager.in_flight() == Some(&first),
            ..self.config
        }
    }

    fn call(&mut self, call: Call) -> Vec<Effect> {
        let writes = match call {
            Call::Send { .. } | Call::SendOffsetsToTransaction { .. } => true,
            Call::InitTransactions
            | Call::BeginTransaction
            | Call::CommitTransaction
            | Call::AbortTransaction => false,
        };
        if writes && self.prepared.is_some() {
            return self.invalid_call();
        }
        self.manager.step(Input::Call(call))
    }

    fn resume(&mut self, producer: ProducerIdAndEpoch, ongoing: ProducerIdAndEpoch) -> Vec<Effect> {
        if !self.init_fields().keep_prepared_txn {
            // No such response is awaited.
            return Vec::new();
        }
        let effects = self
            .manager
            .step(Input::Answered(Response::Identity(producer)));
        self.manager.transition(State::InTransaction);
        // The coordinator knows of it, so ending it must not skip EndTxn.
        self.manager.transaction_started = true;
        self.prepared = Some(ongoing);
        effects
    }

    fn prepare(&mut self) -> Vec<Effect> {
        let manager = &self.manager;
        if let Some(pending) = manager.operation {
            return vec![Effect::Refused(CallError::Pending(pending))];
        }
        let is_open = manager.state == State::InTransaction && self.prepared.is_none();
        if !self.config.enable_2pc || !is_open || manager.has_incomplete_batches() {
            return self.invalid_call();
        }
        self.prepared = manager.producer;
        Vec::new()
    }

    fn invalid_call(&self) -> Vec<Effect> {
        let error = self.manager.error();
        vec![Effect::Refused(
            error.unwrap_or(CallError::State(self.manager.state)),
        )]
    }
}
