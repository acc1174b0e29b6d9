//! The connections of a TV1 producer, and the fence with which Fencepost's broker keeps a late request out of later transactions.
//!
//! A TV1 request does not name its transaction. If it stalls and its client continues on another connection, Kafka applies it to
//! whichever transaction is open when it arrives. The fence *retires* the connections on which such a request may wait, and rejects
//! a request on a retired connection with a retriable error. The retry *renews* the connection. `fence.rs` has the rule.
//!
//! The producer pipelines its batches, so one can arrive after an earlier one was rejected. `first_batch.rs` keeps it from being
//! written first.
//!
//! A request takes effect in one step; the [protocol model](fencepost_spec::system) has the steps between.
//!
//! SOURCE: KAFKA-17754 and KAFKA-14359 for the defects. Both rules are Fencepost's own.

mod action;
mod catalogue;
mod fence;
mod first_batch;
mod log;
mod mutants;
mod producer;
mod request;
mod rules;
mod state;
mod step;

pub use action::Action;
pub use catalogue::{CATALOGUE, Entry, Scenario};
pub use log::Log;
pub use mutants::{MUTANTS, Mutant};
pub use request::{Api, Batch, Fingerprint, MAX_BATCHES, Records, Request, Response, record};
pub use state::{Connection, Node, State};

use rules::Rules;
use stateright::Model;

/// A scenario as a stateright [`Model`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Connections {
    /// The bounds.
    pub scenario: Scenario,
    rules: Rules,
}

impl Connections {
    /// The model of a built-in scenario, optionally with an injected bug.
    pub fn new(entry: &Entry, mutant: Option<&Mutant>) -> Self {
        let mut rules = Rules::FENCEPOST;
        if let Some(mutant) = mutant {
            (mutant.edit)(&mut rules);
        }
        Self {
            scenario: entry.scenario,
            rules,
        }
    }
}

impl Model for Connections {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![State::new(&self.scenario)]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.enabled(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut enabled = Vec::new();
        self.enabled(state, &mut enabled);
        enabled.contains(&action).then(|| self.take(state, action))
    }
}
