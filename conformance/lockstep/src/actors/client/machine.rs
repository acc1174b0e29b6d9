//! The production state machine that plays a model producer.

use super::StepContext;
use crate::map::cluster_version;
use fencepost::client::{
    Batches, CallError, Effect, IdempotentProducer, Input, ProducerConfig, Request, State,
    TransactionManager, TwoPhaseConfig, TwoPhaseInput, TwoPhaseManager,
};
use fencepost::types::{ProducerIdAndEpoch, TopicPartition, TransactionVersion};
use std::collections::BTreeMap;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Machine {
    Transactional(TransactionManager),
    TwoPhase(TwoPhaseManager),
    Idempotent(IdempotentProducer),
}

/// Calls a method that all three have.
macro_rules! common {
    ($machine:expr, $method:ident) => {
        match $machine {
            Machine::Transactional(it) => it.$method(),
            Machine::TwoPhase(it) => it.manager().$method(),
            Machine::Idempotent(it) => it.$method(),
        }
    };
}

impl Machine {
    pub(super) fn new(context: &StepContext<'_>) -> Self {
        let features = cluster_version(context.version);
        let config = ProducerConfig {
            features,
            coordinator_can_bump: true,
        };
        let mut two_phase = TwoPhaseConfig::default();
        two_phase.enable_2pc = context.workload.two_phase;
        two_phase.keep_prepared_txn = context.workload.takes_over.is_some();
        if context.workload.transactional_id.is_none() {
            Self::Idempotent(IdempotentProducer::new(features))
        } else if two_phase == TwoPhaseConfig::default() {
            Self::Transactional(TransactionManager::new(config))
        } else {
            Self::TwoPhase(TwoPhaseManager::new(config, two_phase))
        }
    }

    pub(super) fn step(&mut self, input: Input) -> Vec<Effect> {
        self.step_any(TwoPhaseInput::Transactional(input))
    }

    pub(super) fn step_any(&mut self, input: TwoPhaseInput) -> Vec<Effect> {
        match (&mut *self, input) {
            (Self::TwoPhase(it), input) => it.step(input),
            (Self::Transactional(it), TwoPhaseInput::Transactional(input)) => it.step(input),
            (Self::Idempotent(it), TwoPhaseInput::Transactional(input)) => it.step(input),
            (_, _) => vec![Effect::Refused(CallError::State(self.state()))],
        }
    }

    /// The transaction manager, unless the producer is only idempotent.
    pub(super) fn manager(&self) -> Option<&TransactionManager> {
        match self {
            Self::Transactional(it) => Some(it),
            Self::TwoPhase(it) => Some(it.manager()),
            Self::Idempotent(_) => None,
        }
    }

    pub(super) fn is_idempotent(&self) -> bool {
        self.manager().is_none()
    }

    pub(super) fn is_prepared(&self) -> bool {
        matches!(self, Self::TwoPhase(it) if it.prepared().is_some())
    }

    pub(super) fn init_fields(&self) -> TwoPhaseConfig {
        match self {
            Self::TwoPhase(it) => it.init_fields(),
            Self::Transactional(_) | Self::Idempotent(_) => TwoPhaseConfig::default(),
        }
    }

    pub(super) fn state(&self) -> State {
        common!(self, state)
    }

    pub(super) fn producer(&self) -> Option<ProducerIdAndEpoch> {
        common!(self, producer)
    }

    pub(super) fn version(&self) -> TransactionVersion {
        common!(self, version)
    }

    pub(super) fn in_flight(&self) -> Option<&Request> {
        common!(self, in_flight)
    }

    pub(super) fn batches(&self) -> &BTreeMap<TopicPartition, Batches> {
        common!(self, batches)
    }

    pub(super) fn epoch_bump_required(&self) -> bool {
        common!(self, epoch_bump_required)
    }

    /// How many batches it has accepted and is holding back.
    pub(super) fn unsent(&self) -> usize {
        let queued = self.batches().values().flat_map(Batches::queue);
        queued.filter(|it| it.number.is_none()).count()
    }
}
