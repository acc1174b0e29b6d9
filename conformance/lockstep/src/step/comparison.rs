//! The model and production side by side.

use super::tamper::Tamper;
use crate::actors::StepFrame;
use fencepost_spec::scenario::Granularity;
use fencepost_spec::system::{Actors, System};
use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Runs a scenario on the model and on production. The model's rules must be Fencepost's wherever a step depends on them.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// The model.
    pub model: System,
    /// The model with one delivery per step and no message pruning, which exposes what each state machine sends.
    pub(super) single: System,
    /// `single` with retriable errors actually sent, which exposes the response that a waiting request would get.
    pub(super) answering: System,
    /// A fault that a test injects into production.
    pub tamper: Option<Tamper>,
    /// If false, production takes the model's steps and is checked only against the properties.
    pub(crate) compares: bool,
    /// The writes whose crash points have passed, by their fingerprints. Interleavings repeat each of them many times.
    passed: Arc<Mutex<HashSet<u128>>>,
}

impl Comparison {
    /// Pairs a model with production.
    pub fn new(model: System) -> Self {
        let mut single = model.clone();
        single.scenario.granularity = Granularity::E0;
        single.scenario.prune = false;
        let mut answering = single.clone();
        answering.scenario.blocking = false;
        Self {
            model,
            single,
            answering,
            tamper: None,
            compares: true,
            passed: Arc::default(),
        }
    }

    pub(super) fn passed(&self) -> MutexGuard<'_, HashSet<u128>> {
        self.passed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn frame<'a>(&'a self, before: &'a Actors) -> StepFrame<'a> {
        StepFrame {
            scenario: &self.model.scenario,
            rules: &self.model.rules,
            before,
            blocking: self.model.scenario.blocking,
        }
    }
}
