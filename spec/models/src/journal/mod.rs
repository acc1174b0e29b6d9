//! One broker whose state machines run ahead of the disk. All logs share one ordered journal, an fsync makes a prefix of it
//! durable, and each response waits for the records that it may depend on. A crash truncates all logs at one journal position.
//!
//! The actors are those of [`System`]. A step's journal records are the difference between the logs before and after it.

mod action;
pub mod catalogue;
mod failure;
mod fetch;
pub mod mutants;
mod records;
mod rules;
mod scenario;
mod state;
mod step;
mod text;
pub mod trace;

pub use action::Action;
pub use records::{Journal, Membership, Record, Waiting};
pub use rules::{FetchRule, Fsync, ProducerIdRule, ResponseRule, Rules};
pub use scenario::Scenario;
pub use state::State;
pub(crate) use step::error_of;
pub use text::facts;
pub(crate) use text::held;

use fencepost_spec::system;
use fencepost_spec::system::System;
use fencepost_spec::types::TransactionVersion;
use stateright::{Model, Property};

/// A node: a scenario under rules, as a stateright [`Model`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Node {
    /// The actors, under the rules of the protocol.
    pub system: System,
    /// The faults and the granularity of steps.
    pub scenario: Scenario,
    /// The rules of the journal.
    pub rules: Rules,
}

impl Node {
    /// The model of `scenario` under `rules`.
    pub fn new(scenario: Scenario, rules: Rules) -> Self {
        Self {
            system: System::new(scenario.actors.clone(), rules.protocol.clone()),
            scenario,
            rules,
        }
    }

    /// Every action that is enabled in `state`, in order, with the state it leads to.
    pub fn enabled(&self, state: &State) -> Vec<(Action, State)> {
        let mut candidates = Vec::new();
        self.candidates(state, &mut candidates);
        candidates
            .into_iter()
            .filter_map(|action| self.take(state, &action).map(|next| (action, next)))
            .collect()
    }

    /// Whether a step is the cause of a known violation: power loss without fsync, or a late message under TV1.
    #[doc(hidden)]
    pub fn is_known_cause(&self, state: &State, action: &Action) -> bool {
        match action {
            Action::CutPower => {
                self.scenario.fsync == Fsync::Never && !state.journal.unflushed.is_empty()
            }
            Action::Step(system::Action::Deliver { message, .. }) => {
                state.world.version == TransactionVersion::Tv1
                    && self.system.lateness(&state.world.world, message).is_some()
            }
            _ => false,
        }
    }

    /// The safety properties that `state` violates, as a mask of bits.
    pub fn violated(&self, state: &State) -> u32 {
        self.system.violated_by_actors(&state.world)
    }

    /// The properties that `state` violates if it is terminal.
    pub fn violated_terminally(&self, state: &State) -> u32 {
        self.system.violated_terminally_by_actors(&state.world)
    }
}

impl Model for Node {
    type State = State;
    type Action = Action;

    fn init_states(&self) -> Vec<State> {
        vec![self.initial()]
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        self.candidates(state, actions);
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        self.take(state, &action)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        Vec::new()
    }
}
