//! The result of checking production code, which `fencepost-refinement` does because this crate must build without that code.

use super::execution::{Execution, Mismatch};
use serde::Serialize;
use std::collections::BTreeSet;

/// The result for one production state machine.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Production {
    /// Its name.
    pub component: &'static str,
    /// The states that it was started from.
    pub states: u64,
    /// The inputs that it was given.
    pub steps: u64,
    /// The abstract actions that its steps correspond to.
    pub actions: BTreeSet<String>,
    /// The first step that the abstract protocol cannot follow.
    pub failure: Option<StepFailure>,
}

/// A step of production code that the abstract protocol cannot follow.
#[derive(Clone, Debug, Serialize)]
pub struct StepFailure {
    /// The state before it.
    pub start: String,
    /// Its input.
    pub input: String,
    /// The reason. Its field `model` holds the value in production code.
    pub mismatch: Mismatch,
}

impl Production {
    /// Adds the actions that `execution` has taken.
    pub fn add(&mut self, execution: &Execution<'_>) {
        for index in &execution.taken {
            let name = &execution.protocol.actions[*index].name;
            if !self.actions.contains(name) {
                self.actions.insert(name.clone());
            }
        }
    }
}
